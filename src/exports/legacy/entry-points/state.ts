/** What `multi-paxos-example/state` provides only for programs of earlier releases. */

export {
  /** @deprecated Use `FatalStateError`. */
  FatalStateError as MustStop,
} from '../../../checks/cluster-check.ts';
export {
  /** @deprecated Use `stateAfterDiskLoss`. */
  stateAfterDiskLoss as lostState,
} from '../../../state.ts';
