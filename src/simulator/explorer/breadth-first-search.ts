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

/** Tells whether this many more bytes fit into memory. If not, a search gives up. */
export type HasRoom = (bytes: number) => boolean;

const BLOCK_LENGTH = 1_024;
const STATES_PER_ROOM_CHECK = 1_000;
/** What a `Set` allocates for each of its entries when it doubles, at a power of two. */
const SET_GROWTH_BYTES = 40;

/** Consecutive states. One long array would grow in leaps, which can overflow the heap. */
interface Block<State> {
  /** Emptied once all are expanded. From then on, only their keys take memory. */
  readonly states: State[];
  /** For each state, the index of its parent: the state from which it was first reached. */
  readonly parents: Int32Array;
}

/** The visited set and the queue of the search. Iterating over it drives the search. */
export class BreadthFirstSearch<State> {
  readonly #first: State;
  readonly #keyOf: (state: State) => string;
  readonly #maxStates: number;
  readonly #hasRoom: HasRoom;
  /** The keys of all states. A state's index is its position in this set. */
  readonly #keys = new Set<string>();
  readonly #blocks: Block<State>[] = [];
  #expandedCount = 0;
  #nextRoomCheck = STATES_PER_ROOM_CHECK;
  #depth = 0;
  #firstIndexOfNextDepth = 1;

  /** `keyOf` defines equality: two states with the same key count as one. */
  constructor(
    first: State,
    keyOf: (state: State) => string,
    maxStates: number,
    hasRoom: HasRoom = () => true,
  ) {
    this.#first = first;
    this.#hasRoom = hasRoom;
    this.#keyOf = keyOf;
    this.#maxStates = maxStates;
    this.add(first);
  }

  get progress(): Progress {
    const states = this.#keys.size;
    return { states, depth: this.#depth, frontier: states - this.#expandedCount };
  }

  has(state: State): boolean {
    return this.#keys.has(this.#keyOf(state));
  }

  /** Adds a successor of the state that is being expanded. Returns false if it is already known. */
  add(state: State): boolean {
    const key = this.#keyOf(state);
    if (this.#keys.has(key)) return false;
    const offset = this.#keys.size % BLOCK_LENGTH;
    if (offset === 0) {
      this.#blocks.push({ states: new Array(BLOCK_LENGTH), parents: new Int32Array(BLOCK_LENGTH) });
    }
    const { states, parents } = this.#blocks.at(-1) as Block<State>;
    states[offset] = state;
    parents[offset] = this.#expandedCount - 1;
    this.#keys.add(key);
    return true;
  }

  /** Yields each state for expansion, including those that are added during the iteration. */
  *[Symbol.iterator](): Generator<State> {
    while (this.#expandedCount < this.#keys.size && this.#mayGrow()) {
      if (this.#expandedCount === this.#firstIndexOfNextDepth) {
        this.#depth += 1;
        this.#firstIndexOfNextDepth = this.#keys.size;
      }
      const { states } = this.#blockOf(this.#expandedCount);
      const state = states[this.#expandedCount % BLOCK_LENGTH] as State;
      this.#expandedCount += 1;
      if (this.#expandedCount % BLOCK_LENGTH === 0) states.length = 0;
      yield state;
    }
  }

  #blockOf(index: number): Block<State> {
    return this.#blocks[Math.floor(index / BLOCK_LENGTH)] as Block<State>;
  }

  #mayGrow(): boolean {
    const { size } = this.#keys;
    if (size >= this.#maxStates) return false;
    if (size < this.#nextRoomCheck) return true;
    this.#nextRoomCheck = size + STATES_PER_ROOM_CHECK;
    const doublesSoon = 2 ** Math.ceil(Math.log2(size)) < size + 2 * STATES_PER_ROOM_CHECK;
    return this.#hasRoom(doublesSoon ? size * SET_GROWTH_BYTES : 0);
  }

  /** Returns the steps of a shortest path to the state that is being expanded. */
  pathToCurrent<Step extends { readonly to: State }>(
    stepsFrom: (state: State) => Iterable<Step>,
  ): Step[] {
    const path: Step[] = [];
    for (const key of this.#keysToCurrent()) {
      for (const step of stepsFrom(path.at(-1)?.to ?? this.#first)) {
        if (this.#keyOf(step.to) !== key) continue;
        path.push(step);
        break;
      }
    }
    return path;
  }

  /** Yields the keys along the path to the state that is being expanded, except the first key. */
  *#keysToCurrent(): Generator<string> {
    const ancestors = new Set<number>();
    let ancestor = this.#expandedCount - 1;
    while (ancestor > 0) {
      ancestors.add(ancestor);
      ancestor = this.#blockOf(ancestor).parents[ancestor % BLOCK_LENGTH] as number;
    }
    let index = 0;
    for (const key of this.#keys) {
      if (ancestors.has(index)) yield key;
      index += 1;
    }
  }
}
