/** Broken on purpose: replicas that catch up or retry in the wrong way. */
import type { ChainState } from '../../../chain.ts';
import type { Uid } from '../../../composable-paxos.ts';
import type { Timer } from '../../../environment.ts';
import type { Accept, Accepted, Prepare, PrepareOrAccept } from '../../../messages.ts';
import { RETRANSMIT_INTERVAL_MS } from '../../../resolution-strategy.ts';
import { INVARIANT } from '../../../trace/checker/invariants/numbers.ts';
import { FAULT } from '../../schedules/fault-names.ts';
import { PlainReplica } from '../../world/replicas.ts';
import { BASIC_CLUSTER, defineBugs } from '../bug.ts';

export const PROGRESS_BUGS = defineBugs(BASIC_CLUSTER, {
  'catch-up-without-requests': {
    description: 'a server that catches up does not learn which requests have taken effect',
    invariants: [INVARIANT.sameState],
    replicaClass: class CatchUpWithoutRequests extends PlainReplica {
      /** Catches up by adopting another server's chain, without its remembered requests. */
      protected override jump(instanceNumber: number, chain: ChainState): void {
        super.jump(instanceNumber, { ...chain, requests: [], forgottenUpTo: 0 });
      }
    },
  },
  'rebuilt-retransmission': {
    description: 'a retransmitted accept carries the current instance number, not the original one',
    invariants: [INVARIANT.adoptsAcceptedValue],
    replicaClass: class RebuiltRetransmission extends PlainReplica {
      #retransmitTimers: Timer[] = [];

      override stop(): void {
        for (const timer of this.#retransmitTimers) timer.cancel();
        super.stop();
      }

      protected override ask(message: PrepareOrAccept): void {
        if (message.type === 'accept') this.#repeat(message, this.#retransmitTimers.length);
        super.ask(message);
      }

      #repeat(message: PrepareOrAccept, index: number): void {
        this.#retransmitTimers[index] = this.environment.clock.after(RETRANSMIT_INTERVAL_MS, () => {
          this.#repeat(message, index);
          this.sendToPeers({ ...message, instanceNumber: this.instanceNumber });
        });
      }
    },
  },
  'repetition-is-news': {
    description: 'a server keeps waiting for a proposer that only retransmits and gets no answer',
    firstSeed: 33,
    invariants: [INVARIANT.liveness],
    servers: 5,
    faults: [FAULT.faultyMinority],
    replicaClass: class RepetitionIsNews extends PlainReplica {
      protected override receivePrepare(from: Uid, message: Prepare): void {
        this.heard(from);
        super.receivePrepare(from, message);
      }

      protected override receiveAccept(from: Uid, message: Accept): void {
        this.heard(from);
        super.receiveAccept(from, message);
      }

      protected override receiveAccepted(from: Uid, message: Accepted): void {
        this.heard(from);
        super.receiveAccepted(from, message);
      }
    },
  },
  'empty-rounds': {
    description: 'after every timeout a server starts a round, although it found no accepted value',
    firstSeed: 6,
    invariants: [INVARIANT.liveness],
    replicaClass: class EmptyRounds extends PlainReplica {
      protected override get mayBeUnfinished(): boolean {
        return true;
      }
    },
  },
});
