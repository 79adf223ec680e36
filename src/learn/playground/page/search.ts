/// <reference lib="dom" />
/** Searches for a run that shows why a rule of the protocol is needed, and plays that run. */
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
    /** True once this seed has violated an invariant, while its run is being shrunk. */
    readonly hasFallen: boolean;
    /** How far the shrinking has come. */
    readonly step?: string | undefined;
  } | null = null;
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
    // Only a search that is still running reports its current seed.
    if ('seed' in progress) {
      const hasFallen = progress.kind === MINIMISING;
      this.progress = {
        seed: progress.seed,
        hasFallen,
        step: hasFallen ? progress.step : undefined,
      };
      return this.#app.changed();
    }
    this.stop();
    if (progress.kind === 'failed') return this.#app.say(`the search has failed: ${progress.why}`);
    void this.#play(progress);
  }

  async #play({ found, seeds }: Extract<SearchProgress, { kind: 'found' }>): Promise<void> {
    const app = this.#app;
    if (found === null) return this.#app.say(`none of ${seeds} seeds violates an invariant`);
    const { seed, invariant, why, story } = found;
    const headline = `seed ${seed} violates invariant ${invariant}`;
    if (story === null)
      return this.#app.say(`${headline}: ${why}; this run cannot be replayed as a story`);
    if (!(await app.paste(story))) return;
    const violationPosition = firstViolation(app.session, 0);
    if (violationPosition !== null) app.session.goTo(violationPosition);
    const { length } = app.session.script;
    this.#app.say(`${headline}; this story of ${length} commands reproduces it`);
  }
}
