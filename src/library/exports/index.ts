/** The package's main entry point: replicate your own state machine. */
export {
  type CallOptions,
  type Frozen,
  type FullStatus,
  type Listener,
  type LocalState,
  type Machine,
  type Member,
  NodeError,
  type NodeErrorCode,
  type NodeOptions,
  type NodeStatus,
  type ProposeOptions,
  type ReplicatedNode,
  type RunningNode,
  type Step,
} from '../layers/api.ts';
export { startNode } from '../node.ts';
