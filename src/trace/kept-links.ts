/** Tells `LinkCheck` which links parts II and III add to a state. */
import type { Link } from '../chain.ts';
import type { SavedInstances } from '../epaxos/compaction.ts';
import type { ServerState } from '../state.ts';
import type { LogOnDisk } from '../store/log/log.ts';
import { isRecord } from '../validation/shapes.ts';

/** Returns the links of a store's log, or of EPaxos, that may have changed since the last save. */
export function findKeptLinks(state: ServerState, lastState: ServerState | null): Link[] {
  return [...findInLog(state, lastState), ...findInInstances(state, lastState)];
}

/** Returns the links that the log has gained since the last save. Saved links are frozen. */
function findInLog(state: ServerState, lastState: ServerState | null): Link[] {
  if (!isLog(state.kept)) return [];
  const { blocks, links } = state.kept;
  const last = isLog(lastState?.kept) ? lastState.kept : { blocks: [], links: [] };
  const lastBlock = last.blocks.at(-1);
  const newBlocks = blocks.slice(lastBlock === undefined ? 0 : blocks.lastIndexOf(lastBlock) + 1);
  const saved = new Set<Link>(last.links);
  return links.concat(...newBlocks).filter((link) => !saved.has(link));
}

/** Returns the links of changed instances. A page or an instance that changes is a new object. */
function findInInstances(state: ServerState, lastState: ServerState | null): Link[] {
  if (!hasInstances(state.kept)) return [];
  const lastPages = hasInstances(lastState?.kept) ? lastState.kept.instances : {};
  const found: Link[] = [];
  for (const [pageNumber, page] of Object.entries(state.kept.instances)) {
    const lastPage = lastPages[pageNumber];
    if (page === lastPage) continue;
    for (const [number, instance] of Object.entries(page)) {
      if (instance === lastPage?.[number]) continue;
      const { acceptedValue, seen, chosen } = instance;
      for (const link of new Set([acceptedValue, seen?.link, chosen])) if (link) found.push(link);
    }
  }
  return found;
}

// A reader's own layer may keep anything, so these guards look at all the required fields.

function isLog(kept: unknown): kept is LogOnDisk {
  const { snapshot, first, blocks, links } = isRecord(kept) ? kept : {};
  return isRecord(snapshot) && typeof first === 'number' && [blocks, links].every(Array.isArray);
}

function hasInstances(kept: unknown): kept is SavedInstances {
  return isRecord(kept) && 'snapshot' in kept && 'next' in kept && isRecord(kept['instances']);
}
