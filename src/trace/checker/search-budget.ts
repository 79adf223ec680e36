/**
 * The limit on the work of linearizability searches. It counts work and not time, so that a
 * verdict does not depend on the machine's speed. A unit is one comparison of two configurations,
 * or other work that takes about as long.
 */

/** The budget for one key of a history file or of a simulated run: about ten seconds. */
export const FULL_WORK = 100_000_000;
/** The budget for a whole story, which may run in a page: about a second. */
export const STORY_WORK = 8_000_000;
/** Each answer gives this share of the budget back, so that length alone never ends a search. */
const SHARE_PER_ANSWER = 0.001;

const MAX_CONFIGURATIONS = 500;
const MAX_CONFIGURATIONS_WHEN_SPENT = 20;

export class SearchBudget {
  readonly #limit: number;
  readonly #workPerAnswer: number;
  #work = 0;

  /** A search gets `workPerAnswer` back for each answer that it passes. */
  constructor(limit: number, workPerAnswer = limit * SHARE_PER_ANSWER) {
    this.#limit = limit;
    this.#workPerAnswer = workPerAnswer;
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
  }

  creditAnswer(): void {
    this.#work = Math.max(0, this.#work - this.#workPerAnswer);
  }

  /** Allows `work` more. The next search gets all of it, even if the limit was exceeded. */
  refill(work: number): void {
    this.#work = Math.max(0, Math.min(this.#work, this.#limit) - work);
  }
}
