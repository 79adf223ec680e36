/**
 * The client table: deduplicates requests by remembering each client's latest request and answer.
 *
 * Without a key-value store, the replicated state holds at most 100 clients, because every
 * `catchup` message contains them all and must fit into one datagram. The key-value store sends its
 * state in many messages, so it can remember many more clients, and their answers. This table
 * decides which requests are new, and it is part of every snapshot.
 *
 * Each entry also has a hash of its command, which the answer repeats. So a client can tell its own
 * answer from that to another command under the same request id.
 *
 * The table's size is bounded. It holds at most `MAX_CLIENT_TABLE_SIZE` clients, and an answer has
 * at most `MAX_ANSWER_LENGTH` characters, so all answers together take at most four million bytes.
 * `request-ids.ts` explains which client is evicted when a new one arrives, and why eviction cannot make
 * a request take effect twice. A leaderless server evicts clients only at a barrier (see
 * `epaxos/reads.ts`). So its table can exceed the limit until the next barrier.
 */
import {
  parseRequestId,
  type RequestId,
  type RequestStatus,
  requestStatusFromLatest,
} from '../chain.ts';
import { FNV_OFFSET, mixText } from '../helpers/digest.ts';
import { detachString } from './machine/memory.ts';
import {
  type ClientNumbering,
  IncrementalDigest,
  MAX_ANSWER_LENGTH,
} from './machine/state-machine.ts';

/** The maximum number of clients in the table. */
export const MAX_CLIENT_TABLE_SIZE = 10_000;

/** Returns the 32-bit hash of a command. Snapshots store it, so it cannot change. */
export function hashCommand(command: string): number {
  return mixText(FNV_OFFSET, command);
}

/** A client's latest request that took effect, the instance that chose it, and its answer. */
interface ClientEntry {
  readonly number: number;
  readonly instanceNumber: number;
  readonly answer: string;
  /** Undefined in a snapshot from before release 2.0. So the digest leaves it out. */
  readonly commandHash: number | undefined;
  /** What the entry adds to the digest. */
  readonly hash: number;
}

/** A table entry in a snapshot. */
type ClientEntryPiece = readonly [
  client: string,
  requestNumber: number,
  instanceNumber: number,
  answer: string,
  commandHash?: number | undefined,
];

/**
 * The latest request of each client, and its answer. The table is replicated state: servers that
 * have applied the same links have identical tables.
 */
export class ClientTable {
  readonly #maxClients: number;
  /** The entries by client, least recently active first. */
  readonly #entries = new Map<string, ClientEntry>();
  /** The highest instance number of any evicted request; 0 if none was evicted. */
  #forgottenUpTo = 0;
  readonly #digest = new IncrementalDigest();

  constructor(maxClients: number) {
    this.#maxClients = maxClients;
  }

  /** Classifies a request against the table. Only a request that is `'new'` may take effect. */
  statusOf(request: RequestId, numbering?: ClientNumbering): RequestStatus {
    const latestRequest = this.#entries.get(parseRequestId(request).client);
    const forgottenUpTo = numbering?.forgottenUpTo(this.#forgottenUpTo) ?? this.#forgottenUpTo;
    return requestStatusFromLatest(latestRequest, forgottenUpTo, request);
  }

  /** Returns the entry of a request; null unless it is the latest of its client to take effect. */
  entryOf(request: RequestId): ClientEntry | null {
    const { client, number } = parseRequestId(request);
    const entry = this.#entries.get(client);
    return entry?.number === number ? entry : null;
  }

  /**
   * Records that a request took effect. If the table is then too large, evicts the least recently
   * active client.
   */
  remember(request: RequestId, instanceNumber: number, answer: string, commandHash?: number): void {
    const { client, number } = parseRequestId(request);
    this.#remove(client);
    // The answer may be a substring of a long command. A copy does not keep that command in memory.
    this.#put([client, number, instanceNumber, detachString(answer), commandHash]);
    if (this.#entries.size <= this.#maxClients) return;
    for (const [oldest, entry] of this.#entries) {
      this.#remove(oldest);
      return this.#setForgottenUpTo(entry.instanceNumber);
    }
  }

  /** Evicts the least recently active clients until at most `maxClients` remain. */
  evictAllBut(maxClients: number): void {
    const count = this.#entries.size - maxClients;
    if (count <= 0) return;
    const oldestFirst = [...this.#entries].sort(([clientA, entryA], [clientB, entryB]) => {
      return entryA.instanceNumber - entryB.instanceNumber || (clientA < clientB ? -1 : 1);
    });
    for (const [client, { instanceNumber }] of oldestFirst.slice(0, count)) {
      this.#remove(client);
      this.#setForgottenUpTo(instanceNumber);
    }
  }

  /** Returns a copy of the table as snapshot pieces: `#forgottenUpTo`, and then the entries. */
  snapshot(): Iterable<unknown> {
    const pieces = [...this.#entries].map(
      ([client, { number, instanceNumber, answer, commandHash }]): ClientEntryPiece => {
        const piece = [client, number, instanceNumber, answer] as const;
        return commandHash === undefined ? piece : [...piece, commandHash];
      },
    );
    return [this.#forgottenUpTo, ...pieces];
  }

  /** Adds one snapshot piece. Throws, and changes nothing, if the piece is invalid. */
  restore(piece: unknown): void {
    if (isNonNegativeInteger(piece)) return this.#setForgottenUpTo(piece);
    if (!isClientEntryPiece(piece))
      throw new Error(
        'invalid client table entry in the snapshot: expected [client, request number, ' +
          `instance number, answer of at most ${MAX_ANSWER_LENGTH} characters, hash]`,
      );
    if (this.#entries.has(piece[0]))
      throw new Error('invalid snapshot: its client table has two entries for one client');
    this.#put(piece);
  }

  /** The digest of the table, as eight hexadecimal digits. */
  get digest(): string {
    return this.#digest.toString();
  }

  #put([client, number, instanceNumber, answer, commandHash]: ClientEntryPiece): void {
    const hash = this.#digest.add(client, `${number} ${instanceNumber} ${answer}`);
    this.#entries.set(client, { number, instanceNumber, answer, commandHash, hash });
  }

  #remove(client: string): void {
    const entry = this.#entries.get(client);
    if (entry !== undefined) this.#digest.subtract(entry.hash);
    this.#entries.delete(client);
  }

  #setForgottenUpTo(instanceNumber: number): void {
    // The digest includes this number under the empty name, which no client has.
    this.#digest.remove('', `${this.#forgottenUpTo}`);
    this.#digest.add('', `${instanceNumber}`);
    this.#forgottenUpTo = instanceNumber;
  }
}

function isNonNegativeInteger(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function isClientEntryPiece(piece: unknown): piece is ClientEntryPiece {
  if (!Array.isArray(piece) || piece.length > 5) return false;
  const [client, number, instanceNumber, answer, commandHash = 0] = piece;
  const isAnswer = typeof answer === 'string' && answer.length <= MAX_ANSWER_LENGTH;
  return (
    typeof client === 'string' &&
    isNonNegativeInteger(number) &&
    isNonNegativeInteger(instanceNumber) &&
    isAnswer &&
    isNonNegativeInteger(commandHash)
  );
}
