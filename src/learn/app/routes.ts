/// <reference lib="dom" />
/**
 * The router: uses the URL fragment to choose between "Invent it", a lesson, an exercise and the
 * expert view.
 */
import { InventPage } from '../invent/page/invent-page.ts';
import { THREE_SERVERS } from '../playground/goals.ts';
import { part } from '../playground/page/dom.ts';
import { ExercisePage } from '../playground/page/exercise-page.ts';
import { type FreePage, freePage } from '../playground/page/free-page.ts';
import type { NamedStory } from '../playground/page/free-play.ts';
import { LessonPage } from '../playground/page/lesson-page.ts';
import { keep, kept } from '../playground/page/storage.ts';
import { readScript, writeScript } from '../playground/script.ts';
import { unpacked, type Wanted, wantedIn } from '../playground/share.ts';

export async function showPage(): Promise<void> {
  const packed = part('stories').textContent ?? '';
  const stories = JSON.parse(await unpacked(packed)) as StoriesOfPage;
  const routes = new Routes(stories);
  document.addEventListener('keydown', (event) => routes.press(event));
  addEventListener('hashchange', () => void routes.open(location.hash.slice(1)));
  addEventListener('resize', () => routes.resize());
  addEventListener('pagehide', () => routes.keepRun());
  await routes.open(location.hash.slice(1));
  routes.resumeRun();
}

/** The stories that `npm run play` embeds in the page. */
export interface StoriesOfPage {
  readonly lessons: readonly NamedStory[];
  readonly stories: readonly NamedStory[];
}

/** The `sessionStorage` key for this tab's run. The value is the URL fragment, then the story. */
const RUN = 'paxos-run';

class Routes {
  readonly #stories: readonly NamedStory[];
  readonly #lessons: LessonPage;
  readonly #exercises: ExercisePage;
  /** The start page for first-time visitors. */
  readonly #invent: InventPage;
  /** What is shown on the stage of the lessons. */
  #shown: 'lesson' | 'exercise' = 'lesson';
  /** The expert view. It is created lazily, so that the lessons start faster. */
  #free: FreePage | null = null;

  constructor({ lessons, stories }: StoriesOfPage) {
    this.#stories = stories;
    this.#lessons = new LessonPage(lessons, {
      tryGoal: (name) => {
        location.hash = `exercise=${name}`;
      },
      playFreely: () => this.#playFreely(),
      shown: () => {
        this.#shown = 'lesson';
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
      this.#open(await wantedIn(fragment));
    } catch (error) {
      this.#showFree().app.say(error);
    }
  }

  press(event: KeyboardEvent): void {
    const { ctrlKey, altKey, metaKey, defaultPrevented } = event;
    if (document.body.dataset['mode'] === 'free') return this.#free?.press(event);
    if (ctrlKey || altKey || metaKey || defaultPrevented) return;
    if (this.#handleKey(event)) event.preventDefault();
  }

  /** Passes a key press to the visible page. Returns true if the page handled it. */
  #handleKey(event: KeyboardEvent): boolean {
    if (document.body.dataset['mode'] === 'invent') return this.#invent.press(event);
    return this.#shown === 'exercise' ? this.#exercises.key(event) : this.#lessons.press(event);
  }

  /** Saves the open run, so that it survives a reload of the page. */
  keepRun(): void {
    const isFree = document.body.dataset['mode'] === 'free';
    const session = isFree ? this.#free?.app.session : this.#exercises.exercise.session;
    if (session === undefined || (!isFree && this.#shown !== 'exercise')) return;
    const { script, place } = session;
    const story = writeScript(script.slice(0, place.item));
    keep(RUN, `${location.hash}\n${story}`, 'sessionStorage');
  }

  resumeRun(): void {
    const [navigation] = performance.getEntriesByType('navigation');
    const isReload = (navigation as PerformanceNavigationTiming | undefined)?.type === 'reload';
    const [, hash, story = ''] = /^([^\n]*)\n(.*)$/s.exec(kept(RUN, 'sessionStorage')) ?? [];
    if (!isReload || hash !== location.hash || story.trim() === '') return;
    if (this.#shown === 'exercise') return this.#exercises.resume(story);
    const app = this.#free?.app;
    const goal = app?.goal ?? null;
    void app?.paste(story).then(() => app.show({ goal }));
  }

  resize(): void {
    const { mode } = document.body.dataset;
    if (mode === 'invent') return this.#invent.render();
    if (mode !== 'lessons') return;
    if (this.#shown === 'exercise') this.#exercises.render();
    else this.#lessons.render();
  }

  #open(wanted: Wanted | null): void {
    const { app } = this.#lessons;
    if (wanted === null) return app.hasBegun ? app.resume() : this.#showInvent('');
    switch (wanted.kind) {
      case 'invent':
        return this.#showInvent(wanted.name);
      case 'lessons':
        return app.resume();
      case 'lesson':
        return app.openNamed(wanted.name, wanted.pressed);
      case 'lie':
        return app.openTale(wanted.text);
      case 'exercise':
        this.#shown = 'exercise';
        return this.#exercises.openGoal(wanted.name);
      case 'play':
        this.#shown = 'exercise';
        return this.#exercises.openPlay(readScript(THREE_SERVERS));
      default:
        return this.#showFree().app.open(wanted);
    }
  }

  #showInvent(protocol: string): void {
    this.#shown = 'lesson';
    this.#lessons.app.stay();
    this.#invent.app.open(protocol);
  }

  #showFree(): FreePage {
    // Empty the other stage: the focus is restored by `data-key`, and both stages use the same
    // keys.
    part('lesson-stage').replaceChildren();
    this.#shown = 'lesson';
    this.#lessons.app.stay();
    document.body.dataset['mode'] = 'free';
    this.#free ??= freePage(this.#stories);
    return this.#free;
  }

  /** Switches to free play on the same stage, from the lesson's current state. */
  #playFreely(): void {
    const { session } = this.#lessons.app.lesson;
    history.pushState(null, '', '#play');
    this.#shown = 'exercise';
    this.#exercises.openPlay(session.script.slice(0, session.place.item));
  }

  /** Switches to the expert view, from the exercise's current state. */
  #openExpert(): void {
    const { story, goal } = this.#exercises.exercise;
    history.pushState(null, '', '#free');
    const { app } = this.#showFree();
    void app.paste(story).then(() => app.show({ goal }));
  }
}
