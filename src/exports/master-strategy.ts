/** Compatibility entry point: everything that `master-strategy.ts` exported in earlier releases. */
export * from '../master-strategy.ts';
export { SleeplessClock } from '../time/suspend-aware-clock.ts';
