/// <reference lib="dom" />
/**
 * Controls the search for a run that exposes a broken rule: tracks its progress, and plays the
 * result.
 *
 * The search simulates random seeds with one rule of the protocol disabled, until a run violates an
 * invariant. The result is a story: a script of simulator commands.
 */
import type { ClusterSettings } from '../cluster-settings.ts';
import { firstViolation } from '../steps.ts';
import type { StorySession } from '../story-session.ts';
import { type SearchProgress, startViolationSearch } from './search-worker.ts';

/** What the search needs from the page. */
interface Page {
  /** The settings of the current cluster, including its broken rule. */
  readonly choice: ClusterSettings;
  readonly session: StorySession;
  /** Shows an error or a message as a notice. */
  readonly say: (error: unknown) => void;
  /** Requests a render. */
  readonly changed: () => void;
  /** Plays a story to its end. Resolves to true on success. */
  readonly paste: (story: string) => Promise<boolean>;
}

export class ViolationSearch {
  readonly #app: Page;
  /**
   * The progress, or null if no search is running. `hasFallen`: this seed has failed, and its
   * schedule is being minimised.
   */
  progress: { readonly seed: number; readonly hasFallen: boolean } | null = null;
  #cancel = () => {};

  constructor(app: Page) {
    this.#app = app;
  }

  start(): void {
    const { broken } = this.#app.choice;
    if (broken === null) return;
    this.stop();
    try {
      this.#cancel = startViolationSearch(broken.name, (progress) => this.#onProgress(progress));
      this.progress = { seed: 1, hasFallen: false };
    } catch (error) {
      this.#app.say(error);
    }
    this.#app.changed();
  }

  stop(): void {
    this.#cancel();
    this.#cancel = () => {};
    this.progress = null;
    this.#app.changed();
  }

  #onProgress(progress: SearchProgress): void {
    if ('seed' in progress) {
      // `fell`: the seed has violated an invariant.
      this.progress = { seed: progress.seed, hasFallen: progress.kind === 'fell' };
      return this.#app.changed();
    }
    this.stop();
    if (progress.kind === 'failed') return this.#app.say(`the search has failed: ${progress.why}`);
    void this.#play(progress);
  }

  async #play({ found, seeds }: Extract<SearchProgress, { kind: 'found' }>): Promise<void> {
    const app = this.#app;
    if (found === null) return app.say(`none of ${seeds} seeds violates an invariant`);
    const { seed, invariant, why, story } = found;
    const summary = `seed ${seed} violates ${invariant}: ${why}`;
    if (story === null) return app.say(`${summary}; no story can reproduce this run`);
    if (!(await app.paste(story))) return;
    const violationPlace = firstViolation(app.session, 0);
    if (violationPlace !== null) app.session.goTo(violationPlace);
    const { length } = app.session.script;
    app.say(`seed ${seed} violates it: here as a story of ${length} commands`);
  }
}
