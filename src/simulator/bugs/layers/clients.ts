/** Broken on purpose: replicas that mishandle the values and reads of clients. */

import {
  type Link,
  type LinkId,
  parseRequestId,
  type RequestId,
  requestStatusOf,
} from '../../../chain.ts';
import type { Uid } from '../../../composable-paxos.ts';
import type { Drop, Refusal } from '../../../contracts.ts';
import type { ClientAddress, Environment } from '../../../environment.ts';
import type { ClientMessage, PrepareOrAccept, Reply } from '../../../messages.ts';
import { ReplicatedValue } from '../../../replicated-value.ts';
import { BackoffResolution } from '../../../resolution-strategy.ts';
import { messengerWith } from '../../../store/messenger-with.ts';
import { CatchUp } from '../../../sync-strategy.ts';
import { INVARIANT } from '../../../trace/checker/invariants/numbers.ts';
import type { UpdateQueue } from '../../../update-queue.ts';
import { FAULT } from '../../schedules/fault-names.ts';
import type { ReplicaClass } from '../../world/machine.ts';
import { MasterReplica, PlainReplica } from '../../world/replicas.ts';
import { BASIC_CLUSTER, defineBugs } from '../bug.ts';

/** A layer that replaces the id of each incoming request with the result of `replacementId`. */
function RenamesRequests(Base: ReplicaClass) {
  return class RenamesRequests extends Base {
    readonly #realIds: Map<RequestId, RequestId>;

    constructor(uid: Uid, uids: readonly Uid[], environment: Environment) {
      const realIds = new Map<RequestId, RequestId>();
      super(uid, uids, withOriginalRequestIds(realIds, environment));
      this.#realIds = realIds;
    }

    override receiveFromClient(client: ClientAddress, message: ClientMessage): void {
      if (message.type !== 'request') return super.receiveFromClient(client, message);
      const requestId = this.replacementId(message.requestId);
      this.#realIds.set(requestId, message.requestId);
      super.receiveFromClient(client, { ...message, requestId });
    }

    protected replacementId(requestId: RequestId): RequestId {
      return requestId;
    }
  };
}

/** Wraps an environment so that replies carry the clients' original request ids. */
function withOriginalRequestIds(
  realIds: ReadonlyMap<RequestId, RequestId>,
  environment: Environment,
): Environment {
  const { messenger } = environment;
  const reply = (to: ClientAddress, message: Reply) => {
    const requestId = realIds.get(message.requestId) ?? message.requestId;
    messenger.reply(to, { ...message, requestId });
  };
  return { ...environment, messenger: messengerWith(messenger, { reply }) };
}

export const CLIENT_BUGS = defineBugs(BASIC_CLUSTER, {
  'refuses-for-good': {
    description: 'a master that steps down refuses for good, although a copy may still be chosen',
    invariants: [INVARIANT.correctReplies],
    leases: true,
    replicaClass: class RefusesForGood extends MasterReplica {
      protected override reasonToRefuse(): Refusal | null {
        const refusal = super.reasonToRefuse();
        return refusal !== null && this.leaseLeftMs > 0 ? { ...refusal, isFinal: true } : refusal;
      }
    },
  },
  'forwards-without-id': {
    description: 'a master takes every copy of a forwarded value as a new value',
    invariants: [INVARIANT.correctReplies],
    leases: true,
    replicaClass: class ForwardsWithoutId extends MasterReplica {
      protected override receiveForward(_from: Uid, _request: RequestId, value: string): void {
        if (this.isMaster) this.submit(value);
      }
    },
  },
  'redirects-past-held-values': {
    description: 'a follower sends a client to the master while it still holds earlier values',
    invariants: [INVARIANT.bookkeeping],
    leases: true,
    replicaClass: class RedirectsPastHeldValues extends MasterReplica {
      override receiveFromClient(client: ClientAddress, message: ClientMessage): void {
        const refusal = this.reasonToRefuse();
        if (message.type !== 'request' || refusal === null)
          super.receiveFromClient(client, message);
        else this.refuseClient(client, message.requestId, refusal);
      }
    },
  },
  'forgetful-queue': {
    description: 'a value is forgotten when its instance chooses another one',
    invariants: [INVARIANT.bookkeeping, INVARIANT.correctReplies],
    replicaClass: class ForgetfulQueue extends BackoffResolution(CatchUp(ReplicatedValue)) {
      #next: Link | null = null;

      override submit(value: string): void {
        super.submit(value);
        this.#next = { update: value, id: this.newLinkId() };
        this.#traceUpdate('queued', value);
        this.pursue();
      }

      protected override nextLink(): Link | null {
        return this.#next ?? super.nextLink();
      }

      /** Drops the value, whether it was chosen or not. */
      protected override advanced(link: Link | null): void {
        super.advanced(link);
        if (this.#next !== null && 'update' in this.#next) {
          this.#traceUpdate('chosen', this.#next.update);
        }
        this.#next = null;
      }

      #traceUpdate(what: 'queued' | 'chosen', value: string): void {
        const id = this.#next?.id ?? '';
        const waiting = what === 'queued' ? 1 : 0;
        this.environment.trace({ event: 'update', what, value, id, waiting, why: 'forgetful' });
      }
    },
  },
  'duplicates-take-effect': {
    description: 'a request that is chosen twice takes effect twice',
    invariants: [INVARIANT.correctReplies],
    replicaClass: class DuplicatesTakeEffect extends RenamesRequests(PlainReplica) {
      protected override replacementId(): RequestId {
        // Build a request id (`<client>-<instance>-<counter>`) from a new link id
        // (`<server>-<random run id>-<counter>`). So every copy of a request gets a different id.
        const [, runId = '', counter] = this.newLinkId().split('-');
        return `${runId.padStart(16, '0')}-1-${counter}`;
      }
    },
  },
  'stamped-on-arrival': {
    description: 'a server puts its own current instance into the id of an arriving request',
    invariants: [INVARIANT.correctReplies],
    faults: [FAULT.lateDatagrams, FAULT.manyClients],
    replicaClass: class StampsOnArrival extends RenamesRequests(PlainReplica) {
      protected override replacementId(requestId: RequestId): RequestId {
        const { client, number } = parseRequestId(requestId);
        return `${client}-${this.instanceNumber}-${number}`;
      }
    },
  },
  'stale-reads': {
    description: 'a read is answered from memory without a lease',
    invariants: [INVARIANT.correctReplies],
    replicaClass: class StaleReads extends PlainReplica {
      protected override get mayReadMemory(): boolean {
        return true;
      }
    },
  },
  'proposes-once': {
    description: 'a value leaves the queue once it is proposed, chosen or not',
    invariants: [INVARIANT.liveness],
    replicaClass: class ProposesOnce extends PlainReplica {
      #proposed: LinkId | null = null;

      protected override ask(message: PrepareOrAccept): void {
        if (message.type === 'accept') this.#proposed = message.proposalValue.id;
        super.ask(message);
      }

      protected override reasonToDrop(link: Parameters<UpdateQueue['enqueue']>[0]): Drop | null {
        return link.id === this.#proposed
          ? { why: 'it was proposed once' }
          : super.reasonToDrop(link);
      }
    },
  },
  'answers-before-chosen': {
    description: 'a request is answered as chosen as soon as it waits in the queue',
    invariants: [INVARIANT.correctReplies],
    replicaClass: class AnswersBeforeChosen extends PlainReplica {
      override receiveFromClient(client: ClientAddress, message: ClientMessage): void {
        super.receiveFromClient(client, message);
        if (message.type !== 'request') return;
        const { requestId } = message;
        if (requestStatusOf(this.chain, requestId) !== 'new') return;
        const { instanceNumber } = this;
        this.environment.messenger.reply(client, { type: 'chosen', requestId, instanceNumber });
      }
    },
  },
  'anybody-answers': {
    description:
      'a server that is not master tells clients what is chosen before the master knows it',
    leaseReads: true,
    invariants: [INVARIANT.correctReplies],
    leases: true,
    replicaClass: class AnybodyAnswers extends MasterReplica {
      protected override get mayAnswer(): boolean {
        return true;
      }
    },
  },
});
