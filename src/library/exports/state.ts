/** The state that a replica saves. */
export { type ServerState, stateAfterDiskLoss } from '../../state.ts';
