/**
 * The breadth-first search that the model checkers share. It visits the nearest states first, so it
 * finds a violation in the fewest steps. A model checker supplies only its states and transitions.
 */

export interface Progress {
  /** How many different states were seen. */
  readonly states: number;
  /** The number of steps to the states that are being expanded. */
  readonly depth: number;
  /** How many states were seen but not yet expanded. */
  readonly frontier: number;
}

/** The visited set and the queue of the search. Iterating over it drives the search. */
export class BreadthFirstSearch<State> {
  readonly #keyOf: (state: State) => string;
  readonly #maxStates: number;
  readonly #keys = new Set<string>();
  readonly #states: State[] = [];
  /** For each state, the index of its parent: the state from which it was first reached. */
  readonly #parents: number[] = [];
  #expandedCount = 0;
  #depth = 0;
  #firstIndexOfNextDepth = 1;

  /** `keyOf` defines equality: two states with the same key count as one. */
  constructor(first: State, keyOf: (state: State) => string, maxStates: number) {
    this.#keyOf = keyOf;
    this.#maxStates = maxStates;
    this.add(first);
  }

  get progress(): Progress {
    const states = this.#states.length;
    return { states, depth: this.#depth, frontier: states - this.#expandedCount };
  }

  has(state: State): boolean {
    return this.#keys.has(this.#keyOf(state));
  }

  /** Adds a successor of the state that is being expanded. Returns false if it is already known. */
  add(state: State): boolean {
    const key = this.#keyOf(state);
    if (this.#keys.has(key)) return false;
    this.#keys.add(key);
    this.#states.push(state);
    this.#parents.push(this.#expandedCount - 1);
    return true;
  }

  /** Yields each state for expansion, including those that are added during the iteration. */
  *[Symbol.iterator](): Generator<State> {
    while (this.#expandedCount < this.#states.length && this.#states.length < this.#maxStates) {
      if (this.#expandedCount === this.#firstIndexOfNextDepth) {
        this.#depth += 1;
        this.#firstIndexOfNextDepth = this.#states.length;
      }
      this.#expandedCount += 1;
      yield this.#states[this.#expandedCount - 1] as State;
    }
  }

  /** Returns the steps of a shortest path to the state that is being expanded. */
  pathToCurrent<Step extends { readonly to: State }>(
    stepsFrom: (state: State) => Iterable<Step>,
  ): Step[] {
    const path: Step[] = [];
    for (let index = this.#expandedCount - 1; index > 0; index = this.#parents[index] as number) {
      const key = this.#keyOf(this.#states[index] as State);
      for (const step of stepsFrom(this.#states[this.#parents[index] as number] as State)) {
        if (this.#keyOf(step.to) !== key) continue;
        path.unshift(step);
        break;
      }
    }
    return path;
  }
}
