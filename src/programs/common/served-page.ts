/** Where programs serve their pages: to this machine alone, unless `--host` says otherwise. */
import { once } from 'node:events';
import type { Server } from 'node:http';
import { type AddressInfo, isIP } from 'node:net';
import type { Command } from 'commander';
import { ConnectionLimit } from '../../beyond/http/connection-limit.ts';
import { formatAddress, isEverywhere } from '../../shell/cluster-file.ts';
import { describe, Failure, UsageError } from '../../shell/failure.ts';
import { wholeNumber } from '../../shell/program.ts';
import { LOOPBACK } from './free-port.ts';

const MOST_PORTS = 65_535;
/** The reserve is for the traces that a program follows, and the servers that it starts. */
const CONNECTION_LIMIT = { maxConnections: 1_000, reservedDescriptors: 96 };

export interface PageOptions {
  /** Port 0: any that is free. */
  readonly port: number;
  /** Left out: only this machine can open the page. */
  readonly host?: string;
}

/** Adds the options of a program that serves a page. */
export function withPage(command: Command): Command {
  return command
    .option('--port <NUMBER>', 'where the page is served; 0: any port that is free', '0')
    .option('--host <HOST>', 'for whom; 0.0.0.0: other machines, too (in a container)', LOOPBACK);
}

/** Reads them. Throws a `UsageError`. */
export function pageOptionsOf(command: Command): PageOptions {
  const { port, host } = command.opts<{ port: string; host: string }>();
  const number = wholeNumber('--port', port, 0, MOST_PORTS);
  if (/^[\w.:%-]+$/.test(host)) return { port: number, host };
  throw new UsageError(`--host must be like 0.0.0.0, not ${JSON.stringify(host)}`);
}

/** Serves a page, and returns its address for a browser. Throws a `Failure` that says `what`. */
export async function serve(
  what: string,
  http: Server,
  { port, host = LOOPBACK }: PageOptions,
): Promise<string> {
  new ConnectionLimit(http, CONNECTION_LIMIT);
  try {
    http.listen(port, host);
    await once(http, 'listening');
  } catch (error) {
    const where = host === LOOPBACK ? `port ${port}` : `port ${port} of ${host}`;
    throw new Failure(`${what} cannot be served at ${where}: ${describe(error)}`);
  }
  const { port: used } = http.address() as AddressInfo;
  const here = isEverywhere({ host, port }) ? LOOPBACK : host;
  return `http://${formatAddress({ host: here, port: used })}/`;
}

/**
 * Does this `Host` name the machine that serves the page? Any site can point its own name here, and
 * have its pages read what they find. It cannot do that with `localhost`, with the number of an
 * address, or with the name that a codespace has for its ports. The port may be any: a tunnel or a
 * container has its own.
 */
export function isOwnHost(
  header: string,
  { host = LOOPBACK }: PageOptions,
  env: NodeJS.ProcessEnv = process.env,
): boolean {
  const name = header.toLowerCase().replace(/:[0-9]+$/, '');
  if (isIP(name.replace(/^\[(.*)\]$/, '$1')) > 0) return true;
  const { CODESPACE_NAME: codespace, GITHUB_CODESPACES_PORT_FORWARDING_DOMAIN: domain } = env;
  const isOfCodespace = name.replace(/-[0-9]+\./, '.') === `${codespace}.${domain}`.toLowerCase();
  return name === 'localhost' || name === host.toLowerCase() || isOfCodespace;
}
