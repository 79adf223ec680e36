/** The reasons of part II that code must recognise: see `src/events/reasons.ts`. */

export const STORE_REASON = {
  unexpectedChunk: 'I am not waiting for this part',
  // Why a server refuses a group of writes.
  splitGroup: 'not all writes of this group can be taken: send each alone',
  // Why a server refuses a membership change.
  nameUsed: (uid: string, freeName: string) =>
    `the name ${uid} was given before: take a new one, like ${freeName}`,
  newVoterSilent: (uid: string) =>
    `the new voter ${uid} does not answer: check that it was started with --join`,
  newVoterTooOld: (uid: string) =>
    `the new voter ${uid} runs a release that is too old: upgrade it`,
  newVoterBehind: (uid: string, reached: number | null, open: number) =>
    `the new voter ${uid} is only at instance ${reached} of ${open}: wait until it has caught up`,
  noQuorum: (silent: string, verb: 'does' | 'do', pronoun: 'it' | 'them', voters: string) =>
    `${silent} ${verb} not answer, and without ${pronoun} there is no quorum of ${voters}: ` +
    `start ${silent} first, or remove ${pronoun}, too`,
  handoverFirst: 'the master must release its lease first',
} as const;
