/// <reference lib="dom" />
/** The page of the lessons, the exercises, the stories and free play. It renders a `Playground`. */

import { type Landmark, landmarkAfter } from '../landmarks.ts';
import { WAIT } from '../moves.ts';
import type { Catalogue } from '../places.ts';
import { Playground } from '../playground.ts';
import { colouredTextView } from '../stage/coloured.ts';
import { MessageAnimator, prefersReducedMotion } from '../stage/message-animator.ts';
import { EMPTY_SCENE, type Scene } from '../stage/scene.ts';
import { drawStage } from '../stage/stage-view.ts';
import { deliveriesSince, showNextParagraph } from '../steps.ts';
import { type Position, StorySession } from '../story-session.ts';
import { navigationDirection } from '../ui/controls.ts';
import { openShareDialog } from '../ui/dialogs.ts';
import { elementById, h, replaceContent, replaceContentIfChanged } from '../ui/dom.ts';
import { deferWhilePressed, renderFrame, scrollTextTo } from '../ui/frame.ts';
import { sizeOf } from '../ui/lengths.ts';
import { Controller } from './controller.ts';
import { openKeysDialog, runWarnings } from './expert-dialogs.ts';
import { ExpertTools } from './expert-tools.ts';
import { headerView, selectedFragment } from './header.ts';
import { lessonDiagramView } from './lesson-diagram.ts';
import { lessonPromptView, lessonTextView, selectAnswer } from './lesson-text.ts';
import { stageHandlers } from './menus.ts';
import { saveProgress } from './progress.ts';
import { runTextView } from './run-text.ts';
import { highlightTurn, renderDiagram, renderTerminal } from './run-view.ts';
import { dropNextMessage, nextPage, StepsView } from './steps-view.ts';

/** The page's `data-mode`. */
const PLAYGROUND_MODE = 'playground';
/** The most messages of one press that are animated. */
const MAX_ANIMATED = 40;
/** Selects the news in the text, the most important first. */
const NEWS = ['.verdict:is(.right, .wrong)', '.violation', '.your-move', '.last-move'];

/** What the page needs from the router. */
export interface PlaygroundPageCallbacks {
  /** Called after each render. */
  readonly shown: () => void;
  /** Returns the URL in the address bar. */
  readonly readUrl: () => Promise<string>;
}

export class PlaygroundPage {
  readonly app: Controller;
  readonly #callbacks: PlaygroundPageCallbacks;
  readonly #animator = new MessageAnimator(elementById('stage'));
  readonly #steps: StepsView;
  readonly #tools: ExpertTools;
  readonly #refresh = deferWhilePressed(() => this.#isWanted && this.render());
  /** False while another page has the frame. */
  #isWanted = false;
  /** The run and the number of hints at the last render. If they change, the text scrolls. */
  #shown: readonly unknown[] = [];

  constructor(catalogue: Catalogue, callbacks: PlaygroundPageCallbacks) {
    this.#callbacks = callbacks;
    const display = { render: () => this.render(), refresh: this.#refresh };
    this.app = new Controller(catalogue, new Playground(new StorySession()), display);
    this.#steps = new StepsView(this.app, () => this.#press());
    this.#tools = new ExpertTools(this.app);
    for (const type of ['mouseover', 'focusin'] as const) {
      document.addEventListener(type, ({ target }) => highlightTurn(target));
    }
  }

  /** Prepares for a new URL: stops all that runs in the background. */
  enter(): void {
    this.#isWanted = true;
    this.#animator.cancel();
    this.app.stop();
    this.app.stopSearch();
  }

  /** Leaves the frame to another page. */
  leave(): void {
    this.#isWanted = false;
  }

  render(): void {
    const { app } = this;
    const { playground } = app;
    const { lesson, step, isExpert, history, hintsShown } = playground;
    this.#animator.cancel();
    const [shownRun, shownHints] = this.#shown;
    this.#shown = [history.current, hintsShown];
    if (lesson?.slug && history.current !== shownRun) {
      saveProgress(lesson.slug, step, step === lesson.stepCount);
    }
    renderFrame(PLAYGROUND_MODE, () => {
      elementById('page').className = isExpert ? 'expert' : '';
      const scene = playground.sceneWith(app.playback.isPlaying ? null : playground.nextMessage);
      replaceContentIfChanged(elementById('top'), [selectedFragment(playground), isExpert], () =>
        headerView(app, () => void this.#share()),
      );
      this.#renderText(scene ?? EMPTY_SCENE);
      this.#steps.render(elementById('steps'));
      elementById('tools').hidden = !isExpert;
      if (isExpert) this.#tools.render(elementById('tools'));
      elementById('lines').hidden = !isExpert && !app.areLinesShown;
      if (!elementById('lines').hidden) renderTerminal(app, elementById('lines'));
      // The stage and the diagram come last, because they fill the room that is left.
      this.#renderStage(scene);
      this.#renderDiagram();
    });
    const text = elementById('text');
    if (history.current !== shownRun) {
      const news = lesson === null ? NEWS.map((selector) => text.querySelector(selector)) : [];
      scrollTextTo(news.find((element) => element !== null) ?? null);
    }
    const newHint = hintsShown !== shownHints && [...text.querySelectorAll('.hint')].at(-1);
    if (newHint) scrollTextTo(newHint);
    this.#callbacks.shown();
  }

  #renderText(scene: Scene): void {
    const { app } = this;
    const { lesson, notice } = app.playground;
    const colour = (text: string) => colouredTextView(scene, text);
    const text = lesson ? lessonTextView(app, lesson, scene, colour) : runTextView(app, colour);
    // A screen reader could not keep up with automatic play.
    elementById('text').ariaLive = app.playback.isPlaying ? 'off' : 'polite';
    replaceContent(elementById('text'), ...text);
    const prompt = lesson && lessonPromptView(app, lesson, colour);
    replaceContent(elementById('prompt'), h('p.notice'), prompt);
    for (const element of document.querySelectorAll('.notice')) element.textContent = notice;
  }

  #renderStage(scene: Scene | null): void {
    const { lesson, isExpert } = this.app.playground;
    const stage = elementById('stage');
    if (scene === null) return replaceContent(stage, h('p.empty', 'There is no cluster yet.'));
    const handlers = stageHandlers(this.app, {
      press: () => this.#press(),
      readValue: () => this.#steps.value,
      prefill: (command) => this.#tools.prefill(command),
    });
    // The expert view reports a violation in its text, so the picture needs no banner.
    drawStage(
      stage,
      isExpert ? { ...scene, alarm: null } : scene,
      lesson ? 'calm' : 'full',
      handlers,
    );
    this.#animator.animateSend();
  }

  #renderDiagram(): void {
    const { session, isExpert, nextMessage } = this.app.playground;
    const aside = elementById('aside');
    if (isExpert) return renderDiagram(this.app, aside);
    const isShown = aside.clientWidth > 0;
    replaceContent(
      aside,
      ...(isShown ? lessonDiagramView(session, nextMessage, sizeOf(aside)) : []),
    );
  }

  /** Handles the main button. The state changes at once, and the stage catches up with it. */
  #press(): void {
    const { app } = this;
    const { playground } = app;
    const isOver = playground.progress === 'reached';
    if (app.playback.isPlaying) return app.togglePlay();
    // A press skips a series of messages, and must not leave a page that nobody has seen yet.
    if (this.#animator.isBusy && (isOver || this.#animator.isInSeries)) return this.render();
    if (isOver) return location.assign(nextPage(playground).url);
    const press = () => {
      const from = playground.session.place;
      const delivers = playground.nextMessage !== null;
      playground.press();
      this.#animateSince(from, playground.lesson === null ? Number(delivers) : MAX_ANIMATED);
    };
    app.stop();
    if (typeof playground.mainAction === 'string') press();
    else app.afterReplay(press);
  }

  /** Animates the first `count` messages that were delivered since `from`, and then renders. */
  #animateSince(from: Position, count: number): void {
    const { playground } = this.app;
    const { session } = playground;
    const { place } = session;
    const deliveries = deliveriesSince(session, from).slice(0, count);
    if (deliveries.length === 0 || prefersReducedMotion()) return this.render();
    const frames = deliveries.map(({ flight, position }) => () => {
      session.goTo(position);
      const scene = playground.sceneWith(flight);
      session.goTo(place);
      renderFrame(PLAYGROUND_MODE, () => this.#renderStage(scene));
    });
    this.#callbacks.shown();
    this.#animator.animateDeliveries(frames, this.#refresh);
  }

  async #share(): Promise<void> {
    this.app.act(() => {});
    openShareDialog(await this.#callbacks.readUrl(), runWarnings(this.app.playground));
  }

  /** Handles a key press. Returns false if the key has no function here. */
  handleKey(event: KeyboardEvent): boolean {
    const { app } = this;
    const { lesson, isExpert } = app.playground;
    const direction = navigationDirection(event);
    const shortcut = lesson === null && (isExpert || 'uxt'.includes(event.key));
    const action = shortcut ? this.#shortcuts[event.key] : undefined;
    if (direction === 'on') this.#press();
    else if (direction === 'back') app.undo();
    else if (action !== undefined) action();
    else return selectAnswer(app, Number(event.key) - 1);
    return true;
  }

  readonly #shortcuts: Readonly<Record<string, () => void>> = {
    u: () => this.app.undo(),
    x: () => dropNextMessage(this.app),
    t: () => this.app.play(WAIT),
    y: () => this.app.redo(),
    p: () => this.app.togglePlay(),
    a: () => this.app.play('deliver all'),
    n: () => this.app.act((playground) => playground.seek(showNextParagraph)),
    c: () => this.#jump('chosen'),
    i: () => this.#jump('instance'),
    v: () => this.#jump('violation'),
    '?': openKeysDialog,
  };

  /** Jumps to the next chosen value, instance or violation, wrapping around at the end. */
  #jump(landmark: Landmark): void {
    const position = landmarkAfter(this.app.playground.session, landmark);
    const noun = landmark === 'chosen' ? 'chosen value' : landmark;
    if (position === null) return this.app.say(`this run has no ${noun} to jump to`);
    this.app.act((playground) => playground.seek((session) => session.goTo(position)));
  }
}
