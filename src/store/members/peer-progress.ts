/**
 * `PeerProgress`: tracks the open instance of each peer.
 *
 * Before a reconfiguration, a server needs to know which peers are reachable, and how many links
 * they lack. Afterwards, it needs to know whether a quorum of the new members has the change on
 * disk. So it polls them, and treats an answer as stale after two seconds.
 */

import type { LinkId } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { ClientAnswers } from '../../layers/clients/answers.ts';
import { noteSender } from '../../layers/clients/status.ts';
import type { PeerMessage } from '../../messages.ts';
import type { Constructor, ReplicatedValue } from '../../replicated-value.ts';
import type { CatchUp } from '../../sync-strategy.ts';
import type { ProgressReply, ProgressRequest } from '../messages/messages.ts';

const MAX_REPORT_AGE_MS = 2_000;

/** The latest answer of a peer, and when it arrived. */
interface ProgressReport {
  atMs: number;
  readonly instanceNumber: number;
  readonly question: LinkId;
}

/** Polls peers for their open instance (`level_request`), and answers such polls (`level`). */
export function PeerProgress<TBase extends Constructor<ClientAnswers & CatchUp>>(Base: TBase) {
  return class PeerProgress extends Base implements ReplicatedValue {
    /**
     * The id of this server's first poll, and the id of all later ones. An answer echoes its poll's
     * id. They are generated like the ids of links, because those are unique even across restarts.
     */
    #pollIds: LinkId[] = [];
    readonly #reports = new Map<Uid, ProgressReport>();

    override receive(from: Uid, message: PeerMessage): void {
      switch (message.type) {
        case 'level_request':
          noteSender(this, from, this.environment.clock);
          return this.#receiveProgressRequest(from, message);
        case 'level':
          noteSender(this, from, this.environment.clock);
          return this.#receiveProgressReply(from, message);
        default:
          return super.receive(from, message);
      }
    }

    #receiveProgressRequest(from: Uid, message: ProgressRequest): void {
      if (this.isImplausible(message)) return;
      const { instanceNumber, question } = message;
      this.#catchUpIfBehind(from, instanceNumber);
      this.environment.messenger.send([from], {
        type: 'level',
        instanceNumber: this.instanceNumber,
        question,
      });
    }

    #receiveProgressReply(from: Uid, message: ProgressReply): void {
      if (this.isImplausible(message)) return;
      const { instanceNumber, question } = message;
      // Ignore the answer to an outdated poll, such as one from an earlier run of this server.
      if (!this.#pollIds.includes(question)) return this.ignore('it answers an old request');
      this.#reports.set(from, { instanceNumber, question, atMs: this.environment.clock.now() });
      this.#catchUpIfBehind(from, instanceNumber);
      this.onProgressReport();
    }

    /** Requests the missing links from a peer that is ahead. */
    #catchUpIfBehind(peer: Uid, peerInstance: number): void {
      if (peerInstance > this.instanceNumber) this.requestFrom(peer);
    }

    /** Polls these servers, skipping this one. */
    protected pollProgress(uids: readonly Uid[]): void {
      const others = uids.filter((uid) => uid !== this.uid);
      if (others.length === 0) return;
      const question = this.#pollIds[1] ?? this.newLinkId();
      this.#pollIds = [...this.#pollIds.slice(0, 1), question];
      const { instanceNumber } = this;
      this.environment.messenger.send(others, { type: 'level_request', instanceNumber, question });
    }

    /**
     * Marks all answers as stale, and ignores late answers to earlier polls. If this process was
     * paused, such an answer may have been queued for a long time.
     */
    protected invalidateProgressReports(): void {
      this.#pollIds = [];
      for (const report of this.#reports.values()) report.atMs = Number.NEGATIVE_INFINITY;
    }

    /** Returns whether the last report of `uid` answers a later poll than the first. */
    protected isReportOfRepeatedPoll(uid: Uid): boolean {
      const report = this.#reports.get(uid);
      return report !== undefined && report.question !== this.#pollIds[0];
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

    /**
     * Returns whether `uid` last reported an instance above `instanceNumber`. Always true if `uid`
     * is this server.
     */
    protected hasAdvancedPast(uid: Uid, instanceNumber: number): boolean {
      return uid === this.uid || (this.#reports.get(uid)?.instanceNumber ?? 0) > instanceNumber;
    }
  };
}

export type PeerProgress = InstanceType<
  ReturnType<typeof PeerProgress<Constructor<ClientAnswers & CatchUp>>>
>;
