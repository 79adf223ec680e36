/** The roles of Paxos: one decision, for any type of value, without I/O. */
export {
  type Acceptance,
  type AcceptedMessage,
  type AcceptMessage,
  Acceptor,
  type AcceptorState,
  Learner,
  type LearnerState,
  type NackMessage,
  PaxosInstance,
  type PrepareMessage,
  type PromiseMessage,
  type ProposalId,
  Proposer,
  type ProposerState,
  quorumOf,
  type Uid,
} from '../../composable-paxos.ts';
