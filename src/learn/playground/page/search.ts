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
    readonly seed: number;
    /** Whether this seed has violated an invariant, and its schedule is being minimised. */
    readonly hasFallen: boolean;
  } | null = null;
  #cancel = () => {};

  constructor(app: Page) {
    this.#app = app;
  }

  start(): void {
    const { choice: settings } = this.#app;
    const { broken: bug } = settings;
    if (bug === null) return;
    this.stop();
    try {
      this.#cancel = startViolationSearch(bug.name, (progress) => this.#onProgress(progress));
      this.progress = { seed: 1, hasFallen: false };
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
      const isMinimising = progress.kind === MINIMISING;
      this.progress = { seed: progress.seed, hasFallen: isMinimising };
      return this.#requestRender();
    }
    this.stop();
    if (progress.kind === 'failed')
      return this.#showNotice(`the search has failed: ${progress.why}`);
    void this.#play(progress);
  }

  async #play({
    found: violation,
    seeds: seedCount,
  }: Extract<SearchProgress, { kind: 'found' }>): Promise<void> {
    const app = this.#app;
    if (violation === null)
      return this.#showNotice(`none of ${seedCount} seeds violates an invariant`);
    const { seed, invariant, why, story } = violation;
    const headline = `seed ${seed} violates invariant ${invariant}`;
    if (story === null)
      return this.#showNotice(`${headline}: ${why}; this run cannot be replayed as a story`);
    const hasPlayed = await this.#playStory(story);
    if (!hasPlayed) return;
    const violationPosition = firstViolation(app.session, 0);
    if (violationPosition !== null) app.session.goTo(violationPosition);
    const { length } = app.session.script;
    this.#showNotice(`${headline}; this story of ${length} commands reproduces it`);
  }
}
