/** The actions of a schedule: what clients do, and the faults that happen. */
import type { Uid } from '../../composable-paxos.ts';
import type { ScheduledOperation } from '../clients/clients.ts';
import type { SaveStep } from '../world/disk.ts';
import type { Forgery } from '../world/forger.ts';
import type { CrashPoint } from '../world/machine.ts';
import type { Conditions, Delay, Filter } from '../world/network.ts';
import type { Leftover } from '../world/wiped-server.ts';
import type { Fault } from './fault-names.ts';
import type { Phases } from './phases.ts';

export interface Schedule extends Phases {
  readonly seed: number;
  readonly uids: readonly Uid[];
  /** The initial voters. The default is all servers. */
  readonly founders?: readonly Uid[];
  /** Whether the founders begin with empty directories. By default they have met already. */
  readonly isUnfounded?: boolean;
  /** Whether all servers keep their files in one directory. */
  readonly sharesDirectory?: boolean;
  /** Whether a quorum in one directory founds a cluster without the others, as in part I. */
  readonly mayFoundWithQuorum?: boolean;
  readonly clockRates: Readonly<Record<Uid, number>>;
  readonly faults: readonly Fault[];
  /** The misconfigured servers, which run with the opposite lease setting until `healMs`. */
  readonly mistaken: readonly Uid[];
  readonly actions: readonly Action[];
  /** The baseline network conditions, which apply while no `weather` action overrides them. */
  readonly climate: Conditions;
  /** The duration of a save on each server that has a slow disk. */
  readonly saveMs: Readonly<Record<Uid, number>>;
  /** Whether a server then misses one more value, and must catch up in an idle cluster. */
  readonly endsIdle?: boolean;
}

/**
 * An action without its start time. `nemesis.ts` executes it. `downMs` is the time until a restart.
 */
export type UntimedAction =
  /** A client sends a value, and expects no answer. */
  | { readonly do: 'submit'; readonly to: Uid; readonly value: string }
  | ({ readonly do: 'ask' } & ScheduledOperation)
  | {
      readonly do: 'crash';
      readonly uid: Uid;
      /** The place in the server's work at which it crashes, such as a step of a save. */
      readonly point: CrashPoint;
      /** Whether the power fails too, so that unsynced data may be lost. */
      readonly power: boolean;
      /** How many times the server passes the point before it crashes there. */
      readonly skip: number;
      readonly downMs: number;
      /** Delays the crash until the server has installed another server's snapshot. */
      readonly onceInstalled?: boolean;
    }
  /** The server crashes and loses its disk for good. `point` and `skip` are as for a crash. */
  | {
      readonly do: 'lose disk';
      readonly uid: Uid;
      readonly point: CrashPoint;
      readonly skip: number;
      readonly downMs: number;
    }
  /** The server's next save fails at `step`. */
  | {
      readonly do: 'fail save';
      readonly uid: Uid;
      readonly step: SaveStep;
      readonly downMs: number;
    }
  /** The server runs without its state for `downMs`, then gets its original disk back. */
  | {
      readonly do: 'wipe disk';
      readonly uid: Uid;
      readonly downMs: number;
      readonly leftover?: Leftover;
    }
  /** Takes the backup that a later `wipe disk` with an `old copy` or `old state` puts back. */
  | { readonly do: 'back up'; readonly uid: Uid }
  /** The server restarts from a copy of its latest files. */
  | { readonly do: 'move files'; readonly uid: Uid; readonly downMs: number }
  /** The server keeps its state, but loses its file of ids. */
  | { readonly do: 'lose ids'; readonly uid: Uid; readonly downMs: number }
  /** One bit on the server's disk is corrupted. */
  | { readonly do: 'flip bit'; readonly uid: Uid; readonly downMs: number }
  /** `to` receives a forged message in the name of `from`. */
  | { readonly do: 'forge'; readonly type: Forgery; readonly from: Uid; readonly to: Uid }
  /** A graceful shutdown. */
  | { readonly do: 'stop'; readonly uid: Uid; readonly downMs: number }
  /** The process is suspended, while its clocks keep running. */
  | { readonly do: 'pause'; readonly uid: Uid; readonly forMs: number }
  /** The whole machine is suspended, which stops its monotonic clock. */
  | { readonly do: 'sleep'; readonly uid: Uid; readonly forMs: number }
  /** The wall clock jumps. */
  | { readonly do: 'set clock'; readonly uid: Uid; readonly byMs: number }
  /** A client asks server `uid` to make `to` the master. */
  | { readonly do: 'transfer'; readonly uid: Uid; readonly to: Uid }
  /** A client asks server `uid` for a random membership change. `luck` is the random seed. */
  | { readonly do: 'change'; readonly uid: Uid; readonly luck: number }
  /** All servers are killed and restart with master leases toggled on or off. */
  | { readonly do: 'switch'; readonly forMs: number }
  /** Cuts network connections. Each of `links` is one direction: `[from, to]`. */
  | { readonly do: 'cut'; readonly links: readonly (readonly [Uid, Uid])[]; readonly forMs: number }
  /** Adds a delay to some network connections. */
  | ({ readonly do: 'delay'; readonly forMs: number } & Delay)
  /** Loses or delays some types of message on some connections. */
  | ({ readonly do: 'filter'; readonly forMs: number } & Filter)
  /** Temporary network conditions (the "weather"), such as loss or duplication. */
  | { readonly do: 'weather'; readonly conditions: Partial<Conditions>; readonly forMs: number }
  /** Gives a server a permanent fault ("spoils" it). */
  | ({
      readonly do: 'spoil';
      readonly uid: Uid;
      /** Delays the fault until the server next leads a round, right before it sends accepts. */
      readonly asItLeads: boolean;
    } & PermanentFault);

export type Action = { readonly atMs: number } & UntimedAction;

/** Tests whether an action starts an operation of a client that waits for the answer. */
export function isClientOperation(action: Action): action is Action & { do: 'ask' } {
  return action.do === 'ask';
}

export function isPermanentFault(action: Action): action is Action & { do: 'spoil' } {
  return action.do === 'spoil';
}

/** Tests whether an action may leave this server unable to vote for a long time. */
export function mayPreventVoting(action: Action, uid: Uid): boolean {
  const damagesDisk = action.do === 'lose disk' || action.do === 'flip bit';
  return (damagesDisk || isPermanentFault(action)) && action.uid === uid;
}

/** Returns the part of an action that kills a server at once, without a power cut. */
export function immediateCrash(uid: Uid) {
  return { do: 'crash', uid, point: 'now', power: false, skip: 0 } as const;
}

/** Returns an action, without its time, that overrides the network conditions for a while. */
export function changeNetworkConditions(conditions: Partial<Conditions>, forMs: number) {
  return { do: 'weather', conditions, forMs } as const;
}

/** A permanent fault of one server. A `deaf` one cannot receive, and a `mute` one cannot send. */
export type PermanentFault =
  | { readonly how: 'down'; readonly point: CrashPoint; readonly skip: number }
  | { readonly how: 'cut off' | 'deaf' | 'mute' | 'paused' | 'slow network' }
  /** The server receives nothing, and its messages reach only `by`. */
  | { readonly how: 'heard by one'; readonly by: Uid }
  | { readonly how: 'slow disk'; readonly saveMs: number };
