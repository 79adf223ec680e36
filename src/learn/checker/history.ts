/**
 * Records the history of client operations (calls and results) for a linearizability check. The
 * checkers are in `register-history.ts` and `store-history.ts`.
 */
import type {} from '../../beyond/store/messages.ts'; // declares the messages that it handles
import type { Inquiry, Outcome } from '../../client/session.ts';
import { askedOfLock } from './lock-history.ts';
import { findContradiction, type Operation } from './register-history.ts';
import { findStoreContradiction, isOfOneKey, type StoreOperation } from './store-history.ts';

/** The client operations on one register (`operations`) or one store (`ofStore`). */
export interface History {
  readonly operations: readonly Operation[];
  readonly ofStore: readonly StoreOperation[];
}

/**
 * Returns why the history is not linearizable, or null if it is. Throws `Undecided` if the search
 * is too large.
 */
export function contradictionIn({ operations, ofStore }: History): string | null {
  return findContradiction(operations) ?? findStoreContradiction(ofStore);
}

/** A request, and the time of its call in milliseconds. */
interface Asked {
  readonly client: string;
  readonly inquiry: Inquiry;
  readonly call: number;
}

/** Completes a request. Returns the recorded operation, or null if none is recorded. */
export type End = (endMs: number, ended: Outcome) => Operation | StoreOperation | null;

export class Recorder implements History {
  readonly #isStore: boolean;
  readonly #operations: Operation[] = [];
  readonly #ofStore: StoreOperation[] = [];
  /** The requests in flight. */
  readonly #open = new Set<Asked>();

  constructor(isStore: boolean) {
    this.#isStore = isStore;
  }

  /** The register operations. Those still in flight are included with an unknown outcome. */
  get operations(): readonly Operation[] {
    return this.#isStore ? [] : [...this.#operations, ...this.#openOnes(registerOperationOf)];
  }

  get ofStore(): readonly StoreOperation[] {
    return this.#isStore ? [...this.#ofStore, ...this.#openOnes(storeOperationOf)] : [];
  }

  /**
   * Records a fire-and-forget value or command, which may take effect at any later time, or never.
   */
  fire(client: string, text: string, call: number): Operation | StoreOperation | null {
    const inquiry = { type: 'request', value: text } as const;
    return this.ask(client, inquiry, call)(call, UNKNOWN);
  }

  /** Records the call of a request. Call the returned function when the request ends. */
  ask(client: string, inquiry: Inquiry, call: number): End {
    const asked = { client, inquiry, call };
    this.#open.add(asked);
    return (endMs, ended) => {
      if (!this.#open.delete(asked)) return null;
      return this.#isStore
        ? noted(this.#ofStore, storeOperationOf(asked, endMs, ended))
        : noted(this.#operations, registerOperationOf(asked, endMs, ended));
    };
  }

  #openOnes<T>(operationOf: (asked: Asked, endMs: number, ended: Outcome) => T | null): T[] {
    const all = [...this.#open].map((asked) => operationOf(asked, asked.call, UNKNOWN));
    return all.filter((operation) => operation !== null);
  }
}

const UNKNOWN = { outcome: 'unknown', lastWord: '' } as const;

function noted<T>(all: T[], operation: T | null): T | null {
  if (operation !== null) all.push(operation);
  return operation;
}

/** Converts a request to a register operation; null for local reads and unrelated requests. */
function registerOperationOf(asked: Asked, endMs: number, ended: Outcome): Operation | null {
  const { client, inquiry, call } = asked;
  const isWrite = inquiry.type === 'request';
  if (!isWrite && (inquiry.type !== 'read' || inquiry.isLocal)) return null;
  const written = isWrite ? inquiry.value : null;
  const told = { client, op: isWrite ? 'write' : 'read', call } as const;
  if (ended.outcome !== 'answered') {
    return { ...told, value: written, return: null, outcome: 'unknown' };
  }
  const { reply } = ended;
  const read = reply.type === 'value' ? reply.value : null;
  return { ...told, value: isWrite ? written : read, return: endMs, outcome: 'ok' };
}

/** Converts a request to a store operation; null for local reads and unless it is about one key. */
function storeOperationOf(asked: Asked, endMs: number, ended: Outcome): StoreOperation | null {
  const { client, inquiry, call } = asked;
  const line = lineOf(inquiry);
  if (line === null || !isOfOneKey(line)) return null;
  if (ended.outcome !== 'answered') {
    const outcome = ended.outcome === 'refused' ? 'refused' : 'unknown';
    return { client, line, call, answer: null, return: null, outcome };
  }
  const { reply } = ended;
  const found = reply.type === 'found' ? reply.found : null;
  const answer = reply.type === 'answered' ? reply.answer : found;
  const told = { client, line, call, answer, return: endMs, outcome: 'ok' } as const;
  const isOfLock = reply.type === 'answered' && askedOfLock(line) !== null;
  return isOfLock ? { ...told, instanceNumber: reply.instanceNumber } : told;
}

function lineOf(inquiry: Inquiry): string | null {
  if (inquiry.type === 'request') return inquiry.value;
  const isFresh = inquiry.type === 'quorum_query' || (inquiry.type === 'query' && !inquiry.isLocal);
  return isFresh ? inquiry.query : null;
}
