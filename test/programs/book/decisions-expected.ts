/**
 * The lines that decide the events in the stories of part I, by the event's topic. A pattern
 * matches a method and its source line. It has no private or local name, so those can change.
 */
export const EXPECTED_DECISIONS: Readonly<Record<string, readonly RegExp[]>> = {
  // The roles.
  promise: [/^Acceptor\.receivePrepare: this\./],
  accept: [/^Acceptor\.receiveAccept: this\.state =/],
  refuse: [/^Acceptor\.receivePrepare: if /, /^Acceptor\.receiveAccept: if /],
  refused: [/^Proposer\.receiveNack: if /],
  lead: [/^Proposer\.receivePromise: if .*quorum/, /^Leadership\S+ if /],
  rest: [/^Proposer\.accept: if .*null/],
  chosen: [/^Learner\.receiveAccepted: .*quorum/],
  count: [
    /^Acceptor\.receivePrepare: return /,
    /^Acceptor\.receiveAccept: return /,
    /^Proposer\.receivePromise: if /,
    /^Learner\.receiveAccepted: (?:if |.*quorum)/,
  ],
  'send prepare': [/^Proposer\.prepare: const /, /^BackoffResolution\S+ this\.sendToPeers/],
  'send promise': [/^Acceptor\.receivePrepare: return /],
  'send accept': [/^Proposer\.accept: const .*\?\?/, /^BackoffResolution\S+ this\.sendToPeers/],
  'send nack': [/^Acceptor\.receivePrepare: if /, /^Acceptor\.receiveAccept: if /],

  // The base class and the layers.
  start: [/^ReplicatedValue\S+ .*\.load\(/],
  backoff: [/^BackoffResolution\S+ .*random\(/],
  timer: [/^BackoffResolution\./],
  advance: [/^CatchUp\S+ if /],
  differs: [/^CatchUp\S+ if .*this\.digest/],
  'send catchup': [/^CatchUp\S+ if /],
  'update queued': [/^UpdateQueue\S+ this\.enqueue/, /^ClientAnswers\S+ this\.enqueue/],
  'lease ours': [/^MasterLeases\S+ this\.\S+ = /],
  'reply chosen': [/^ClientAnswers\S+ if /],
  'rejoin waiting': [/^Rejoin\S+ .*safeInstance/, /^Rejoin\.start: if /],
  'rejoin voting': [/^Rejoin\S+ if /],
  reject: [/: if /],
  ignore: [
    /^Proposer\.receivePromise: if /,
    /^Proposer\.receiveNack: if /,
    /^ReplicatedValue\.receiveFromOtherInstance: /,
    /: if /,
  ],
  recall: [/^CatchUp\.pursue: if /],
  'update chosen': [/^UpdateQueue\.advanced: if .*head/],
  'update refused': [/\.reasonToRefuse: if /],
  'update dropped': [/\.reasonToDrop: if /],
  'update lost': [/: this\.dropQueuedLinks\(/],
  'reply value': [/^ClientAnswers\S+ if /, /^ClientAnswers\.onQueuedLinkChosen: /],
};

/**
 * Matches the topics of the faults that a story injects. A server may crash while it handles a
 * prepare, and a `successor` message causes no event at its receiver.
 */
export const MAY_LACK_CAUSE = /^(?:crash|lost|fail|receive prepare|receive successor)$/;
