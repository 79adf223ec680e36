/**
 * The contracts between layers. A layer names the contract that it needs below it, not a class, so
 * any strategy that implements the contract can take the place of the default one.
 *
 *   - `Resolution`  starts rounds until the open instance ends; by default `BackoffResolution`
 *   - `Queue`       keeps links until they are in the chain; by default `UpdateQueue`
 *   - `Leases`      elects a master; by default `MasterLeases`
 *   - `Answers`     replies to clients; by default `ClientAnswers`
 *
 * Catching up needs no contract, because no other layer of part I calls it.
 *
 * This file contains only types. The contracts are declared classes because an interface cannot
 * have protected members.
 */
import type { ClientLink } from './chain.ts';
import type { Uid } from './composable-paxos.ts';
import type { ClientAddress } from './environment.ts';
import type { Reply } from './messages.ts';
import type { ReplicatedValue } from './replicated-value.ts';

/**
 * A replica that drives the open instance to its end. After `pursue`, it calls `drive` for as long
 * as `nextLink` returns a link, and its `drive` calls `prepare`. It retries after a lost message or
 * a refusal, and finishes a round whose proposer has died.
 */
export declare class Resolution extends ReplicatedValue {
  /** True while this server itself works on the open instance. */
  protected get isBusy(): boolean;
  /** True if a silence in the open instance is a reason to take over. */
  protected get mayBeUnfinished(): boolean;
  /** An estimate of the time from a prepare or accept to a quorum's answer. */
  protected get roundTripMs(): number;
}

/** Why a server turns a client away, and the master, if it knows one. */
export interface Refusal {
  readonly why: string;
  readonly master: Uid | null;
  /** Neither another server nor a later attempt would succeed. */
  readonly isFinal?: boolean;
  /** The request was refused for lack of space, which may be temporary. */
  readonly isFull?: boolean;
}

/**
 * A replica that keeps the links of clients, and offers them in order through `nextLink`. Each link
 * leaves the queue once, with a call to either `onChosen` or `dropped`.
 */
export declare class Queue extends ReplicatedValue {
  /** Returns why the queue refuses new links at the moment, or null if it accepts them. */
  protected reasonToRefuse(): Refusal | null;
  /** Records in the trace that a value was refused. */
  protected turnAway(value: string, why: string): void;
  /** Adds a link. Call `reasonToRefuse` first. */
  protected enqueue(link: ClientLink): void;
  /** Returns why a link should be dropped instead of proposed, or null. */
  protected reasonToDrop(link: ClientLink): string | null;
  /** Called when a link is in the chain. */
  protected onChosen(link: ClientLink): void;
  /** Called when a link has left the queue without being in the chain. */
  protected dropped(link: ClientLink, why: string, isFinal?: boolean): void;
  /** Drops all waiting links. */
  protected dropAll(why: string): void;
  /** Calls `callback` when the queue is empty, perhaps at once. */
  protected whenEmpty(callback: () => void): void;
}

/** A replica that elects a master. It also overrides `isMaster` and the related `Hooks`. */
export declare class Leases extends ReplicatedValue {
  /** The holder of the lease that binds this server now, or null. */
  protected get activeLeaseHolder(): Uid | null;
}

/** A replica that answers clients. */
export declare class Answers extends ReplicatedValue {
  /** Sends a client its answer. Every reply passes through this method. */
  protected reply(client: ClientAddress, message: Reply): void;
}

// To implement a contract, a layer extends `Base as TBase & Constructor<AbstractQueue>`, for
// example. The compiler then reports every member that the layer leaves out. The contracts above
// cannot be abstract themselves, because the layers that use them call their members via `super`.

/** The members that an implementation of `Resolution` must define. */
export declare abstract class AbstractResolution extends Resolution {
  protected abstract override get isBusy(): boolean;
  protected abstract override get mayBeUnfinished(): boolean;
  protected abstract override get roundTripMs(): number;
}

/** The members that an implementation of `Queue` must define. */
export declare abstract class AbstractQueue extends Queue {
  protected abstract override reasonToRefuse(): Refusal | null;
  protected abstract override turnAway(value: string, why: string): void;
  protected abstract override enqueue(link: ClientLink): void;
  protected abstract override reasonToDrop(link: ClientLink): string | null;
  protected abstract override onChosen(link: ClientLink): void;
  protected abstract override dropped(link: ClientLink, why: string, isFinal?: boolean): void;
  protected abstract override dropAll(why: string): void;
  protected abstract override whenEmpty(callback: () => void): void;
}

/** The members that an implementation of `Leases` must define. */
export declare abstract class AbstractLeases extends Leases {
  protected abstract override get activeLeaseHolder(): Uid | null;
}

/** The members that an implementation of `Answers` must define. */
export declare abstract class AbstractAnswers extends Answers {
  protected abstract override reply(client: ClientAddress, message: Reply): void;
}
