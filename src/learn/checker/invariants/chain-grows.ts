/**
 * Invariant 7: a server's instance number never decreases, and skips only by catch-up.
 *
 * *Catch-up* means that a server that is behind copies the state of another one. Otherwise it
 * advances by one *link*, an entry of the chain (the replicated log), at a time.
 */

import type { Invariant } from './invariant.ts';
import { perServer } from './observed-run.ts';

export const CHAIN_ONLY_GROWS: Invariant = {
  number: 7,
  name: 'The chain only grows',
  sentence:
    "a server's instance number never goes back, neither on its disk nor while it runs; " +
    'no link is skipped except by catch-up',
  paper: '"Paxos Made Simple", §3: the commands are executed in the order of their instances',
  watch(evidence) {
    /** The instance of the latest catch-up that the server received. */
    const lastCatchUpOf = perServer(evidence, () => ({ instanceNumber: 0 }));
    return {
      start: (_, { previousDisk: lastDisk, disk }) =>
        checkDiskInstance(lastDisk.instanceNumber, disk.instanceNumber),
      save: ({ instanceNumber }, server) => {
        if (instanceNumber === server.instanceNumber) {
          return checkDiskInstance(server.previousDisk.instanceNumber, instanceNumber);
        }
        return `it is at instance ${server.instanceNumber}, but the disk says ${instanceNumber}`;
      },
      receive: ({ message }, server) => {
        if (message.type === 'catchup' || message.type === 'snapshot_chunk') {
          lastCatchUpOf(server).instanceNumber = message.instanceNumber;
        }
        return null;
      },
      advance: ({ instanceNumber, link }, server) => {
        const { previousInstanceNumber: previousInstance } = server;
        const step = `from instance ${previousInstance} to ${instanceNumber}`;
        if (instanceNumber <= previousInstance) return `it goes back ${step}`;
        if (link !== null)
          return instanceNumber === previousInstance + 1 ? null : `it skips ${step}`;
        if (instanceNumber === lastCatchUpOf(server).instanceNumber) return null;
        return `it goes ${step} without a catch-up`;
      },
    };
  },
};

function checkDiskInstance(from: number, to: number): string | null {
  return to < from ? `the disk goes back from instance ${from} to ${to}` : null;
}
