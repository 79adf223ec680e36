/// <reference lib="dom" />
/**
 * The router: uses the URL fragment to choose between "Invent it", a lesson, an exercise and the
 * expert view.
 */
import { InventPage } from '../invent/page/invent-page.ts';
import { THREE_SERVERS } from '../playground/goals.ts';
import { elementById } from '../playground/page/dom.ts';
import { ExercisePage } from '../playground/page/exercise-page.ts';
import { createExpertPage, type ExpertPage } from '../playground/page/expert-page.ts';
import type { NamedStory } from '../playground/page/expert-state.ts';
import { LessonPage } from '../playground/page/lesson-page.ts';
import { readStorage, writeStorage } from '../playground/page/storage.ts';
import { formatScript, parseScript } from '../playground/script.ts';
import { decompressStory, type PlaygroundRoute, parseFragment } from '../playground/share.ts';

export async function showPage(): Promise<void> {
  const compressed = elementById('stories').textContent ?? '';
  const stories = JSON.parse(await decompressStory(compressed)) as EmbeddedStories;
  const router = new Router(stories);
  document.addEventListener('keydown', (event) => router.onKeyDown(event));
  addEventListener('hashchange', () => void router.open(location.hash.slice(1)));
  addEventListener('resize', () => router.resize());
  addEventListener('pagehide', () => router.saveRun());
  await router.open(location.hash.slice(1));
  router.restoreRun();
}

/** The stories that `npm run play` embeds in the page. */
export interface EmbeddedStories {
  readonly lessons: readonly NamedStory[];
  readonly stories: readonly NamedStory[];
}

/** The `sessionStorage` key for this tab's run. The value is the URL fragment, then the story. */
const RUN_STORAGE_KEY = 'paxos-run';

class Router {
  readonly #stories: readonly NamedStory[];
  readonly #lessons: LessonPage;
  readonly #exercises: ExercisePage;
  /** The start page for first-time visitors. */
  readonly #invent: InventPage;
  /** What is shown on the stage of the lessons. */
  #stageContent: 'lesson' | 'exercise' = 'lesson';
  /** The expert view. It is created lazily, so that the lessons start faster. */
  #expertPage: ExpertPage | null = null;

  constructor({ lessons, stories }: EmbeddedStories) {
    this.#stories = stories;
    this.#lessons = new LessonPage(lessons, {
      tryGoal: (name) => {
        location.hash = `exercise=${name}`;
      },
      playFreely: () => this.#openFreePlay(),
      shown: () => {
        this.#stageContent = 'lesson';
      },
    });
    this.#exercises = new ExercisePage(this.#lessons.app, () => this.#openExpert());
    this.#invent = new InventPage({
      openLessons: () => {
        location.hash = 'lessons';
      },
      playFreely: () => {
        location.hash = 'play';
      },
    });
  }

  /** Opens what a URL fragment asks for. Shows an error in the expert view if it is invalid. */
  async open(fragment: string): Promise<void> {
    try {
      this.#open(await parseFragment(fragment));
    } catch (error) {
      this.#showExpertPage().app.say(error);
    }
  }

  onKeyDown(event: KeyboardEvent): void {
    const { ctrlKey, altKey, metaKey, defaultPrevented } = event;
    if (document.body.dataset['mode'] === 'free') return this.#expertPage?.handleKey(event);
    if (ctrlKey || altKey || metaKey || defaultPrevented) return;
    if (this.#handleKey(event)) event.preventDefault();
  }

  /** Passes a key press to the visible page. Returns true if the page handled it. */
  #handleKey(event: KeyboardEvent): boolean {
    if (document.body.dataset['mode'] === 'invent') return this.#invent.handleKey(event);
    return this.#stageContent === 'exercise'
      ? this.#exercises.handleKey(event)
      : this.#lessons.handleKey(event);
  }

  /** Saves the open run, so that it survives a reload of the page. */
  saveRun(): void {
    const isExpertView = document.body.dataset['mode'] === 'free';
    const session = isExpertView ? this.#expertPage?.app.session : this.#exercises.exercise.session;
    if (session === undefined || (!isExpertView && this.#stageContent !== 'exercise')) return;
    const { script, place } = session;
    const story = formatScript(script.slice(0, place.item));
    writeStorage(RUN_STORAGE_KEY, `${location.hash}\n${story}`, 'sessionStorage');
  }

  restoreRun(): void {
    const [navigation] = performance.getEntriesByType('navigation');
    const isReload = (navigation as PerformanceNavigationTiming | undefined)?.type === 'reload';
    const [, hash, story = ''] =
      /^([^\n]*)\n(.*)$/s.exec(readStorage(RUN_STORAGE_KEY, 'sessionStorage')) ?? [];
    if (!isReload || hash !== location.hash || story.trim() === '') return;
    if (this.#stageContent === 'exercise') return this.#exercises.resume(story);
    const app = this.#expertPage?.app;
    const goal = app?.goal ?? null;
    void app?.paste(story).then(() => app.update({ goal }));
  }

  resize(): void {
    const { mode } = document.body.dataset;
    if (mode === 'invent') return this.#invent.render();
    if (mode !== 'lessons') return;
    if (this.#stageContent === 'exercise') this.#exercises.render();
    else this.#lessons.render();
  }

  #open(route: PlaygroundRoute | null): void {
    const { app } = this.#lessons;
    if (route === null) return app.hasBegun ? app.resume() : this.#showInvent('');
    switch (route.kind) {
      case 'invent':
        return this.#showInvent(route.name);
      case 'lessons':
        return app.resume();
      case 'lesson':
        return app.openNamed(route.name, route.pressed);
      case 'lie':
        return app.openSharedRun(route.text);
      case 'exercise':
        this.#stageContent = 'exercise';
        return this.#exercises.openGoal(route.name);
      case 'play':
        this.#stageContent = 'exercise';
        return this.#exercises.openFreePlay(parseScript(THREE_SERVERS));
      default:
        return this.#showExpertPage().app.open(route);
    }
  }

  #showInvent(protocol: string): void {
    this.#stageContent = 'lesson';
    this.#lessons.app.cancelAnimation();
    this.#invent.state.open(protocol);
  }

  #showExpertPage(): ExpertPage {
    // Empty the other stage: the focus is restored by `data-key`, and both stages use the same
    // keys.
    elementById('lesson-stage').replaceChildren();
    this.#stageContent = 'lesson';
    this.#lessons.app.cancelAnimation();
    document.body.dataset['mode'] = 'free';
    this.#expertPage ??= createExpertPage(this.#stories);
    return this.#expertPage;
  }

  /** Switches to free play on the same stage, from the lesson's current state. */
  #openFreePlay(): void {
    const { session } = this.#lessons.app.lesson;
    history.pushState(null, '', '#play');
    this.#stageContent = 'exercise';
    this.#exercises.openFreePlay(session.script.slice(0, session.place.item));
  }

  /** Switches to the expert view, from the exercise's current state. */
  #openExpert(): void {
    const { story, goal } = this.#exercises.exercise;
    history.pushState(null, '', '#free');
    const { app } = this.#showExpertPage();
    void app.paste(story).then(() => app.update({ goal }));
  }
}
