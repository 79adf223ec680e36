/**
 * `ExecutionOrder`: the execution algorithm of EPaxos. It orders commands by their dependency
 * graph.
 *
 * A command is identified here by its instance number. Each committed command lists its
 * dependencies, and all servers see the same lists. A command waits until its dependencies are
 * committed, and their dependencies, and so on.
 *
 * Commands that were proposed concurrently may depend on each other in a cycle. They then belong to
 * one *strongly connected component* of the graph. Any order within a component would do, but all
 * servers must use the same one, so they sort by instance number. The exception is a barrier, which
 * comes last in its component.
 *
 * Components are found by Tarjan's algorithm (1972): search depth-first along the dependencies, and
 * number the instances as they are visited. Visited instances wait on a stack. If an instance has
 * no path to an instance below it on the stack, then it and all instances above it form a
 * component. A component is returned after all those that it depends on.
 */

/** A strongly connected component, in execution order. Usually a single instance. */
export type GraphComponent = readonly number[];

/** An `ExecutedSet` as JSON data, for a snapshot. */
export type SerializedExecutedSet = readonly [
  prefixEnds: readonly number[],
  beyondPrefix: readonly number[],
];

/**
 * A set of executed instances. For each owner, the set stores the end of the prefix that is
 * executed without a gap. Executed instances beyond that prefix are stored one by one.
 */
export class ExecutedSet {
  /** For each owner, the number up to which all its instances are executed. */
  #prefixEnds: number[];
  #beyondPrefix = new Set<number>();

  constructor(servers: number) {
    // An empty prefix ends one step before the owner's first instance: -2, -1, 0 for three servers.
    this.#prefixEnds = Array.from({ length: servers }, (_, index) => index + 1 - servers);
  }

  has(number: number): boolean {
    return number <= this.contiguousPrefixEnd(number) || this.#beyondPrefix.has(number);
  }

  /** Returns the end of the executed prefix of the server that owns instance `number`. */
  contiguousPrefixEnd(number: number): number {
    return this.#prefixEnds[(number - 1) % this.#prefixEnds.length] ?? 0;
  }

  add(number: number): void {
    this.#beyondPrefix.add(number);
    this.#extendPrefixes();
  }

  /** Adds this instance, and all earlier instances of the server that owns it. */
  addUpTo(number: number): void {
    const ownerIndex = (number - 1) % this.#prefixEnds.length;
    this.merge([
      this.#prefixEnds.map((prefixEnd, index) => (index === ownerIndex ? number : prefixEnd)),
      [],
    ]);
  }

  get serialized(): SerializedExecutedSet {
    return [[...this.#prefixEnds], [...this.#beyondPrefix]];
  }

  /** Adds all instances of another set. */
  merge([prefixEnds, beyondPrefix]: SerializedExecutedSet): void {
    this.#prefixEnds = this.#prefixEnds.map((prefixEnd, index) =>
      Math.max(prefixEnd, prefixEnds[index] ?? prefixEnd),
    );
    const merged = [...this.#beyondPrefix, ...beyondPrefix];
    this.#beyondPrefix = new Set(
      merged.filter((number) => number > this.contiguousPrefixEnd(number)),
    );
    this.#extendPrefixes();
  }

  /** Extends each prefix over the instances that follow without a gap. */
  #extendPrefixes(): void {
    const step = this.#prefixEnds.length;
    for (const [index, prefixEnd] of this.#prefixEnds.entries()) {
      let next = prefixEnd + step;
      while (this.#beyondPrefix.delete(next)) next += step;
      this.#prefixEnds[index] = next - step;
    }
  }
}

/** A committed instance in the graph. Callers of `add` build these, so the names are fixed. */
interface GraphNode {
  readonly after: readonly number[];
  /** Whether the command is a barrier. */
  readonly isMoment: boolean;
}

/** Creates the node of a committed command, to pass to `ExecutionOrder.add`. */
export function graphNode(after: readonly number[], isBarrier: boolean): GraphNode {
  return { after, isMoment: isBarrier };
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
  readonly #isScheduled: (number: number) => boolean;

  /** `isScheduled` tells whether an instance is already executed or queued for execution. */
  constructor(isScheduled: (number: number) => boolean) {
    this.#isScheduled = isScheduled;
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

  /** Returns the uncommitted instance that an added instance waits for, if it waits. */
  blockerOf(number: number): number | undefined {
    return this.#blockedBy.get(number);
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
      const { value, done } = current.remainingDependencies.next();
      if (!done) {
        const visitedFrame = visited.get(value);
        if (collected.has(value) || this.#isScheduled(value)) continue;
        if (visitedFrame !== undefined) {
          current.lowlink = Math.min(current.lowlink, visitedFrame.visitIndex);
        } else if (this.#pending.has(value) && !this.#blockedBy.has(value)) {
          visit(value);
        } else {
          return this.#block(first, this.#blockedBy.get(value) ?? value);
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

  /** Records that an instance cannot be executed before `dependency` is committed. */
  #block(number: number, dependency: number): void {
    this.#blockedBy.set(number, dependency);
    const waiting = this.#waiters.get(dependency) ?? [];
    waiting.push(number);
    this.#waiters.set(dependency, waiting);
  }
}
