/**
 * Invariant 10 (liveness): after the last fault, all running servers converge.
 *
 * It also runs the check of `new-members.ts`, because a change to members that are down would
 * prevent convergence.
 */
import type { Invariant } from './invariant.ts';
import { NewMembersChecker } from './new-members.ts';

export const LIVENESS: Invariant = {
  number: 10,
  name: 'Healing',
  sentence:
    'once faults stop and a quorum is up, all running servers agree and go quiet in bounded time',
  paper: '"Paxos Made Simple", §2.4: progress',
  watch(evidence) {
    const members = new NewMembersChecker(evidence);
    return {
      start: (event, server) => members.onStart(event, server),
      receive: (event, server) => members.onReceive(event, server),
      send: (event, server) => members.checkSend(event, server),
      end: ([first, ...others]) => {
        for (const other of others) {
          if (first === undefined) return null;
          if (other.instanceNumber !== first.instanceNumber) {
            const firstPosition = `${first.uid} at instance ${first.instanceNumber}`;
            const otherPosition = `${other.uid} at ${other.instanceNumber}`;
            return `at the end ${firstPosition} and ${otherPosition} have not converged`;
          }
          if (other.digest !== first.digest) {
            return `at the end ${first.uid} and ${other.uid} have different chains`;
          }
        }
        return null;
      },
    };
  },
};
