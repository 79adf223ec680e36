/**
 * `ExecutionOrder`: the execution algorithm of EPaxos. It orders commands by their dependency
 * graph.
 *
 * Each committed command lists its dependencies (`after`), and all servers see the same lists. A
 * command waits until its dependencies are committed, and their dependencies, and so on.
 *
 * Commands that were proposed concurrently may depend on each other in a cycle. They then belong to
 * one *strongly connected component* of the graph. Any order within a
 * component would do, but all servers must use the same one: by instance number, with barriers
 * last.
 *
 * Components are found by Tarjan's algorithm (1972): search depth-first along `after`, and number
 * the instances as they are visited. If an instance reaches none that was visited earlier and is
 * still on the stack, it completes a component, usually of one instance. A component is returned
 * after all those that it depends on.
 *
 * A *barrier* is a command that depends on all earlier ones. Of n servers, each *owns* every n-th
 * instance.
 */

/** A strongly connected component, in execution order. Usually a single instance. */
export type GraphComponent = readonly number[];

/** A set of executed instances: for each owner, all up to some number, plus some above it. */
export class ExecutedSet {
  /** For each owner, the number up to which all its instances are executed. */
  #upTo: number[];
  #beyond = new Set<number>();

  constructor(servers: number) {
    this.#upTo = Array.from({ length: servers }, (_, index) => index + 1 - servers);
  }

  has(number: number): boolean {
    return number <= this.contiguousPrefixEnd(number) || this.#beyond.has(number);
  }

  /** Returns the number up to which all instances of this instance's owner are executed. */
  contiguousPrefixEnd(number: number): number {
    return this.#upTo[(number - 1) % this.#upTo.length] ?? 0;
  }

  add(number: number): void {
    this.#beyond.add(number);
    this.#advance();
  }

  /** Adds this instance, and all earlier ones of its owner. */
  addUpTo(number: number): void {
    const owner = (number - 1) % this.#upTo.length;
    this.merge([this.#upTo.map((limit, index) => (index === owner ? number : limit)), []]);
  }

  /** The set as JSON data, for a snapshot. */
  get serialized(): readonly [upTo: readonly number[], beyond: readonly number[]] {
    return [[...this.#upTo], [...this.#beyond]];
  }

  /** Adds all instances of another set, given as its `serialized`. */
  merge([upTo, beyond]: ExecutedSet['serialized']): void {
    this.#upTo = this.#upTo.map((limit, index) => Math.max(limit, upTo[index] ?? limit));
    const merged = [...this.#beyond, ...beyond];
    this.#beyond = new Set(merged.filter((number) => number > this.contiguousPrefixEnd(number)));
    this.#advance();
  }

  /** Moves the limits up over instances that follow without a gap. */
  #advance(): void {
    const step = this.#upTo.length;
    for (const [index, limit] of this.#upTo.entries()) {
      let next = limit + step;
      while (this.#beyond.delete(next)) next += step;
      this.#upTo[index] = next - step;
    }
  }
}

/** A committed instance in the graph: its dependencies, and whether it is a barrier. */
interface GraphNode {
  readonly after: readonly number[];
  /** Whether the command is a barrier. */
  readonly isMoment: boolean;
}

/** The state of the depth-first search at one instance. */
interface Frame {
  readonly number: number;
  readonly visitIndex: number;
  /** Tarjan's lowlink: the lowest visit index that is reachable from this instance. */
  lowlink: number;
  readonly remainingDependencies: Iterator<number>;
}

export class ExecutionOrder {
  /** The committed instances that `add` has not returned yet, with their dependencies. */
  readonly #pending = new Map<number, GraphNode>();
  /** For each blocked instance, the uncommitted instance that it waits for. */
  readonly #blockedBy = new Map<number, number>();
  /** The reverse index: the blocked instances for each uncommitted one. */
  readonly #waiters = new Map<number, number[]>();
  readonly #isTaken: (number: number) => boolean;

  /** `isTaken` tells whether `add` has returned an instance, now or before a restart. */
  constructor(isTaken: (number: number) => boolean) {
    this.#isTaken = isTaken;
  }

  /** Adds a committed instance. Returns the components that can now be executed, in order. */
  add(number: number, node: GraphNode): readonly GraphComponent[] {
    this.#pending.set(number, node);
    const waiting = this.#waiters.get(number) ?? [];
    this.#waiters.delete(number);
    for (const waiter of waiting) this.#blockedBy.delete(waiter);
    const components: GraphComponent[] = [];
    const collected = new Set<number>();
    for (const candidate of [number, ...waiting]) {
      if (this.#pending.has(candidate)) this.#collectComponents(candidate, components, collected);
    }
    return components;
  }

  /**
   * Runs Tarjan's algorithm from `first`, and appends each complete component to `components` and
   * its instances to `collected`. Stops at the first dependency that is not committed.
   */
  #collectComponents(first: number, components: GraphComponent[], collected: Set<number>): void {
    const visited = new Map<number, Frame>();
    const path: Frame[] = [];
    const stack: number[] = [];
    const visit = (number: number) => {
      const remainingDependencies = (this.#pending.get(number)?.after ?? [])[Symbol.iterator]();
      const visitIndex = visited.size;
      const frame = { number, visitIndex, lowlink: visitIndex, remainingDependencies };
      visited.set(number, frame);
      path.push(frame);
      stack.push(number);
    };
    visit(first);
    for (let current = path.at(-1); current !== undefined; current = path.at(-1)) {
      const { value: next, done: isExhausted } = current.remainingDependencies.next();
      if (!isExhausted) {
        const seenFrame = visited.get(next);
        if (collected.has(next) || this.#isTaken(next)) continue;
        if (seenFrame !== undefined) {
          current.lowlink = Math.min(current.lowlink, seenFrame.visitIndex);
        } else if (this.#pending.has(next) && !this.#blockedBy.has(next)) {
          visit(next);
        } else {
          return this.#block(first, this.#blockedBy.get(next) ?? next);
        }
        continue;
      }
      path.pop();
      const parent = path.at(-1);
      if (parent !== undefined) parent.lowlink = Math.min(parent.lowlink, current.lowlink);
      if (current.lowlink < current.visitIndex) continue;
      const component = stack.splice(stack.indexOf(current.number));
      const barrierRank = (number: number) => Number(this.#pending.get(number)?.isMoment === true);
      components.push(component.sort((a, b) => barrierRank(a) - barrierRank(b) || a - b));
      for (const number of component) collected.add(number);
      for (const number of component) this.#pending.delete(number);
    }
  }

  #block(number: number, dependency: number): void {
    this.#blockedBy.set(number, dependency);
    const waiting = this.#waiters.get(dependency) ?? [];
    waiting.push(number);
    this.#waiters.set(dependency, waiting);
  }
}
