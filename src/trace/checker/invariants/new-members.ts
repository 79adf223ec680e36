/**
 * Checks that a change of the voters is proposed only if a quorum of the new voters is running.
 * Otherwise nothing could be chosen after the change. So the proposer polls the new voters, and
 * must have had a reply from a quorum of them since the client's request. The proposer counts
 * itself if it is one of them.
 */

import { askerOf, type LinkId, type RequestId } from '../../../chain.ts';
import type { Uid } from '../../../composable-paxos.ts';
import { isMembersLink, type MembersLink, votersOf } from '../../../store/messages/members-link.ts';
import type { EventOf } from '../../events.ts';
import { RecentMap } from '../../recent.ts';
import { majorityOf } from '../specification.ts';
import {
  MAX_REMEMBERED_ENTRIES,
  type ObservedRun,
  perServer,
  type Server,
} from './observed-run.ts';

export class NewMembersChecker {
  readonly #run: ObservedRun;
  /** The number of messages received by all servers. It serves as this class's clock. */
  #receiveCount = 0;
  /** When each client request for a change was first received. */
  readonly #requestedAt = new RecentMap<RequestId, number>(MAX_REMEMBERED_ENTRIES);
  /** The link ids of the changes that have been proposed. */
  readonly #proposed = new RecentMap<LinkId, true>(MAX_REMEMBERED_ENTRIES);
  /** For each server: when it last received a poll reply from each of its peers. */
  readonly #lastHeardAt: (server: Server) => Map<Uid, number>;
  /**
   * Whether a server's proposals are checked. Only a server that runs the layer `MemberChanges`
   * polls the new members before it proposes.
   */
  readonly #pollCheckOf: (server: Server) => { isEnabled: boolean };

  constructor(run: ObservedRun) {
    this.#run = run;
    this.#lastHeardAt = perServer(run, () => new Map<Uid, number>());
    this.#pollCheckOf = perServer(run, () => ({ isEnabled: false }));
  }

  /** Notes whether a starting server is checked. */
  onStart({ layers }: EventOf<'start'>, server: Server): null {
    this.#pollCheckOf(server).isEnabled = layers.includes('MemberChanges');
    return null;
  }

  /** Records replies to polls, and clients' requests for changes. Finds no problem itself. */
  onReceive({ from, message }: EventOf<'receive'>, server: Server): null {
    this.#receiveCount += 1;
    // A `level` message answers a poll, and so proves that its sender is running.
    if (message.type === 'level' && from !== null) {
      this.#lastHeardAt(server).set(from, this.#receiveCount);
    }
    if (message.type === 'change' && !this.#requestedAt.has(message.requestId)) {
      this.#requestedAt.set(message.requestId, this.#receiveCount);
    }
    return null;
  }

  /** Checks a sent message if it proposes a membership change. Returns the problem, or null. */
  checkSend({ message }: EventOf<'send'>, server: Server): string | null {
    if (message.type !== 'accept' || !isMembersLink(message.proposalValue)) return null;
    const { instanceNumber, proposalValue } = message;
    const isFirstAttempt = !this.#proposed.has(proposalValue.id);
    this.#proposed.set(proposalValue.id, true);
    // Check only the server that created the link, and only its first attempt.
    const isOwnProposal =
      isFirstAttempt &&
      askerOf(proposalValue) === server.uid &&
      this.#pollCheckOf(server).isEnabled;
    // Skip the check if events may be missing from the traces.
    if (!isOwnProposal || !this.#run.isFullyTracedSoFar || this.#run.hasTraceGap) return null;
    return this.#hasSameVoters(proposalValue, instanceNumber)
      ? null
      : this.#checkQuorumIsRunning(proposalValue, server);
  }

  #hasSameVoters({ members }: MembersLink, instanceNumber: number): boolean {
    const { servers } = this.#run;
    const newVoterMask = votersOf(members).reduce(
      (mask, uid) => mask | (servers.get(uid)?.serverBit ?? 0),
      0,
    );
    const { bits } = this.#run.votersIn(instanceNumber);
    return newVoterMask === bits;
  }

  #checkQuorumIsRunning({ members, by }: MembersLink, server: Server): string | null {
    const requestedAt = this.#requestedAt.get(by) ?? 0;
    const heardAt = this.#lastHeardAt(server);
    const voters = votersOf(members);
    const running = voters.filter(
      (uid) => uid === server.uid || (heardAt.get(uid) ?? 0) > requestedAt,
    );
    if (running.length >= majorityOf(voters.length)) return null;
    return (
      `${server.uid} proposed ${voters.join(' ')} as the new voters, but knew only ` +
      `${running.length} of them to be running; a quorum is ${majorityOf(voters.length)}`
    );
  }
}
