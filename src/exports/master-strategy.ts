export * from '../master-strategy.ts';
export { SuspendAwareClock } from '../time/suspend-aware-clock.ts';
export * from './legacy/entry-points/master-strategy.ts';
