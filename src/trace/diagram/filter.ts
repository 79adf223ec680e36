/** Filters a space-time diagram: hides kinds of arrows, or single servers. */

import type { Uid } from '../../composable-paxos.ts';
import { isForClients } from '../../datagrams.ts';
import type { PeerMessage } from '../../messages.ts';
import type { Arrow, Diagram } from './diagram.ts';

/** The groups of arrows that can be hidden, by their labels. */
export const ARROW_KINDS = [
  'phase 1',
  'phase 2',
  'refusals',
  'catch-up',
  'reads',
  'clients',
] as const;
export type ArrowKind = (typeof ARROW_KINDS)[number];

/** The group of each message between servers. */
const KINDS: { readonly [Type in PeerMessage['type']]?: ArrowKind } = {
  prepare: 'phase 1',
  promise: 'phase 1',
  pre_accept: 'phase 1',
  pre_accepted: 'phase 1',
  // An EPaxos read collects dependencies, as phase 1 does for a write.
  writers_request: 'phase 1',
  writers: 'phase 1',
  accept: 'phase 2',
  accepted: 'phase 2',
  accepted_id: 'phase 2',
  chosen_id: 'phase 2',
  commit: 'phase 2',
  nack: 'refusals',
  sync_request: 'catch-up',
  catchup: 'catch-up',
  heartbeat: 'catch-up',
  heartbeat_answer: 'catch-up',
  links: 'catch-up',
  snapshot_request: 'catch-up',
  snapshot_chunk: 'catch-up',
  rejoin_request: 'catch-up',
  rejoin_answer: 'catch-up',
  progress: 'catch-up',
  level_request: 'reads',
  level: 'reads',
  extent_request: 'reads',
  extent: 'reads',
  // A server that forwards a value acts as a client of the master.
  forward: 'clients',
  forward_refused: 'clients',
  successor: 'clients', // part of a client's `transfer`
};
const KIND_BY_TYPE: ReadonlyMap<string, ArrowKind> = new Map(Object.entries(KINDS));

/** Returns the group of a message type. A reader's own message is `other`, and always shown. */
export function arrowKindOf(type: Arrow['type']): ArrowKind | 'other' {
  return KIND_BY_TYPE.get(type) ?? (isForClients(type) ? 'clients' : 'other');
}

/** The kinds of arrows and the servers to hide. */
export interface DiagramFilter {
  readonly kinds: ReadonlySet<ArrowKind | 'other'>;
  readonly servers: ReadonlySet<Uid>;
}

/** Returns the diagram without the hidden lanes and arrows. The rows are unchanged. */
export function filterDiagram(diagram: Diagram, filter: DiagramFilter): Diagram {
  const isVisible = ({ type, from, to }: Arrow) =>
    !filter.kinds.has(arrowKindOf(type)) &&
    ![from, to].some((uid) => uid !== null && filter.servers.has(uid));
  return {
    ...diagram,
    uids: diagram.uids.filter((uid) => !filter.servers.has(uid)),
    arrows: diagram.arrows.filter(isVisible),
  };
}
