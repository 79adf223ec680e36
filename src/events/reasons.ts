/**
 * The reasons that code must recognise. A reason is the text for people in the field `why` of an
 * event or a refusal. Diagrams and the simulator's coverage compare it with this table, and never
 * with words of their own, so a change of wording does not change what they do.
 */
import { IMPLAUSIBLE_PREFIX } from '../validation/plausibility.ts';

/** A fixed text, or a function that puts names and numbers into one. */
type Reason = string | ((...details: never[]) => string);

export const REASON = {
  // Why a server ignores a message.
  noVote: 'I have no vote here',
  lostVotes: 'I have lost my votes',
  senderHasNoVote: (sender: string) => `${sender} has no vote here`,
  leaseHeld: (holder: string | null) => `${holder} holds the lease`,
  leaseNotHeld: (sender: string) => `${sender} does not hold the lease`,
  // Why a timer has fired.
  backoffOver: 'the wait is over: try again',
  retransmission: (type: string) => `no quorum has answered: send ${type} again`,
  takeover: 'the proposer is silent: I take over',
  // Why a server refuses, holds or drops a client's value.
  noMaster: 'I know of no master',
  otherMaster: (master: string) => `${master} is master as far as I know`,
  behindHeldValues: 'earlier values wait here for the master',
  heldForMaster: 'no master yet',
  leaseReleased: 'the master has released its lease',
  alreadyChosen: (instanceNumber: number) => `it was chosen in instance ${instanceNumber}`,
  tooOld: 'the request is too old: nobody knows if it was chosen',
  abandoned: 'I have seen no recent retry',
} as const satisfies Record<string, Reason>;

/** Stands in for each detail of a reason. No reason contains this character. */
const GAP = '\0';

/** Returns whether `why` is one of these reasons, with any names and numbers in it. */
export function isReason(why: string, ...reasons: readonly Reason[]): boolean {
  return reasons.some((reason) => {
    if (typeof reason === 'string') return why === reason;
    const text = reason(...(Array(reason.length).fill(GAP) as never[]));
    const escaped = text.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&');
    return new RegExp(`^${escaped.replaceAll(GAP, '.+')}$`).test(why);
  });
}

// The functions below also get the reasons in traces of earlier releases. If you reword one of
// their reasons, add its old words here.

/** The prefix in traces of version 1.3 and earlier. */
const OLD_IMPLAUSIBLE_PREFIX = 'not believed';

/** Returns whether a server has ignored a message because no correct server would send it. */
export function isImplausibleReason(why: string): boolean {
  return why.startsWith(IMPLAUSIBLE_PREFIX) || why.startsWith(OLD_IMPLAUSIBLE_PREFIX);
}

/** Returns whether a server has ignored a message because of a lease or a missing vote. */
export function isLeaseOrVoteReason(why: string): boolean {
  const { noVote, lostVotes, senderHasNoVote, leaseHeld, leaseNotHeld } = REASON;
  return isReason(why, noVote, lostVotes, senderHasNoVote, leaseHeld, leaseNotHeld);
}
