/// <reference lib="dom" />
/**
 * Searches for a run that shows why a rule of the protocol is needed, and plays that run.
 *
 * The search simulates random seeds with one rule of the protocol disabled, until a run violates an
 * invariant. The result is a story: a script of simulator commands.
 */
import type { ClusterSettings } from '../cluster-settings.ts';
import { firstViolation } from '../steps.ts';
import type { StorySession } from '../story-session.ts';
import { MINIMISING, type SearchProgress, startViolationSearch } from './search-worker.ts';

/** What the search needs from the page. */
interface Page {
  /** The settings of the current cluster, including which rule is disabled. */
  readonly choice: ClusterSettings;
  /** The story that the page shows, and the current position in it. */
  readonly session: StorySession;
  /** Shows an error or a message as a notice. */
  readonly say: (error: unknown) => void;
  /** Requests a render. */
  readonly changed: () => void;
  /** Plays a story to its end, as if the user had pasted it. Resolves to true on success. */
  readonly paste: (story: string) => Promise<boolean>;
}

export class ViolationSearch {
  readonly #app: Page;
  /** The progress, or null if no search is running. */
  progress: {
    /** The seed that the search reported last. It does not report every seed. */
    readonly seed: number;
    /** True once this seed has violated an invariant, while its run is being minimised. */
    readonly hasFallen: boolean;
  } | null = null;
  #cancel = () => {};

  constructor(app: Page) {
    this.#app = app;
  }

  start(): void {
    const { choice } = this.#app;
    const { broken } = choice;
    if (broken === null) return;
    this.stop();
    try {
      this.#cancel = startViolationSearch(broken.name, (progress) => this.#onProgress(progress));
      this.#setProgress({ seed: 1, isMinimising: false });
    } catch (error) {
      this.#showNotice(error);
    }
    this.#requestRender();
  }

  stop(): void {
    this.#cancel();
    this.#cancel = () => {};
    this.progress = null;
    this.#requestRender();
  }

  #setProgress({ seed, isMinimising }: { seed: number; isMinimising: boolean }): void {
    this.progress = { seed, hasFallen: isMinimising };
  }

  #showNotice(messageOrError: unknown): void {
    this.#app.say(messageOrError);
  }

  #playStory(story: string): Promise<boolean> {
    return this.#app.paste(story);
  }

  #requestRender(): void {
    this.#app.changed();
  }

  #onProgress(progress: SearchProgress): void {
    // Only a search that is still running reports its current seed.
    if ('seed' in progress) {
      this.#setProgress({ seed: progress.seed, isMinimising: progress.kind === MINIMISING });
      return this.#requestRender();
    }
    this.stop();
    if (progress.kind === 'failed')
      return this.#showNotice(`the search has failed: ${progress.why}`);
    void this.#play(progress);
  }

  async #play({ found, seeds }: Extract<SearchProgress, { kind: 'found' }>): Promise<void> {
    const app = this.#app;
    if (found === null) return this.#showNotice(`none of ${seeds} seeds violates an invariant`);
    const { seed, invariant, why, story } = found;
    const headline = `seed ${seed} violates invariant ${invariant}`;
    if (story === null)
      return this.#showNotice(`${headline}: ${why}; this run cannot be replayed as a story`);
    const hasPlayed = await this.#playStory(story);
    if (!hasPlayed) return;
    const eventsToSkip = 0;
    const violationPosition = firstViolation(app.session, eventsToSkip);
    if (violationPosition !== null) app.session.goTo(violationPosition);
    const { length } = app.session.script;
    this.#showNotice(`${headline}; this story of ${length} commands reproduces it`);
  }
}
