/**
 * The kinds of link other than a plain update: a lease, a read, and an update that a client may
 * retry. A link means the same to every replica, whichever layers it has: a replica without master
 * leases records a lease too, but does not act on it.
 *
 * A file can add a kind. It adds the link's type to `OtherLinks` by declaration merging, and its
 * effect to `LINK_KINDS`.
 */
import type { Uid } from './composable-paxos.ts';
import { type LatestIds, type LinkId, recordLatestId } from './link-ids.ts';
import {
  type RequestId,
  type RequestMemory,
  rememberRequest,
  requestStatusOf,
} from './request-ids.ts';

// `UpdateLink`, `Link` and `ChainState`, spelled out because `chain.ts` imports this file.
type Update = { readonly update: string; readonly id: LinkId };
type AnyLink = Update | OtherLink;
type Chain = { readonly currentValue: string | null } & LatestIds & OtherFields;

/** Grants the master lease to the server named in `lease`. Null gives up the current lease. */
export interface LeaseLink {
  readonly lease: Uid | null;
  readonly id: LinkId;
}

/** A read. It changes nothing, but a server that sees it chosen has applied all earlier links. */
export interface ReadLink {
  readonly read: null;
  readonly id: LinkId;
}

/** An update for a client that waits for an answer and may retry, also at another server. */
export interface UpdateWithRequestId extends Update {
  readonly request: RequestId;
}

/** Each kind of link, under the name of the field that only it has. */
export interface OtherLinks {
  request: UpdateWithRequestId;
  read: ReadLink;
  lease: LeaseLink;
}
export type OtherLink = OtherLinks[keyof OtherLinks];

/** A link that is proposed for a client. */
export type ClientLink = Update | UpdateWithRequestId | ReadLink;

/** The fields that these links keep in the chain's state. */
export interface OtherFields extends RequestMemory {
  /**
   * The lease holder that the chain names, and the link that named it. The chain does not record
   * when the lease begins or ends.
   */
  readonly lease: { readonly holder: Uid; readonly id: LinkId } | null;
}

/** The fields of an empty chain other than its value, in the order in which files have them. */
export const EMPTY_FIELDS: LatestIds & OtherFields = {
  lease: null,
  latestUpdateIds: {},
  requests: [],
  forgottenUpTo: 0,
};

/** The optional fields that files add to `OtherFields`, each with a function that hashes it. */
export const CHAIN_EXTENSIONS = new Map<string, (hash: number, field: never) => number>();

/** What a kind of link does to the chain, and the links that it contains, if any. */
export interface LinkKind<L> {
  apply(chain: Chain, link: L, instanceNumber: number): Chain;
  carried?(link: L): readonly AnyLink[];
}

export const LINK_KINDS: { [Name in keyof OtherLinks]?: LinkKind<OtherLinks[Name]> } = {
  request: { apply: applyRequest },
  read: { apply: recordLatestId },
  lease: { apply: applyLease },
};

function applyLease(chain: Chain, { lease, id }: LeaseLink): Chain {
  return { ...chain, lease: lease === null ? null : { holder: lease, id } };
}

/** Applies an update whose client may retry. It takes effect only once. */
function applyRequest(chain: Chain, link: UpdateWithRequestId, instanceNumber: number): Chain {
  if (requestStatusOf(chain, link.request) !== 'new') return recordLatestId(chain, link);
  const memory = rememberRequest(chain, link.request, instanceNumber);
  return { ...recordLatestId(chain, link), currentValue: link.update, ...memory };
}

export function applyOtherLink(chain: Chain, link: OtherLink, instanceNumber: number): Chain {
  return kindOf(link).apply(chain, link, instanceNumber);
}

/** Returns the links that this link contains, or else just the link itself. */
export function unbatchLink(link: AnyLink): readonly AnyLink[] {
  return (isOtherLink(link) ? kindOf(link).carried?.(link) : undefined) ?? [link];
}

function kindOf(link: OtherLink): LinkKind<OtherLink> {
  const name = Object.keys(LINK_KINDS).find((name) => name in link) as keyof OtherLinks;
  return LINK_KINDS[name] as LinkKind<OtherLink>;
}

export function isOtherLink(link: AnyLink): link is OtherLink {
  return !('update' in link) || 'request' in link;
}

export function isLease(link: AnyLink): link is LeaseLink {
  return 'lease' in link;
}
