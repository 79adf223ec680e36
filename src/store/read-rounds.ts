/**
 * `ReadRounds`: a master answers queries by quorum reads, and many reads share one round.
 *
 * A master cannot know from its own state that it is still master. If its virtual machine was
 * paused, its clocks say that its lease is valid, while a successor confirms writes. So it asks a
 * quorum, as `quorum-reads.ts` explains. A poll for each read would cost four datagrams. But one
 * poll can serve any number of reads, under one rule:
 *
 * *A read may only use a round that began after the read arrived.* A report that was made earlier
 * may miss a write that was confirmed in between. So the master runs one round at a time, and the
 * reads that arrive meanwhile wait for the next. The busier it is, the more reads share a round.
 *
 * **Only the master answers,** although the rule would let any server do so. A follower may learn
 * of a write before the master does. If that master has `--lease-reads`, it would then answer with
 * an older value than the follower did. As it is, servers with and without the flag can be mixed.
 */

import type { RequestId } from '../chain.ts';
import type { ClientAddress, Timer } from '../environment.ts';
import { provisionalRefusal } from '../layers/clients/messages.ts';
import type { ClientMessage } from '../messages.ts';
import type { Constructor, ReplicatedValue } from '../replicated-value.ts';
import type { QuorumReads, ReadRound } from './quorum-reads.ts';

/** If a round has waited this long, the next read or retry that arrives repeats its poll. */
export const REPEAT_POLL_AFTER_MS = 100;

const NO_QUORUM_READS = provisionalRefusal(
  'quorum reads are not supported by a server with --lease-reads: read without --quorum',
);

/** Answers `query` and `quorum_query` at the master. `Base` must have leases and `QuorumReads`. */
export function ReadRounds<TBase extends Constructor<QuorumReads>>(Base: TBase) {
  return class ReadRounds extends Base implements ReplicatedValue {
    #currentRound: ReadRound | null = null;
    /** The round that collects new reads, and begins when the current one has ended. */
    #nextRound: ReadRound | null = null;
    #polledAtMs = 0;
    /** A zero-delay timer, so that reads that have arrived but are still unread join the round. */
    #yieldTimer: Timer | null = null;

    override stop(): void {
      this.#yieldTimer?.cancel();
      super.stop();
    }

    override receiveFromClient(client: ClientAddress, message: ClientMessage): void {
      const isQuorumRead = message.type === 'quorum_query';
      const isRead = isQuorumRead || (message.type === 'query' && !message.isLocal);
      if (!isRead) return super.receiveFromClient(client, message);
      const { requestId, query } = message;
      if (isQuorumRead && this.environment.hasLeaseReads === true) {
        return this.refuseClient(client, requestId, NO_QUORUM_READS);
      }
      // `Store` redirects a query to the master, or answers it from memory.
      if (this.mayAnswer && !this.mayReadMemory)
        super.receiveFromClient(client, { type: 'quorum_query', requestId, query });
      else super.receiveFromClient(client, { type: 'query', requestId, query, isLocal: false });
    }

    /** A new read never joins the current round: its reports may be older than the read. */
    protected override roundForNewRead(): ReadRound {
      this.#nextRound ??= super.roundForNewRead();
      return this.#nextRound;
    }

    protected override onReadWaiting(): void {
      if (this.#currentRound === null) return this.#beginNextRoundSoon();
      const isOverdue = this.environment.clock.now() >= this.#polledAtMs + REPEAT_POLL_AFTER_MS;
      if (isOverdue) this.sendPoll(this.#currentRound);
    }

    #beginNextRoundSoon(): void {
      this.#yieldTimer ??= this.environment.clock.after(0, () => {
        this.#yieldTimer = null;
        this.#currentRound = this.#nextRound;
        this.#nextRound = null;
        if (this.#currentRound !== null) this.sendPoll(this.#currentRound);
      });
    }

    protected override sendPoll(round: ReadRound): void {
      this.#polledAtMs = this.environment.clock.now();
      super.sendPoll(round);
    }

    /**
     * Any quorum will do. A server may report a vote that no other server has, and then die. To
     * wait for that instance would block this round, and all later ones.
     */
    protected override isReady(reports: readonly number[]): boolean {
      return super.isReady(reports.filter((report) => report <= this.instanceNumber));
    }

    protected override endRound(round: ReadRound): void {
      super.endRound(round);
      this.#currentRound = null;
      if (this.#nextRound !== null) this.#beginNextRoundSoon();
    }

    /** The lease may have ended during the round. */
    protected override answerFromMemory(
      client: ClientAddress,
      requestId: RequestId,
      query: string,
    ): void {
      if (this.mayAnswer) super.answerFromMemory(client, requestId, query);
      else this.redirectToMaster(client, requestId);
    }
  };
}

export type ReadRounds = InstanceType<ReturnType<typeof ReadRounds<Constructor<QuorumReads>>>>;
