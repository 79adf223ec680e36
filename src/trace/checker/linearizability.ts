/**
 * A linearizability checker for any object that has a *model*, a sequential specification.
 *
 * The checker in `register-history.ts` is fast even with many unanswered writes, but handles only a
 * register. This checker works for any model, at the cost of a larger search. It walks through the
 * history in time order and keeps a set of *configurations*: each is a state, plus the set of
 * in-flight operations that are already linearized (have taken effect). An operation is linearized
 * when it returns, at the latest. Just before that, others in flight may be linearized, in any
 * order that fits their answers ("just-in-time linearization": Lowe, "Testing for linearizability",
 * 2017). Five rules keep the set small:
 *
 *   - An operation that changed nothing is linearized as soon as its answer fits the state. That
 *     never rules out a valid order.
 *   - An *overwrite* (a blind write, such as `set`) produces the same state whatever came before.
 *     If a second overwrite follows before any read, the first one is *hidden*: nobody sees it. The
 *     search does not try out positions for hidden writes. When such a write returns, the search
 *     only checks that some overwrite was linearized after its call.
 *   - An operation with an unknown outcome may take effect at any time, or never. So if two
 *     configurations differ only in how many such operations they have linearized, the search keeps
 *     the one with fewer.
 *   - Identical operations with unknown outcomes are interchangeable, so the search stores only
 *     their number.
 *   - Such an operation is not tried if the model knows that it brings no answer in flight closer.
 *     It can still take effect later.
 *
 * If there are still too many configurations, or the `SearchBudget` is spent, some are dropped. If
 * none of the remaining ones reaches the end of the history, the result is unknown:
 * `UndecidedError`.
 */
import { formatTime } from '../line.ts';
import { FULL_WORK, SearchBudget, STORY_WORK } from './search-budget.ts';

const MAX_NAMED_OBJECTS = 3;

/**
 * Thrown instead of a verdict if the search had to drop configurations and none of the remaining
 * ones fits the history.
 */
export class UndecidedError extends Error {
  override readonly name = 'Undecided';

  /** `objects` names the undecided parts of a store, like `key "total"`. A register has none. */
  constructor(objects: readonly string[] = []) {
    const moreCount = objects.length - MAX_NAMED_OBJECTS;
    const names = objects
      .slice(0, MAX_NAMED_OBJECTS)
      .concat(moreCount > 0 ? `${moreCount} more` : []);
    const subject = names.length === 0 ? 'the history' : `the history of ${names.join(' and ')}`;
    const alternative = names.length === 0 ? ', or a distinct value for each' : '';
    super(
      `cannot decide whether ${subject} is linearizable: too many writes overlap or have no ` +
        `answer, so not all of their orders were tried; use fewer such writes${alternative}`,
    );
  }
}

/** The fields that all operations of a history have. */
export interface TimedOperation {
  readonly client: string;
  /** When the operation began, in milliseconds. */
  readonly call: number;
  /** When the operation ended, in milliseconds; null if the client got no answer. */
  readonly return: number | null;
  /** `refused` means that the operation certainly had no effect. */
  readonly outcome: 'ok' | 'unknown' | 'refused';
}

/** Validates the times and the outcome of a parsed operation. Returns the problem, or null. */
export function validateOperationTimes(value: Readonly<Record<string, unknown>>): string | null {
  const { call, outcome } = value;
  if (typeof call !== 'number') return '"call" must be a number of milliseconds';
  if (outcome !== 'ok' && outcome !== 'unknown' && outcome !== 'refused') {
    return '"outcome" must be "ok", "unknown" or "refused"';
  }
  const end = value['return'];
  if (end === null) return outcome === 'ok' ? '"outcome" is "ok", but "return" is null' : null;
  if (typeof end !== 'number') return '"return" must be a number of milliseconds, or null';
  return end < call ? `the "return" time ${end} is earlier than the "call" time ${call}` : null;
}

/** Sorts calls and returns by time. On a tie calls come first, so the operations overlap. */
export function sortCallsAndReturns<TOperation extends TimedOperation>(
  operations: readonly TOperation[],
) {
  const events = operations.flatMap((operation) => {
    const call = { atMs: operation.call, operation, isCall: true };
    if (operation.outcome === 'unknown') return [call];
    return [call, { atMs: operation.return ?? Infinity, operation, isCall: false }];
  });
  return events.sort((a, b) => a.atMs - b.atMs || Number(b.isCall) - Number(a.isCall));
}

/** Formats an operation's client and interval, as in `c2 [12..13.5]`. */
export function formatClientInterval({ client, call, return: end }: TimedOperation): string {
  return `${client} [${formatMs(call)}..${end === null ? '?' : formatMs(end)}]`;
}

/**
 * The text in which the reader of a verdict looks up an operation: the lines of a history file, the
 * commands of a story, or the servers' output, which has times but no names of clients.
 */
export type HistorySource = 'file' | 'story' | 'servers';

/** Returns the default budget for the search of one key, lock or register. */
export function budgetFor(source: HistorySource): SearchBudget {
  return new SearchBudget(source === 'story' ? STORY_WORK : FULL_WORK);
}

/** Identifies the client of an operation as `source` does. `title` goes before a name. */
export function formatClient(operation: TimedOperation, source: HistorySource, title = ''): string {
  const { client, call, return: end } = operation;
  if (source === 'servers') {
    return `a client [${formatTime(call)}..${end === null ? '?' : formatTime(end)}]`;
  }
  return title + (source === 'story' ? client : formatClientInterval(operation));
}

/** The sequential specification that a history is checked against. */
export interface Model<TOperation extends TimedOperation> {
  /** The initial state. States are strings, so that they can be compared. */
  readonly initial: string | null;
  /**
   * The transition function. Returns the state after this operation, or undefined if its answer is
   * impossible in this state. An operation with an unknown outcome fits any state.
   */
  after(state: string | null, operation: TOperation): string | null | undefined;
  /** Returns false if the operation, given its outcome, cannot have changed the state. */
  mayChange(operation: TOperation): boolean;
  /** Returns true if neither the answer nor the resulting state depends on the previous state. */
  overwrites(operation: TOperation): boolean;
  /**
   * Returns a test for the operations with unknown outcomes that are worth trying next. If such
   * operations can lead from `state` to a state that one of `goals` needs, then some of them must
   * also do so in an order whose first passes the test. By default, all are tried.
   */
  worthTrying?(state: string | null, goals: readonly TOperation[]): (next: TOperation) => boolean;
  /** Describes an operation. Operations with the same description must have the same effect. */
  nameOf(operation: TOperation): string;
  /** Describes a state. */
  nameOfState(state: string | null): string;
}

/** One way in which the history so far can be linearized. */
interface Configuration<TOperation> {
  readonly state: string | null;
  /** The operations in flight that are already linearized. */
  readonly linearized: ReadonlySet<TOperation>;
  /** How many operations with an unknown outcome are linearized, by `Model.nameOf`. */
  readonly linearizedUnknownCounts: ReadonlyMap<string, number>;
  /** When the last overwrite was linearized. */
  readonly lastOverwriteAtMs: number;
  /** Whether no operation has observed the last overwrite, so that another one would hide it. */
  readonly isLastOverwriteUnread: boolean;
}

/** The configurations at a time when no answered operation was in flight, with none dropped. */
export interface Checkpoint {
  readonly atMs: number;
  readonly configurations: readonly Omit<Configuration<never>, 'linearized'>[];
}

/** The work of testing whether an operation fits a state, in the units of `SearchBudget`. */
const ATTEMPT_WORK = 10;
/** The work of creating a configuration, besides one unit for each element that it copies. */
const CONFIGURATION_WORK = 25;
const MAX_SHOWN_STATES = 3;

/**
 * Returns null if the history is linearizable for this model, or else a sentence that names an
 * impossible answer. Throws `UndecidedError` if the search is too large.
 *
 * To check a history again whenever it has grown, pass the same `checkpoints` each time. The search
 * updates that list, and does not repeat its work on the part that is unchanged.
 */
export function findContradictionWith<TOperation extends TimedOperation>(
  model: Model<TOperation>,
  history: readonly TOperation[],
  source: HistorySource = 'file',
  budget: SearchBudget = budgetFor(source),
  checkpoints: Checkpoint[] = [],
): string | null {
  return new Search(model, source, budget).run(history, checkpoints);
}

class Search<TOperation extends TimedOperation> {
  readonly #model: Model<TOperation>;
  readonly #source: HistorySource;
  readonly #budget: SearchBudget;
  /** The operations that are in flight now and will get an answer, each with a serial number. */
  readonly #inFlight = new Map<TOperation, number>();
  /** The operations called so far whose outcome is unknown, grouped by `Model.nameOf`. */
  readonly #unknown = new Map<string, { readonly operation: TOperation; count: number }>();
  #configurations: readonly Configuration<TOperation>[];
  #lastSerial = 0;
  #nowMs = Number.NEGATIVE_INFINITY;
  #isExhaustive = true;

  constructor(model: Model<TOperation>, source: HistorySource, budget: SearchBudget) {
    this.#model = model;
    this.#budget = budget;
    this.#source = source;
    this.#configurations = [
      {
        state: model.initial,
        linearized: new Set(),
        linearizedUnknownCounts: new Map(),
        lastOverwriteAtMs: Number.NEGATIVE_INFINITY,
        isLastOverwriteUnread: false,
      },
    ];
  }

  run(history: readonly TOperation[], checkpoints: Checkpoint[]): string | null {
    const fromMs = this.#resume(history, checkpoints);
    const relevant = history.filter((operation) => {
      const { outcome } = operation;
      if (outcome === 'ok') return (operation.return ?? Infinity) > fromMs;
      return outcome === 'unknown' && this.#model.mayChange(operation);
    });
    let lastReturnMs = fromMs;
    for (const { atMs, operation, isCall } of sortCallsAndReturns(relevant)) {
      this.#nowMs = atMs;
      if (isCall) {
        this.#onCall(operation);
        continue;
      }
      const previous = this.#configurations;
      this.#onReturn(operation);
      lastReturnMs = atMs;
      if (this.#configurations.length > 0) continue;
      if (!this.#isExhaustive) throw new UndecidedError();
      return this.#explain(operation, previous);
    }
    if (this.#isExhaustive)
      checkpoints.push({ atMs: lastReturnMs, configurations: this.#configurations });
    return null;
  }

  /** Continues from the latest checkpoint that still holds, if there is one. Returns its time. */
  #resume(history: readonly TOperation[], checkpoints: Checkpoint[]): number {
    // If an operation that was open at a checkpoint has been answered since, it must be searched
    // again from its call.
    const holds = ({ atMs }: Checkpoint) =>
      history.every(({ call, return: end }) => end === null || end <= atMs || call > atMs);
    checkpoints.splice(checkpoints.findLastIndex(holds) + 1);
    const latest = checkpoints.at(-1);
    if (latest === undefined) return Number.NEGATIVE_INFINITY;
    this.#configurations = latest.configurations.map((old) => ({ ...old, linearized: new Set() }));
    return latest.atMs;
  }

  #onCall(operation: TOperation): void {
    if (operation.outcome === 'ok') {
      this.#lastSerial += 1;
      this.#inFlight.set(operation, this.#lastSerial);
      this.#configurations = this.#configurations.map((configuration) =>
        this.#linearizeReads(configuration),
      );
      return;
    }
    const name = this.#model.nameOf(operation);
    const group = this.#unknown.get(name) ?? { operation, count: 0 };
    group.count += 1;
    this.#unknown.set(name, group);
  }

  #onReturn(operation: TOperation): void {
    this.#budget.creditAnswer();
    this.#configurations = this.#survivorsOf(operation);
    this.#inFlight.delete(operation);
  }

  /** Returns the configurations in which `returning` is linearized, as many as may be kept. */
  #survivorsOf(returning: TOperation): readonly Configuration<TOperation>[] {
    const survivors = this.#createFrontier();
    for (const from of this.#configurations) {
      const successors = from.linearized.has(returning)
        ? [from]
        : this.#linearizeReturning(returning, from);
      for (const to of successors) {
        const linearized = new Set(to.linearized);
        linearized.delete(returning);
        survivors.add({ ...to, linearized, isLastOverwriteUnread: false });
        if (survivors.all.length <= this.#budget.maxConfigurations) continue;
        this.#isExhaustive = false;
        return survivors.all.slice(0, -1);
      }
    }
    return survivors.all;
  }

  #createFrontier(): Frontier<TOperation> {
    return new Frontier((configuration) => this.#keyOf(configuration), this.#budget);
  }

  /**
   * Returns every configuration that results from linearizing `returning`, possibly after first
   * linearizing some other operations.
   */
  #linearizeReturning(
    returning: TOperation,
    from: Configuration<TOperation>,
  ): Configuration<TOperation>[] {
    const isHidden =
      this.#model.overwrites(returning) &&
      returning.call <= from.lastOverwriteAtMs &&
      this.#model.after(from.state, returning) !== undefined;
    const results: Configuration<TOperation>[] = isHidden ? [from] : [];
    const frontier = this.#createFrontier();
    frontier.add(from);
    for (const configuration of frontier) {
      const withReturning = this.#linearize(returning, configuration);
      if (withReturning !== null) results.push(withReturning);
      if (this.#budget.isSpent) {
        this.#isExhaustive = false;
        break;
      }
      for (const next of this.#successors(returning, configuration)) {
        if (next.linearized.has(returning)) results.push(next);
        else frontier.add(next);
      }
    }
    return results;
  }

  /** Returns the configurations after one more operation, other than `returning`, is linearized. */
  #successors(
    returning: TOperation,
    configuration: Configuration<TOperation>,
  ): Configuration<TOperation>[] {
    const next: (Configuration<TOperation> | null)[] = [];
    for (const operation of this.#inFlight.keys()) {
      if (operation !== returning && !configuration.linearized.has(operation))
        next.push(this.#linearize(operation, configuration));
    }
    const isWorthTrying = this.#testForUnknown(configuration);
    for (const [name, { operation, count }] of this.#unknown) {
      const linearizedCount = configuration.linearizedUnknownCounts.get(name) ?? 0;
      if (linearizedCount === count || !isWorthTrying(operation)) continue;
      const to = this.#linearize(operation, configuration);
      if (to === null) continue;
      const linearizedUnknownCounts = new Map(configuration.linearizedUnknownCounts).set(
        name,
        linearizedCount + 1,
      );
      next.push({ ...to, linearizedUnknownCounts });
    }
    return next.filter((to) => to !== null);
  }

  /** See `Model.worthTrying`. The goals are all operations that may still be linearized. */
  #testForUnknown(configuration: Configuration<TOperation>): (next: TOperation) => boolean {
    if (this.#model.worthTrying === undefined || this.#unknown.size === 0) return () => true;
    const goals = [...this.#inFlight.keys()].filter((goal) => !configuration.linearized.has(goal));
    for (const { operation } of this.#unknown.values()) goals.push(operation);
    this.#budget.spend(goals.length);
    return this.#model.worthTrying(configuration.state, goals);
  }

  /** Linearizes an operation. Returns null if its answer does not fit, or it would hide a write. */
  #linearize(
    operation: TOperation,
    configuration: Configuration<TOperation>,
  ): Configuration<TOperation> | null {
    this.#budget.spend(ATTEMPT_WORK);
    const isOverwrite = this.#model.overwrites(operation);
    if (isOverwrite && configuration.isLastOverwriteUnread) return null;
    const state = this.#model.after(configuration.state, operation);
    if (state === undefined) return null;
    this.#budget.spend(CONFIGURATION_WORK + configuration.linearizedUnknownCounts.size);
    const isKnown = operation.outcome === 'ok';
    const linearized = isKnown
      ? new Set(configuration.linearized).add(operation)
      : configuration.linearized;
    return this.#linearizeReads({
      ...configuration,
      state,
      linearized,
      lastOverwriteAtMs: isOverwrite ? this.#nowMs : configuration.lastOverwriteAtMs,
      isLastOverwriteUnread: isOverwrite,
    });
  }

  /** Linearizes all operations in flight that change nothing and whose answers fit the state. */
  #linearizeReads(configuration: Configuration<TOperation>): Configuration<TOperation> {
    const model = this.#model;
    this.#budget.spend(this.#inFlight.size);
    const fitting = [...this.#inFlight.keys()].filter((operation) => {
      const isPendingRead = !configuration.linearized.has(operation) && !model.mayChange(operation);
      return isPendingRead && model.after(configuration.state, operation) !== undefined;
    });
    if (fitting.length === 0) return configuration;
    return {
      ...configuration,
      linearized: new Set([...configuration.linearized, ...fitting]),
      isLastOverwriteUnread: false,
    };
  }

  #keyOf({ state, linearized }: Configuration<TOperation>): string {
    const serials = [...linearized].map((operation) => this.#inFlight.get(operation) ?? 0);
    return `${serials.sort((a, b) => a - b)} ${JSON.stringify(state)}`;
  }

  #explain(operation: TOperation, previous: readonly Configuration<TOperation>[]): string {
    const states = [...new Set(previous.map(({ state }) => this.#model.nameOfState(state)))];
    const more = states.length > MAX_SHOWN_STATES ? ', or something else' : '';
    const statesText = states.slice(0, MAX_SHOWN_STATES).join(', or ') + more;
    const name = this.#model.nameOf(operation);
    const subject = `${name} by ${formatClient(operation, this.#source)}`;
    return `${subject} is impossible: the state was ${statesText}`;
  }
}

/** A set of configurations that rejects a new one if an existing one is at least as good. */
class Frontier<TOperation> {
  readonly #keyOf: (configuration: Configuration<TOperation>) => string;
  readonly #budget: SearchBudget;
  readonly #byKey = new Map<string, Configuration<TOperation>[]>();
  /** The configurations, in the order in which they were added. */
  readonly all: Configuration<TOperation>[] = [];

  constructor(keyOf: (configuration: Configuration<TOperation>) => string, budget: SearchBudget) {
    this.#keyOf = keyOf;
    this.#budget = budget;
  }

  add(configuration: Configuration<TOperation>): void {
    const key = this.#keyOf(configuration);
    const sameKey = this.#byKey.get(key) ?? [];
    // Most configurations are found several times in quick succession, so begin with the latest.
    const index = sameKey.findLastIndex((other) => dominates(other, configuration));
    this.#budget.spend(sameKey.length - index);
    if (index >= 0) return;
    sameKey.push(configuration);
    this.#byKey.set(key, sameKey);
    this.all.push(configuration);
  }

  /** Iterates over all configurations, including those added during the iteration. */
  [Symbol.iterator](): Iterator<Configuration<TOperation>> {
    return this.all[Symbol.iterator]();
  }
}

/** Whether every continuation that fits `other` also fits `candidate`. Both have the same key. */
function dominates<TOperation>(
  candidate: Configuration<TOperation>,
  other: Configuration<TOperation>,
): boolean {
  if (candidate.isLastOverwriteUnread && !other.isLastOverwriteUnread) return false;
  return (
    candidate.lastOverwriteAtMs >= other.lastOverwriteAtMs &&
    hasNoHigherCount(candidate.linearizedUnknownCounts, other.linearizedUnknownCounts)
  );
}

/** Returns whether no count in `counts` exceeds its counterpart in `limits`. */
function hasNoHigherCount(
  counts: ReadonlyMap<string, number>,
  limits: ReadonlyMap<string, number>,
): boolean {
  if (counts.size > limits.size) return false;
  for (const [name, count] of counts) if (count > (limits.get(name) ?? 0)) return false;
  return true;
}

function formatMs(ms: number): string {
  return String(Math.round(ms * 1_000) / 1_000);
}
