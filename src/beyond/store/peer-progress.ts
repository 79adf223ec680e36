/**
 * `PeerProgress`: tracks how far each peer has got. In message and method names, the *level* of a
 * server means its open instance number.
 *
 * Before a reconfiguration, a server needs to know which peers are reachable, and how many links
 * they lack. Afterwards, it needs to know whether a quorum of the new members has the change on
 * disk. So it polls them, and treats an answer as current for two seconds.
 */

import type { LinkId } from '../../chain.ts';
import type { ClientAnswers } from '../../client/answers.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { PeerMessage } from '../../messages.ts';
import type { Constructor } from '../../replicated-value.ts';
import type { CatchUp } from '../../sync-strategy.ts';
import type { ProgressReply, ProgressRequest } from './messages.ts';

const MAX_REPORT_AGE_MS = 2_000;

/** The latest answer of a peer, and when it arrived. */
interface ProgressReport {
  atMs: number;
  readonly instanceNumber: number;
}

/** Polls peers for their open instance (`level_request`), and answers such polls (`level`). */
export function PeerProgress<TBase extends Constructor<ClientAnswers & CatchUp>>(Base: TBase) {
  return class PeerProgress extends Base {
    /** The id that matches answers to this server's polls. It is never reused after a restart. */
    #pollId: LinkId | null = null;
    readonly #reports = new Map<Uid, ProgressReport>();

    override receive(from: Uid, message: PeerMessage): void {
      switch (message.type) {
        case 'level_request':
          return this.#receiveLevelRequest(from, message);
        case 'level':
          return this.#receiveLevel(from, message);
        default:
          return super.receive(from, message);
      }
    }

    #receiveLevelRequest(from: Uid, message: ProgressRequest): void {
      if (this.isImplausible(message)) return;
      // `question` is the poll's id. `requestFrom` asks a peer that is ahead for missing links.
      const { instanceNumber, question } = message;
      if (instanceNumber > this.instanceNumber) this.requestFrom(from);
      this.environment.messenger.send([from], {
        type: 'level',
        instanceNumber: this.instanceNumber,
        question,
      });
    }

    #receiveLevel(from: Uid, message: ProgressReply): void {
      if (this.isImplausible(message)) return;
      const { instanceNumber, question } = message;
      if (question !== this.#pollId) return this.ignore('this run has not asked that');
      this.#reports.set(from, { instanceNumber, atMs: this.environment.clock.now() });
      if (instanceNumber > this.instanceNumber) this.requestFrom(from);
      this.onProgressReport();
    }

    /** Polls these servers, skipping this one. */
    protected pollProgress(uids: readonly Uid[]): void {
      const others = uids.filter((uid) => uid !== this.uid);
      if (others.length === 0) return;
      this.#pollId ??= this.newLinkId();
      const { instanceNumber } = this;
      const question = this.#pollId;
      this.environment.messenger.send(others, { type: 'level_request', instanceNumber, question });
    }

    /**
     * Marks all answers as stale, and ignores late answers to earlier polls. Those may have been
     * queued for a long time if this process was paused.
     */
    protected invalidateProgressReports(): void {
      this.#pollId = null;
      for (const report of this.#reports.values()) report.atMs = Number.NEGATIVE_INFINITY;
    }

    /** Hook: called after a peer has answered a poll. */
    protected onProgressReport(): void {}

    /** Returns the open instance of `uid`, or null if it has not answered since `sinceMs`. */
    protected reportedInstanceOf(
      uid: Uid,
      sinceMs = this.environment.clock.now() - MAX_REPORT_AGE_MS,
    ): number | null {
      if (uid === this.uid) return this.instanceNumber;
      const report = this.#reports.get(uid);
      return report !== undefined && report.atMs >= sinceMs ? report.instanceNumber : null;
    }

    /** Returns whether `uid` last reported an open instance above `since`. True for this server. */
    protected hasAdvancedPast(uid: Uid, since: number): boolean {
      return uid === this.uid || (this.#reports.get(uid)?.instanceNumber ?? 0) > since;
    }
  };
}

export type PeerProgress = InstanceType<
  ReturnType<typeof PeerProgress<Constructor<ClientAnswers & CatchUp>>>
>;
