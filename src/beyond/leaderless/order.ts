/**
 * `Order`: the execution algorithm of EPaxos. It orders commands by their dependency graph.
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
 */

/** A strongly connected component, in execution order. Usually a single instance. */
export type Circle = readonly number[];

/** A set of executed instances: for each owner, all up to some number, plus some above it. */
export class Done {
  /** For each owner, the number up to which all its instances are executed. */
  #upTo: number[];
  #beyond = new Set<number>();

  constructor(servers: number) {
    this.#upTo = Array.from({ length: servers }, (_, index) => index + 1 - servers);
  }

  has(number: number): boolean {
    return number <= this.upTo(number) || this.#beyond.has(number);
  }

  /** Returns the number up to which all instances of this instance's owner are executed. */
  upTo(number: number): number {
    return this.#upTo[(number - 1) % this.#upTo.length] ?? 0;
  }

  add(number: number): void {
    this.#beyond.add(number);
    this.#advance();
  }

  /** Adds this instance, and all earlier ones of its owner. */
  addUpTo(number: number): void {
    const owner = (number - 1) % this.#upTo.length;
    this.include([this.#upTo.map((known, index) => (index === owner ? number : known)), []]);
  }

  /** The set as JSON data, for a snapshot. */
  get piece(): readonly [upTo: readonly number[], beyond: readonly number[]] {
    return [[...this.#upTo], [...this.#beyond]];
  }

  /** Adds all instances of another set, given as its `piece`. */
  include([upTo, beyond]: Done['piece']): void {
    this.#upTo = this.#upTo.map((known, index) => Math.max(known, upTo[index] ?? known));
    const all = [...this.#beyond, ...beyond];
    this.#beyond = new Set(all.filter((number) => number > this.upTo(number)));
    this.#advance();
  }

  /** Moves the limits up over instances that follow without a gap. */
  #advance(): void {
    const step = this.#upTo.length;
    for (const [index, known] of this.#upTo.entries()) {
      let next = known + step;
      while (this.#beyond.delete(next)) next += step;
      this.#upTo[index] = next - step;
    }
  }
}

/** A committed instance in the graph: its dependencies, and whether it is a barrier. */
interface Placed {
  readonly after: readonly number[];
  readonly isMoment: boolean;
}

/** The state of the depth-first search at one instance. */
interface Step {
  readonly number: number;
  readonly met: number;
  /** Tarjan's lowlink: the lowest visit index that is reachable from this instance. */
  earliest: number;
  readonly rest: Iterator<number>;
}

export class Order {
  /** The committed instances that `add` has not returned yet, with their dependencies. */
  readonly #open = new Map<number, Placed>();
  /** For each blocked instance, the uncommitted instance that it waits for. */
  readonly #missing = new Map<number, number>();
  /** The reverse index: the blocked instances for each uncommitted one. */
  readonly #waitFor = new Map<number, number[]>();
  readonly #isTaken: (number: number) => boolean;

  /** `isTaken` tells whether `add` has returned an instance, now or before a restart. */
  constructor(isTaken: (number: number) => boolean) {
    this.#isTaken = isTaken;
  }

  /** Adds a committed instance. Returns the components that can now be executed, in order. */
  add(number: number, placed: Placed): readonly Circle[] {
    this.#open.set(number, placed);
    const waiting = this.#waitFor.get(number) ?? [];
    this.#waitFor.delete(number);
    for (const one of waiting) this.#missing.delete(one);
    const circles: Circle[] = [];
    const taken = new Set<number>();
    for (const one of [number, ...waiting]) {
      if (this.#open.has(one)) this.#takeBehind(one, circles, taken);
    }
    return circles;
  }

  /**
   * Runs Tarjan's algorithm from `first`, and appends each complete component to `circles` and its
   * instances to `taken`. Stops at the first dependency that is not committed.
   */
  #takeBehind(first: number, circles: Circle[], taken: Set<number>): void {
    const met = new Map<number, Step>();
    const way: Step[] = [];
    const stack: number[] = [];
    const meet = (number: number) => {
      const rest = (this.#open.get(number)?.after ?? [])[Symbol.iterator]();
      const step = { number, met: met.size, earliest: met.size, rest };
      met.set(number, step);
      way.push(step);
      stack.push(number);
    };
    meet(first);
    for (let here = way.at(-1); here !== undefined; here = way.at(-1)) {
      const { value: next, done: isOver } = here.rest.next();
      if (!isOver) {
        const known = met.get(next);
        if (taken.has(next) || this.#isTaken(next)) continue;
        if (known !== undefined) here.earliest = Math.min(here.earliest, known.met);
        else if (this.#open.has(next) && !this.#missing.has(next)) meet(next);
        else return this.#wait(first, this.#missing.get(next) ?? next);
        continue;
      }
      way.pop();
      const before = way.at(-1);
      if (before !== undefined) before.earliest = Math.min(before.earliest, here.earliest);
      if (here.earliest < here.met) continue;
      const circle = stack.splice(stack.indexOf(here.number));
      const isMoment = (number: number) => Number(this.#open.get(number)?.isMoment === true);
      circles.push(circle.sort((a, b) => isMoment(a) - isMoment(b) || a - b));
      for (const number of circle) taken.add(number);
      for (const number of circle) this.#open.delete(number);
    }
  }

  #wait(number: number, missing: number): void {
    this.#missing.set(number, missing);
    const waiting = this.#waitFor.get(missing) ?? [];
    waiting.push(number);
    this.#waitFor.set(missing, waiting);
  }
}
