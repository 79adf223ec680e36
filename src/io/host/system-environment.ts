/** The `Environment` of a real server: system clocks, random numbers, UDP and a state file. */
import { performance } from 'node:perf_hooks';
import type { Uid } from '../../composable-paxos.ts';
import type { Clock, Environment, Messenger, Storage } from '../../environment.ts';
import type { LinkCheck } from '../../layers/link-check.ts';
import type { ReplicaEvent } from '../../replica-events.ts';
import { savedEvent } from '../../trace/environment-events.ts';
import { type Cluster, formatAddress } from '../cluster.ts';
import { oldSpaceBytes } from '../heap-limit.ts';
import type { Turns } from '../turns.ts';

/** The heap that the program needs before it holds any data. */
const PROGRAM_BYTES = 14_000_000;
/** The minimum memory budget, so that a server with a tiny heap is still usable. */
const MIN_MEMORY_BYTES = 4_000_000;

export class SystemEnvironment implements Environment {
  readonly clock: Clock;
  readonly messenger: Messenger;
  readonly storage: Storage;
  readonly places: Readonly<Record<Uid, string>>;
  readonly memoryBytes = Math.max(MIN_MEMORY_BYTES, oldSpaceBytes() - PROGRAM_BYTES);
  /** Stops the server if a layer makes an invalid link. */
  linkCheck: LinkCheck | null = null;
  /** Called with each event of the replica. Unlike a sink, it does not turn tracing on. */
  onEvent: (event: ReplicaEvent) => void = () => {};
  /** Called when the replica begins to load its state. */
  beforeLoad: () => void = () => {};
  /** Called before each save. It may throw to prevent the save. */
  beforeSave: () => void = () => {};
  leaseMs: number | null = null;
  onLeaseLapsed: (windowMs: number, neededMs: number) => void = () => {};
  readonly #turns: Turns;

  constructor(turns: Turns, messenger: Messenger, file: Storage, cluster: Cluster = new Map()) {
    const addresses = [...cluster].map(([uid, address]) => [uid, formatAddress(address)]);
    this.places = Object.fromEntries(addresses);
    this.clock = {
      now: () => performance.now(),
      wallNow: () => Date.now(),
      after: (delayMs, callback) => turns.after(delayMs, callback),
    };
    this.messenger = messenger;
    this.storage = {
      load: () => {
        this.beforeLoad();
        return file.load();
      },
      save: (state) => {
        this.linkCheck?.checkState(state);
        this.beforeSave();
        file.save(state);
        if (turns.hasSinks) turns.trace(savedEvent(state));
      },
    };
    this.#turns = turns;
  }

  random(): number {
    return Math.random();
  }

  trace(event: ReplicaEvent): void {
    this.linkCheck?.checkEvent(event);
    this.#turns.trace(event);
    this.onEvent(event);
  }
}
