/** A program that knows every kind of link of b0a1f58. `tsc` checks that it still compiles. */
import { isBatch, isLease, isMembers, type Link } from '../../../src/exports/chain.ts';
import type { TraceEvent } from '../../../src/exports/legacy/trace/events.ts';

function updatesIn(link: Link): readonly string[] {
  if (isLease(link) || isMembers(link) || 'read' in link) return [];
  return isBatch(link) ? link.batch.flatMap(updatesIn) : [link.update];
}

export function chosenUpdates(events: readonly TraceEvent[]): readonly string[] {
  return events.flatMap((event) => (event.event === 'chosen' ? updatesIn(event.value) : []));
}
