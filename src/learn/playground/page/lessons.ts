/// <reference lib="dom" />
/**
 * The state of the lessons, and all actions that the user can take in them. A lesson is a story
 * that advances by one step with each press of the page's main button. A step may deliver several
 * messages, which are animated one after another. Such a sequence is called a *series*.
 */

import type { InFlightMessage } from '../cluster-snapshot.ts';
import { Lesson } from '../lesson.ts';
import { firstDeliveredMessage } from '../lesson-commands.ts';
import { lessonSlug } from '../lesson-follow-ups.ts';
import { buildScene } from '../scene-of-run.ts';
import type { ScriptItem } from '../script.ts';
import type { Place } from '../share.ts';
import type { MessageAnimator } from '../stage/message-animator.ts';
import type { Scene } from '../stage/scene.ts';
import { readAllCopies, readStorage, writeStorage } from '../ui/storage.ts';
import type { NamedStory } from './expert-state.ts';

/** The `localStorage` keys for the completed lessons and for the open one. */
const COMPLETED_STORAGE_KEY = 'paxos-lessons-done';
const OPEN_LESSON_STORAGE_KEY = 'paxos-lesson-open';
/**
 * The target duration of one step, which is divided among its messages. The duration for each
 * message is clamped to the limits below.
 */
const STEP_MS = 2_400;
const MAX_ANIMATION_MS = 260;
const MIN_ANIMATION_MS = 70;

/** The `index` of a lesson that is not one of the project's, such as a shared run. */
const SHARED_RUN_INDEX = -1;
/** The project's lessons must open even if a reader has edited the servers' code. */
const BUILT_IN = { isLenient: true };

interface SharedRunOptions {
  /** The URL fragment that opens the run at its start. */
  readonly fragment: string;
  readonly stepIndex: number;
  readonly notice: string;
}

export class LessonsState {
  readonly stories: readonly NamedStory[];
  lesson: Lesson;
  /** The index of the open lesson in `stories`. */
  index = 0;
  /** Whether the page shows the lines that the servers print to their terminals. */
  areLinesShown = false;
  /** A message for the user, such as that a lesson was not found. Empty if there is none. */
  notice = '';
  readonly #onChange: () => void;
  readonly #animator: MessageAnimator;
  readonly #completed: Set<string>;
  /** Identifies the step that is being animated, so that a cancelled one stops. Null if none is. */
  #animationToken: symbol | null = null;
  /** The number of presses of the main button that are waiting for an animation to end. */
  #queuedPresses = 0;
  /** Whether a lesson was opened since the page was loaded. */
  #hasBegun = false;
  /** The message that is being animated, or null. */
  #animatedMessage: InFlightMessage | null = null;
  #isAnimatingSeries = false;
  #sharedRunFragment = '';

  constructor(stories: readonly NamedStory[], animator: MessageAnimator, onChange: () => void) {
    this.stories = stories;
    this.#onChange = onChange;
    this.#animator = animator;
    this.#completed = new Set(readCompleted());
    this.lesson = new Lesson(stories[0]?.text ?? '', BUILT_IN);
  }

  get name(): string {
    return this.stories[this.index]?.name ?? '';
  }

  get hasNextLesson(): boolean {
    return this.index < this.stories.length - 1;
  }

  /** The message that arrives next, or null if the next step is not a delivery. */
  get nextMessage(): InFlightMessage | null {
    const { session, nextCommands } = this.lesson;
    return this.#animatedMessage ?? firstDeliveredMessage(nextCommands, session.stage);
  }

  /** The data for the picture of the cluster, or null if there is no cluster yet. */
  get scene(): Scene | null {
    const scene = buildScene(this.lesson.session, this.nextMessage);
    // Hide the label "a quorum" until the first lesson has introduced the word.
    const hidesQuorum = this.index === 0 && !this.lesson.hasMentioned('quorum');
    return hidesQuorum && scene !== null ? { ...scene, quorumLabel: '' } : scene;
  }

  isCompleted(index: number): boolean {
    return this.#completed.has(lessonSlug(this.stories[index]?.name ?? ''));
  }

  /** Opens a lesson at this step. */
  open(index: number, stepIndex = 0): void {
    const story = this.stories[index];
    if (story === undefined) return;
    this.#hasBegun = true;
    this.cancelAnimation();
    this.index = index;
    this.lesson = new Lesson(story.text, BUILT_IN);
    this.goTo(stepIndex);
  }

  /**
   * Selects a lesson and moves to its last step, without rendering. Does nothing if that lesson is
   * already open.
   */
  selectAtEnd(index: number): void {
    const story = this.stories[index];
    if (story === undefined || index === this.index) return;
    this.index = index;
    this.lesson = new Lesson(story.text, BUILT_IN);
    this.lesson.goTo(this.lesson.stepCount);
  }

  /** Opens a run that another user has shared, as a lesson. */
  openSharedRun(
    script: readonly ScriptItem[],
    { fragment, stepIndex, notice }: SharedRunOptions,
  ): void {
    this.cancelAnimation();
    this.lesson = new Lesson(script);
    this.lesson.goTo(stepIndex);
    this.#sharedRunFragment = fragment;
    this.index = SHARED_RUN_INDEX;
    this.notice = notice;
    this.#onChange();
  }

  /** Opens the lesson with this URL name. If there is none, opens lesson 1 and shows a notice. */
  openNamed(name: string, stepIndex: number): void {
    const index = this.stories.findIndex((story) => lessonSlug(story.name) === name);
    if (index >= 0) return this.open(index, stepIndex);
    this.open(0);
    this.notice = `There is no lesson "${name}", so the first lesson is shown instead.`;
    this.#onChange();
  }

  /** Handles the main button: plays the next step, or opens the next lesson. */
  advance(): void {
    if (this.#animationToken !== null) {
      this.#queuedPresses += 1;
      return this.#animator.finishAnimation();
    }
    if (this.lesson.isOver) return this.open(this.index + 1);
    const token = Symbol('animation');
    this.#animationToken = token;
    const deliveries = this.lesson.nextDeliveries;
    const durationMs = Math.max(
      MIN_ANIMATION_MS,
      Math.min(MAX_ANIMATION_MS, STEP_MS / deliveries.length),
    );
    const animateFrom = (index: number) => {
      if (this.#animationToken !== token) return;
      const delivery = deliveries[index];
      // A second press skips the remaining animations.
      if (delivery === undefined || this.#queuedPresses > 0)
        return this.#finishStep(deliveries.length > 1);
      // The first message may be drawn already. Any other needs a render before its animation.
      const isAlreadyDrawn = this.nextMessage?.name === delivery.flight.name && index === 0;
      this.#animatedMessage = delivery.flight;
      this.lesson.showBeforeDelivery(delivery);
      this.#isAnimatingSeries = !isAlreadyDrawn;
      if (!isAlreadyDrawn) this.#onChange();
      this.#animator.animateDelivery(durationMs, () => animateFrom(index + 1));
    };
    animateFrom(0);
  }

  #finishStep(isSeries: boolean): void {
    // A press during a series of messages only skips the animation. A press during a single message
    // also plays the next step.
    const extraPresses = Math.max(0, this.#queuedPresses - (isSeries ? 1 : 0));
    this.cancelAnimation();
    this.goTo(this.lesson.stepIndex + 1);
    if (this.lesson.isOver) return; // no press must leave the lesson before its last page is read
    this.#queuedPresses = Math.max(0, extraPresses - 1);
    if (extraPresses > 0) this.advance();
  }

  /** Undoes one press, even while it is still being animated. */
  back(): void {
    if (this.#animationToken === null) return this.goTo(this.lesson.stepIndex - 1);
    this.cancelAnimation();
    this.goTo(this.lesson.stepIndex);
  }

  /** Cancels the step that is being animated. */
  cancelAnimation(): void {
    this.#animationToken = null;
    this.#isAnimatingSeries = false;
    this.#animatedMessage = null;
    this.#queuedPresses = 0;
  }

  /** Shows this step of the open lesson, and stores that position. */
  goTo(stepIndex: number): void {
    this.notice = '';
    this.lesson.goTo(stepIndex);
    if (this.index !== SHARED_RUN_INDEX) {
      if (this.lesson.isOver) this.#saveCompleted();
      writeStorage(OPEN_LESSON_STORAGE_KEY, this.stepId);
    }
    this.#onChange();
  }

  /** Records the user's answer to the current question. */
  selectAnswer(answer: number): void {
    this.lesson.selectAnswer(answer);
    this.#onChange();
  }

  toggleLines(): void {
    this.areLinesShown = !this.areLinesShown;
    this.#onChange();
  }

  /** Whether a lesson was ever opened in this browser. A completed lesson also proves that. */
  get hasBegun(): boolean {
    return (
      this.#hasBegun || readStorage(OPEN_LESSON_STORAGE_KEY) !== '' || this.#completed.size > 0
    );
  }

  /** Returns to the open lesson, or to the one that was open on the user's last visit. */
  resume(): void {
    if (this.#hasBegun && this.isBuiltIn) return this.#onChange();
    const [name = '', stepIndex] = readStorage(OPEN_LESSON_STORAGE_KEY).split(':');
    const index = this.stories.findIndex((story) => lessonSlug(story.name) === name);
    if (index >= 0) return this.open(index, Number(stepIndex) || 0);
    const next = this.stories.findIndex((_, position) => !this.isCompleted(position));
    if (this.#completed.size > 0 && next >= 0) this.open(next);
    else this.#onChange();
  }

  /** Whether a series of messages is being animated. The step's text appears after the last one. */
  get isAnimatingSeries(): boolean {
    return this.#isAnimatingSeries;
  }

  /** Whether the open lesson is one of the project's, and not a shared run. */
  get isBuiltIn(): boolean {
    return this.index !== SHARED_RUN_INDEX;
  }

  /** The lesson and step as written in `localStorage`, such as `first-round:3`. */
  get stepId(): string {
    return `${lessonSlug(this.name)}:${this.lesson.stepIndex}`;
  }

  get place(): Place {
    const topic = this.isBuiltIn ? `lesson=${lessonSlug(this.name)}` : this.#sharedRunFragment;
    return { topic, content: `${topic}:${this.lesson.stepIndex}` };
  }

  #saveCompleted(): void {
    // Another tab may have completed other lessons in the meantime.
    for (const name of readCompleted()) this.#completed.add(name);
    this.#completed.add(lessonSlug(this.name));
    writeStorage(COMPLETED_STORAGE_KEY, [...this.#completed].join(' '));
  }
}

function readCompleted(): readonly string[] {
  return readAllCopies(COMPLETED_STORAGE_KEY)
    .flatMap((names) => names.split(' '))
    .filter((name) => name !== '');
}
