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
 * were dropped, the check throws `Undecided`.
 */
import { isRecord } from '../../wire/shapes.ts';
import { eventsOf, type Timed, Undecided, whoAndWhen, wrongInTimes } from './linearizability.ts';

/** One operation of a history; in a file, one line of JSON. */
export interface Operation extends Timed {
  readonly op: 'write' | 'read';
  /** What was written or read; null: nothing had been written yet, or the read has no answer. */
  readonly value: string | null;
}

/** Validates a parsed operation. Returns the problem, or null. */
export function wrongInOperation(value: unknown): string | null {
  if (!isRecord(value)) return 'it is not an object';
  const { client, op, value: text } = value;
  if (typeof client !== 'string') return '"client" must be a string';
  if (op !== 'write' && op !== 'read') return '"op" must be "write" or "read"';
  if (typeof text !== 'string' && (text !== null || op === 'write'))
    return '"value" must be a string';
  return wrongInTimes(value);
}

/** The maximum number of possibilities that are tracked at once. */
const MAX_POSSIBILITIES = 500;
/** The lower limit that applies once the comparisons have taken a few seconds. */
const REDUCED_POSSIBILITIES = 20;
const MAX_COMPARISONS = 10_000_000;

/**
 * Checks the history of one register that held nothing (null) at first. Returns null, or in one
 * sentence which operations contradict each other. Throws `Undecided`, after some seconds if it has
 * thousands of operations; that can only be if values are written more than once.
 */
export function findContradiction(history: readonly Operation[]): string | null {
  return new Sweep(history).toTheEnd();
}

/** A change of the register, forced by the return of `by`. `by` is null for the initial value. */
interface Step {
  readonly value: string | null;
  readonly by: Operation | null;
  readonly before: Step | null;
}

/** One configuration that the register may be in. */
interface Possibility {
  readonly value: string | null;
  /** When it was replaced for the last time. */
  readonly replacedMs: number;
  /** The operations in flight that are already linearized. */
  readonly done: Set<Operation>;
  /** How many writes of unknown outcome were taken, for values that are still to be read. */
  readonly taken: Map<string | null, number>;
  readonly latest: Step;
  /** Whether a later read needs a value that no remaining write can provide. */
  readonly isHopeless: boolean;
}

/** What is known of the operations with one value, at the present time of the sweep. */
interface OfValue {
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
  readonly #values = new Map<string | null, OfValue>();
  /** The operations in flight. */
  readonly #inFlight = new Set<Operation>();
  #possibilities: readonly Possibility[] = [
    {
      value: null,
      replacedMs: Number.NEGATIVE_INFINITY,
      done: new Set(),
      taken: new Map(),
      latest: { value: null, by: null, before: null },
      isHopeless: false,
    },
  ];
  #comparisons = 0;
  #areAllFollowed = true;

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
      this.#of(value).readsToCall += 1;
      this.#of(value).readsToReturn += 1;
    }
    for (const { value } of writes) this.#of(value).writesToCall += 1;
    this.#operations = [...reads, ...writes];
  }

  toTheEnd(): string | null {
    for (const { operation, isCall } of eventsOf(this.#operations)) {
      if (isCall) {
        this.#call(operation);
        continue;
      }
      const [first] = this.#possibilities;
      this.#return(operation);
      if (this.#possibilities.length > 0) continue;
      if (!this.#areAllFollowed) throw new Undecided();
      return this.#explain(operation, first?.latest ?? null);
    }
    return null;
  }

  #of(value: string | null): OfValue {
    const known = this.#values.get(value);
    if (known !== undefined) return known;
    const nothing = { readsToCall: 0, readsToReturn: 0, writesToCall: 0, unknownCalls: [] };
    this.#values.set(value, nothing);
    return nothing;
  }

  #call(operation: Operation): void {
    const { op, value, outcome, call } = operation;
    const ofValue = this.#of(value);
    if (op === 'write') ofValue.writesToCall -= 1;
    if (outcome === 'unknown') {
      ofValue.unknownCalls.push(call);
      return;
    }
    this.#inFlight.add(operation);
    if (op === 'write') return;
    ofValue.readsToCall -= 1;
    for (const possibility of this.#possibilities) {
      if (possibility.value === value) possibility.done.add(operation);
    }
  }

  #return(operation: Operation): void {
    const all = this.#possibilities.flatMap((possibility) =>
      possibility.done.has(operation)
        ? [possibility]
        : this.#linearizationsOf(operation, possibility),
    );
    this.#forget(operation, all);
    const hopeful = all.filter(({ isHopeless }) => !isHopeless);
    // If all are bound to fail, keep one to find the read that fails.
    this.#possibilities = hopeful.length > 0 ? this.#bestOf(hopeful) : all.slice(0, 1);
  }

  #forget(operation: Operation, possibilities: readonly Possibility[]): void {
    const { op, value } = operation;
    this.#inFlight.delete(operation);
    for (const { done } of possibilities) done.delete(operation);
    if (op === 'write') return;
    const ofValue = this.#of(value);
    ofValue.readsToReturn -= 1;
    if (ofValue.readsToReturn > 0) return;
    for (const { taken } of possibilities) taken.delete(value);
  }

  /** Returns the possibilities after `by`, which returns now, is linearized. */
  #linearizationsOf(by: Operation, from: Possibility): Possibility[] {
    const hidden = this.#hide(by, from);
    if (hidden !== null && !this.#isWanted(by.value, hidden)) return [hidden];
    const shown = this.#show(by, from);
    if (shown !== null && !this.#isWanted(from.value, from)) return [shown];
    return [shown, hidden].filter((possibility) => possibility !== null);
  }

  /** Linearizes `by` just before the last replacement of the register. Null if impossible. */
  #hide(by: Operation, from: Possibility): Possibility | null {
    if (by.call > from.replacedMs) return null;
    const to = this.#write(by, from, from.replacedMs);
    if (to === null) return null;
    return { ...to, isHopeless: from.isHopeless || this.#isLost(by.value, to) };
  }

  /** Linearizes `by` now. This counts as a replacement even if the value stays the same. */
  #show(by: Operation, from: Possibility): Possibility | null {
    const atMs = endOf(by);
    const to = this.#write(by, from, atMs);
    if (to === null) return null;
    const { value } = by;
    const isHopeless = from.isHopeless || (value !== from.value && this.#isLost(from.value, to));
    const latest = { value, by, before: from.latest };
    return { ...to, value, replacedMs: atMs, latest, isHopeless };
  }

  /**
   * Linearizes a write of `by.value` at `atMs`, and the reads that wait for it. Null if no write
   * fits.
   */
  #write(by: Operation, from: Possibility, atMs: number): Possibility | null {
    const { value } = by;
    const open = this.#open(value, from).filter(({ call }) => call <= atMs);
    const seen = open.filter(({ op }) => op === 'read');
    const [first] = open.filter(({ op }) => op === 'write').sort(byReturn);
    const writer = by.op === 'write' ? by : first;
    if (writer !== undefined) return { ...from, done: new Set([...from.done, ...seen, writer]) };

    const count = from.taken.get(value) ?? 0;
    const unknownCall = this.#of(value).unknownCalls[count];
    if (unknownCall === undefined || unknownCall > atMs) return null;
    const taken = new Map(from.taken).set(value, count + 1);
    return { ...from, done: new Set([...from.done, ...seen]), taken };
  }

  /** Returns the operations in flight with this value that are not linearized yet. */
  #open(value: string | null, { done }: Possibility): Operation[] {
    return [...this.#inFlight].filter((one) => one.value === value && !done.has(one));
  }

  /** Does a read still need this value? */
  #isWanted(value: string | null, possibility: Possibility): boolean {
    if (this.#of(value).readsToCall > 0) return true;
    return this.#open(value, possibility).some(({ op }) => op === 'read');
  }

  /** Does a read still need this value, which no write can bring back? */
  #isLost(value: string | null, possibility: Possibility): boolean {
    const { writesToCall, unknownCalls } = this.#of(value);
    if (writesToCall > 0 || unknownCalls.length > (possibility.taken.get(value) ?? 0)) return false;
    if (this.#open(value, possibility).some(({ op }) => op === 'write')) return false;
    return this.#isWanted(value, possibility);
  }

  /** Drops the possibilities that another one dominates, and limits the number of the rest. */
  #bestOf(possibilities: readonly Possibility[]): readonly Possibility[] {
    if (possibilities.length === 1) return possibilities;
    let best: Possibility[] = [];
    for (const one of possibilities) {
      if (best.some((other) => this.#isAsGood(other, one))) continue;
      best = best.filter((other) => !this.#isAsGood(one, other));
      best.push(one);
    }
    const limit = this.#comparisons < MAX_COMPARISONS ? MAX_POSSIBILITIES : REDUCED_POSSIBILITIES;
    if (best.length <= limit) return best;
    this.#areAllFollowed = false;
    return best.slice(0, limit);
  }

  /** Does every continuation that fits `other` also fit `one`? */
  #isAsGood(one: Possibility, other: Possibility): boolean {
    this.#comparisons += 1;
    const isWanted = this.#of(other.value).readsToCall > 0;
    if (isWanted && (one.value !== other.value || one.replacedMs < other.replacedMs)) return false;
    for (const operation of this.#inFlight) {
      const isDone = one.done.has(operation);
      if (isDone === other.done.has(operation)) continue;
      // A pending write may help or hinder, so neither possibility dominates.
      if (operation.op === 'write' || !isDone) return false;
    }
    return this.#hasEnoughFor(one, other);
  }

  /** Has `one` at least as many writes of unknown outcome left, or one for each read to come? */
  #hasEnoughFor(one: Possibility, other: Possibility): boolean {
    for (const [value, count] of one.taken) {
      if (count <= (other.taken.get(value) ?? 0)) continue;
      const { unknownCalls, readsToReturn } = this.#of(value);
      const last = unknownCalls[count + readsToReturn - 1];
      if (last === undefined || last > one.replacedMs) return false;
    }
    return true;
  }

  /**
   * Explains a failure. It is always a read that fails, because a write can always be linearized.
   */
  #explain(read: Operation, latest: Step | null): string {
    const value = quote(read.value);
    let replaced: Step | null = null;
    let step = latest;
    while (step !== null && step.value !== read.value) {
      replaced = step;
      step = step.before;
    }
    if (step !== null && replaced !== null) return this.#explainStale(read, step, replaced);

    const writes = this.#history.filter(({ op, value: v }) => op === 'write' && v === read.value);
    const [first] = writes.filter(({ outcome }) => outcome !== 'refused').sort(byCall);
    if (writes.length === 0) return `${describe(read)} is impossible: nobody wrote ${value}`;
    if (first === undefined)
      return `${describe(read)} is impossible: every write of it was refused`;
    if (first.call > (read.return ?? 0)) {
      return `${describe(read)} cannot come before ${describe(first)}`;
    }
    return `${describe(read)} is impossible: every write of ${value} was overwritten by then`;
  }

  #explainStale(read: Operation, there: Step, replaced: Step): string {
    const value = quote(read.value);
    const since = there.by === null ? 'at first' : `at the latest with ${describe(there.by)}`;
    const words = `the register held ${value} ${since}`;
    const later = replaced.by === null ? '' : describe(replaced.by);
    const why = this.#whyNotBefore(there, replaced);
    return `${describe(read)} cannot come after ${later}: ${words}${why}`;
  }

  /** Explains why the later value cannot have come first, unless `replaced.by` already shows it. */
  #whyNotBefore(there: Step, replaced: Step): string {
    const thereMs = there.by?.return ?? Number.NEGATIVE_INFINITY;
    if (replaced.by === null || replaced.by.call > thereMs) return '';
    const witness = this.#operations.find(
      ({ value, call }) => value === replaced.value && call > thereMs,
    );
    return witness === undefined ? '' : `, and ${quote(replaced.value)} with ${describe(witness)}`;
  }
}

/** Returns the latest time at which the operation can be linearized. */
function endOf({ return: end }: Operation): number {
  return end ?? Number.POSITIVE_INFINITY;
}

function byReturn(a: Operation, b: Operation): number {
  return endOf(a) - endOf(b);
}

function byCall(a: Operation, b: Operation): number {
  return a.call - b.call;
}

/** Formats an operation, as in `the read of "v7" by c2 [12..13.5]`. */
function describe(operation: Operation): string {
  const { op, value } = operation;
  return `the ${op} of ${quote(value)} by ${whoAndWhen(operation)}`;
}

const SHOWN_CHARACTERS = 40;

function quote(value: string | null): string {
  if (value === null) return 'nothing';
  const characters = Array.from(value);
  if (characters.length <= SHOWN_CHARACTERS) return JSON.stringify(value);
  return JSON.stringify(`${characters.slice(0, SHOWN_CHARACTERS).join('')}…`);
}
