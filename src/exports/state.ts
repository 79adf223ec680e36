export { FatalStateError } from '../checks/cluster-check.ts';
export * from '../state.ts';
export * from './legacy/entry-points/state.ts';
