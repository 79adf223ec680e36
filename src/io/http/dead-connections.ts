/**
 * Detects dead (half-open) TCP connections of watchers. A connection dies like this when, for
 * example, a phone leaves its Wi-Fi.
 *
 * The server only writes to a watcher, and writes to a dead connection appear to succeed. The
 * kernel retransmits them for up to half an hour before it reports an error. On Linux,
 * `/proc/net/tcp` shows which connections are retransmitting. On other systems, a dead watcher
 * still counts as connected until the kernel gives up.
 */
import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { endianness } from 'node:os';
import { canonicalHost } from '../cluster.ts';

/** A function that returns this machine's TCP connections in the format of `/proc/net/tcp`. */
export type TcpTableReader = () => string;

export const readSystemTcpTable: TcpTableReader = () => {
  return ['/proc/net/tcp', '/proc/net/tcp6'].map(readOrEmpty).join('\n');
};

function readOrEmpty(file: string): string {
  try {
    return readFileSync(file, 'latin1');
  } catch {
    return ''; // not Linux, or no IPv6
  }
}

/**
 * A row of the table. Its columns are the index, the local and the remote address, the state, the
 * queue sizes, the timer, the retransmissions, the user id, and the unanswered window probes:
 *
 *     0: 0100007F:1F41 0100007F:D2A4 01 00000000:00000000 00:00000000 00000003  1000  0 …
 */
const ROW_PATTERN = new RegExp(
  String.raw`^ *\d+: [0-9A-F]+:(?<localPort>[0-9A-F]{4}) ` +
    String.raw`(?<remoteHost>[0-9A-F]+):(?<remotePort>[0-9A-F]{4}) .. \S+ \S+ ` +
    String.raw`(?<retransmissions>[0-9A-F]+) +\d+ +(?<probes>\d+) `,
  'gm',
);

/** The named groups of `ROW_PATTERN`. All but `probes` are hexadecimal. */
type Row = Readonly<
  Record<'localPort' | 'remoteHost' | 'remotePort' | 'retransmissions' | 'probes', string>
>;

export class DeadConnectionDetector {
  readonly #readTable: TcpTableReader;
  /** When each connection was first seen unresponsive. */
  #silentSinceMs = new Map<string, number>();

  constructor(readTable: TcpTableReader = readSystemTcpTable) {
    this.#readTable = readTable;
  }

  /**
   * Returns the sockets whose peer has been unresponsive for at least `timeoutMs`. Call it
   * periodically: a connection's time is reset whenever a call finds it responsive.
   */
  findDead(sockets: readonly Socket[], nowMs: number, timeoutMs: number): readonly Socket[] {
    const matches = sockets.length === 0 ? [] : [...this.#readTable().matchAll(ROW_PATTERN)];
    const rows = matches.map(({ groups }) => groups as Row);
    const isSilent = ({ retransmissions, probes }: Row) =>
      Number(`0x${retransmissions}`) > 0 || Number(probes) > 0;
    const silentIds = rows.filter(isSilent).map(connectionIdOfRow);
    const entries = silentIds.map((id) => [id, this.#silentSinceMs.get(id) ?? nowMs] as const);
    this.#silentSinceMs = new Map(entries);
    return sockets.filter((socket) => {
      const sinceMs = this.#silentSinceMs.get(connectionIdOfSocket(socket));
      return sinceMs !== undefined && sinceMs + timeoutMs <= nowMs;
    });
  }
}

function connectionIdOfSocket({ localPort, remoteAddress = '', remotePort }: Socket): string {
  // The table has no IPv6 zones, so drop a suffix like `%eth0`.
  return `${localPort} ${remoteAddress.replace(/%.*/, '')} ${remotePort}`;
}

function connectionIdOfRow({ localPort, remoteHost, remotePort }: Row): string {
  const parsePort = (digits: string) => Number.parseInt(digits, 16);
  return `${parsePort(localPort)} ${parseHost(remoteHost)} ${parsePort(remotePort)}`;
}

/** Decodes an address from the table: hexadecimal 32-bit words in host byte order. */
function parseHost(digits: string): string {
  const bytes = Buffer.from(digits, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  if (bytes.length === 4) return bytes.join('.');
  return canonicalHost(`${bytes.toString('hex').match(/.{4}/g)?.join(':')}`);
}
