/** The numbers by which reports and the documentation refer to the checker's invariants. */
export const INVARIANT = {
  /** A server stops with an error only if its disk fails. */
  noServerFails: 0,
  /** At most one value is chosen in each Paxos instance. */
  agreement: 1,
  /** A server reports only the chosen value as chosen. */
  stability: 2,
  /** Only a requested value is chosen. */
  validity: 3,
  /** A proposal id is used for only one value. */
  oneValuePerId: 4,
  promisesOnlyGrow: 5,
  saveBeforeSend: 6,
  chainOnlyGrows: 7,
  oneMaster: 8,
  correctReplies: 9,
  liveness: 10,
  /** The same log produces the same state on every server. */
  sameState: 11,
  adoptsAcceptedValue: 12,
  /** In EPaxos, conflicting commands run in the same order on every server. */
  sameExecutionOrder: 13,
  /** A server's queue agrees with the link ids in the chain. */
  bookkeeping: 14,
} as const;
