/**
 * Records what clients ask and are told: a history, which must be that of *one* register, or of one
 * store. The judges are in `register-history.ts` and `store-history.ts`.
 */
import type {} from '../../beyond/store/messages.ts'; // declares the messages that it handles
import type { Inquiry, Outcome } from '../../client/session.ts';
import { askedOfLock } from './lock-history.ts';
import { findContradiction, type Operation } from './register-history.ts';
import { findStoreContradiction, isOfOneKey, type StoreOperation } from './store-history.ts';

/** What clients asked one register, or one store, and what they were told. */
export interface History {
  readonly operations: readonly Operation[];
  readonly ofStore: readonly StoreOperation[];
}

/**
 * Which answers contradict each other, in one sentence; or null. Throws `Undecided` if there is too
 * much to try.
 */
export function contradictionIn({ operations, ofStore }: History): string | null {
  return findContradiction(operations) ?? findStoreContradiction(ofStore);
}

/** What a client asks, and when. */
interface Asked {
  readonly client: string;
  readonly inquiry: Inquiry;
  readonly call: number;
}

/** Tells how an inquiry ended, and when. Returns what is noted; null: nothing. */
export type End = (endMs: number, ended: Outcome) => Operation | StoreOperation | null;

export class Recorder implements History {
  readonly #isStore: boolean;
  readonly #operations: Operation[] = [];
  readonly #ofStore: StoreOperation[] = [];
  /** What waits for its answer. */
  readonly #open = new Set<Asked>();

  constructor(isStore: boolean) {
    this.#isStore = isStore;
  }

  /** With what still waits for its answer: its outcome is unknown. */
  get operations(): readonly Operation[] {
    return this.#isStore ? [] : [...this.#operations, ...this.#openOnes(registerOperationOf)];
  }

  get ofStore(): readonly StoreOperation[] {
    return this.#isStore ? [...this.#ofStore, ...this.#openOnes(storeOperationOf)] : [];
  }

  /** A client does not wait for this value, or command: it may take effect later, or never. */
  fire(client: string, text: string, call: number): Operation | StoreOperation | null {
    const inquiry = { type: 'request', value: text } as const;
    return this.ask(client, inquiry, call)(call, UNKNOWN);
  }

  /** A client asks this, and waits until the end. */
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

/** Null: it has nothing to do with the register, or its answer may be of any age. */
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

/** Null: its answer may be of any age, or depends on more than what one key holds. */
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
