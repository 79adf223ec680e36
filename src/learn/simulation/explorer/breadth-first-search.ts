/**
 * The breadth-first search that the explorers share. It visits the nearest states first, so it
 * finds a violation in the fewest steps. An explorer supplies only its states and transitions.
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
  /** The number of the state from which each was first reached. */
  readonly #parents: number[] = [];
  #expanded = 0;
  #depth = 0;
  #depthEndsAt = 1;

  /** Two states with the same key are the same. */
  constructor(first: State, keyOf: (state: State) => string, maxStates: number) {
    this.#keyOf = keyOf;
    this.#maxStates = maxStates;
    this.add(first);
  }

  get progress(): Progress {
    const states = this.#states.length;
    return { states, depth: this.#depth, frontier: states - this.#expanded };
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
    this.#parents.push(this.#expanded - 1);
    return true;
  }

  /** Yields each state for expansion, including those that are added during the iteration. */
  *[Symbol.iterator](): Generator<State> {
    while (this.#expanded < this.#states.length && this.#states.length < this.#maxStates) {
      if (this.#expanded === this.#depthEndsAt) {
        this.#depth += 1;
        this.#depthEndsAt = this.#states.length;
      }
      this.#expanded += 1;
      yield this.#states[this.#expanded - 1] as State;
    }
  }

  /** Returns the steps of a shortest path to the state that is being expanded. */
  pathToCurrent<Step extends { readonly to: State }>(
    stepsFrom: (state: State) => Iterable<Step>,
  ): Step[] {
    const path: Step[] = [];
    for (let index = this.#expanded - 1; index > 0; index = this.#parents[index] as number) {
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
