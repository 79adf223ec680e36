/** Compatibility entry point: everything that `state.ts` exported in earlier releases. */
export * from '../state.ts';
export {
  /** @deprecated Use `stateAfterDiskLoss`. */
  stateAfterDiskLoss as lostState,
} from '../state.ts';
export {
  FatalStateError,
  /** @deprecated Use `FatalStateError`. */
  FatalStateError as MustStop,
} from '../trouble/cluster-check.ts';
