export * from '../state.ts';
export { FatalStateError } from '../trouble/cluster-check.ts';
export * from './legacy/entry-points/state.ts';
