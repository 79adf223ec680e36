/// <reference lib="dom" />
/** The page of an exercise, or of free play without a goal, on the stage of the lessons. */

import { Exercise } from '../exercise.ts';
import { GOALS } from '../goals.ts';
import { LESSON_FOLLOW_UPS, NEXT_BROKEN_RULE_GOALS } from '../lesson-follow-ups.ts';
import { runToLesson } from '../run-to-lesson.ts';
import { type Item, readScript } from '../script.ts';
import { compressText } from '../share.ts';
import { navigationDirection } from './controls.ts';
import { elementById, type Props, replaceContent } from './dom.ts';
import { exerciseStepsView, exerciseTextView } from './exercise-view.ts';
import { sizeOf } from './lengths.ts';
import { lessonDiagramView } from './lesson-diagram.ts';
import { lessonHeaderView } from './lesson-header.ts';
import type { Lessons } from './lessons.ts';
import { MessageAnimator } from './message-animator.ts';
import { drawStage } from './stage-view.ts';

const DELIVERY_ANIMATION_MS = 220;

/** Returns the index of the lesson that this goal follows, or -1. */
function lessonIndexForGoal(goal: string): number {
  return Object.values(LESSON_FOLLOW_UPS).findIndex((followUp) => followUp.goal === goal);
}

export class ExercisePage {
  readonly lessons: Lessons;
  exercise = new Exercise(null, []);
  /** A URL that replays this run. Empty until the user asks for it. */
  shared = '';
  readonly #openExpert: () => void;
  readonly #stage = elementById('lesson-stage');
  readonly #motion = new MessageAnimator(this.#stage);
  #isAnimating = false;

  constructor(lessons: Lessons, openExpert: () => void) {
    this.lessons = lessons;
    this.#openExpert = openExpert;
  }

  /** Starts the exercise with this goal. Throws an `Error` for the user if the goal is unknown. */
  openGoal(name: string): void {
    const goal = GOALS.find((candidate) => candidate.name === name);
    if (goal === undefined) throw new Error(`there is no exercise named "${name}"`);
    this.lessons.finish(lessonIndexForGoal(goal.name));
    this.#show(Exercise.of(goal));
  }

  /** Starts free play at the end of `script`. */
  openPlay(script: readonly Item[]): void {
    this.#show(new Exercise(null, script));
  }

  /** Restores a saved run, keeping the current goal. */
  resume(story: string): void {
    const { goal, given } = this.exercise;
    this.#show(new Exercise(goal, readScript(story), given));
  }

  render(): void {
    const { exercise } = this;
    const { session, scene, next } = exercise;
    document.body.dataset['mode'] = 'lessons';
    replaceContent(
      elementById('lesson-top'),
      ...lessonHeaderView(this.lessons, { label: 'Expert view', act: this.#openExpert }),
    );
    replaceContent(elementById('lesson-text'), ...exerciseTextView(this));
    replaceContent(elementById('lesson-steps'), ...exerciseStepsView(this));
    elementById('lesson-lines').hidden = true;
    if (scene !== null) drawStage(this.#stage, scene, 'full', this.#stageHandlers);
    const diagram = elementById('lesson-time');
    replaceContent(diagram, ...lessonDiagramView(session, next, sizeOf(diagram)));
    this.#motion.appear();
  }

  /** Applies an action to the exercise, and renders the result. */
  act(action: (exercise: Exercise) => void): void {
    this.shared = '';
    action(this.exercise);
    this.render();
  }

  /** Handles the main button: animates the next message, and then delivers it. */
  press(): void {
    if (this.#isAnimating) return this.#motion.hurry();
    if (this.exercise.progress === 'reached') return this.goOn();
    if (this.exercise.next === null) return this.act((exercise) => exercise.press());
    const { exercise } = this;
    this.#isAnimating = true;
    this.#motion.fly(DELIVERY_ANIMATION_MS, () => {
      this.#isAnimating = false;
      if (this.exercise === exercise) this.act((exercise) => exercise.press());
    });
  }

  /** Opens the next exercise with a broken rule if there is one, or else the next lesson. */
  goOn(): void {
    const nextGoal = NEXT_BROKEN_RULE_GOALS[this.exercise.goal?.name ?? ''];
    if (nextGoal !== undefined) {
      location.hash = `exercise=${nextGoal}`;
      return;
    }
    const { index, stories } = this.lessons;
    this.lessons.open(Math.min(stories.length - 1, index + 1));
  }

  /** Creates and shows a URL that replays this run. */
  async share(): Promise<void> {
    const { session, given } = this.exercise;
    const [page] = location.href.split('#');
    this.shared = `${page}#lie=${await compressText(runToLesson(session, given))}`;
    this.render();
  }

  /** Handles a key press. Returns false if the key has no function here. */
  key(event: KeyboardEvent): boolean {
    const direction = navigationDirection(event);
    if (direction === 'on') this.press();
    else if (direction === 'back') this.act((exercise) => exercise.back());
    else if (event.key === 'x') this.act((exercise) => exercise.lose());
    else return false;
    return true;
  }

  #show(exercise: Exercise): void {
    this.lessons.stay();
    this.#isAnimating = false;
    this.act(() => {
      this.exercise = exercise;
    });
    elementById('lesson-text').scrollTop = 0;
  }

  /** The stage's click handlers: crash a server, cut a connection, or select a message. */
  get #stageHandlers(): NonNullable<Parameters<typeof drawStage>[3]> {
    const clickProps = (
      key: string,
      title: string,
      action: (exercise: Exercise) => void,
    ): Props => ({
      'data-key': key,
      title,
      onclick: () => this.act(action),
    });
    return {
      server: ({ uid, condition }) => {
        const verb = condition === 'running' ? 'Crash' : 'Start';
        return clickProps(`server ${uid}`, `${verb} ${uid}`, (exercise) =>
          exercise.toggleServer(uid),
        );
      },
      message: ({ name }) => {
        const key = `flight ${name}`;
        return clickProps(key, 'Choose it: then deliver it, or lose it', (exercise) =>
          exercise.choose(name),
        );
      },
      more: (messages, route, key) => ({
        ...clickProps(key, 'Choose the next one', (exercise) =>
          exercise.choose(messages[0]?.name ?? ''),
        ),
        'aria-label': `${messages.length} more messages ${route}: choose the next one`,
      }),
      link: (a, b, state) => {
        const label = `${state === 'whole' ? 'Cut' : 'Mend'} the link between ${a} and ${b}`;
        const act = clickProps(`link ${a}${b}`, label, (exercise) => exercise.toggleLink(a, b));
        return { ...act, 'aria-label': label };
      },
    };
  }
}
