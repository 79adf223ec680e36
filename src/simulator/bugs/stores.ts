/**
 * Broken on purpose: key-value stores, each with one bug in its log or its state machine. Each
 * extends `SmallStoreReplica`, the correct replica with small limits for simulation.
 */

import type {
  ClientLink,
  Link,
  LinkId,
  RequestId,
  RequestStatus,
  UpdateLink,
  UpdateWithRequestId,
} from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { Drop } from '../../contracts.ts';
import type { PeerMessage, PrepareOrAccept } from '../../messages.ts';
import type { Constructor } from '../../replicated-value.ts';
import { ungroup } from '../../store/groups.ts';
import { combineDigests, type SnapshotSource } from '../../store/log/snapshot.ts';
import { digestOf, isBatch, unbatchLink } from '../../store/messages/links.ts';
import type { Store, StorePiece } from '../../store/store.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { FAULT } from '../schedules/fault-names.ts';
import { SmallStoreReplica } from '../world/replicas.ts';
import { defineBugs } from './bug.ts';

/**
 * Returns a subclass whose snapshots contain other pieces than the correct ones. It maps each piece
 * through `transform` (null omits the piece), and recomputes the snapshot's digest.
 */
export function withTransformedSnapshots<TBase extends Constructor<Store>>(
  Base: TBase,
  transform: (piece: StorePiece) => StorePiece | null,
) {
  return class OtherPieces extends Base {
    protected override takeSnapshot(): SnapshotSource {
      const { head } = super.takeSnapshot();
      const pieces = [...this.captureStatePieces()]
        .map(transform)
        .filter((piece) => piece !== null);
      const state = this.createStateBuilder();
      for (const piece of pieces) state.add(piece);
      const digest = combineDigests(digestOf(head.chain), state.digest);
      return { head: { ...head, digest }, pieces };
    }
  };
}

/** Omits the client table, which is the section `answers`. */
const withoutClientTable = (piece: StorePiece) => (piece[0] === 'answers' ? null : piece);

/** Keeps the client table, but blanks its answers. */
function withoutAnswers([section, content]: StorePiece): StorePiece {
  if (section !== 'answers' || !Array.isArray(content)) return [section, content];
  const [client, requestNumber, instanceNumber] = content;
  return [section, [client, requestNumber, instanceNumber, '']];
}

/**
 * Keeps each key's value (in the state machine's section, `machine`), but resets its version to 1.
 */
function withoutVersions([section, content]: StorePiece): StorePiece {
  if (section !== 'machine' || !Array.isArray(content)) return [section, content];
  const keyAndValue = content.slice(0, 2);
  return [section, [...keyAndValue, '1']];
}

/** The optional features of the cluster in which these bugs run. */
const CLUSTER_FEATURES = ['store'] as const;

export const STORE_BUGS = defineBugs(CLUSTER_FEATURES, {
  'snapshot-without-requests': {
    description: 'a snapshot does not record which requests have taken effect',
    invariants: [INVARIANT.sameState],
    replicaClass: withTransformedSnapshots(SmallStoreReplica, withoutClientTable),
  },
  'snapshot-without-answers': {
    description: 'a snapshot does not contain the answers to the requests that it remembers',
    invariants: [INVARIANT.sameState],
    replicaClass: withTransformedSnapshots(SmallStoreReplica, withoutAnswers),
  },
  'snapshot-of-later': {
    description: 'a snapshot is written from a state that has changed in the meantime',
    invariants: [INVARIANT.noServerFails, INVARIANT.liveness, INVARIANT.sameState],
    faults: [FAULT.crashes, FAULT.loadBursts, FAULT.messageLoss],
    replicaClass: class SnapshotsOfLater extends SmallStoreReplica {
      /** A generator runs lazily, so this captures a later state than the snapshot should have. */
      protected override *captureStatePieces(): Generator<StorePiece> {
        yield* super.captureStatePieces();
      }
    },
  },
  'forgotten-is-new': {
    description: 'a request of an evicted client is treated as a new one',
    invariants: [INVARIANT.correctReplies],
    faults: [FAULT.manyClients, FAULT.lateDatagrams, FAULT.duplication, FAULT.messageLoss],
    firstSeed: 131, // earlier seeds do not expose the bug
    replicaClass: class ForgottenIsNew extends SmallStoreReplica {
      protected override requestStatus(request: RequestId): RequestStatus {
        const status = super.requestStatus(request);
        return status === 'forgotten' ? 'new' : status;
      }
    },
  },
  'snapshot-without-versions': {
    description: 'a snapshot does not contain the versions of its keys',
    invariants: [INVARIANT.sameState],
    replicaClass: withTransformedSnapshots(SmallStoreReplica, withoutVersions),
  },
  'older-snapshot': {
    description: 'a server installs a snapshot that is older than its own state',
    invariants: [INVARIANT.noServerFails, INVARIANT.chainOnlyGrows, INVARIANT.sameState],
    replicaClass: class OlderSnapshots extends SmallStoreReplica {
      /** Considers every snapshot newer than this server's state. */
      protected override isLaterInstance(): boolean {
        return true;
      }
    },
  },
  'applies-twice': {
    description: 'a command whose request is chosen twice is executed twice',
    invariants: [INVARIANT.correctReplies],
    faults: [FAULT.messageLoss, FAULT.lateDatagrams, FAULT.partitions],
    replicaClass: class AppliesTwice extends SmallStoreReplica {
      /** Skips deduplication: every chosen request takes effect. */
      protected override takesEffect(): boolean {
        return true;
      }

      /** Keeps a queued request even if it was already chosen. */
      protected override reasonToDrop(link: ClientLink): Drop | null {
        const isSettled = 'request' in link && this.requestStatus(link.request) !== 'new';
        return isSettled ? null : super.reasonToDrop(link);
      }
    },
  },
  'jumps-over-links': {
    description: 'a server that catches up skips instances without executing their commands',
    invariants: [INVARIANT.sameState],
    replicaClass: class JumpsOverLinks extends SmallStoreReplica {
      #isCatchingUp = false;

      override receive(from: Uid, message: PeerMessage): void {
        this.#isCatchingUp = message.type === 'links';
        super.receive(from, message);
        this.#isCatchingUp = false;
      }

      protected override apply(link: Link, instanceNumber: number): void {
        if (!this.#isCatchingUp) super.apply(link, instanceNumber);
      }
    },
  },
  'links-as-they-come': {
    description: 'a server that catches up applies links out of order',
    invariants: [INVARIANT.stability, INVARIANT.sameState],
    replicaClass: class LinksAsTheyCome extends SmallStoreReplica {
      override receive(from: Uid, message: PeerMessage): void {
        const { instanceNumber } = this;
        const hasGap = message.type === 'links' && message.first > instanceNumber;
        super.receive(from, hasGap ? { ...message, first: instanceNumber } : message);
      }
    },
  },
  'cut-too-early': {
    description: 'the log is truncated before the snapshot that replaces its oldest links is saved',
    invariants: [INVARIANT.noServerFails],
    replicaClass: class CutTooEarly extends SmallStoreReplica {
      #snapshotInstance = 1;

      protected override takeSnapshot(): SnapshotSource {
        this.#snapshotInstance = this.instanceNumber;
        return super.takeSnapshot();
      }

      /**
       * The bug: the saved log omits the links before the newest snapshot, although that snapshot
       * may not be saved yet.
       */
      protected override get kept() {
        const first = Math.max(this.#snapshotInstance, this.firstKept);
        const links = this.linksFrom(first, this.instanceNumber - first) ?? [];
        return { ...super.kept, first, blocks: [], links };
      }
    },
  },
  'batch-with-gaps': {
    description: 'a batch leaves out some updates, and the server treats them as chosen',
    invariants: [INVARIANT.bookkeeping, INVARIANT.correctReplies],
    faults: [FAULT.loadBursts, FAULT.messageLoss, FAULT.lateDatagrams],
    replicaClass: class BatchesWithGaps extends SmallStoreReplica {
      /** Collects queued updates for a batch, and omits the second one. */
      protected override collectBatch(maxBytes: number): readonly ClientLink[] {
        return super.collectBatch(maxBytes).filter((_, index) => index !== 1);
      }
    },
  },
  'longer-batch-done': {
    description: 'a server treats its whole batch as chosen when only a prefix of it was chosen',
    invariants: [INVARIANT.bookkeeping, INVARIANT.correctReplies],
    firstSeed: 730, // earlier seeds do not expose the bug
    faults: [FAULT.loadBursts, FAULT.messageLoss, FAULT.lateDatagrams, FAULT.partitions],
    replicaClass: class LongerBatchDone extends SmallStoreReplica {
      #proposedBatchLength = 1;

      /** Records the size of the proposed batch. */
      protected override ask(message: PrepareOrAccept): void {
        if (message.type === 'accept') {
          this.#proposedBatchLength = unbatchLink(message.proposalValue).length;
        }
        super.ask(message);
      }

      /** The bug: counts the whole proposed batch, which may be longer than the chosen one. */
      protected override countDone(latestId: LinkId): number {
        return super.countDone(latestId) === 0 ? 0 : this.#proposedBatchLength;
      }
    },
  },
  'batches-twice': {
    description: 'a request that is in two batches is executed twice',
    invariants: [INVARIANT.correctReplies],
    faults: [FAULT.loadBursts, FAULT.messageLoss, FAULT.lateDatagrams],
    replicaClass: class BatchesTwice extends SmallStoreReplica {
      #isInBatch = false;

      protected override apply(link: Link, instanceNumber: number): void {
        this.#isInBatch = isBatch(link);
        super.apply(link, instanceNumber);
      }

      protected override takesEffect(link: UpdateWithRequestId | UpdateLink): boolean {
        return this.#isInBatch || super.takesEffect(link);
      }

      protected override reasonToDrop(link: ClientLink): Drop | null {
        const isSettled = 'request' in link && this.requestStatus(link.request) !== 'new';
        return isSettled ? null : super.reasonToDrop(link);
      }
    },
  },
  'group-after-retry': {
    description: 'a new group executes all its writes, even one whose retry was chosen first',
    invariants: [INVARIANT.correctReplies],
    faults: [FAULT.messageLoss, FAULT.lateDatagrams],
    replicaClass: class GroupAfterRetry extends SmallStoreReplica {
      /** The ids of the links that hold a new group. Its writes have the same id. */
      #newGroups: readonly LinkId[] = [];

      protected override apply(link: Link, instanceNumber: number): void {
        this.#newGroups = unbatchLink(link)
          .filter((one) => 'request' in one && ungroup(one) !== null && super.takesEffect(one))
          .map(({ id }) => id);
        super.apply(link, instanceNumber);
      }

      protected override takesEffect(link: UpdateWithRequestId | UpdateLink): boolean {
        return this.#newGroups.includes(link.id) || super.takesEffect(link);
      }
    },
  },
  'overtaken-request': {
    description: 'a request is executed after a later one of its client',
    invariants: [INVARIANT.correctReplies],
    faults: [FAULT.messageLoss, FAULT.lateDatagrams, FAULT.partitions],
    replicaClass: class OvertakenRequests extends SmallStoreReplica {
      protected override takesEffect(link: UpdateWithRequestId | UpdateLink): boolean {
        const isOvertaken = 'request' in link && this.requestStatus(link.request) === 'overtaken';
        return isOvertaken || super.takesEffect(link);
      }

      protected override reasonToDrop(link: ClientLink): Drop | null {
        const isSettled = 'request' in link && this.requestStatus(link.request) !== 'new';
        return isSettled ? null : super.reasonToDrop(link);
      }
    },
  },
  'extent-of-one': {
    description: 'a quorum read relies on the progress of a single server',
    invariants: [INVARIANT.correctReplies],
    firstSeed: 126, // earlier seeds do not expose the bug
    replicaClass: class ExtentOfOne extends SmallStoreReplica {
      /** Waits for one server's progress report, instead of a quorum's. */
      protected override get requiredReports(): number {
        return 1;
      }
    },
  },
});
