/** Compatibility entry point: everything that `store/links.ts` exported in earlier releases. */

export * from '../../../beyond/store/links.ts';
export * from '../../../beyond/store/members-link.ts';
export {
  /** @deprecated Use `formatRoster`. */
  formatRoster as textOfRoster,
  /** @deprecated Use `isMembersLink`. */
  isMembersLink as isMembers,
  /** @deprecated Use `splitByVotingRight`. */
  splitByVotingRight as membersByVote,
  /** @deprecated Use `VotersAndNonVoters`. */
  type VotersAndNonVoters as MembersByVote,
} from '../../../beyond/store/members-link.ts';
export {
  isChangeInEffect,
  /** @deprecated Use `isChangeInEffect`. */
  isChangeInEffect as isAlreadySo,
} from '../../../beyond/store/membership.ts';
export {
  /** @deprecated Use `unbatchLink`. */
  unbatchLink as singlesOf,
} from '../../../chain.ts';
