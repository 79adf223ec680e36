/**
 * A session plays a story forwards and backwards, with undo, redo and branches.
 *
 * Everything that happens is a story command, so a run is fully defined by its list of commands.
 * The session keeps a snapshot of every moment, and going back only shows an earlier snapshot. A
 * new command from there first replays the commands before it. The abandoned run becomes a branch,
 * to which the user can return.
 *
 * A session advances by *items* (a paragraph or a command) and shows *moments*, one at the end of
 * each turn of a server: `deliver all` is one command with many moments. A *place* is a position in
 * the session: an item, and a moment within it. The stage, lines and events all reflect the current
 * place.
 *
 * Acting in the middle of a command splits it: the part already shown becomes separate commands,
 * such as single deliveries or a shorter `wait`. Some commands (`resume`) cannot be split, because
 * no command does half of their work. The session then moves to a later moment at which the user
 * can act.
 *
 * A story is a script of simulator commands, which a `StoryInterpreter` executes. A turn is a server's
 * handling of one message or timer. The stage is a snapshot of the cluster.
 */

import type { TraceEvent } from '../../beyond/trace/events.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { Violation } from '../checker/invariants/checker.ts';
import { NOT_STARTED_VIEW, type ServerView, viewAfterEvent } from '../diagram/server-view.ts';
import { escapeStoryLine } from '../simulation/story/escaping.ts';
import { executeStory, type Line, StoryInterpreter } from '../simulation/story/story.ts';
import { type ClusterSnapshot, snapshotCluster } from './cluster-snapshot.ts';
import { commonPrefixLength, formatScript, parseScript, type ScriptItem } from './script.ts';

/** The result of executing one item of the script. */
export interface Step {
  readonly item: ScriptItem;
  /** What the servers printed. */
  readonly lines: readonly Line[];
  /** The index of the step's first event. Its events end where those of the next step begin. */
  readonly firstEvent: number;
  readonly moments: readonly Moment[];
  /** The smaller commands that this one expands to, one per server or datagram. May be empty. */
  readonly parts: readonly string[];
}

/** A snapshot taken at the end of a turn or of a command. */
export interface Moment {
  /** Null before the story's `cluster` command. */
  readonly stage: ClusterSnapshot | null;
  /** The number of events so far. */
  readonly events: number;
  /** The number of invariants violated so far. */
  readonly violations: number;
  /** The number of the command's parts that have started. */
  readonly parts: number;
  /** The number of lines that the command has printed so far. */
  readonly lines: number;
}

/**
 * A run that the user left for another one. It stores its whole script, because the current script
 * may later diverge within the prefix that the two once shared.
 */
export interface Branch {
  readonly script: readonly ScriptItem[];
  /**
   * The place to go to when switching to this branch. For an abandoned run, the furthest reached.
   */
  readonly place: Position;
}

/** A position in a session: the number of items executed, and a moment of the last one. */
export interface Position {
  readonly item: number;
  /** The index of the moment. Any value from the last index upwards means the end of the item. */
  readonly moment: number;
}

/** A fork in the history, for undo and redo: where the user diverged, and where that led. */
interface Fork {
  readonly before: Branch;
  readonly after: Branch;
  /** The length of the script up to and including the command that caused the fork. */
  readonly item: number;
}

const EMPTY_MOMENT: Moment = { stage: null, events: 0, violations: 0, parts: 0, lines: 0 };
/** A moment index that stands for the end of an item. */
const END = Number.POSITIVE_INFINITY;
/** The maximum number of abandoned runs that are cached, so that returning needs no replay. */
const MAX_CACHED_RUNS = 3;
/** The maximum number of forks that `undo` remembers. */
const MAX_FORKS = 100;
/** The maximum number of snapshots within one command. After that, only its end is recorded. */
const MAX_MOMENTS = 1_000;

/** The error message for acting in the middle of a command that cannot be split there. */
export const CANNOT_SPLIT_MESSAGE =
  'a story cannot stop in the middle of this command: moved to a later moment, try again';

export class StorySession {
  #script: readonly ScriptItem[];
  /** The execution of the script, up to the furthest item ever reached. */
  #run = new Run();
  /** The number of items that are shown as executed. */
  #item = 0;
  /** The index of the shown moment within the last of those items, or null for its end. */
  #shownMoment: number | null = null;
  #branches: readonly Branch[] = [];
  #forks: readonly Fork[] = [];
  #cachedRuns: readonly Run[] = [];
  readonly #builtInScript: readonly ScriptItem[];

  /**
   * Creates a session at the start of `script`. `isBuiltIn` marks a script that ships with the
   * project, which therefore is not kept as one of the user's own runs.
   */
  constructor(script: readonly ScriptItem[] = [], isBuiltIn = false) {
    this.#script = script;
    this.#builtInScript = isBuiltIn ? script : [];
  }

  /** Creates a session from a story's text. Throws an `Error` for the user if it is invalid. */
  static ofStory(story: string): StorySession {
    return new StorySession(parseScript(story));
  }

  /** All items, both executed and upcoming. */
  get script(): readonly ScriptItem[] {
    return this.#script;
  }

  /** The steps up to the current place. */
  get steps(): readonly Step[] {
    return this.#run.steps.slice(0, this.#item);
  }

  /** All steps executed so far, including those after the current place. */
  get known(): readonly Step[] {
    return this.#run.steps;
  }

  get branches(): readonly Branch[] {
    return this.#branches;
  }

  /**
   * The user's own runs: the branches and the current run, except for prefixes of a script that
   * ships with the project.
   */
  get userRuns(): readonly Branch[] {
    return [...this.#branches, this.#asBranch].filter(
      ({ script }) => commonPrefixLength(script, this.#builtInScript) < script.length,
    );
  }

  /** Adopts the user's runs from the session that this one replaces, as branches. */
  inheritUserRuns({ userRuns: own }: StorySession): void {
    const others = own.filter(({ script }) => !isSameScript(script, this.#script));
    this.#branches = [...others, ...this.#branches];
  }

  /**
   * Returns the items that lead to the shown moment, splitting the current command if necessary.
   *
   * Throws an `Error` for the user if the command cannot be split there. The session then shows a
   * later moment at which the user can act: after all events of the same instant of a `wait`, or
   * else the end of the command.
   */
  executedItems(): readonly ScriptItem[] {
    const items = this.#itemsToHere();
    const step = this.#step;
    if (this.#shownMoment === null || step === undefined) return items;
    const run = this.#getOrReplayRun(items);
    const reachesMoment = endsAt(run, step.moments[this.#shownMoment] ?? EMPTY_MOMENT);
    this.#cache(run);
    if (reachesMoment) return items;
    const later = endOfInstant(step, this.#shownMoment);
    this.#shownMoment =
      later === this.#shownMoment || later >= lastMomentIndex(step) ? null : later;
    throw new Error(CANNOT_SPLIT_MESSAGE);
  }

  /** Returns the items that lead to the shown moment, assuming that the command can be split. */
  #itemsToHere(): readonly ScriptItem[] {
    const step = this.#step;
    if (this.#shownMoment === null || step === undefined) return this.#script.slice(0, this.#item);
    const startMs = this.known[this.#item - 2]?.moments.at(-1)?.stage?.nowMs ?? 0;
    return [
      ...this.#script.slice(0, this.#item - 1),
      ...itemsUntil(step, this.#shownMoment, startMs),
    ];
  }

  /**
   * Replays, one item per iteration, the commands that a `execute` from here or a switch to `branch`
   * needs, and caches the result. Yields the number of items replayed. Once the generator has
   * finished, that operation needs no replay.
   */
  *replayInAdvance(branch: Branch | null = null): Generator<number> {
    const items = branch?.script.slice(0, branch.place.item) ?? this.#itemsToHere();
    if (branch === null ? this.#isAtEnd : this.#cachedRunOf(branch) !== undefined) return;
    if (this.#cachedRuns.some((run) => isSameScript(run.items, items))) return;
    const run = new Run();
    for (const [index, item] of items.entries()) {
      run.execute(item, this.known[index]);
      yield index + 1;
    }
    this.#cache(run);
  }

  get place(): Position {
    return { item: this.#item, moment: this.#shownMoment ?? lastMomentIndex(this.#step) };
  }

  /** The moment that is shown. */
  get moment(): Moment {
    return this.#step?.moments[this.place.moment] ?? EMPTY_MOMENT;
  }

  get stage(): ClusterSnapshot | null {
    return this.moment.stage;
  }

  /** The lines that the servers have printed up to the current place. */
  get lines(): readonly Line[] {
    const earlier = this.steps.slice(0, -1);
    const last = this.#step;
    const lastLines = last === undefined ? [] : last.lines.slice(0, this.moment.lines);
    return [...earlier.flatMap(({ lines }) => lines), ...lastLines];
  }

  /** The trace events up to the current place. */
  get events(): readonly TraceEvent[] {
    return this.#run.teller.events.slice(0, this.moment.events);
  }

  /** The first violation of each invariant, up to the current place. */
  get violations(): readonly Violation[] {
    return this.#run.teller.violations.slice(0, this.moment.violations);
  }

  /** All trace events, including those after the current place. */
  get allEvents(): readonly TraceEvent[] {
    return this.#run.teller.events;
  }

  /** For the last event of each turn: whether its server believed itself to be master then. */
  get wasMasterAfterEvent(): ReadonlyMap<TraceEvent, boolean> {
    return this.#run.teller.isMasterAfterEvent;
  }

  get allViolations(): readonly Violation[] {
    return this.#run.teller.violations;
  }

  /** Whether the script has items after the current place. */
  get hasNext(): boolean {
    return this.#item < this.#script.length;
  }

  /**
   * Executes a command as the next item. Any items after the current place become a branch. If the
   * command fails, throws an `Error` for the user and changes nothing. In the middle of a command
   * that cannot be split, throws and moves on as `done` does.
   */
  execute(command: string): Step {
    const before = this.executedItems();
    const run = this.#runFromHere(before);
    const step = this.#execute(run, { kind: 'command', text: escapeStoryLine(command.trim()) });
    this.#adoptRun(before, run, step);
    return step;
  }

  /**
   * Advances time until a timer causes a trace event, and records that as a `wait` command. Returns
   * null, and changes nothing, if no timer is pending.
   */
  waitForTimer(): Step | null {
    const before = this.executedItems();
    const run = this.#runFromHere(before);
    const step = run.executeTimer();
    if (step !== null) this.#adoptRun(before, run, step);
    return step;
  }

  /** Executes the next item of the script. If that fails, throws and changes nothing. */
  next(): Step {
    const item = this.#script[this.#item];
    if (item === undefined) throw new Error('the story has no further paragraph or command');
    const step = this.known[this.#item] ?? this.#execute(this.#run, item);
    this.#item += 1;
    this.#shownMoment = null;
    return step;
  }

  /** The branch that `undo` would switch to, or null if it would only step back. */
  get undoTarget(): Branch | null {
    return this.#forkAt(this.#lastCommand)?.before ?? null;
  }

  /** Moves to a place, forwards or backwards. Throws if a command on the way fails. */
  goTo({ item, moment }: Position): void {
    const targetItem = Math.max(0, Math.min(item, this.#script.length));
    this.#item = Math.min(targetItem, this.known.length);
    this.#shownMoment = null;
    while (this.#item < targetItem) this.next();
    this.#shownMoment = moment < lastMomentIndex(this.#step) ? Math.max(0, moment) : null;
  }

  /**
   * Undoes the last command and any paragraphs after it. Returns false if there is no command. If
   * the command caused a fork, returns to the script and the place from before the fork.
   */
  undo(): boolean {
    const index = this.#lastCommand;
    if (index < 0) return false;
    const fork = this.#forkAt(index);
    if (fork === undefined) {
      this.goTo({ item: index, moment: END });
      return true;
    }
    const after = { script: this.#script, place: { item: index + 1, moment: END } };
    const updatedFork = { ...fork, after };
    this.#forks = this.#forks.map((candidate) => (candidate === fork ? updatedFork : candidate));
    this.switchTo(fork.before);
    return true;
  }

  get #lastCommand(): number {
    return this.steps.findLastIndex(({ item }) => item.kind === 'command');
  }

  /** Returns the fork that the command at `index` caused, if any. */
  #forkAt(index: number): Fork | undefined {
    return this.#forks.findLast(
      ({ item, after: { script } }) =>
        item === index + 1 && commonPrefixLength(script.slice(0, item), this.#script) === item,
    );
  }

  /** Redoes an undone command, or else executes the next item. Returns null if there is neither. */
  redo(): Step | null {
    const here = { script: this.#script, place: this.place };
    const fork = this.#forks.findLast(({ before }) => isSameBranch(before, here));
    if (fork === undefined) return this.hasNext ? this.next() : null;
    this.switchTo(fork.after);
    return this.#step ?? null;
  }

  /**
   * Replaces the current script, which becomes a branch, and moves to the given place. Throws an
   * `Error` for the user, and changes nothing, if the new script fails before that place.
   */
  switchTo({ script, place }: Branch): void {
    const run =
      this.#cachedRunOf({ script, place }) ??
      this.#getOrReplayRun(script.slice(0, Math.max(0, place.item)));
    this.#replace(script, run);
    this.goTo(place);
  }

  /**
   * Returns the run up to the shown moment as a story, including its output. Throws if no command
   * has been executed yet, or if the current command cannot be split (see `done`).
   */
  toStory(): string {
    // In the middle of a command, the recorded output does not fit: the story must be replayed.
    const done = this.executedItems();
    if (done.every(({ kind }) => kind === 'paragraph'))
      throw new Error('no command has been executed yet');
    if (this.#shownMoment !== null) return executeStory(formatScript(done)).text;
    const printed = (index: number) => this.known[index]?.lines.map(({ text }) => text) ?? [];
    return formatScript(done, printed);
  }

  /** Returns the end of the turn that contains the event with this index, or null. */
  positionOfEvent(event: number): Position | null {
    const item = this.known.findLastIndex(({ firstEvent }) => firstEvent <= event) + 1;
    const moment = this.known[item - 1]?.moments.findIndex(({ events }) => events > event) ?? -1;
    return moment < 0 ? null : { item, moment };
  }

  get #isAtEnd(): boolean {
    return this.#item === this.known.length && this.#shownMoment === null;
  }

  /** Returns a run that can continue from the current place, to which `items` must lead. */
  #runFromHere(items: readonly ScriptItem[]): Run {
    return this.#isAtEnd ? this.#run : this.#getOrReplayRun(items);
  }

  /** Returns a run of these items: from the cache, or else replayed, reusing the known steps. */
  #getOrReplayRun(items: readonly ScriptItem[]): Run {
    const cached = this.#cachedRuns.find((run) => isSameScript(run.items, items));
    if (cached === undefined) return Run.of(items, this.known);
    this.#cachedRuns = this.#cachedRuns.filter((run) => run !== cached);
    return cached;
  }

  /** Returns a cached run that follows the branch's script at least up to the branch's place. */
  #cachedRunOf({ script, place }: Branch): Run | undefined {
    return this.#cachedRuns.findLast(
      ({ items }) =>
        items.length >= place.item && commonPrefixLength(items, script) === items.length,
    );
  }

  #cache(run: Run): void {
    const others = this.#cachedRuns.filter((candidate) => candidate !== run);
    this.#cachedRuns = [...others, run].slice(-MAX_CACHED_RUNS);
  }

  /** Makes `run`, which has just executed `step`, the current run, and records any fork. */
  #adoptRun(items: readonly ScriptItem[], run: Run, step: Step): void {
    const before = { script: this.#script, place: this.place };
    const isContinuation = run === this.#run && this.#script.length === items.length;
    this.#replace([...items, step.item], run);
    this.goTo({ item: this.#script.length, moment: END });
    const after = { script: this.#script, place: this.place };
    // After an undo, redo must repeat this command, not an older fork from the same place.
    const from = isContinuation ? { ...before, script: this.#script } : null;
    const others = this.#forks.filter(
      (candidate) => from === null || !isSameBranch(candidate.before, from),
    );
    const fork = { before, after, item: after.script.length };
    this.#forks = isContinuation ? others : [...others.slice(1 - MAX_FORKS), fork];
  }

  get #step(): Step | undefined {
    return this.known[this.#item - 1];
  }

  get #asBranch(): Branch {
    return { script: this.#script, place: { item: this.known.length, moment: END } };
  }

  /**
   * Installs a new script and run. The old script becomes a branch unless the new one extends it.
   */
  #replace(script: readonly ScriptItem[], run: Run): void {
    const abandoned = this.#asBranch;
    const isContinuation = commonPrefixLength(abandoned.script, script) === abandoned.script.length;
    const others = this.#branches.filter(
      (other) =>
        !isSameScript(other.script, script) && !isSameScript(other.script, abandoned.script),
    );
    this.#branches = isContinuation ? others : [...others, abandoned];
    this.#script = script;
    if (run === this.#run) return;
    this.#cache(this.#run);
    this.#cachedRuns = this.#cachedRuns.filter((candidate) => candidate !== run);
    this.#run = run;
  }

  #execute(run: Run, item: ScriptItem): Step {
    const { items } = run;
    try {
      return run.execute(item);
    } catch (error) {
      // The command may have been partly executed, so rebuild the run without it.
      if (run === this.#run) this.#run = Run.of(items, this.known);
      throw error;
    }
  }
}

function isSameScript(a: readonly ScriptItem[], b: readonly ScriptItem[]): boolean {
  return a.length === b.length && commonPrefixLength(a, b) === a.length;
}

function isSameBranch(a: Branch, b: Branch): boolean {
  const isSamePlace = a.place.item === b.place.item && a.place.moment === b.place.moment;
  return isSamePlace && isSameScript(a.script, b.script);
}

function lastMomentIndex(step: Step | undefined): number {
  return Math.max(0, (step?.moments.length ?? 1) - 1);
}

/** Returns the index of the last moment at the same simulated time as the moment `momentIndex`. */
function endOfInstant({ moments }: Step, momentIndex: number): number {
  const atMs = Math.ceil((moments[momentIndex]?.stage?.nowMs ?? 0) * 1_000) / 1_000;
  return moments.findLastIndex(({ stage }) => (stage?.nowMs ?? 0) <= atMs);
}

/** Returns the commands that lead from the start of a step to one of its moments. */
function itemsUntil(
  { item, moments, parts }: Step,
  momentIndex: number,
  startMs: number,
): ScriptItem[] {
  const moment = moments[momentIndex] as Moment;
  const command = (text: string): ScriptItem => ({ kind: 'command', text });
  if (parts.length > 0) return parts.slice(0, moment.parts).map(command);
  const [, wait] = /^wait ([0-9.]+)$/.exec(item.text) ?? [];
  if (wait === undefined) return [item];
  const elapsedMs = (moment.stage?.nowMs ?? startMs) - startMs;
  return [command(`wait ${Math.ceil(elapsedMs * 1_000) / 1_000}`)];
}

/** Returns true if the run has ended at `moment`: with as many events, and the same messages. */
function endsAt({ teller, steps }: Run, moment: Moment): boolean {
  // The messages that are in flight, and those that are held back (`kept`).
  const names = (stage: ClusterSnapshot | null | undefined) =>
    [...(stage?.flights ?? []), ...(stage?.kept ?? [])].map(({ name }) => name).join();
  const hasAllEvents = teller.events.length === moment.events;
  return hasAllEvents && names(steps.at(-1)?.moments.at(-1)?.stage) === names(moment.stage);
}

/** One execution of a script, which only moves forwards. */
class Run {
  readonly steps: Step[] = [];
  readonly teller: StoryInterpreter;
  /** Each server's state, as derived from its trace events. */
  readonly #standings = new Map<Uid, ServerView>();
  /**
   * The number of events applied to `#standings`. `#eventsInSteps` counts the events assigned to
   * steps.
   */
  #eventsApplied = 0;
  #eventsInSteps = 0;
  #moments: Moment[] = [];
  /** True while every item so far had a known step, so that no new snapshots are needed. */
  #isReplayingKnownSteps = true;

  constructor() {
    this.teller = new StoryInterpreter(undefined, () => {
      if (!this.#isReplayingKnownSteps && this.#moments.length < MAX_MOMENTS)
        this.#moments.push(this.#snapshot());
    });
  }

  /** Executes `items` in a new run. Steps in `known` are reused for the common prefix. */
  static of(items: readonly ScriptItem[], known: readonly Step[] = []): Run {
    const run = new Run();
    for (const [index, item] of items.entries()) run.execute(item, known[index]);
    return run;
  }

  get items(): readonly ScriptItem[] {
    return this.steps.map(({ item }) => item);
  }

  /**
   * Executes an item. `known` is its step from an earlier run, reused if all items so far match.
   */
  execute(item: ScriptItem, known?: Step): Step {
    this.#isReplayingKnownSteps = this.#isReplayingKnownSteps && known?.item === item;
    this.#moments = [];
    // `execute` executes a command, and returns the lines that it printed.
    const lines = item.kind === 'command' ? this.teller.execute(item.text) : [];
    return this.#isReplayingKnownSteps && known !== undefined
      ? this.#reuse(known)
      : this.#recordStep(item, lines);
  }

  #reuse(known: Step): Step {
    this.#eventsInSteps = this.teller.events.length;
    this.steps.push(known);
    return known;
  }

  executeTimer(): Step | null {
    this.#isReplayingKnownSteps = false;
    this.#moments = [];
    const waited = this.teller.waitForTimer();
    if (waited === null) return null;
    return this.#recordStep({ kind: 'command', text: waited.command }, waited.lines);
  }

  #recordStep(item: ScriptItem, lines: readonly Line[]): Step {
    const parts = item.kind === 'command' ? [...this.teller.expandedCommands] : [];
    this.#moments.push(this.#snapshot());
    const moments = mergeFinalMoments(this.#moments);
    const firstEvent = this.#eventsInSteps;
    this.#eventsInSteps = this.teller.events.length;
    const step = { item, lines, firstEvent, moments, parts };
    this.steps.push(step);
    return step;
  }

  #snapshot(): Moment {
    const {
      world,
      stashed: heldBack,
      events,
      violations,
      expandedCommands: parts,
      lineCount,
    } = this.teller;
    for (; this.#eventsApplied < events.length; this.#eventsApplied += 1) {
      const event = events[this.#eventsApplied] as TraceEvent;
      const before = this.#standings.get(event.server) ?? NOT_STARTED_VIEW;
      this.#standings.set(event.server, viewAfterEvent(before, event));
    }
    const stage =
      world === null ? null : snapshotCluster(world, heldBack, this.#standings, this.teller);
    return {
      stage,
      events: events.length,
      violations: violations.length,
      parts: parts.length,
      lines: lineCount,
    };
  }
}

/** Merges the last two moments if the end of the command is also the end of its last turn. */
function mergeFinalMoments(moments: readonly Moment[]): readonly Moment[] {
  const last = moments.at(-1);
  const before = moments.at(-2);
  const hasSameEvents = last !== undefined && before?.events === last.events;
  return hasSameEvents && before?.stage?.nowMs === last.stage?.nowMs
    ? [...moments.slice(0, -2), last]
    : moments;
}
