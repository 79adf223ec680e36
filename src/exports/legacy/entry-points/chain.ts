/** What `multi-paxos-example/chain` provides only for programs of earlier releases. */
import type { Link as AnyLink } from '../../../chain.ts';

export {
  /** @deprecated Use `formatRoster`. */
  formatRoster as textOfRoster,
  /** @deprecated Use `isMembersLink`. */
  isMembersLink as isMembers,
  /** @deprecated Use `splitByVotingRight`. */
  splitByVotingRight as rollOf,
  /** @deprecated Use `VotersAndNonVoters`. */
  type VotersAndNonVoters as Roll,
} from '../../../beyond/store/members-link.ts';
export {
  /** @deprecated Use `isChangeInEffect`. */
  isChangeInEffect as isMade,
} from '../../../beyond/store/membership.ts';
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
} from '../../../chain.ts';

/**
 * Any link (log entry). Code written for earlier releases narrows a link by excluding the other
 * kinds, and then reads `link.update`. Such code does not exclude leaderless (EPaxos) links, which
 * were added later and never reach a Multi-Paxos replica. This type keeps it compiling.
 */
export type Link = ReadableAsUpdate<AnyLink>;

// Makes `link.update` compile for EPaxos links, which are recognized by their field `placed`.
// If `update` were a required field, an `EpaxosLink` would not be assignable to this type. If it
// were optional, `link.update` could be `undefined`. So `update` is declared by an index signature,
// whose key must be a pattern and not a literal.
type ReadableAsUpdate<L> = L extends { readonly placed: unknown }
  ? L & { readonly [field: `update${string}`]: never }
  : L;
