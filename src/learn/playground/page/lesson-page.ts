/// <reference lib="dom" />
/**
 * The page of the lessons: a text, the stage, and a main button that names the next step. The page
 * shows one of the project's lessons, or a run that a user has shared.
 */

import { formatStepLabel } from '../lesson-commands.ts';
import { LESSON_FOLLOW_UPS, lessonSlug } from '../lesson-follow-ups.ts';
import { MessageAnimator } from '../stage/message-animator.ts';
import { drawStage } from '../stage/stage-view.ts';
import {
  button,
  keepFocus,
  navigationDirection,
  scrollAboveButtons,
  stepsView,
} from '../ui/controls.ts';
import { elementById, h, replaceContent } from '../ui/dom.ts';
import { sizeOf } from '../ui/lengths.ts';
import { openShareDialog } from '../ui/share-dialog.ts';
import { isOpenedFromBook, RETURN_LABEL, returnToBook } from './book.ts';
import type { NamedStory } from './expert-state.ts';
import { lessonDiagramView } from './lesson-diagram.ts';
import { lessonHeaderView } from './lesson-header.ts';
import { lessonTextView } from './lesson-text.ts';
import { LessonsState } from './lessons.ts';

/** How many of the servers' most recent terminal lines are shown. */
const MAX_LINES = 200;

/** The callbacks from a lesson to the rest of the page. */
export interface LessonPageCallbacks {
  /** Opens the exercise with this name. */
  readonly tryGoal: (name: string) => void;
  /** Opens free play, in which the user controls a cluster without a lesson. */
  readonly playFreely: () => void;
  /** Called whenever a lesson is rendered on the stage. */
  readonly shown: () => void;
}

export class LessonPage {
  readonly app: LessonsState;
  readonly #callbacks: LessonPageCallbacks;
  readonly #stage: HTMLElement;
  readonly #animator: MessageAnimator;
  /** The lesson and step whose text was shown last. */
  #shownStep = '';

  constructor(stories: readonly NamedStory[], callbacks: LessonPageCallbacks) {
    this.#callbacks = callbacks;
    this.#stage = elementById('lesson-stage');
    this.#animator = new MessageAnimator(this.#stage);
    this.app = new LessonsState(stories, this.#animator, () => this.render());
  }

  render(): void {
    keepFocus(elementById('lessons'), () => this.#render());
  }

  #render(): void {
    const { app } = this;
    // Keep the text unchanged while a series of messages is animated.
    if (app.isAnimatingSeries) return this.#renderStage();
    document.body.dataset['mode'] = 'lessons';
    this.#callbacks.shown();
    const freePlayButton = { label: 'Free play', act: this.#callbacks.playFreely };
    const urlTarget = app.isBuiltIn ? 'this step of the lesson' : 'this run';
    const description = `This URL opens ${urlTarget}.`;
    const share = () => openShareDialog(location.href, description);
    const title = app.isBuiltIn ? null : 'A shared run';
    replaceContent(
      elementById('lesson-top'),
      ...lessonHeaderView(app, freePlayButton, share, title),
    );
    replaceContent(elementById('lesson-text'), ...lessonTextView(app, this.#callbacks.tryGoal));
    replaceContent(elementById('lesson-steps'), ...this.#stepsView());
    this.#renderTerminalLines();
    this.#renderStage();
    this.#scrollToTextIfNew();
  }

  #renderStage(): void {
    const { app } = this;
    const { scene } = app;
    if (scene !== null) {
      const buttonProps = { 'data-key': 'next-message', tabindex: -1, title: 'deliver it' };
      drawStage(this.#stage, scene, 'calm', {
        message: () => ({ ...buttonProps, onclick: () => app.advance() }),
      });
    }
    const diagram = elementById('lesson-time'); // the space-time diagram
    replaceContent(
      diagram,
      ...lessonDiagramView(app.lesson.session, app.nextMessage, sizeOf(diagram)),
    );
    this.#animator.animateSend();
  }

  /** Handles a key press. Returns false if the key has no function here. */
  handleKey(event: KeyboardEvent): boolean {
    const { app } = this;
    const direction = navigationDirection(event);
    const { asked } = app.lesson.page;
    const answerIndex = Number(event.key) - 1;
    if (direction === 'on') this.#advance();
    else if (direction === 'back') app.back();
    else if (asked?.answers[answerIndex] !== undefined) app.selectAnswer(answerIndex);
    else return false;
    return true;
  }

  /** Handles the main button: takes the next step, or at the end opens the book or exercise. */
  #advance(): void {
    const { app } = this;
    if (app.lesson.isOver && isOpenedFromBook()) return returnToBook();
    const exerciseName = LESSON_FOLLOW_UPS[lessonSlug(app.name)]?.goal;
    if (app.lesson.isOver && exerciseName !== undefined) this.#callbacks.tryGoal(exerciseName);
    else app.advance();
  }

  /** Renders the bar with the Back button, the main button and the lesson's progress. */
  #stepsView(): Node[] {
    const { app } = this;
    const { lesson } = app;
    const nextInPlayground = app.isBuiltIn ? 'Try the exercise' : 'Learn how it works';
    const labelAtEnd = isOpenedFromBook() ? RETURN_LABEL : nextInPlayground;
    const { asked } = lesson.page;
    const isUnanswered = asked !== null && lesson.answer === null;
    const step = isUnanswered ? 'Show me' : formatStepLabel(lesson.nextCommands);
    const label = lesson.isOver ? labelAtEnd : step;
    const isFirst = lesson.stepIndex === 0;
    return [
      button('◀ Back', 'lesson-back', () => app.back(), {
        disabled: isFirst,
        title: 'shortcut: left arrow',
      }),
      button(`${label} ▶`, 'press', () => this.#advance(), {
        class: 'strong',
        title: 'shortcut: right arrow',
      }),
      stepsView(lesson.stepIndex, lesson.stepCount),
      button(`Terminal lines ${app.areLinesShown ? '▾' : '▴'}`, 'lines', () => app.toggleLines(), {
        'aria-expanded': app.areLinesShown ? 'true' : 'false',
      }),
    ];
  }

  #renderTerminalLines(): void {
    const { areLinesShown, lesson } = this.app;
    const container = elementById('lesson-lines');
    container.hidden = !areLinesShown;
    if (!areLinesShown) return;
    const lines = lesson.session.lines.slice(-MAX_LINES);
    replaceContent(container, ...lines.map(({ text }) => h('div.line', text)));
    container.scrollTop = container.scrollHeight;
  }

  /** Scrolls to the start of the text when that has changed. */
  #scrollToTextIfNew(): void {
    const step = this.app.stepId;
    if (step === this.#shownStep) return;
    this.#shownStep = step;
    const text = elementById('lesson-text');
    text.scrollTop = 0;
    scrollAboveButtons(text.querySelector('.verdict, h2 + *'), elementById('lesson-steps'));
  }
}
