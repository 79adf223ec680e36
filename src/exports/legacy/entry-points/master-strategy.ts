/** What `multi-paxos-example/master-strategy` provides only for programs of earlier releases. */
export {
  /** @deprecated Use `CLOCK_POLL_MS`. */
  CLOCK_POLL_MS as LOOK_EVERY_MS,
  /** @deprecated Use `ELECTION_JITTER_MS`. */
  ELECTION_JITTER_MS as STAND_WITHIN_MS,
} from '../../../master-strategy.ts';
export {
  /** @deprecated Use `SuspendAwareClock`. */
  SuspendAwareClock as SleeplessClock,
} from '../../../time/suspend-aware-clock.ts';
