/** Tells `LinkCheck` where parts II and III save links. Saved parts are immutable. */
import type { Link } from '../chain.ts';
import { isRecord } from '../checks/shapes.ts';
import { KEPT_LINK_FINDERS, type SelectNew } from '../trouble/link-check.ts';
import type { SavedInstances } from './leaderless/compaction.ts';
import type { LogOnDisk } from './store/log.ts';

KEPT_LINK_FINDERS.push((kept, selectNew) => {
  if (!isRecord(kept) || !('snapshot' in kept)) return [];
  if ('blocks' in kept) return findInLog(kept as object as LogOnDisk, selectNew);
  return 'instances' in kept ? findInInstances(kept as object as SavedInstances, selectNew) : [];
});

function findInLog({ blocks, links }: LogOnDisk, selectNew: SelectNew): Link[] {
  const newBlocks = selectNew([blocks]).flatMap(selectNew);
  return [...newBlocks, links].flatMap(selectNew);
}

function findInInstances({ instances }: SavedInstances, selectNew: SelectNew): Link[] {
  const states = selectNew(Object.values(instances)).flatMap((page) => Object.values(page));
  return selectNew(states).flatMap(({ acceptedValue, seen, chosen }) => {
    return [...new Set([acceptedValue, seen?.link, chosen])].flatMap((link) => link ?? []);
  });
}
