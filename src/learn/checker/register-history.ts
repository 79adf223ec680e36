/**
 * A linearizability checker specialized for one read/write register.
 *
 * A history is linearizable if every operation can be given one *moment* (its linearization point)
 * between its call and its return, so that in the order of these moments each read sees the latest
 * write (Herlihy and Wing, 1990). A write with an unknown outcome has its moment at any time after
 * its call, or never. A read without an answer is ignored.
 *
 * The check goes through the history by time and puts everything off as long as it can (after
 * Lowe, "Testing for linearizability", 2017). A read of the present value has its moment at its
 * call; that can do no harm. Any other operation waits until it returns, and then has two ways:
 *
 *   - *Shown*: its moment is now. The register is replaced, and keeps the new value.
 *   - *Hidden*: its moment was right before the register was replaced for the last time, if it had
 *     been called by then. Its value was there for no time at all, so nothing else changes.
 *
 * Either way, the reads that wait for this value then have their moment, too. No right history is
 * missed: in its order, put off each change of the register until an operation that needs it
 * returns (it is shown), or until the next change (it is hidden). And a hidden operation can as
 * well be hidden at the *last* replacement: what waits now was waiting then, or was not yet called.
 *
 * A read needs a write. Of those that wait it takes the one that must return first, because the
 * other one can stand in for it later, but not the other way round. If none waits it takes one of
 * unknown outcome: these can be put off without end, and differ only in their calls. So there is no
 * need to choose one; it is enough to *count* how many were taken, the earliest calls first. What
 * no read needs is never taken, and never happened.
 *
 * Shown or hidden? If no read still needs the value, hidden is as good. If no read still needs the
 * value that it would replace, shown is as good. And a way that leaves a read without any write
 * leads nowhere. If no value is written twice one of these always holds, and hundreds of
 * operations with dozens in flight at a time take no time. Otherwise both ways are followed, but
 * none to which another one is as good in every respect: it has the same value (unless no read
 * needs that), replaced no earlier; the same writes wait, and no more reads; and it has taken no
 * more of the writes of unknown outcome, or has enough left for all reads to come.
 *
 * The number of possibilities can still explode: the problem is NP-complete if values may be
 * written twice (Gibbons and Korach, "Testing shared memories", 1997). So only a limited number is
 * tracked at once. One that reaches the end proves the history linearizable. If none does and some
 * were dropped, the check throws `UndecidedError`.
 */
import { isRecord } from '../../wire/shapes.ts';
import {
  formatClientInterval,
  sortCallsAndReturns,
  type TimedOperation,
  UndecidedError,
  validateOperationTimes,
} from './linearizability.ts';

/** One operation of a history; in a file, one line of JSON. */
export interface Operation extends TimedOperation {
  readonly op: 'write' | 'read';
  /** What was written or read; null: nothing had been written yet, or the read has no answer. */
  readonly value: string | null;
}

/** Validates a parsed operation. Returns the problem, or null. */
export function validateRegisterOperation(value: unknown): string | null {
  if (!isRecord(value)) return 'it is not an object';
  const { client, op, value: text } = value;
  if (typeof client !== 'string') return '"client" must be a string';
  if (op !== 'write' && op !== 'read') return '"op" must be "write" or "read"';
  if (typeof text !== 'string' && (text !== null || op === 'write'))
    return '"value" must be a string';
  return validateOperationTimes(value);
}

/** The maximum number of possibilities that are tracked at once. */
const MAX_POSSIBILITIES = 500;
/** The lower limit that applies once the comparisons have taken a few seconds. */
const REDUCED_POSSIBILITIES = 20;
const MAX_COMPARISONS = 10_000_000;

/**
 * Checks the history of one register whose initial value is null. Returns null if it is
 * linearizable, or else a sentence that names the conflicting operations. Throws `UndecidedError`
 * if the search is too large, which is possible only if a value is written more than once.
 */
export function findContradiction(history: readonly Operation[]): string | null {
  return new Sweep(history).run();
}

/** A change of the register, forced by the return of `forcedBy` (null for the initial value). */
interface RegisterChange {
  readonly value: string | null;
  readonly forcedBy: Operation | null;
  readonly previous: RegisterChange | null;
}

/** One configuration that the register may be in. */
interface Possibility {
  readonly value: string | null;
  /** When it was replaced for the last time. */
  readonly replacedMs: number;
  /** The operations in flight that are already linearized. */
  readonly linearized: Set<Operation>;
  /** How many writes of unknown outcome were taken, for values that are still to be read. */
  readonly unknownUsed: Map<string | null, number>;
  readonly latest: RegisterChange;
  /** Whether a later read needs a value that no remaining write can provide. */
  readonly isDeadEnd: boolean;
}

/** Counts of the operations with one value that the sweep has not passed yet. */
interface ValueStats {
  readsToCall: number;
  readsToReturn: number;
  writesToCall: number;
  /** When the writes with unknown outcomes were called, in this order. */
  readonly unknownCalls: number[];
}

class Sweep {
  readonly #history: readonly Operation[];
  /** The relevant operations: writes that may have had an effect, and answered reads. */
  readonly #operations: readonly Operation[];
  readonly #statsByValue = new Map<string | null, ValueStats>();
  /** The operations in flight. */
  readonly #inFlight = new Set<Operation>();
  #possibilities: readonly Possibility[] = [
    {
      value: null,
      replacedMs: Number.NEGATIVE_INFINITY,
      linearized: new Set(),
      unknownUsed: new Map(),
      latest: { value: null, forcedBy: null, previous: null },
      isDeadEnd: false,
    },
  ];
  #comparisons = 0;
  #isExhaustive = true;

  constructor(history: readonly Operation[]) {
    this.#history = history;
    const reads = history.filter(({ op, outcome }) => op === 'read' && outcome === 'ok');
    const valuesRead = new Set(reads.map(({ value }) => value));
    const writes = history.filter(
      ({ op, outcome, value }) =>
        op === 'write' &&
        // A write with an unknown outcome that no read has seen can be left out.
        (outcome === 'ok' || (outcome === 'unknown' && valuesRead.has(value))),
    );
    for (const { value } of reads) {
      this.#statsFor(value).readsToCall += 1;
      this.#statsFor(value).readsToReturn += 1;
    }
    for (const { value } of writes) this.#statsFor(value).writesToCall += 1;
    this.#operations = [...reads, ...writes];
  }

  run(): string | null {
    for (const { operation, isCall } of sortCallsAndReturns(this.#operations)) {
      if (isCall) {
        this.#call(operation);
        continue;
      }
      const [first] = this.#possibilities;
      this.#return(operation);
      if (this.#possibilities.length > 0) continue;
      if (!this.#isExhaustive) throw new UndecidedError();
      return this.#explain(operation, first?.latest ?? null);
    }
    return null;
  }

  #statsFor(value: string | null): ValueStats {
    const existing = this.#statsByValue.get(value);
    if (existing !== undefined) return existing;
    const empty = { readsToCall: 0, readsToReturn: 0, writesToCall: 0, unknownCalls: [] };
    this.#statsByValue.set(value, empty);
    return empty;
  }

  #call(operation: Operation): void {
    const { op, value, outcome, call } = operation;
    const stats = this.#statsFor(value);
    if (op === 'write') stats.writesToCall -= 1;
    if (outcome === 'unknown') {
      stats.unknownCalls.push(call);
      return;
    }
    this.#inFlight.add(operation);
    if (op === 'write') return;
    stats.readsToCall -= 1;
    for (const possibility of this.#possibilities) {
      if (possibility.value === value) possibility.linearized.add(operation);
    }
  }

  #return(operation: Operation): void {
    const successors = this.#possibilities.flatMap((possibility) =>
      possibility.linearized.has(operation)
        ? [possibility]
        : this.#linearizeReturning(operation, possibility),
    );
    this.#retire(operation, successors);
    const viable = successors.filter(({ isDeadEnd }) => !isDeadEnd);
    // If all are bound to fail, keep one to find the read that fails.
    this.#possibilities = viable.length > 0 ? this.#prune(viable) : successors.slice(0, 1);
  }

  #retire(operation: Operation, possibilities: readonly Possibility[]): void {
    const { op, value } = operation;
    this.#inFlight.delete(operation);
    for (const { linearized } of possibilities) linearized.delete(operation);
    if (op === 'write') return;
    const stats = this.#statsFor(value);
    stats.readsToReturn -= 1;
    if (stats.readsToReturn > 0) return;
    for (const { unknownUsed } of possibilities) unknownUsed.delete(value);
  }

  /** Returns the possibilities after `returning`, which returns now, is linearized. */
  #linearizeReturning(returning: Operation, from: Possibility): Possibility[] {
    const hidden = this.#hide(returning, from);
    if (hidden !== null && !this.#isNeeded(returning.value, hidden)) return [hidden];
    const shown = this.#show(returning, from);
    if (shown !== null && !this.#isNeeded(from.value, from)) return [shown];
    return [shown, hidden].filter((possibility) => possibility !== null);
  }

  /**
   * Linearizes `returning` just before the last replacement of the register. Null if impossible.
   */
  #hide(returning: Operation, from: Possibility): Possibility | null {
    if (returning.call > from.replacedMs) return null;
    const to = this.#write(returning, from, from.replacedMs);
    if (to === null) return null;
    return { ...to, isDeadEnd: from.isDeadEnd || this.#isLost(returning.value, to) };
  }

  /** Linearizes `returning` now. This counts as a replacement even if the value stays the same. */
  #show(returning: Operation, from: Possibility): Possibility | null {
    const atMs = deadlineMs(returning);
    const to = this.#write(returning, from, atMs);
    if (to === null) return null;
    const { value } = returning;
    const isDeadEnd = from.isDeadEnd || (value !== from.value && this.#isLost(from.value, to));
    const latest = { value, forcedBy: returning, previous: from.latest };
    return { ...to, value, replacedMs: atMs, latest, isDeadEnd };
  }

  /**
   * Linearizes a write of `returning.value` at `atMs`, and the reads that wait for it. Null if no
   * write fits.
   */
  #write(returning: Operation, from: Possibility, atMs: number): Possibility | null {
    const { value } = returning;
    const pending = this.#pendingWithValue(value, from).filter(({ call }) => call <= atMs);
    const reads = pending.filter(({ op }) => op === 'read');
    const [first] = pending.filter(({ op }) => op === 'write').sort(byReturn);
    const writer = returning.op === 'write' ? returning : first;
    if (writer !== undefined)
      return { ...from, linearized: new Set([...from.linearized, ...reads, writer]) };

    const count = from.unknownUsed.get(value) ?? 0;
    const unknownCall = this.#statsFor(value).unknownCalls[count];
    if (unknownCall === undefined || unknownCall > atMs) return null;
    const unknownUsed = new Map(from.unknownUsed).set(value, count + 1);
    return { ...from, linearized: new Set([...from.linearized, ...reads]), unknownUsed };
  }

  /** Returns the operations in flight with this value that are not linearized yet. */
  #pendingWithValue(value: string | null, { linearized }: Possibility): Operation[] {
    return [...this.#inFlight].filter(
      (operation) => operation.value === value && !linearized.has(operation),
    );
  }

  /** Whether a read still needs this value. */
  #isNeeded(value: string | null, possibility: Possibility): boolean {
    if (this.#statsFor(value).readsToCall > 0) return true;
    return this.#pendingWithValue(value, possibility).some(({ op }) => op === 'read');
  }

  /** Whether a read still needs this value, although no remaining write can provide it. */
  #isLost(value: string | null, possibility: Possibility): boolean {
    const { writesToCall, unknownCalls } = this.#statsFor(value);
    if (writesToCall > 0 || unknownCalls.length > (possibility.unknownUsed.get(value) ?? 0))
      return false;
    if (this.#pendingWithValue(value, possibility).some(({ op }) => op === 'write')) return false;
    return this.#isNeeded(value, possibility);
  }

  /** Drops the possibilities that another one dominates, and limits the number of the rest. */
  #prune(possibilities: readonly Possibility[]): readonly Possibility[] {
    if (possibilities.length === 1) return possibilities;
    let best: Possibility[] = [];
    for (const candidate of possibilities) {
      if (best.some((other) => this.#dominates(other, candidate))) continue;
      best = best.filter((other) => !this.#dominates(candidate, other));
      best.push(candidate);
    }
    const limit = this.#comparisons < MAX_COMPARISONS ? MAX_POSSIBILITIES : REDUCED_POSSIBILITIES;
    if (best.length <= limit) return best;
    this.#isExhaustive = false;
    return best.slice(0, limit);
  }

  /** Whether every continuation that fits `other` also fits `candidate`. */
  #dominates(candidate: Possibility, other: Possibility): boolean {
    this.#comparisons += 1;
    const isNeeded = this.#statsFor(other.value).readsToCall > 0;
    if (isNeeded && (candidate.value !== other.value || candidate.replacedMs < other.replacedMs))
      return false;
    for (const operation of this.#inFlight) {
      const isLinearized = candidate.linearized.has(operation);
      if (isLinearized === other.linearized.has(operation)) continue;
      // A pending write may help or hinder, so neither possibility dominates.
      if (operation.op === 'write' || !isLinearized) return false;
    }
    return this.#hasEnoughUnknownWrites(candidate, other);
  }

  /** Whether `candidate` has as many unknown writes left as `other`, or one per remaining read. */
  #hasEnoughUnknownWrites(candidate: Possibility, other: Possibility): boolean {
    for (const [value, count] of candidate.unknownUsed) {
      if (count <= (other.unknownUsed.get(value) ?? 0)) continue;
      const { unknownCalls, readsToReturn } = this.#statsFor(value);
      const last = unknownCalls[count + readsToReturn - 1];
      if (last === undefined || last > candidate.replacedMs) return false;
    }
    return true;
  }

  /**
   * Explains a failure. It is always a read that fails, because a write can always be linearized.
   */
  #explain(read: Operation, latest: RegisterChange | null): string {
    const value = quote(read.value);
    let replaced: RegisterChange | null = null;
    let step = latest;
    while (step !== null && step.value !== read.value) {
      replaced = step;
      step = step.previous;
    }
    if (step !== null && replaced !== null) return this.#explainStale(read, step, replaced);

    const writes = this.#history.filter(({ op, value: v }) => op === 'write' && v === read.value);
    const [first] = writes.filter(({ outcome }) => outcome !== 'refused').sort(byCall);
    if (writes.length === 0) return `${formatOperation(read)} is impossible: nobody wrote ${value}`;
    if (first === undefined)
      return `${formatOperation(read)} is impossible: every write of it was refused`;
    if (first.call > (read.return ?? 0)) {
      return `${formatOperation(read)} cannot come before ${formatOperation(first)}`;
    }
    const reason = `every write of ${value} was overwritten by then`;
    return `${formatOperation(read)} is impossible: ${reason}`;
  }

  #explainStale(read: Operation, original: RegisterChange, replaced: RegisterChange): string {
    const value = quote(read.value);
    const since =
      original.forcedBy === null
        ? 'at first'
        : `at the latest with ${formatOperation(original.forcedBy)}`;
    const heldText = `the register held ${value} ${since}`;
    const later = replaced.forcedBy === null ? '' : formatOperation(replaced.forcedBy);
    const why = this.#explainOrder(original, replaced);
    return `${formatOperation(read)} cannot come after ${later}: ${heldText}${why}`;
  }

  /**
   * Explains why the later value cannot have come first, unless `replaced.forcedBy` already shows
   * it.
   */
  #explainOrder(original: RegisterChange, replaced: RegisterChange): string {
    const originalMs = original.forcedBy?.return ?? Number.NEGATIVE_INFINITY;
    if (replaced.forcedBy === null || replaced.forcedBy.call > originalMs) return '';
    const witness = this.#operations.find(
      ({ value, call }) => value === replaced.value && call > originalMs,
    );
    return witness === undefined
      ? ''
      : `, and ${quote(replaced.value)} with ${formatOperation(witness)}`;
  }
}

/** Returns the latest time at which the operation can be linearized. */
function deadlineMs({ return: end }: Operation): number {
  return end ?? Number.POSITIVE_INFINITY;
}

function byReturn(a: Operation, b: Operation): number {
  return deadlineMs(a) - deadlineMs(b);
}

function byCall(a: Operation, b: Operation): number {
  return a.call - b.call;
}

/** Formats an operation, as in `the read of "v7" by c2 [12..13.5]`. */
function formatOperation(operation: Operation): string {
  const { op, value } = operation;
  return `the ${op} of ${quote(value)} by ${formatClientInterval(operation)}`;
}

const MAX_SHOWN_CHARACTERS = 40;

function quote(value: string | null): string {
  if (value === null) return 'nothing';
  const characters = Array.from(value);
  if (characters.length <= MAX_SHOWN_CHARACTERS) return JSON.stringify(value);
  return JSON.stringify(`${characters.slice(0, MAX_SHOWN_CHARACTERS).join('')}…`);
}
