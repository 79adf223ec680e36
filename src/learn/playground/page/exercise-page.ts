/// <reference lib="dom" />
/** The page of an exercise, or of free play without a goal, on the stage of the lessons. */

import { AFTERWARDS, NEXT_RULES } from '../after-lessons.ts';
import { Exercise } from '../exercise.ts';
import { GOALS } from '../goals.ts';
import { type Item, readScript } from '../script.ts';
import { packed } from '../share.ts';
import { taleOf } from '../tale.ts';
import { wayOf } from './controls.ts';
import { type Props, part, replace } from './dom.ts';
import { exerciseStepsView, exerciseTextView } from './exercise-view.ts';
import { sizeOf } from './lengths.ts';
import { lessonTimeView } from './lesson-time.ts';
import { topView } from './lesson-top.ts';
import type { Lessons } from './lessons.ts';
import { Motion } from './motion.ts';
import { drawStage } from './stage-view.ts';

const FLIGHT_MS = 220;

/** Returns the index of the lesson that this goal follows, or -1. */
function lessonOf(goal: string): number {
  return Object.values(AFTERWARDS).findIndex((after) => after.goal === goal);
}

export class ExercisePage {
  readonly lessons: Lessons;
  exercise = new Exercise(null, []);
  /** A URL that replays this run. Empty until the user asks for it. */
  shared = '';
  readonly #openExpert: () => void;
  readonly #stage = part('lesson-stage');
  readonly #motion = new Motion(this.#stage);
  #isMoving = false;

  constructor(lessons: Lessons, openExpert: () => void) {
    this.lessons = lessons;
    this.#openExpert = openExpert;
  }

  /** Starts the exercise with this goal. Throws an `Error` for the user if the goal is unknown. */
  openGoal(name: string): void {
    const goal = GOALS.find((known) => known.name === name);
    if (goal === undefined) throw new Error(`there is no exercise named "${name}"`);
    this.lessons.finish(lessonOf(goal.name));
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
    replace(
      part('lesson-top'),
      ...topView(this.lessons, { label: 'Expert view', act: this.#openExpert }),
    );
    replace(part('lesson-text'), ...exerciseTextView(this));
    replace(part('lesson-steps'), ...exerciseStepsView(this));
    part('lesson-lines').hidden = true;
    if (scene !== null) drawStage(this.#stage, scene, 'full', this.#acts);
    const time = part('lesson-time');
    replace(time, ...lessonTimeView(session, next, sizeOf(time)));
    this.#motion.appear();
  }

  /** Applies an action to the exercise, and renders the result. */
  act(does: (exercise: Exercise) => void): void {
    this.shared = '';
    does(this.exercise);
    this.render();
  }

  /** Handles the main button: animates the next message, and then delivers it. */
  press(): void {
    if (this.#isMoving) return this.#motion.hurry();
    if (this.exercise.progress === 'reached') return this.goOn();
    if (this.exercise.next === null) return this.act((exercise) => exercise.press());
    const { exercise } = this;
    this.#isMoving = true;
    this.#motion.fly(FLIGHT_MS, () => {
      this.#isMoving = false;
      if (this.exercise === exercise) this.act((it) => it.press());
    });
  }

  /** Opens the next exercise with a broken rule if there is one, or else the next lesson. */
  goOn(): void {
    const rule = NEXT_RULES[this.exercise.goal?.name ?? ''];
    if (rule !== undefined) {
      location.hash = `exercise=${rule}`;
      return;
    }
    const { index, stories } = this.lessons;
    this.lessons.open(Math.min(stories.length - 1, index + 1));
  }

  /** Creates and shows a URL that replays this run. */
  async share(): Promise<void> {
    const { session, given } = this.exercise;
    const [page] = location.href.split('#');
    this.shared = `${page}#lie=${await packed(taleOf(session, given))}`;
    this.render();
  }

  /** Handles a key press. Returns false if the key has no function here. */
  key(event: KeyboardEvent): boolean {
    const way = wayOf(event);
    if (way === 'on') this.press();
    else if (way === 'back') this.act((exercise) => exercise.back());
    else if (event.key === 'x') this.act((exercise) => exercise.lose());
    else return false;
    return true;
  }

  #show(exercise: Exercise): void {
    this.lessons.stay();
    this.#isMoving = false;
    this.act(() => {
      this.exercise = exercise;
    });
    part('lesson-text').scrollTop = 0;
  }

  /** The stage's click handlers: crash a server, cut a connection, or select a message. */
  get #acts(): NonNullable<Parameters<typeof drawStage>[3]> {
    const acting = (key: string, title: string, does: (exercise: Exercise) => void): Props => ({
      'data-key': key,
      title,
      onclick: () => this.act(does),
    });
    return {
      server: ({ uid, condition }) => {
        const verb = condition === 'running' ? 'Crash' : 'Start';
        return acting(`server ${uid}`, `${verb} ${uid}`, (it) => it.toggleServer(uid));
      },
      message: ({ name }) => {
        const key = `flight ${name}`;
        return acting(key, 'Choose it: then deliver it, or lose it', (it) => it.choose(name));
      },
      more: (messages, where, key) => ({
        ...acting(key, 'Choose the next one', (it) => it.choose(messages[0]?.name ?? '')),
        'aria-label': `${messages.length} more messages ${where}: choose the next one`,
      }),
      link: (a, b, state) => {
        const label = `${state === 'whole' ? 'Cut' : 'Mend'} the link between ${a} and ${b}`;
        const act = acting(`link ${a}${b}`, label, (it) => it.toggleLink(a, b));
        return { ...act, 'aria-label': label };
      },
    };
  }
}
