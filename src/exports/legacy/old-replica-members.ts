/**
 * Backward compatibility: the methods and properties of the replica classes that were renamed after
 * version 1.2. `hook-aliases.ts` reads this table to keep the old names working.
 *
 * Each entry is `oldName: 'currentName'`, grouped by the file that declares the member. The old
 * names are here only for programs that still use them.
 */
export const RENAMED_REPLICA_MEMBERS: Record<string, Record<string, string>> = {
  'beyond/leaderless/commands.ts': {
    applied: 'traceApplied',
    beginMoment: 'proposeBarrier',
    line: 'queuedLinks',
    whyNot: 'reasonToRefuse',
  },
  'beyond/leaderless/compaction.ts': {
    beginMoment: 'proposeBarrier',
    isBeingRead: 'isSnapshotNeededByPeer',
    isReading: 'isReceivingSnapshot',
    isReplaced: 'isInSnapshot',
    momentEvery: 'instancesPerBarrier',
    mostKept: 'maxRetainedInstances',
    newMadeState: 'createSnapshotBuilder',
    newState: 'createStateBuilder',
    replaced: 'instancesInSnapshot',
    shared: 'executedUpToBarrier',
    snapshotAt: 'snapshotInstance',
    stopWriting: 'abandonOwnSnapshot',
    takeState: 'captureStatePieces',
    use: 'installSnapshot',
  },
  'beyond/leaderless/instances.ts': {
    added: 'onInstanceAdded',
    all: 'instancesInMemory',
    drop: 'discardInstance',
    finish: 'markExecuted',
    finished: 'executedInstances',
    hasChanged: 'markInstanceChanged',
    hearOf: 'trackInstancesUpTo',
    index: 'ownIndex',
    instance: 'getOrCreateInstance',
    isForgotten: 'isCompacted',
    isTooFar: 'namesInstanceTooFarAhead',
    known: 'findInstance',
    latest: 'highestInstances',
    latestOwn: 'highestOwnInstance',
    noteLatest: 'raiseHighestInstance',
    restoreStates: 'restoreInstancePages',
    states: 'instancePages',
  },
  'beyond/leaderless/leaderless.ts': {
    askedForForgotten: 'onCompactedInstanceRequested',
    before: 'computeDependencies',
    begin: 'proposeCommand',
    carryOut: 'executeCommitted',
    carryOutAgain: 'resumeExecution',
    circleIsDone: 'onComponentExecuted',
    closed: 'onInstanceCommitted',
    forget: 'discardExecutedInstances',
    gatherBefore: 'onTooManyDependencies',
    heardIn: 'onInstanceActivity',
    hurry: 'fallBackToSlowPath',
    ignoreIn: 'traceIgnored',
    places: 'conflictIndex',
    preemptedIn: 'onInstancePreempted',
    sayHowFar: 'onHeartbeatTimer',
    unfinished: 'uncommittedInstances',
    writersAt: 'instancesWriting',
  },
  'beyond/leaderless/recovery.ts': {
    measure: 'updateRoundTripTime',
    patienceFor: 'retransmitTimeoutMsFor',
    patienceMs: 'fastPathTimeoutMs',
    silenceMs: 'recoveryTimeoutMs',
  },
  'beyond/store/batches.ts': {
    batchBytes: 'maxBatchBytes',
    gather: 'collectBatch',
  },
  'beyond/store/leader-preference.ts': {
    preferred: 'preferredMaster',
  },
  'beyond/store/lock-expiry.ts': {
    endLock: 'proposeExpiry',
  },
  'beyond/store/log-receiver.ts': {
    isNews: 'isLaterInstance',
  },
  'beyond/store/log-sender.ts': {
    readWithinMs: 'downloadIdleMs',
    window: 'maxDatagramsInFlight',
  },
  'beyond/store/log.ts': {
    applied: 'traceApplied',
    isBeingRead: 'isSnapshotNeededByPeer',
    newState: 'createStateBuilder',
    snapshotAt: 'snapshotInstance',
    stepLength: 'charactersPerStep',
    takeState: 'captureStatePieces',
  },
  'beyond/store/member-changes.ts': {
    current: 'currentMembership',
    refuseForGood: 'refusePermanently',
    whyUnsafe: 'reasonChangeIsUnsafe',
  },
  'beyond/store/members.ts': {
    awaitQuorum: 'pollUntilChangeIsDurable',
    counts: 'isVotingMember',
    membersChanged: 'onMembersChanged',
    membersNow: 'votersAndNonVoters',
    quorumIsPast: 'onChangeDurable',
  },
  'beyond/store/one-learner.ts': {
    acceptedUnder: 'linkAcceptedUnder',
  },
  'beyond/store/peer-progress.ts': {
    askLevels: 'pollProgress',
    forgetLevels: 'invalidateProgressReports',
    isPast: 'hasAdvancedPast',
    levelHeard: 'onProgressReport',
    levelOf: 'reportedInstanceOf',
  },
  'beyond/store/quorum-reads.ts': {
    extent: 'firstUnacceptedInstance',
    extentsWanted: 'requiredReports',
    receiveExtent: 'receiveQuorumReadReport',
    receiveExtentRequest: 'receiveQuorumReadPoll',
  },
  'beyond/store/store.ts': {
    changed: 'onCommandApplied',
    forgetClients: 'evictClients',
    mostClients: 'maxRememberedClients',
    refusesQuery: 'refuseIfInvalidQuery',
    tellNewest: 'answerFromMemory',
  },
  'beyond/store/watch.ts': {
    keepChanges: 'maxBufferedChanges',
  },
  'client/requests.ts': {
    standingOf: 'requestStatus',
  },
  'client/tracking.ts': {
    reign: 'masterTerm',
  },
  'hooks.ts': {
    servers: 'configuredServers',
    waiting: 'waitingCount',
  },
  'learn/simulation/explorer/leaderless-servers.ts': {
    act: 'handleInput',
    carriedOut: 'executedInstanceCount',
    memory: 'canonicalState',
  },
  'master-strategy.ts': {
    bind: 'startHonouringLease',
    binding: 'activeLeaseHolder',
  },
  'replicated-value.ts': {
    close: 'applyChosenLinks',
    voteFrom: 'setVotesFrom',
    votes: 'isAllowedToVote',
  },
  'sync-strategy.ts': {
    tell: 'sendCatchUp',
  },
  'update-queue.ts': {
    done: 'onQueuedLinkChosen',
    giveUp: 'dropQueuedLinks',
    line: 'queuedLinks',
    whyNot: 'reasonToRefuse',
  },
};
