/// <reference lib="dom" />
/** Connects the page's controls to the playground's state, and runs whatever takes time. */

import type { DiagramFilter } from '../../../trace/diagram/filter.ts';
import { Autopilot, findStopEvent, type StopCondition } from '../autopilot.ts';
import {
  type ClusterSettings,
  DEFAULT_CLUSTER,
  parseClusterSettings,
} from '../cluster-settings.ts';
import type { Move } from '../moves.ts';
import { type Catalogue, openAtViolation, placeOf } from '../places.ts';
import type { Playground } from '../playground.ts';
import type { Play } from '../shared-run.ts';
import type { StorySession } from '../story-session.ts';
import { History } from '../time/history.ts';
import { Playback } from '../time/playback.ts';
import { runInSlices } from '../time/slices.ts';
import { type SearchProgress, type SeedReport, startViolationSearch } from './search-worker.ts';

/** The seed for message delays if the story sets none. */
const DEFAULT_SEED = 'play';

/** What the controller needs from the page. */
export interface Display {
  /** Renders the page after a press. */
  readonly render: () => void;
  /** Renders the page after a timer or a worker has changed the state. */
  readonly refresh: () => void;
}

type Open = (play: Play) => Playground | Promise<Playground>;

export class Controller {
  readonly catalogue: Catalogue;
  /** Counts the changes from one run to another. Each run keeps its entry in the browser's history. */
  switchCount = 0;
  readonly playback = new Playback();
  /** The kinds of event at which automatic play pauses. */
  readonly stopConditions = new Set<StopCondition>(['violation']);
  /** How far the search for a violation has come. Null if none is running. */
  search: SeedReport | null = null;
  /** The view's settings, which neither Undo nor the URL keeps. */
  areLinesShown = false;
  /** The server whose terminal lines are shown, or null for all servers. */
  terminalServer: string | null = null;
  diagramFilter: DiagramFilter = { kinds: new Set(), servers: new Set() };
  /** Whether the user has asked for more rows of a long run's diagram, which is slower to draw. */
  showsMoreRows = false;
  readonly #display: Display;
  /** The current run, and those with the user's work that a press has replaced. */
  #runs: History<Playground>;
  /** Counts the presses and loads, so that slow work can tell that it was superseded. */
  #actionCount = 0;
  #cancelSearch = () => {};

  constructor(catalogue: Catalogue, playground: Playground, display: Display) {
    this.catalogue = catalogue;
    this.#runs = new History(playground, () => null);
    this.#display = display;
  }

  /** The state. It is an empty run until the first `load` has succeeded. */
  get playground(): Playground {
    return this.#runs.current;
  }

  get canUndo(): boolean {
    return this.playground.history.canUndo || this.#runs.canUndo;
  }

  get canRedo(): boolean {
    return this.playground.history.canRedo || this.#runs.canRedo;
  }

  /** Whether Undo returns to the run that this one has replaced. */
  get undoesSwitch(): boolean {
    return this.playground.history.past.length === 0 && this.#runs.canUndo;
  }

  undo(): void {
    if (this.undoesSwitch) this.#switchRun(() => this.#runs.undo());
    else this.act((playground) => playground.undo());
  }

  redo(): void {
    if (this.playground.history.canRedo || !this.#runs.canRedo) this.act((run) => run.redo());
    else this.#switchRun(() => this.#runs.redo());
  }

  get settings(): ClusterSettings {
    return parseClusterSettings(this.playground.session.script) ?? DEFAULT_CLUSTER;
  }

  /** Changes the view's settings, and renders the page. */
  update(values: Partial<Controller> = {}): void {
    Object.assign(this, values);
    this.#display.render();
  }

  /** Pauses automatic play, applies an action to the state, and renders the page. */
  act(action: (playground: Playground) => void): void {
    this.stop();
    action(this.playground);
    this.#display.render();
  }

  /** Plays a move. Automatic play goes on. */
  play(move: Move, onSuccess = () => {}): void {
    this.afterReplay(() => {
      if (this.playground.play(move)) onSuccess();
      this.#display.render();
    });
  }

  /** Calls `action`. If the user has gone back in a long run, first replays it in slices. */
  afterReplay(action: () => void): void {
    const { session } = this.playground;
    const goesOn = this.#startWork();
    const report = (count: number) => goesOn(progressText('replaying', count, session));
    void runInSlices(session.replayInAdvance(), report, action);
  }

  /**
   * Replaces the state with the result of `open`, unless the user does something else meanwhile.
   * Resolves to whether it did. If `open` throws, shows the error. With `keepsWork`, Undo returns
   * to the replaced state.
   */
  async load(open: Open, keepsWork = false): Promise<boolean> {
    this.playback.pause();
    this.stopSearch();
    const goesOn = this.#startWork();
    try {
      const playground = await open((session) =>
        runInSlices(playToEnd(session), (count) => goesOn(progressText('playing', count, session))),
      );
      if (!goesOn()) return false;
      this.#switchRun(() => {
        if (keepsWork) this.#runs.record(playground);
        else this.#runs = new History(playground, () => null);
      });
      return true;
    } catch (error) {
      goesOn(error);
      return false;
    }
  }

  /** Loads a run for a button. Undo returns to the current run, if that has moves of the user. */
  replace(open: Open): Promise<boolean> {
    const hasWork = typeof placeOf(this.playground).content !== 'string';
    return this.load(open, hasWork || this.#runs.canUndo);
  }

  #switchRun(change: () => void): void {
    this.stop();
    this.stopSearch();
    change();
    this.switchCount += 1;
    const diagramFilter = { ...this.diagramFilter, servers: new Set<string>() };
    this.update({ diagramFilter, terminalServer: null, showsMoreRows: false });
  }

  /** Pauses automatic play, and abandons any replay or load. */
  stop(): void {
    this.#actionCount += 1;
    this.playback.pause();
  }

  /** Shows an error, or a text, as the notice. */
  say(notice: unknown): void {
    this.playground.notice = notice instanceof Error ? notice.message : String(notice);
    this.#display.refresh();
  }

  /** Starts automatic play, or pauses it. One Undo takes back all that it has played. */
  togglePlay(): void {
    if (this.playback.isPlaying) return this.act(() => {});
    const autopilot = new Autopilot(this.settings.seed ?? DEFAULT_SEED);
    let lastRun: unknown = null;
    this.playback.play(() => {
      const { playground } = this;
      const { session, history } = playground;
      const before = session.moment;
      // A move of the user's in between is a press of its own.
      const hasPlayed = playground.playAutomatically(autopilot, history.current === lastRun);
      lastRun = history.current;
      const reason = this.#reasonToPause(before);
      if (reason !== null) playground.notice = `paused: ${reason}`;
      if (!hasPlayed || reason !== null) this.playback.pause();
      this.#display.refresh();
      return (session.stage?.nowMs ?? 0) - (before.cluster?.nowMs ?? 0);
    });
    this.#display.render();
  }

  /** Returns the stop condition that has occurred since the moment `before`, in words, or null. */
  #reasonToPause(before: StorySession['moment']): string | null {
    const { moment, events } = this.playground.session;
    if (moment.violations > before.violations && this.stopConditions.has('violation')) {
      return 'an invariant is violated';
    }
    const event = findStopEvent(events.slice(before.events), this.stopConditions);
    return event && `${event.stop} event at server ${event.server}`;
  }

  /** Searches for a run in which the cluster's broken rule violates an invariant, and opens it. */
  startSearch(bugName: string): void {
    this.stopSearch();
    this.#cancelSearch = startViolationSearch(bugName, (report) => void this.#onSearch(report));
    this.update({ search: { kind: 'seed', seed: 1 } });
  }

  stopSearch(): void {
    this.#cancelSearch();
    this.search = null;
  }

  async #onSearch(report: SearchProgress): Promise<void> {
    if ('seed' in report) {
      this.search = report;
      return this.#display.refresh();
    }
    this.stopSearch();
    if (report.kind === 'failed') return this.say(`the search has failed: ${report.why}`);
    if (report.found === null)
      return this.say(`none of ${report.seeds} seeds violates an invariant`);
    const { seed, invariant, why, story } = report.found;
    const headline = `seed ${seed} violates invariant ${invariant}`;
    if (story === null)
      return this.say(`${headline}: ${why}; this run cannot be replayed as a story`);
    if (!(await this.replace((play) => openAtViolation({ name: '', text: story }, play)))) return;
    const { length } = this.playground.session.script;
    this.say(`${headline}; this story of ${length} commands reproduces it`);
  }

  /**
   * Supersedes any slow work. Returns a function that tells whether the new work is still wanted,
   * and if so shows its notice.
   */
  #startWork(): (notice?: unknown) => boolean {
    const actionCount = ++this.#actionCount;
    return (notice) => {
      const isWanted = this.#actionCount === actionCount;
      if (isWanted && notice !== undefined) this.say(notice);
      return isWanted;
    };
  }
}

function progressText(verb: string, count: number, { script }: StorySession): string {
  return `${verb}: step ${count} of ${script.length}`;
}

function* playToEnd(session: StorySession): Generator<number> {
  while (session.hasNext) {
    session.next();
    yield session.place.itemCount;
  }
}
