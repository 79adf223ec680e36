/** The package's main entry point: replicate your own state machine. */
export {
  type CallOptions,
  type Frozen,
  type Machine,
  NodeError,
  type NodeErrorCode,
  type NodeOptions,
  type ProposeOptions,
  type ReplicatedNode,
} from '../beyond/library/api.ts';
export { startNode } from '../beyond/shell/node.ts';
