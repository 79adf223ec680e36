/**
 * Invariant 14: a server's queue agrees with the ids in the chain. No client sees link ids or a
 * queue, so a safe variant may keep its books in another way.
 *
 * The simulator also reports here if a queue reorders values: see `order-check.ts`.
 */

import { isUpdate } from '../../../chain.ts';
import type { EventOf } from '../../events.ts';
import type { Invariant } from './invariant.ts';
import { formatLink } from './links.ts';
import { INVARIANT } from './numbers.ts';
import { type ObservedRun, perServer, type Server } from './observed-run.ts';

export const BOOKKEEPING: Invariant = {
  number: INVARIANT.bookkeeping,
  name: 'Bookkeeping',
  sentence:
    'a link id is chosen once, ' +
    'and a queue keeps its values in order until their own links are chosen',
  paper: 'none: it is how this implementation recognizes its own values',
  watch(run) {
    /** The number of client values in each server's queue; null if unknown. */
    const queueOf = perServer(run, () => ({ waiting: 0 as number | null }));
    return {
      start: (_, server) => {
        queueOf(server).waiting = 0;
        return null;
      },
      resume: (_, server) => {
        if (server.lastStartKind !== 'seamless') queueOf(server).waiting = null;
        return null;
      },
      choose: ({ link, isAgain }) =>
        isAgain && isUpdate(link)
          ? `the link with ${formatLink(link)} is chosen a second time`
          : null,
      update: (event, server) => {
        const problem = event.what === 'chosen' ? checkOwnLink(run, event, server) : null;
        return problem ?? checkWaitingCount(queueOf(server), event);
      },
    };
  },
};

/** Checks that a link which leaves the queue as chosen is in the chain itself. */
function checkOwnLink(
  run: ObservedRun,
  { id, value }: EventOf<'update'>,
  { requestCounts }: Server,
) {
  if (!run.isFullyTracedSoFar) return null;
  const wasChosen = id === null ? false : run.wasChosen(id); // null if unknown
  const mayPredateTrace = run.hasTraceGap || requestCounts.hasEvicted;
  if (wasChosen === null || (id !== null && mayPredateTrace)) return null;
  const report = `${JSON.stringify(value)} leaves the queue as chosen`;
  if (!wasChosen) return `${report}, but its link is not in the chain`;
  const { chosen = 0, answered = 0 } = requestCounts.countsOfValue(value) ?? {};
  return answered <= chosen ? null : `${report} more often than its links were chosen`;
}

/** How each kind of `update` event changes the length of the server's queue. */
const QUEUE_DELTA = { queued: 1, refused: 0, chosen: -1, dropped: -1, lost: -1 } as const;

/** Checks that the reported queue length matches the values that were queued and answered. */
function checkWaitingCount(
  queue: { waiting: number | null },
  { what, waiting }: EventOf<'update'>,
) {
  const lengthBefore = queue.waiting ?? waiting - QUEUE_DELTA[what];
  queue.waiting = lengthBefore + QUEUE_DELTA[what];
  // A stopping server empties its queue at once, and then reports each value as `lost`.
  if (what === 'lost' || waiting === queue.waiting) return null;
  return (
    `the server reports ${waiting} waiting values, but ${queue.waiting} are unanswered ` +
    'according to its trace'
  );
}
