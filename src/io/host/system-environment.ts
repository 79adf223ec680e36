/** The `Environment` of a real server: system clocks, random numbers, UDP and a state file. */
import { performance } from 'node:perf_hooks';
import type { Uid } from '../../composable-paxos.ts';
import type { Clock, Environment, Messenger, Storage } from '../../environment.ts';
import type { ReplicaEvent } from '../../events/replica-events.ts';
import { sealStorage } from '../../helpers/checked-storage.ts';
import type { LinkCheck } from '../../layers/link-check.ts';
import { savedEvent } from '../../trace/environment-events.ts';
import { type Cluster, formatAddress } from '../cluster.ts';
import { oldSpaceBytes } from '../heap-limit.ts';
import type { Turns } from '../turns.ts';

/** The heap that the program needs before it holds any data. */
const PROGRAM_BYTES = 14_000_000;
/** The minimum memory budget, so that a server with a tiny heap is still usable. */
const MIN_MEMORY_BYTES = 4_000_000;

export interface EnvironmentExtras
  extends Pick<Environment, 'leaseMs' | 'hasLeaseReads' | 'onLeaseLapsed'> {
  /** The addresses of the members. */
  readonly cluster?: Cluster;
  /** The replica's timers, if they are not simply those of its turns. */
  readonly timers?: Pick<Clock, 'after'>;
  /** Stops the server if a layer makes an invalid link. */
  readonly linkCheck?: LinkCheck;
  /** Called with each event of the replica. Unlike a sink, it does not turn tracing on. */
  readonly onEvent?: (event: ReplicaEvent) => void;
}

export class SystemEnvironment implements Environment {
  readonly clock: Clock;
  readonly messenger: Messenger;
  readonly storage: Storage;
  readonly places: Readonly<Record<Uid, string>>;
  readonly memoryBytes = Math.max(MIN_MEMORY_BYTES, oldSpaceBytes() - PROGRAM_BYTES);
  readonly leaseMs: number | null;
  readonly hasLeaseReads: boolean;
  readonly onLeaseLapsed: (windowMs: number, neededMs: number) => void;
  readonly #turns: Turns;
  readonly #extras: EnvironmentExtras;

  constructor(turns: Turns, messenger: Messenger, file: Storage, extras: EnvironmentExtras = {}) {
    const { cluster = [], linkCheck, leaseMs = null, onLeaseLapsed = () => {} } = extras;
    const { timers = turns } = extras;
    const addresses = [...cluster].map(([uid, address]) => [uid, formatAddress(address)]);
    this.places = Object.fromEntries(addresses);
    this.clock = {
      now: () => performance.now(),
      wallNow: () => Date.now(),
      after: (delayMs, callback) => timers.after(delayMs, callback),
    };
    this.messenger = messenger;
    this.storage = sealStorage({
      load: () => file.load(),
      save: (state) => {
        linkCheck?.checkState(state);
        file.save(state);
        if (turns.hasSinks) turns.trace(savedEvent(state));
      },
    });
    this.leaseMs = leaseMs;
    this.hasLeaseReads = extras.hasLeaseReads ?? false;
    this.onLeaseLapsed = onLeaseLapsed;
    this.#turns = turns;
    this.#extras = extras;
  }

  random(): number {
    return Math.random();
  }

  trace(event: ReplicaEvent): void {
    this.#extras.linkCheck?.checkEvent(event);
    this.#turns.trace(event);
    this.#extras.onEvent?.(event);
  }
}
