/// <reference lib="dom" />
/**
 * The page of the lessons: a text, a stage, and a main button that names the next step.
 *
 * The stage is the picture of the cluster. `app` is the state of the lessons. It shows one of the
 * project's lessons (`isBuiltIn`), or a run that a user has shared. Its `stepId` names the lesson and
 * the step, such as `orphan:3`.
 */

import { formatStepLabel } from '../lesson-commands.ts';
import { LESSON_FOLLOW_UPS, lessonSlug } from '../lesson-follow-ups.ts';
import { button, navigationDirection, stepsView } from './controls.ts';
import { elementById, h, replaceContent } from './dom.ts';
import type { NamedStory } from './expert-state.ts';
import { sizeOf } from './lengths.ts';
import { lessonDiagramView } from './lesson-diagram.ts';
import { lessonHeaderView } from './lesson-header.ts';
import { lessonTextView } from './lesson-text.ts';
import { LessonsState } from './lessons.ts';
import { MessageAnimator } from './message-animator.ts';
import { openShareDialog } from './share-dialog.ts';
import { drawStage } from './stage-view.ts';

/** The number of the servers' latest terminal lines that are shown. */
const MAX_LINES = 200;

/** The callbacks from a lesson to the rest of the page. */
export interface LessonPageCallbacks {
  readonly tryGoal: (name: string) => void;
  readonly playFreely: () => void;
  /** Called whenever a lesson is rendered on the stage. */
  readonly shown: () => void;
}

export class LessonPage {
  readonly app: LessonsState;
  readonly #callbacks: LessonPageCallbacks;
  readonly #stage: HTMLElement;
  readonly #motion: MessageAnimator;
  /** The lesson and step whose text was shown last. */
  #shownStep = '';
  /** The URL fragment of the lesson that was shown last. */
  #fragment = '';

  constructor(stories: readonly NamedStory[], callbacks: LessonPageCallbacks) {
    this.#callbacks = callbacks;
    this.#stage = elementById('lesson-stage');
    this.#motion = new MessageAnimator(this.#stage);
    this.app = new LessonsState(stories, this.#motion, () => this.render());
  }

  render(): void {
    const { app } = this;
    // Keep the text unchanged while a series of messages is animated.
    if (app.isAnimatingSeries) return this.#renderStage();
    const { shown } = this.#callbacks;
    document.body.dataset['mode'] = 'lessons';
    shown();
    const navigation = { label: 'Free play', act: this.#callbacks.playFreely };
    const description = `This URL opens ${app.isBuiltIn ? 'this step of the lesson' : 'this run'}.`;
    replaceContent(
      elementById('lesson-top'),
      ...lessonHeaderView(app, navigation, () => openShareDialog(location.href, description)),
    );
    replaceContent(elementById('lesson-text'), ...lessonTextView(app));
    replaceContent(elementById('lesson-steps'), ...this.#stepsView());
    this.#renderLines();
    this.#renderStage();
    this.#scrollToTopIfNew();
    this.#updateUrl();
  }

  #renderStage(): void {
    const { app } = this;
    const { scene } = app;
    if (scene !== null) {
      const buttonProps = { 'data-key': 'letter', tabindex: -1, title: 'deliver it' };
      // A `calm` stage shows only the next message in full. A click on it delivers it.
      drawStage(this.#stage, scene, 'calm', {
        message: () => ({ ...buttonProps, onclick: () => app.advance() }),
      });
    }
    const diagram = elementById('lesson-time');
    replaceContent(
      diagram,
      ...lessonDiagramView(app.lesson.session, app.nextMessage, sizeOf(diagram)),
    );
    this.#motion.animateSend();
  }

  /** Updates the URL. The browser's history gets one entry per lesson, not one per step. */
  #updateUrl(): void {
    if (!this.app.isBuiltIn) return; // the URL of a shared run already contains the whole run
    const fragment = `#lesson=${this.app.stepId}`;
    const withoutStep = (hash: string) => hash.split(':')[0];
    // Replace a URL that the user opened directly, or the Back button would lead to it again.
    // The pattern matches the URLs of an exercise, of a shared run, and of free play.
    const wasNavigatedInPage =
      location.hash === this.#fragment || /^#(?:exer|lie|play)/.test(location.hash);
    const isNewLesson = wasNavigatedInPage && withoutStep(location.hash) !== withoutStep(fragment);
    this.#fragment = fragment;
    if (location.hash !== fragment) {
      history[isNewLesson ? 'pushState' : 'replaceState'](null, '', fragment);
    }
  }

  /** Handles a key press. Returns false if the key has no function here. */
  handleKey(event: KeyboardEvent): boolean {
    const { app } = this;
    const direction = navigationDirection(event);
    const answer = Number(event.key) - 1;
    if (direction === 'on') this.#advance();
    else if (direction === 'back') app.back();
    else if (app.lesson.page.asked?.answers[answer] !== undefined) app.selectAnswer(answer);
    else return false;
    return true;
  }

  /** Handles the main button. After a lesson it opens the exercise, which leads to the next one. */
  #advance(): void {
    const { app } = this;
    const followUp = LESSON_FOLLOW_UPS[lessonSlug(app.name)];
    if (app.lesson.isOver && followUp !== undefined) this.#callbacks.tryGoal(followUp.goal);
    else app.advance();
  }

  #stepsView(): Node[] {
    const { app } = this;
    const { lesson } = app;
    const next = app.isBuiltIn ? 'Try the exercise' : 'Learn how it works';
    // `asked` is the question on this page.
    const isSkipped = lesson.page.asked !== null && lesson.answer === null;
    const step = isSkipped ? 'Show me' : formatStepLabel(lesson.nextCommands);
    const label = lesson.isOver ? next : step;
    const isFirst = lesson.stepIndex === 0;
    return [
      button('◀ Back', 'lesson-back', () => app.back(), { disabled: isFirst, title: 'left arrow' }),
      button(`${label} ▶`, 'press', () => this.#advance(), {
        class: 'strong',
        title: 'right arrow',
      }),
      stepsView(lesson.stepIndex, lesson.stepCount),
      button(`Terminal lines ${app.areLinesShown ? '▾' : '▴'}`, 'lines', () => app.toggleLines(), {
        'aria-expanded': app.areLinesShown ? 'true' : 'false',
      }),
    ];
  }

  #renderLines(): void {
    const { areLinesShown, lesson } = this.app;
    const container = elementById('lesson-lines');
    container.hidden = !areLinesShown;
    if (!areLinesShown) return;
    const lines = lesson.session.lines.slice(-MAX_LINES);
    replaceContent(container, ...lines.map(({ text }) => h('div.line', text)));
    container.scrollTop = container.scrollHeight;
  }

  /** Scrolls to the top when the text has changed. */
  #scrollToTopIfNew(): void {
    const step = this.app.stepId;
    if (step === this.#shownStep) return;
    this.#shownStep = step;
    elementById('lesson-text').scrollTop = 0;
    scrollTo({ top: 0 });
  }
}
