/** Compatibility entry point: everything that `state.ts` exported in earlier releases. */
export * from '../state.ts';
export { MustStop } from '../trouble/cluster-check.ts';
