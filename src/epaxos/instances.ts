/**
 * `Instances`: the table of a server's EPaxos instances, and its persistence.
 *
 * Servers own instances in the order of their names. A server keeps an instance in memory from the
 * first message that names it until it is compacted, that is, replaced by a snapshot.
 */
import type { Link } from '../chain.ts';
import { type Uid, UNTOUCHED } from '../composable-paxos.ts';
import type { Timer } from '../environment.ts';
import type { PeerMessage } from '../messages.ts';
import { ReplicatedValue } from '../replicated-value.ts';
import { isRecord } from '../validation/shapes.ts';
import {
  INSTANCES_PER_PAGE,
  type InstancePages,
  type InstanceState,
  LeaderlessInstance,
} from './instance.ts';
import { isEpaxosLink } from './links.ts';
import { ExecutedSet, type SerializedExecutedSet } from './order.ts';

export const INITIAL_STATE: InstanceState = { ...UNTOUCHED, seen: null, chosen: null };

/** Maximum delay for saving a change that is already durable on other servers. */
const MAX_SAVE_DELAY_MS = 100;
/** How many instances of one owner this server may lag behind before it needs a snapshot. */
const MAX_LAG_INSTANCES = 10_000;

export class Instances extends ReplicatedValue {
  readonly #owners = [...this.configuredServers].sort();
  readonly #instances = new Map<number, LeaderlessInstance>();
  protected readonly executedInstances = new ExecutedSet(this.uids.length);
  /**
   * Each owner's highest known instance. Initially this is the owner's first instance minus the
   * number of servers: -2, -1 and 0 with three servers.
   */
  readonly #highestByOwner: number[] = this.uids.map((_, index) => index + 1 - this.uids.length);
  #saveTimer: Timer | null = null;
  /** The saved states, in pages of `INSTANCES_PER_PAGE`. A save rebuilds only the changed pages. */
  readonly #pages = new Map<number, InstancePages[string]>();
  /** The pages in which an instance has changed since the last save. */
  readonly #dirtyPages = new Set<number>();

  /** The server that owns this instance. */
  ownerOf(instanceNumber: number): Uid {
    return this.#owners[(instanceNumber - 1) % this.#owners.length] ?? '';
  }

  /** Each owner's highest known instance; 0 if there is none. */
  protected get highestInstances(): readonly number[] {
    return this.#highestByOwner.map((number) => Math.max(0, number));
  }

  /** The highest instance in which this server has proposed; 0 or less if there is none. */
  protected get highestOwnInstance(): number {
    return this.#highestByOwner[this.ownIndex] ?? 0;
  }

  /** The lowest instance number that this server keeps in memory, that is, has not compacted. */
  get firstKept(): number {
    // Loop, because there may be too many instances to spread into one call of `Math.min`.
    let lowest = Math.max(1, ...this.highestInstances);
    for (const number of this.#instances.keys()) lowest = Math.min(lowest, number);
    return lowest;
  }

  /** The index of this server in the sorted list of servers. */
  protected get ownIndex(): number {
    return this.#owners.indexOf(this.uid);
  }

  /** All instances that are in memory, by number. */
  protected get instancesInMemory(): ReadonlyMap<number, LeaderlessInstance> {
    return this.#instances;
  }

  /** Returns the instance if it is in memory. Never creates it. */
  protected findInstance(number: number): LeaderlessInstance | undefined {
    return this.#instances.get(number);
  }

  /**
   * Whether the instance was compacted. Safety depends on this rule: *a server never votes again in
   * an instance that it has compacted*, because it no longer knows its earlier votes. Every
   * executed instance stays in `executedInstances`, which is saved with the snapshot. So the server
   * can tell a compacted instance from one that it has never seen.
   */
  protected isCompacted(number: number): boolean {
    return !this.#instances.has(number) && this.executedInstances.has(number);
  }

  /** Returns the instance, and creates it if it is unknown. Throws if it was compacted. */
  protected getOrCreateInstance(number: number): LeaderlessInstance {
    if (this.isCompacted(number)) {
      throw new Error(`cannot vote in instance ${number} again: it has been compacted`);
    }
    return this.#instances.get(number) ?? this.#createInstance(number, INITIAL_STATE);
  }

  /** The class that implements an instance. A subclass may substitute another. */
  protected get instanceClass(): typeof LeaderlessInstance {
    return LeaderlessInstance;
  }

  #createInstance(number: number, state: InstanceState): LeaderlessInstance {
    const { instanceClass, uid, uids } = this;
    const instance = new instanceClass(uid, this.ownerOf(number), uids.length, state);
    this.#instances.set(number, instance);
    this.markInstanceChanged(number);
    this.raiseHighestInstance(number);
    this.onInstanceAdded(number, instance);
    return instance;
  }

  /** Called when an instance is created or restored from disk. */
  protected onInstanceAdded(_number: number, _instance: LeaderlessInstance): void {}

  /** Discards an instance that a snapshot covers, even if it was still uncommitted here. */
  protected discardInstance(number: number): void {
    this.#instances.delete(number);
    this.markInstanceChanged(number);
  }

  /**
   * Creates the given instances, and all earlier instances of the same owners, except those already
   * executed. A peer has reported that they exist, so this server must learn their outcomes.
   */
  protected trackInstancesUpTo(highestInstances: readonly number[]): void {
    for (const number of highestInstances) {
      if (number === 0 || this.#isTooFarAhead(number)) continue;
      const step = this.uids.length;
      const firstUnexecuted = this.executedInstances.contiguousPrefixEnd(number) + step;
      for (let next = firstUnexecuted; next <= number; next += step) {
        if (!this.executedInstances.has(next)) this.getOrCreateInstance(next);
      }
    }
  }

  /** Marks the instances of a snapshot as executed, so that their numbers are never reused. */
  protected markExecuted(executed: SerializedExecutedSet): void {
    this.executedInstances.merge(executed);
    // Together, the two lists include each owner's highest executed instance.
    for (const number of executed.flat()) if (number > 0) this.raiseHighestInstance(number);
  }

  /** Records `number` as its owner's highest known instance, unless a higher one is known. */
  protected raiseHighestInstance(number: number): void {
    const ownerIndex = (number - 1) % this.uids.length;
    this.#highestByOwner[ownerIndex] = Math.max(this.#highestByOwner[ownerIndex] ?? 0, number);
  }

  /**
   * Whether the message names an instance that is implausibly far ahead: more than
   * `MAX_LAG_INSTANCES` beyond the highest known instance of its owner.
   */
  protected namesInstanceTooFarAhead(message: PeerMessage): boolean {
    return [message.instanceNumber, ...dependenciesInMessage(message)].some((number) =>
      this.#isTooFarAhead(number),
    );
  }

  #isTooFarAhead(number: number): boolean {
    const highest = this.#highestByOwner[(number - 1) % this.uids.length] ?? 0;
    return number > highest + MAX_LAG_INSTANCES * this.uids.length;
  }

  // Persistence.

  override stop(): void {
    if (this.#saveTimer !== null) this.save();
    super.stop();
  }

  protected override save(): void {
    this.#saveTimer?.cancel();
    this.#saveTimer = null;
    super.save();
  }

  /** Schedules a save, for a change that is already durable on other servers. */
  protected saveSoon(): void {
    this.#saveTimer ??= this.environment.clock.after(MAX_SAVE_DELAY_MS, () => this.save());
  }

  /** Marks an instance as changed, so that the next save includes it. */
  protected markInstanceChanged(number: number): void {
    this.#dirtyPages.add(Math.floor(number / INSTANCES_PER_PAGE));
  }

  /** The durable state of all instances. Only pages that have changed are rebuilt. */
  protected get instancePages(): InstancePages {
    for (const page of this.#dirtyPages) {
      const first = page * INSTANCES_PER_PAGE;
      const numbers = Array.from({ length: INSTANCES_PER_PAGE }, (_, index) => first + index);
      const states = numbers.flatMap((number) => {
        const instance = this.#instances.get(number);
        return instance === undefined ? [] : [[number, this.stateOf(instance)] as const];
      });
      if (states.length > 0) this.#pages.set(page, Object.fromEntries(states));
      else this.#pages.delete(page);
    }
    this.#dirtyPages.clear();
    return Object.fromEntries(this.#pages);
  }

  /** Returns the state to save for an instance. A subclass may substitute another. */
  protected stateOf(instance: LeaderlessInstance): InstanceState {
    return instance.state;
  }

  protected restoreInstancePages(pages: InstancePages): void {
    for (const page of Object.values(pages)) {
      for (const [key, state] of Object.entries(page)) this.#createInstance(Number(key), state);
    }
  }
}

/** Whether a saved state was written by an EPaxos server. */
export function isLeaderlessState(stored: unknown): boolean {
  const kept = isRecord(stored) ? stored['kept'] : undefined;
  return isRecord(kept) && isRecord(kept['instances']);
}

/** Returns the dependencies that a message lists. */
function dependenciesInMessage(message: PeerMessage): readonly number[] {
  switch (message.type) {
    case 'pre_accept':
    case 'commit':
      return message.link.after;
    case 'pre_accepted':
      return message.after;
    case 'accept':
    case 'accepted':
      return dependenciesOfLink(message.proposalValue);
    case 'promise':
      return [
        ...dependenciesOfLink(message.lastAcceptedValue),
        ...(message.seen?.link.after ?? []),
      ];
    default:
      return [];
  }
}

function dependenciesOfLink(link: Link | null): readonly number[] {
  return link !== null && isEpaxosLink(link) ? link.after : [];
}
