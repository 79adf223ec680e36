/** What `multi-paxos-example/state` provides only for programs of earlier releases. */
export {
  /** @deprecated Use `stateAfterDiskLoss`. */
  stateAfterDiskLoss as lostState,
} from '../../../state.ts';
export {
  /** @deprecated Use `FatalStateError`. */
  FatalStateError as MustStop,
} from '../../../trouble/cluster-check.ts';
