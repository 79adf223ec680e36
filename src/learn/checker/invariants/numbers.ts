/** The numbers by which reports and the documentation refer to the checker's invariants. */
export const INVARIANT = {
  /** A server stops with an error only if its disk fails. */
  noServerFails: 0,
  agreement: 1,
  stability: 2,
  validity: 3,
  oneValuePerId: 4,
  promisesOnlyGrow: 5,
  saveBeforeSend: 6,
  chainOnlyGrows: 7,
  oneMaster: 8,
  correctReplies: 9,
  liveness: 10,
  sameState: 11,
  adoptsAcceptedValue: 12,
  sameExecutionOrder: 13,
} as const;
