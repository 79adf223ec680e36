/**
 * The contracts between layers. A layer names the contract that its base class must implement, not
 * a class, so any strategy that implements the contract can take the place of the default one.
 *
 *   - `Resolution`  starts Paxos rounds until a value is chosen; by default `BackoffResolution`
 *   - `Queue`       keeps clients' values until they are chosen; by default `UpdateQueue`
 *   - `Leases`      elects a master; by default `MasterLeases`
 *   - `Answers`     replies to clients; by default `ClientAnswers`
 *
 * The layer that lets a lagging server catch up needs no contract, because none of these four
 * layers calls its methods.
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
 * A replica that gets a value chosen in the open instance. It retries after a lost message or a
 * refusal, and finishes a round whose proposer has died.
 *
 * An implementation overrides at least these methods of the base class, and calls `super` in each:
 *
 *   - `pursue`     starts or schedules a round if `nextLink` has a link to propose, and the server
 *                  is neither busy nor catching up (`isCatchingUp`).
 *   - `drive`      calls `prepare`, or first lets a rival finish. Start every round through it. An
 *                  outer layer may suppress the round, or skip its first phase, so a round has
 *                  begun only when `ask` is called.
 *   - `ask`        repeats the same request with `sendToPeers` until the phase ends. Set the timer
 *                  before calling `super`, which may end the phase.
 *   - `preempted`  stops repeating, and schedules another round.
 *   - `heard`      (re)starts a timeout if the sender is a peer, the server is not busy, and
 *                  `mayBeUnfinished` is true. When it expires, the server starts a round.
 *   - `rested`     stops repeating. Starts that timeout if the acceptor has accepted a value.
 *   - `start`      starts that timeout if the acceptor has accepted a value.
 *   - `advanced`   cancels all timers, and forgets the rounds of the closed instance.
 *   - `stop`       cancels all timers.
 *
 * Every round writes to disk, so two rules let an idle cluster go quiet:
 *
 *   - A server that gets no answer repeats its request. It must not keep starting new rounds.
 *   - After a round that found nothing to propose (`rested`), a server takes over in that instance
 *     only if it has accepted a value.
 */
export declare class Resolution extends ReplicatedValue {
  /** True while this server runs a round in the open instance, or waits to start one. */
  protected get isBusy(): boolean;
  /**
   * True if another server may have left a round unfinished. If so, an implementation must take
   * over after a timeout.
   */
  protected get mayBeUnfinished(): boolean;
  /** An estimate of the time from a prepare or accept to a quorum's answer. */
  protected get roundTripMs(): number;
}

/** Why a server refuses a client's request. */
export interface Refusal {
  readonly why: string;
  /** The server at which the client should retry; null if there is none. */
  readonly master: Uid | null;
  /** True if the client should stop retrying. */
  readonly isFinal?: boolean;
  /**
   * Set this with `isFinal` unless every server would refuse the request at any time. If the reason
   * lies in this server's state or flags, a copy of the request may still take effect.
   */
  readonly isProvisional?: boolean;
  /** The request was refused for lack of space, which may be temporary. */
  readonly isFull?: boolean;
}

/** Why a link leaves the queue unchosen, and what its clients are told. */
export type Drop = Omit<Refusal, 'master'>;

/**
 * A replica that queues clients' links, and offers them in order through `nextLink`. Each link
 * leaves the queue once, with a call to either `onQueuedLinkChosen` or `dropped`.
 */
export declare class Queue extends ReplicatedValue {
  /** Returns why the queue refuses new links at the moment, or null if it accepts them. */
  protected reasonToRefuse(): Refusal | null;
  /**
   * Traces that a client's value was refused. Does not reply to the client. The value may come
   * again: a client may retry, and `ClientAnswers` does so if the lease has just ended.
   */
  protected turnAway(value: string, why: string): void;
  /** Adds a link. Every value passes here, however it arrived. Call `reasonToRefuse` first. */
  protected enqueue(link: ClientLink): void;
  /** Returns why a link should be dropped instead of proposed, or null. */
  protected reasonToDrop(link: ClientLink): Drop | null;
  /** Called when a link is in the chain. */
  protected onQueuedLinkChosen(link: ClientLink): void;
  /** Called when a link is dropped from the queue. If it was proposed, it may still be chosen. */
  protected dropped(link: ClientLink, why: string, isFinal?: boolean, drop?: Drop): void;
  /** Drops all waiting links. */
  protected dropQueuedLinks(why: string): void;
  /** Calls `callback` when the queue is empty, perhaps at once. */
  protected whenEmpty(callback: () => void): void;
}

/**
 * A replica that elects a master. It also overrides the hooks that describe the master, such as
 * `isMaster` and `master`.
 */
export declare class Leases extends ReplicatedValue {
  /** The holder of the lease that this server must still honour, or null. */
  protected get activeLeaseHolder(): Uid | null;
}

/** A replica that answers clients. */
export declare class Answers extends ReplicatedValue {
  /** Sends a client its answer. Every reply passes through this method. */
  protected reply(client: ClientAddress, message: Reply): void;
}

// To implement a contract, a layer extends `Base as TBase & Constructor<AbstractQueue>`, for
// example. The compiler then reports every member that the layer leaves out. The layer also says
// `implements AbstractQueue`: an editor does not look through the cast when it lists the overrides
// of a hook. The contracts above cannot be abstract themselves, because the layers that use them
// call their members via `super`.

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
  protected abstract override reasonToDrop(link: ClientLink): Drop | null;
  protected abstract override onQueuedLinkChosen(link: ClientLink): void;
  protected abstract override dropped(
    link: ClientLink,
    why: string,
    isFinal?: boolean,
    drop?: Drop,
  ): void;
  protected abstract override dropQueuedLinks(why: string): void;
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
