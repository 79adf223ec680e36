/**
 * A linearizability checker specialized for one read/write register.
 *
 * A history is linearizable if every operation can be given a *linearization point* between its
 * call and its return, so that in the order of these points each read sees the latest write
 * (Herlihy and Wing, 1990). A write with an unknown outcome may be linearized at any time after its
 * call, or never. A read without an answer is ignored.
 *
 * The check sweeps through the history in time order and linearizes as late as it can (after Lowe,
 * "Testing for linearizability", 2017). A read of the current value is linearized at its call,
 * which never rules out a valid order. Any other operation stays *pending* until it returns. Then
 * it can be linearized in one of two places:
 *
 *   - Now. The register is overwritten, and keeps the operation's value.
 *   - Just before the last overwrite, if the operation had been called by then. Its value was
 *     overwritten at once, so the register does not change.
 *
 * In both cases, the pending reads of the same value are linearized with it.
 *
 * These two places are enough. Take any valid linearization, and delay each write until one of two
 * things happens: an operation that needs the write returns (the first place), or the next write
 * takes effect (the second place). The result is still valid. For the second place, the last
 * overwrite is as good as any earlier one: a pending operation that was called before an earlier
 * overwrite was also called before the last one.
 *
 * A returning read needs a write of its value. It is matched with the pending write that returns
 * first, because the others remain usable for longer. If there is none, the read uses a write with
 * an unknown outcome. Those writes can be delayed for ever and differ only in their call times, so
 * the check uses them in the order of their calls and only counts how many are used. If no read
 * needs such a write, the write is treated as not executed.
 *
 * Often only one of the two places must be tried:
 *
 *   - If no remaining read needs the operation's value, the second place is at least as good.
 *   - If no remaining read needs the register's current value, the first place is at least as good.
 *   - A place that leaves some read without any write is a dead end.
 *
 * If no value is written twice, one of these cases always applies, and the check is fast even with
 * dozens of operations in flight. Otherwise the search branches, and tracks a set of
 * *configurations*, each one way to linearize the history so far. It prunes each configuration B
 * that another one, A, dominates. A dominates B if all of the following hold:
 *
 *   - A holds the same value as B, and its last overwrite is no earlier. This is not required if no
 *     future read needs B's value.
 *   - The same writes are pending in both, and every read that is pending in A is pending in B.
 *   - For each value, A has used no more writes with unknown outcomes than B, or has enough of them
 *     left for all remaining reads.
 *
 * The number of configurations can still explode: the problem is NP-complete if values may be
 * written twice (Gibbons and Korach, "Testing shared memories", 1997). So the check tracks only a
 * limited number at once. A configuration that reaches the end of the history proves it
 * linearizable. If none does and some were dropped, the check throws `UndecidedError`.
 */
import { isRecord } from '../../validation/shapes.ts';
import {
  budgetFor,
  formatClient,
  type HistorySource,
  sortCallsAndReturns,
  type TimedOperation,
  UndecidedError,
  validateOperationTimes,
} from './linearizability.ts';
import type { SearchBudget } from './search-budget.ts';

/** One operation of a history; in a file, one line of JSON. */
export interface Operation extends TimedOperation {
  readonly op: 'write' | 'read';
  /** The value written or read. Null if the register was still empty, or the read has no answer. */
  readonly value: string | null;
}

/** Validates a parsed operation. Returns the problem, or null. */
export function validateRegisterOperation(operation: unknown): string | null {
  if (!isRecord(operation)) return 'it is not an object';
  const { client, op, value } = operation;
  if (typeof client !== 'string') return '"client" must be a string';
  if (op !== 'write' && op !== 'read') return '"op" must be "write" or "read"';
  if (typeof value !== 'string' && (value !== null || op === 'write'))
    return '"value" must be a string';
  return validateOperationTimes(operation);
}

/** The work of one dominance test, in the units of `SearchBudget`. */
const COMPARISON_WORK = 3;

/**
 * Checks the history of one register whose initial value is null. Returns null if it is
 * linearizable, or else a sentence that names the conflicting operations. Throws `UndecidedError`
 * if the search is too large, which is possible only if a value is written more than once.
 */
export function findContradiction(
  history: readonly Operation[],
  source: HistorySource = 'file',
): string | null {
  return findRegisterContradiction(budgetFor(source), history, source);
}

/** Like `findContradiction`, with a budget that several searches may share. */
export function findRegisterContradiction(
  budget: SearchBudget,
  history: readonly Operation[],
  source: HistorySource,
): string | null {
  return new Sweep(history, source, budget).run();
}

/** A change of the register, forced by the return of `forcedBy` (null for the initial value). */
interface RegisterChange {
  readonly value: string | null;
  readonly forcedBy: Operation | null;
  readonly previous: RegisterChange | null;
}

/** One way in which the history so far can be linearized. */
interface Configuration {
  /** The register's current value. */
  readonly value: string | null;
  /** When the register was last overwritten. */
  readonly overwrittenMs: number;
  /** The operations in flight that are already linearized. */
  readonly linearized: Set<Operation>;
  /** How many writes with unknown outcomes are used, for each value that is still to be read. */
  readonly unknownWritesUsed: Map<string | null, number>;
  /** The head of the linked list of the register's changes. Used to explain a failure. */
  readonly latestChange: RegisterChange;
  /** Whether a later read needs a value that no remaining write can provide. */
  readonly isDeadEnd: boolean;
}

/** For one value: how many of its reads and writes are still ahead of the sweep. */
interface ValueStats {
  readsNotYetCalled: number;
  readsNotYetReturned: number;
  writesNotYetCalled: number;
  /** The call times of the writes with unknown outcomes that the sweep has passed, ascending. */
  readonly unknownWriteCallsMs: number[];
}

class Sweep {
  readonly #history: readonly Operation[];
  readonly #source: HistorySource;
  readonly #budget: SearchBudget;
  /** The relevant operations: writes that may have had an effect, and answered reads. */
  readonly #operations: readonly Operation[];
  readonly #statsByValue = new Map<string | null, ValueStats>();
  /** The operations in flight. */
  readonly #inFlight = new Set<Operation>();
  #configurations: readonly Configuration[] = [
    {
      value: null,
      overwrittenMs: Number.NEGATIVE_INFINITY,
      linearized: new Set(),
      unknownWritesUsed: new Map(),
      latestChange: { value: null, forcedBy: null, previous: null },
      isDeadEnd: false,
    },
  ];
  #isExhaustive = true;

  constructor(history: readonly Operation[], source: HistorySource, budget: SearchBudget) {
    this.#history = history;
    this.#budget = budget;
    this.#source = source;
    const reads = history.filter(({ op, outcome }) => op === 'read' && outcome === 'ok');
    const valuesRead = new Set(reads.map(({ value }) => value));
    const writes = history.filter(
      ({ op, outcome, value }) =>
        op === 'write' &&
        // A write with an unknown outcome that no read has seen can be left out.
        (outcome === 'ok' || (outcome === 'unknown' && valuesRead.has(value))),
    );
    for (const { value } of reads) {
      this.#statsFor(value).readsNotYetCalled += 1;
      this.#statsFor(value).readsNotYetReturned += 1;
    }
    for (const { value } of writes) this.#statsFor(value).writesNotYetCalled += 1;
    this.#operations = [...reads, ...writes];
  }

  run(): string | null {
    for (const { operation, isCall } of sortCallsAndReturns(this.#operations)) {
      if (isCall) {
        this.#onCall(operation);
        continue;
      }
      const [configurationBefore] = this.#configurations;
      this.#onReturn(operation);
      if (this.#configurations.length > 0) continue;
      if (!this.#isExhaustive) throw new UndecidedError();
      return this.#explain(operation, configurationBefore?.latestChange ?? null);
    }
    return null;
  }

  #statsFor(value: string | null): ValueStats {
    const existing = this.#statsByValue.get(value);
    if (existing !== undefined) return existing;
    const empty = {
      readsNotYetCalled: 0,
      readsNotYetReturned: 0,
      writesNotYetCalled: 0,
      unknownWriteCallsMs: [],
    };
    this.#statsByValue.set(value, empty);
    return empty;
  }

  #onCall(operation: Operation): void {
    const { op, value, outcome, call } = operation;
    const stats = this.#statsFor(value);
    if (op === 'write') stats.writesNotYetCalled -= 1;
    if (outcome === 'unknown') {
      stats.unknownWriteCallsMs.push(call);
      return;
    }
    this.#inFlight.add(operation);
    if (op === 'write') return;
    stats.readsNotYetCalled -= 1;
    for (const configuration of this.#configurations) {
      if (configuration.value === value) configuration.linearized.add(operation);
    }
  }

  #onReturn(operation: Operation): void {
    this.#budget.creditAnswer();
    const successors = this.#configurations.flatMap((configuration) =>
      configuration.linearized.has(operation)
        ? [configuration]
        : this.#linearizeReturning(operation, configuration),
    );
    this.#removeReturned(operation, successors);
    const viable = successors.filter(({ isDeadEnd }) => !isDeadEnd);
    // If all successors are dead ends, keep one of them to find the read that fails.
    this.#configurations = viable.length > 0 ? this.#prune(viable) : successors.slice(0, 1);
  }

  /** Removes a returned operation from the bookkeeping. */
  #removeReturned(operation: Operation, configurations: readonly Configuration[]): void {
    const { op, value } = operation;
    this.#inFlight.delete(operation);
    for (const { linearized } of configurations) linearized.delete(operation);
    if (op === 'write') return;
    const stats = this.#statsFor(value);
    stats.readsNotYetReturned -= 1;
    if (stats.readsNotYetReturned > 0) return;
    for (const { unknownWritesUsed } of configurations) unknownWritesUsed.delete(value);
  }

  /** Linearizes the operation that is returning now, and returns the resulting configurations. */
  #linearizeReturning(returning: Operation, from: Configuration): Configuration[] {
    const earlier = this.#linearizeBeforeLastOverwrite(returning, from);
    if (earlier !== null && !this.#isNeeded(returning.value, earlier)) return [earlier];
    const now = this.#linearizeNow(returning, from);
    if (now !== null && !this.#isNeeded(from.value, from)) return [now];
    return [now, earlier].filter((configuration) => configuration !== null);
  }

  /** Linearizes `returning` just before the last overwrite. Returns null if that is impossible. */
  #linearizeBeforeLastOverwrite(returning: Operation, from: Configuration): Configuration | null {
    if (returning.call > from.overwrittenMs) return null;
    const to = this.#linearizeWrite(returning, from, from.overwrittenMs);
    if (to === null) return null;
    return { ...to, isDeadEnd: from.isDeadEnd || this.#isUnobtainable(returning.value, to) };
  }

  /** Linearizes `returning` now. This counts as an overwrite even if the value stays the same. */
  #linearizeNow(returning: Operation, from: Configuration): Configuration | null {
    const atMs = deadlineMs(returning);
    const to = this.#linearizeWrite(returning, from, atMs);
    if (to === null) return null;
    const { value } = returning;
    const isDeadEnd =
      from.isDeadEnd || (value !== from.value && this.#isUnobtainable(from.value, to));
    const latestChange = { value, forcedBy: returning, previous: from.latestChange };
    return { ...to, value, overwrittenMs: atMs, latestChange, isDeadEnd };
  }

  /**
   * Linearizes a write of `returning.value` at `atMs`, and the pending reads of that value. Returns
   * null if no write fits.
   */
  #linearizeWrite(returning: Operation, from: Configuration, atMs: number): Configuration | null {
    const { value } = returning;
    const pending = this.#pendingWithValue(value, from).filter(({ call }) => call <= atMs);
    const reads = pending.filter(({ op }) => op === 'read');
    const [firstToReturn] = pending.filter(({ op }) => op === 'write').sort(byReturn);
    const writer = returning.op === 'write' ? returning : firstToReturn;
    if (writer !== undefined)
      return { ...from, linearized: new Set([...from.linearized, ...reads, writer]) };

    const count = from.unknownWritesUsed.get(value) ?? 0;
    const unknownCall = this.#statsFor(value).unknownWriteCallsMs[count];
    if (unknownCall === undefined || unknownCall > atMs) return null;
    const unknownWritesUsed = new Map(from.unknownWritesUsed).set(value, count + 1);
    return { ...from, linearized: new Set([...from.linearized, ...reads]), unknownWritesUsed };
  }

  /** Returns the operations in flight with this value that are not linearized yet. */
  #pendingWithValue(value: string | null, { linearized }: Configuration): Operation[] {
    return [...this.#inFlight].filter(
      (operation) => operation.value === value && !linearized.has(operation),
    );
  }

  /** Whether a read still needs this value. */
  #isNeeded(value: string | null, configuration: Configuration): boolean {
    if (this.#statsFor(value).readsNotYetCalled > 0) return true;
    return this.#pendingWithValue(value, configuration).some(({ op }) => op === 'read');
  }

  /** Whether a read still needs this value, although no remaining write can provide it. */
  #isUnobtainable(value: string | null, configuration: Configuration): boolean {
    const { writesNotYetCalled, unknownWriteCallsMs } = this.#statsFor(value);
    if (
      writesNotYetCalled > 0 ||
      unknownWriteCallsMs.length > (configuration.unknownWritesUsed.get(value) ?? 0)
    )
      return false;
    if (this.#pendingWithValue(value, configuration).some(({ op }) => op === 'write')) return false;
    return this.#isNeeded(value, configuration);
  }

  /** Drops the configurations that another one dominates, and limits the number of the rest. */
  #prune(configurations: readonly Configuration[]): readonly Configuration[] {
    if (configurations.length === 1) return configurations;
    let best: Configuration[] = [];
    for (const candidate of configurations) {
      if (best.some((other) => this.#dominates(other, candidate))) continue;
      best = best.filter((other) => !this.#dominates(candidate, other));
      best.push(candidate);
    }
    const limit = this.#budget.maxConfigurations;
    if (best.length <= limit) return best;
    this.#isExhaustive = false;
    return best.slice(0, limit);
  }

  /** Whether every continuation that fits `other` also fits `candidate`. */
  #dominates(candidate: Configuration, other: Configuration): boolean {
    this.#budget.spend(COMPARISON_WORK);
    const isNeeded = this.#statsFor(other.value).readsNotYetCalled > 0;
    if (
      isNeeded &&
      (candidate.value !== other.value || candidate.overwrittenMs < other.overwrittenMs)
    )
      return false;
    for (const operation of this.#inFlight) {
      const isLinearized = candidate.linearized.has(operation);
      if (isLinearized === other.linearized.has(operation)) continue;
      // A pending write may help or hinder, so neither configuration dominates.
      if (operation.op === 'write' || !isLinearized) return false;
    }
    return this.#hasEnoughUnknownWrites(candidate, other);
  }

  /**
   * Whether, for each value, `candidate` has as many writes with unknown outcomes left as `other`,
   * or one for each remaining read. In the second case those writes must all have been called
   * before the last overwrite, so that a read can use them in either place.
   */
  #hasEnoughUnknownWrites(candidate: Configuration, other: Configuration): boolean {
    for (const [value, count] of candidate.unknownWritesUsed) {
      if (count <= (other.unknownWritesUsed.get(value) ?? 0)) continue;
      const { unknownWriteCallsMs, readsNotYetReturned } = this.#statsFor(value);
      const lastNeededCallMs = unknownWriteCallsMs[count + readsNotYetReturned - 1];
      if (lastNeededCallMs === undefined || lastNeededCallMs > candidate.overwrittenMs)
        return false;
    }
    return true;
  }

  /**
   * Explains a failure. It is always a read that fails, because a write can always be linearized.
   */
  #explain(read: Operation, latestChange: RegisterChange | null): string {
    const value = quote(read.value);
    let overwrite: RegisterChange | null = null;
    let change = latestChange;
    while (change !== null && change.value !== read.value) {
      overwrite = change;
      change = change.previous;
    }
    if (change !== null && overwrite?.forcedBy) {
      return this.#explainStale(read, change.forcedBy, overwrite.forcedBy);
    }

    const writes = this.#history.filter(
      (operation) => operation.op === 'write' && operation.value === read.value,
    );
    const [first] = writes.filter(({ outcome }) => outcome !== 'refused').sort(byCall);
    if (writes.length === 0) return `${this.#format(read)} is impossible: nobody wrote ${value}`;
    if (first === undefined)
      return `${this.#format(read)} is impossible: every write of ${value} was refused`;
    if (first.call > (read.return ?? 0)) {
      return `${this.#format(read)} returned before ${this.#format(first)} began`;
    }
    const reason = `every write of ${value} was overwritten by then`;
    return `${this.#format(read)} is impossible: ${reason}`;
  }

  /**
   * Explains a read of a value that `original` wrote, and that was replaced by the time `newer`
   * returned.
   */
  #explainStale(read: Operation, original: Operation | null, newer: Operation): string {
    const value = quote(newer.value);
    const news = newer.op === 'write' ? `was told that ${value} is written` : `read ${value}`;
    const originalMs = original?.return ?? Number.NEGATIVE_INFINITY;
    const writes =
      newer.op === 'write'
        ? [newer]
        : this.#operations.filter(({ op, value }) => op === 'write' && value === newer.value);
    // Otherwise the writes overlap, and the value that was read may well be the later one.
    const isOlder = writes.every(({ call }) => call > originalMs);
    const old =
      read.value === null
        ? 'that there is no value'
        : `${isOlder ? 'the older ' : ''}${quote(read.value)}`;
    const [first, second] = [newer, read].map((one) => formatClient(one, this.#source, 'client '));
    const text = `${first} ${news}. After that, ${second} read ${old}`;
    if (original === null || isOlder) return text;
    // The order of the two values is not obvious, so name the operations that prove it.
    const witness = this.#operations.find(
      ({ value, call }) => value === newer.value && call > originalMs,
    );
    const proof = witness === undefined ? '' : `, before ${this.#format(witness)} began`;
    return `${text} (${this.#format(original)} had ended${proof || ' first'})`;
  }

  /** Formats an operation, as in `the read of "v7" by c2 [12..13.5]`. */
  #format(operation: Operation): string {
    const client = formatClient(operation, this.#source);
    return `the ${operation.op} of ${quote(operation.value)} by ${client}`;
  }
}

/** Returns the latest time at which the operation can be linearized. */
function deadlineMs(operation: Operation): number {
  return operation.return ?? Number.POSITIVE_INFINITY;
}

function byReturn(a: Operation, b: Operation): number {
  return deadlineMs(a) - deadlineMs(b);
}

function byCall(a: Operation, b: Operation): number {
  return a.call - b.call;
}

const MAX_SHOWN_CHARACTERS = 40;

function quote(value: string | null): string {
  if (value === null) return 'nothing';
  const characters = Array.from(value);
  if (characters.length <= MAX_SHOWN_CHARACTERS) return JSON.stringify(value);
  return JSON.stringify(`${characters.slice(0, MAX_SHOWN_CHARACTERS).join('')}…`);
}
