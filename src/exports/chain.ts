/** Compatibility entry point: everything that `chain.ts` exported in earlier releases. */

import type { Link as AnyLink } from '../chain.ts';

export { type BatchLink, isBatch } from '../beyond/store/links.ts';
export {
  formatRoster,
  /** @deprecated Use `formatRoster`. */
  formatRoster as textOfRoster,
  isMembersLink,
  /** @deprecated Use `isMembersLink`. */
  isMembersLink as isMembers,
  type Member,
  type Membership,
  type MembersLink,
  type Role,
  type Roster,
  splitByVotingRight as rollOf,
  type VotersAndNonVoters as Roll,
} from '../beyond/store/members-link.ts';
export { isChangeInEffect as isMade } from '../beyond/store/membership.ts';
export type { Link as SingleLink } from '../chain.ts';
export * from '../chain.ts';
export { digestOf } from '../wire/digest.ts';

/**
 * Any link. Older programs rule out every kind that they know, and then read `link.update`. That
 * still compiles when part III has added its own kind, which no replica with a leader ever sees.
 */
export type Link = ReadableAsUpdate<AnyLink>;

// An index signature, because a required `update` would not accept an `EpaxosLink`, and an optional
// one would add `undefined` to the type of `link.update`.
// Only that leaderless kind of link has the field `placed`, which holds its command.
type ReadableAsUpdate<L> = L extends { readonly placed: unknown }
  ? L & { readonly [field: `update${string}`]: never }
  : L;

export {
  /** @deprecated Use `CHAIN_EXTENSIONS`. */
  CHAIN_EXTENSIONS as PARTS,
  /** @deprecated Use `LINK_KINDS`. */
  LINK_KINDS as KINDS,
  /** @deprecated Use `LinkKind`. */
  type LinkKind as Kind,
  /** @deprecated Use `parseRequestId`. */
  parseRequestId as partsOf,
  /** @deprecated Use `RequestStatus`. */
  type RequestStatus as Standing,
  /** @deprecated Use `requestStatusFromLatest`. */
  requestStatusFromLatest as standingBeside,
  /** @deprecated Use `requestStatusOf`. */
  requestStatusOf as standingOf,
  /** @deprecated Use `UpdateWithRequestId`. */
  type UpdateWithRequestId as RequestedLink,
  /** @deprecated Use `unbatchLink`. */
  unbatchLink as singlesOf,
} from '../chain.ts';
