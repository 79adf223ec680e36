/**
 * The state of the playground: one run of a cluster, and the history of the user's presses.
 *
 * A lesson, an exercise, a story and free play differ only in what accompanies the run. If its
 * script goes on after the current position, the main button plays that script. Otherwise it
 * suggests a move.
 */

import type { Autopilot } from './autopilot.ts';
import type { InFlightMessage } from './cluster-snapshot.ts';
import { summarizeLastTurn, summarizeMove } from './event-summary.ts';
import type { Goal } from './goal.ts';
import type { Lesson } from './lesson.ts';
import { firstDeliveredMessage, formatStepLabel } from './lesson-commands.ts';
import { findMisfit } from './lesson-misfit.ts';
import { formatMessageType } from './message-labels.ts';
import { type Move, playMove, WAIT } from './moves.ts';
import { buildScene } from './scene-of-run.ts';
import { commonPrefixLength, MAX_STORY_COMMANDS, type ScriptItem } from './script.ts';
import type { Scene } from './stage/scene.ts';
import { isWithinCommand, previousMoment, showNextMoment } from './steps.ts';
import { comparePositions, endOfItems, type Position, type StorySession } from './story-session.ts';
import { type Progress, progressOf, suggestMove } from './suggestion.ts';
import { History } from './time/history.ts';

/** The part of the state that Undo restores. */
export interface Run {
  readonly script: readonly ScriptItem[];
  readonly place: Position;
  /** The index in the script at which each of the user's moves starts. */
  readonly moveStarts: readonly number[];
  /** How many moves of the goal's solution have been shown. Null unless the user has asked. */
  readonly solutionMoveCount: number | null;
}

/** The story that a run began with. `hash` is the `hashText` of its file. */
export interface Story {
  readonly name: string;
  readonly hash: number;
  readonly script: readonly ScriptItem[];
}

/** What accompanies the run, and where it opens. By default, it is free play. */
export type Opening = Partial<
  Omit<Run, 'script'> & Pick<Playground, 'lesson' | 'goal' | 'story' | 'hintsShown' | 'isExpert'>
>;

/** The labels of what the main button can do, other than a move or a step of a lesson. */
const ACTION_LABELS = {
  step: 'Step',
  hint: 'Show a hint',
  undo: 'Undo, and show a hint',
  solve: 'Start again, with a solution',
  expert: 'Open the expert view',
};
type MainAction = { readonly move: Move } | keyof typeof ACTION_LABELS;

/** A move can have many commands, so the last one must start well before a story's limit. */
const MAX_SCRIPT_LENGTH = MAX_STORY_COMMANDS - 100;

export class Playground {
  readonly session: StorySession;
  readonly lesson: Lesson | null;
  readonly goal: Goal | null;
  readonly story: Story | null;
  readonly history: History<Run>;
  hintsShown: number;
  /** Whether the page shows the further controls of the expert view. */
  isExpert: boolean;
  /** Why the last press failed, or other news for the user. The next press clears it. */
  notice = '';
  #selectedMessageName: string | null = null;
  /** Caches `suggestMove`, which replays the run. */
  readonly #suggestions = new WeakMap<Run, Move | null>();

  /** Opens a run: by default, at the end of its script. */
  constructor(session: StorySession, opening: Opening = {}) {
    const { script } = session;
    const {
      place = endOfItems(script.length),
      moveStarts = [],
      solutionMoveCount = null,
    } = opening;
    this.session = session;
    this.lesson = opening.lesson ?? null;
    this.goal = opening.goal ?? null;
    this.story = opening.story ?? null;
    this.hintsShown = opening.hintsShown ?? 0;
    this.isExpert = opening.isExpert ?? false;
    const run = { script, place, moveStarts, solutionMoveCount };
    this.history = new History(run, () => this.#earlierRun);
    this.#show();
  }

  /** The number of steps played in the lesson. */
  get step(): number {
    return this.lesson?.stepAt(this.history.current.place) ?? 0;
  }

  /** The index in the script at which each move up to the current position starts. */
  get moveStarts(): readonly number[] {
    const { moveStarts, place } = this.history.current;
    return moveStarts.filter((start) => start < place.itemCount);
  }

  get progress(): Progress {
    if (this.lesson === null) return progressOf(this.goal, this.session);
    return this.step === this.lesson.stepCount ? 'reached' : 'open';
  }

  /** Whether the main button has played every move so far from the goal's solution. */
  get hasPlayedSolution(): boolean {
    return this.history.current.solutionMoveCount === this.moveStarts.length;
  }

  /** Whether Undo leads back to the moves that the solution has replaced. A reload forgets them. */
  get canUndoSolution(): boolean {
    return this.history.past.some(
      (run) => run.solutionMoveCount === null && run.moveStarts.length > 0,
    );
  }

  /** Whether the lesson shows a question that the user has not answered. */
  get isAsking(): boolean {
    const { lesson, step } = this;
    return lesson !== null && lesson.pageAt(step).asked !== null && !lesson.answers.has(step);
  }

  /** Whether the run has left the story that it began with. */
  get isOffStory(): boolean {
    const { script } = this.session;
    return this.story !== null && commonPrefixLength(this.story.script, script) < script.length;
  }

  /** Whether the script goes on after the current position. */
  get hasScriptAhead(): boolean {
    return this.session.hasNext || isWithinCommand(this.session);
  }

  /** What the main button does. Only a selected message or the solution can decide an exercise. */
  get mainAction(): MainAction {
    if (this.#selectedMessageName !== null) return { move: `deliver ${this.#selectedMessageName}` };
    if (this.lesson !== null || this.hasScriptAhead) return 'step';
    const isLost = this.progress === 'lost';
    const move = isLost ? null : (this.#solutionMove ?? this.#suggestion);
    if (move !== null) return { move };
    const { hints = [], solution } = this.goal ?? {};
    if (solution === undefined && !this.isExpert) return 'expert';
    if (this.hintsShown < hints.length) return isLost ? 'undo' : 'hint';
    if (solution !== undefined) return 'solve';
    return { move: suggestMove(this.session, null, this.moveStarts) ?? WAIT };
  }

  get mainButtonLabel(): string {
    const { lesson, step } = this;
    if (lesson !== null)
      return this.isAsking ? 'Show me' : formatStepLabel(lesson.commandsAfter(step));
    const { mainAction, nextMessage } = this;
    if (typeof mainAction === 'string') return ACTION_LABELS[mainAction];
    if (mainAction.move === WAIT) return 'Let time pass';
    if (nextMessage === null) return formatStepLabel([mainAction.move]);
    const { from, to, message } = nextMessage;
    return `Deliver ${from ?? 'the client'}’s ${formatMessageType(message.type)} to ${to}`;
  }

  /** The message that the main button delivers first, or null if it does something else. */
  get nextMessage(): InFlightMessage | null {
    const { session, lesson } = this;
    const { stage: cluster, script, place } = session;
    if (lesson !== null) return firstDeliveredMessage(lesson.commandsAfter(this.step), cluster);
    if (this.progress === 'reached') return null;
    const action = this.mainAction;
    const scripted = isWithinCommand(session) ? '' : script[place.itemCount]?.text;
    const command = typeof action === 'string' ? scripted : action.move;
    if (typeof command !== 'string') return null;
    const named = cluster?.inFlight.find(({ name }) => command === `deliver ${name}`);
    return named ?? firstDeliveredMessage([command], cluster);
  }

  /** Returns the picture of the cluster, in which `next` is highlighted. */
  sceneWith(next: InFlightMessage | null): Scene | null {
    const scene = buildScene(this.session, next);
    const hidesQuorum = this.step < (this.lesson?.followUp?.quorumFromStep ?? 0);
    return hidesQuorum && scene !== null ? { ...scene, quorumLabel: '' } : scene;
  }

  /** A sentence on what has just happened. It is empty at the start. */
  get sentence(): string {
    const { session } = this;
    const start = this.moveStarts.at(-1);
    if (start !== undefined && !this.hasScriptAhead) {
      return summarizeMove(session, start, session.steps.length);
    }
    return this.#earlierRun === null ? '' : summarizeLastTurn(session);
  }

  /** Selects a message in flight, so that the main button delivers it. */
  selectMessage(name: string): void {
    const isInFlight = this.session.stage?.inFlight.some((message) => message.name === name);
    if (isInFlight && name !== this.nextMessage?.name) this.#selectedMessageName = name;
  }

  /** Handles the main button. */
  press(): void {
    const { lesson, mainAction: action, history } = this;
    const { current } = history;
    if (this.progress === 'reached') return;
    if (lesson !== null) return this.#switchTo({ place: lesson.positionAt(this.step + 1) });
    if (action === 'step') return void this.seek(showNextMoment);
    if (typeof action !== 'string') {
      const isSolution = this.#selectedMessageName === null && this.#solutionMove !== null;
      const solutionMoveCount = isSolution ? this.moveStarts.length + 1 : current.solutionMoveCount;
      this.#recordMove(() => playMove(this.session, action.move), { solutionMoveCount });
      return;
    }
    if (action === 'undo') this.undo();
    if (action === 'undo' || action === 'hint') this.hintsShown += 1;
    if (action === 'expert') this.isExpert = true;
    if (action !== 'solve') return;
    this.#switchTo({ ...this.#runBefore(current.moveStarts[0]), solutionMoveCount: 0 });
  }

  /** Plays a move. It replaces the rest of the script. Returns whether it has succeeded. */
  play(move: Move): boolean {
    return this.#recordMove(() => playMove(this.session, move));
  }

  /** Takes one step of automatic play. Returns false if there was none, or if it failed. */
  playAutomatically(autopilot: Autopilot, continuesPress: boolean): boolean {
    const { session, history } = this;
    const before = history.current;
    const playNext = () => {
      if (session.stage === null) return;
      for (const command of autopilot.next(session.stage)) session.execute(command);
    };
    const hasSucceeded = this.hasScriptAhead
      ? this.seek(showNextMoment, continuesPress)
      : this.#recordMove(playNext, {}, continuesPress);
    return hasSucceeded && history.current !== before;
  }

  /** Lets `go` move the session to another position in its script. Returns false if it throws. */
  seek(go: (session: StorySession) => void, continuesPress = false): boolean {
    const before = this.session.place;
    const hasSucceeded = this.#attempt(() => go(this.session));
    const { place } = this.session;
    if (comparePositions(place, before) !== 0) {
      this.history.record({ ...this.history.current, place }, continuesPress);
    }
    return hasSucceeded;
  }

  /** Returns to the position at which the user left the story. */
  backToStory(): void {
    const { script = [] } = this.story ?? {};
    this.#switchTo(this.#runBefore(commonPrefixLength(script, this.session.script)));
  }

  undo(): void {
    this.history.undo();
    this.#show();
  }

  redo(): void {
    this.history.redo();
    this.#show();
  }

  get #solutionMove(): string | null {
    return this.hasPlayedSolution ? (this.goal?.solution?.[this.moveStarts.length] ?? null) : null;
  }

  get #suggestion(): Move | null {
    const run = this.history.current;
    if (!this.#suggestions.has(run)) {
      this.#suggestions.set(run, suggestMove(this.session, this.goal, this.moveStarts));
    }
    return this.#suggestions.get(run) ?? null;
  }

  /** The run before the last move, step or moment. Null at the start. */
  get #earlierRun(): Run | null {
    const { lesson, step, goal } = this;
    const run = this.history.current;
    if (lesson !== null) return step === 0 ? null : { ...run, place: lesson.positionAt(step - 1) };
    const start = this.moveStarts.at(-1);
    if (start !== undefined) return this.#runBefore(start);
    const place = goal === null ? previousMoment(this.session) : null;
    return place === null ? null : { ...run, place };
  }

  /** Returns the run without the items from `end` on. If it is back on its story, that goes on. */
  #runBefore(end = this.session.script.length): Run {
    const { script, moveStarts, solutionMoveCount } = this.history.current;
    const story = this.story?.script ?? [];
    const kept = moveStarts.filter((start) => start < end);
    const isOnStory = kept.length === 0 && commonPrefixLength(story, script) >= end;
    return {
      script: isOnStory && this.story !== null ? story : script.slice(0, end),
      place: endOfItems(end),
      moveStarts: kept,
      solutionMoveCount: solutionMoveCount && Math.min(solutionMoveCount, kept.length),
    };
  }

  /** Records the commands that `play` executes as one move. Returns false if it throws. */
  #recordMove(play: () => void, changes: Partial<Run> = {}, continuesPress = false): boolean {
    const { session, history } = this;
    const before = session.script;
    let start = 0;
    // If the shown command cannot be split, `executedItems` moves on, and throws.
    const canSplit = this.seek(() => {
      start = session.executedItems().length;
    });
    if (!canSplit) return false;
    const hasSucceeded = this.#attempt(() => {
      if (start >= MAX_SCRIPT_LENGTH) throw new Error('This run is too long: start a new one.');
      play();
    });
    const { script, place } = session;
    if (script === before) return hasSucceeded;
    const moveStarts = [...this.moveStarts, start];
    history.record({ ...history.current, script, place, moveStarts, ...changes }, continuesPress);
    return hasSucceeded;
  }

  #switchTo(changes: Partial<Run>): void {
    this.history.record({ ...this.history.current, ...changes });
    this.#show();
  }

  /** Moves the session to the history's current run. */
  #show(): void {
    const { script, place } = this.history.current;
    const hasSucceeded = this.#attempt(() => this.session.switchTo(script, place));
    if ((this.lesson?.slug ?? null) === null) return;
    // The project's lessons must open even if a reader has edited the servers' code.
    const command = script[this.session.place.itemCount]?.text;
    const failure = hasSucceeded ? null : `"${command}" fails: ${this.notice}`;
    const misfit = failure ?? findMisfit(this.session)?.why;
    if (misfit === undefined) return;
    this.notice =
      `This lesson no longer fits the edited code: ${misfit}. ` +
      'The picture shows what the code does; the text may be wrong.';
  }

  /** Runs an action. If it throws, its error becomes the notice, and the result is false. */
  #attempt(action: () => void): boolean {
    this.notice = '';
    this.#selectedMessageName = null;
    try {
      action();
      return true;
    } catch (error) {
      this.notice = error instanceof Error ? error.message : String(error);
      return false;
    }
  }
}
