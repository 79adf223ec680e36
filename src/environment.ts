/**
 * Everything that a replica needs from outside: clocks, random numbers, messages, a disk. A replica
 * touches nothing else. `io/` provides real implementations and `simulator/` provides
 * simulated ones. A replica cannot tell the difference.
 *
 * A *turn* is the handling of one datagram, one timer or one call from outside. Turns never
 * overlap. An exception that escapes from a turn stops the server, so nothing that depends on a
 * failed save is ever sent.
 */
import type { Link } from './chain.ts';
import type { Uid } from './composable-paxos.ts';
import type { ReplicaEvent } from './events/replica-events.ts';
import type { PeerMessage, Reply } from './messages.ts';
import type { ServerState } from './state.ts';

/** A pending timer. Cancelling it twice is harmless. */
export interface Timer {
  cancel(): void;
}

/** A monotonic clock with timers, and a wall clock. */
export interface Clock {
  /** Monotonic time in milliseconds. It may pause while the machine is suspended. */
  now(): number;
  /**
   * Wall-clock time in milliseconds. It advances during a suspend, and may jump forward or back.
   */
  wallNow(): number;
  /** Calls `callback` in a turn of its own, after `delayMs` milliseconds or later. */
  after(delayMs: number, callback: () => void): Timer;
}

/** The source address of a client's message, to which the reply is sent. */
export type ClientAddress = string;

/** Sends a replica's messages. Incoming messages are passed to the replica's `receive` methods. */
export interface Messenger {
  /** Sends one datagram to each of `to`. Each may be lost, delayed, repeated or reordered. */
  send(to: readonly Uid[], message: PeerMessage): void;
  /** Whether an accept message with this link is short enough to send. Default: true. */
  canCarry?(link: Link): boolean;
  /** The peers that must still vouch for this server's state. Until then, no message passes. */
  waitsFor?(): readonly Uid[];
  /** Sends one datagram to a client, which may have left by now. */
  reply(to: ClientAddress, message: Reply): void;
}

/** The disk of one replica. */
export interface Storage {
  /**
   * Returns the state that was saved last, or null if there never was one. The returned state is
   * durable, even if the process was killed during `save`. Throws if the state cannot be read, or
   * has gone missing.
   */
  load(): unknown;
  /** Returns only once the state would survive a power cut. Throws if it cannot promise that. */
  save(state: ServerState): void;
}

/** All dependencies of a replica. */
export interface Environment {
  readonly clock: Clock;
  /** A number from 0 up to, not including, 1. */
  random(): number;
  readonly messenger: Messenger;
  readonly storage: Storage;
  /** The `host:port` address of each server, from the cluster file. */
  readonly places?: Readonly<Record<Uid, string>>;
  /** The memory available for data, in bytes. If it is left out, there is no limit. */
  readonly memoryBytes?: number;
  /** `--lease-reads`: a master answers reads from memory, which is safe only if its clock is. */
  readonly hasLeaseReads?: boolean;
  /** Records an event in the trace. The environment itself traces sends, receives and saves. */
  trace(event: ReplicaEvent): void;
}

/** What a layer may use. Only the base class loads and saves. */
export type LayerEnvironment = Omit<Environment, 'storage'>;
