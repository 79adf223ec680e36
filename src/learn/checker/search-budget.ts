/**
 * The limit on the work of one linearizability search. It counts work and not time, so that a
 * verdict does not depend on the machine's speed. A unit is one comparison of two configurations,
 * or other work that takes about as long.
 */

/** The budget for one key of a history file or of a simulated run: several seconds. */
export const FULL_WORK = 50_000_000;
/** The budget for a story, which is checked after every answer, even in a page: about a second. */
export const STORY_WORK = 8_000_000;
/** Each answer gives this share of the budget back, so that length alone never ends a search. */
const SHARE_PER_ANSWER = 0.001;

const MAX_CONFIGURATIONS = 500;
const MAX_CONFIGURATIONS_WHEN_SPENT = 20;

export class SearchBudget {
  readonly #limit: number;
  #work = 0;
  /** Whether the search has ever exceeded the limit. */
  hasRunOut = false;

  constructor(limit: number) {
    this.#limit = limit;
  }

  get isSpent(): boolean {
    return this.#work > this.#limit;
  }

  /** The maximum number of configurations that the search may keep for the next answer. */
  get maxConfigurations(): number {
    return this.isSpent ? MAX_CONFIGURATIONS_WHEN_SPENT : MAX_CONFIGURATIONS;
  }

  spend(work: number): void {
    this.#work += work;
    this.hasRunOut ||= this.isSpent;
  }

  creditAnswer(): void {
    this.#work = Math.max(0, this.#work - this.#limit * SHARE_PER_ANSWER);
  }
}
