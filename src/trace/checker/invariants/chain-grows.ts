/**
 * Invariant 7: a server's instance number never decreases, and only a catch-up may skip instances.
 */

import { RecentMap } from '../../recent.ts';
import { MAX_INSTANCES } from './instances.ts';
import type { Invariant } from './invariant.ts';
import { INVARIANT } from './numbers.ts';
import { perServer } from './observed-run.ts';

export const CHAIN_ONLY_GROWS: Invariant = {
  number: INVARIANT.chainOnlyGrows,
  name: 'The chain only grows',
  sentence:
    "a server's instance number never goes back, neither on its disk nor while it runs; " +
    'no link is skipped except by catch-up',
  paper: '"Paxos Made Simple", §3: the commands are executed in the order of their instances',
  watch(run) {
    /** The instances of the catch-ups that the server received. A layer may handle one late. */
    const catchUpsOf = perServer(run, () => new RecentMap<number, true>(MAX_INSTANCES));
    return {
      start: (_, { previousDisk, disk }) =>
        checkDiskInstance(previousDisk.instanceNumber, disk.instanceNumber),
      save: ({ instanceNumber }, server) => {
        if (instanceNumber === server.instanceNumber) {
          return checkDiskInstance(server.previousDisk.instanceNumber, instanceNumber);
        }
        const position = `the server is at instance ${server.instanceNumber}`;
        return `${position}, but the state that it saves says ${instanceNumber}`;
      },
      receive: ({ message }, server) => {
        if (message.type === 'catchup' || message.type === 'snapshot_chunk') {
          catchUpsOf(server).set(message.instanceNumber, true);
        }
        return null;
      },
      advance: ({ instanceNumber, link }, server) => {
        const { previousInstanceNumber } = server;
        const step = `from instance ${previousInstanceNumber} to ${instanceNumber}`;
        if (instanceNumber === previousInstanceNumber) {
          return `the server enters instance ${instanceNumber} again, which resets its votes there`;
        }
        if (instanceNumber < previousInstanceNumber) return `the server goes back ${step}`;
        if (link !== null) {
          const isNextInstance = instanceNumber === previousInstanceNumber + 1;
          return isNextInstance ? null : `the server skips ${step}, but has applied only one link`;
        }
        if (catchUpsOf(server).has(instanceNumber)) return null;
        return `the server goes ${step} without a catch-up or a chosen link`;
      },
    };
  },
};

function checkDiskInstance(from: number, to: number): string | null {
  return to < from ? `the server's saved state goes back from instance ${from} to ${to}` : null;
}
