/**
 * Invariant 10 (liveness): after the last fault, all running servers converge. Reports call this
 * invariant "Healing".
 *
 * The invariant also checks that a change of the voters is proposed only if a quorum of the new
 * voters is running, because otherwise the cluster could never converge.
 */
import type { Invariant } from './invariant.ts';
import { NewMembersChecker } from './new-members.ts';
import { INVARIANT } from './numbers.ts';

export const LIVENESS: Invariant = {
  number: INVARIANT.liveness,
  name: 'Healing',
  sentence:
    'once faults stop and a quorum is up, all running servers agree ' +
    'and stop sending messages in bounded time',
  paper: '"Paxos Made Simple", §2.4: progress',
  watch(run) {
    const newMembers = new NewMembersChecker(run);
    return {
      start: (event, server) => newMembers.onStart(event, server),
      receive: (event, server) => newMembers.onReceive(event, server),
      send: (event, server) => newMembers.checkSend(event, server),
      end: ([first, ...others]) => {
        for (const other of others) {
          if (first === undefined) return null;
          if (other.instanceNumber !== first.instanceNumber) {
            const firstPosition = `${first.uid} is at instance ${first.instanceNumber}`;
            const otherPosition = `${other.uid} at instance ${other.instanceNumber}`;
            const positions = `${firstPosition}, and ${otherPosition}`;
            return `the servers have not converged by the end of the run: ${positions}`;
          }
          if (other.digest !== first.digest) {
            return (
              `at the end of the run, ${first.uid} and ${other.uid} have different chains, ` +
              `although both are at instance ${first.instanceNumber}`
            );
          }
        }
        return null;
      },
    };
  },
};
