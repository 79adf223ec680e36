/** The `--lease` settings of simulated servers. */
import {
  DEFAULT_WINDOW_MS,
  type HeartbeatLeases,
  MAX_WINDOW_MS,
  MIN_WINDOW_MS,
} from '../../heartbeat-strategy.ts';
import type { Constructor } from '../../replicated-value.ts';
import type { ReplicaClass } from '../world/machine.ts';
import { Random } from '../world/random.ts';
import { isPermanentFault, type Schedule } from './actions.ts';
import { isSlow } from './phases.ts';

const MIXED_WINDOWS_MS = [MIN_WINDOW_MS, DEFAULT_WINDOW_MS, 2_000, 5_000, MAX_WINDOW_MS];

/** Returns a subclass that takes its window from `drawWindowMs` at each start. */
export function withWindow(Replica: ReplicaClass, drawWindowMs: () => number): ReplicaClass {
  return class LeaseSetting extends (Replica as Constructor<HeartbeatLeases>) {
    readonly #windowMs = drawWindowMs();

    protected override get windowMs(): number {
      return this.#windowMs;
    }
  };
}

/**
 * Gives the servers of a run their windows. A slow cluster gets the longest, as its operator would
 * give it. In half of the other runs, every start of a server draws a window of its own.
 */
export function withWindowsFor(Replica: ReplicaClass, schedule: Schedule): ReplicaClass {
  const hasDistantServer = schedule.actions.some(
    (action) => isPermanentFault(action) && action.how === 'slow network',
  );
  if (isSlow(schedule.faults) || hasDistantServer) return withWindow(Replica, () => MAX_WINDOW_MS);
  const random = new Random(schedule.seed, 'windows');
  return random.chance(0.5) ? withWindow(Replica, () => random.pick(MIXED_WINDOWS_MS)) : Replica;
}
