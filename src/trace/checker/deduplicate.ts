/** Decides which writes of a store's link take effect, for the models that replay its log. */
import {
  isUpdate,
  type Link,
  type UpdateLink,
  type UpdateWithRequestId,
  unbatchLink,
} from '../../chain.ts';
import type { ClientTable } from '../../store/client-table.ts';
import { formatGroupHeader, ungroup } from '../../store/groups.ts';

type Write = UpdateLink | UpdateWithRequestId;

/** Calls `apply` for each new write of a link, in order, and remembers the answer it returns. */
export function applyNewWrites(
  link: Link,
  instanceNumber: number,
  clientTable: ClientTable,
  apply: (write: Write) => string,
): void {
  const applyIfNew = (write: Write, getAnswer: (write: Write) => string) => {
    if (!('request' in write)) getAnswer(write);
    else if (clientTable.statusOf(write.request) === 'new')
      clientTable.remember(write.request, instanceNumber, getAnswer(write));
  };
  for (const update of unbatchLink(link).filter(isUpdate)) {
    const group = ungroup(update);
    for (const write of group ?? [update]) applyIfNew(write, apply);
    // A group has an entry of its own, which may evict a client.
    if (group !== null) applyIfNew(update, () => formatGroupHeader(group.length));
  }
}
