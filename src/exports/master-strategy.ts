/** Compatibility entry point: everything that `master-strategy.ts` exported in earlier releases. */
export * from '../master-strategy.ts';
export {
  /** @deprecated Use `CLOCK_POLL_MS`. */
  CLOCK_POLL_MS as LOOK_EVERY_MS,
  /** @deprecated Use `ELECTION_JITTER_MS`. */
  ELECTION_JITTER_MS as STAND_WITHIN_MS,
} from '../master-strategy.ts';
export {
  SuspendAwareClock,
  /** @deprecated Use `SuspendAwareClock`. */
  SuspendAwareClock as SleeplessClock,
} from '../time/suspend-aware-clock.ts';
