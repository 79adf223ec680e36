/**
 * What the cluster has really chosen. Unlike the safety checks, the ledger also sees the votes that
 * never reach the server. It checks what Paxos is for: one link in each instance, and each value of
 * a client in one link.
 */
import { applyLink, askerOf, EMPTY_CHAIN, isUpdate, type Link } from '../../../chain.ts';
import { quorumOf, type Uid } from '../../../composable-paxos.ts';
import type { Accept, Accepted } from '../../../messages.ts';
import { chosenLink, isSameJson } from '../knowledge.ts';
import { Mistake } from '../mistake.ts';
import type { Session } from '../session.ts';
import { inInstance, sentByServer, TESTED_UID, type TranscriptEntry } from '../transcript.ts';

/** A value that a client has sent to the server. */
export interface ClientValue {
  readonly value: string;
  readonly propose: TranscriptEntry;
  /** Whether the server must get the value chosen. A crash may empty its queue. */
  isOwed: boolean;
}

export class Ledger {
  /** The chain after all chosen links. */
  chain = EMPTY_CHAIN;
  readonly #session: Session;
  readonly #quorum: number;
  readonly #links: Link[] = [];
  readonly #votersByProposal = new Map<string, Set<Uid>>();
  /** Oldest first. */
  readonly #unchosen: ClientValue[] = [];

  constructor(session: Session) {
    this.#session = session;
    this.#quorum = quorumOf(session.uids.length);
  }

  /** The first instance that is not decided. */
  get instanceNumber(): number {
    return this.#links.length + 1;
  }

  get owed(): readonly ClientValue[] {
    return this.#unchosen.filter(({ isOwed }) => isOwed);
  }

  /** Whether one more vote would get this proposal chosen. */
  lacksOneVote(accept: Accept): boolean {
    const votes = this.#votersByProposal.get(proposalKey(accept))?.size;
    return accept.instanceNumber === this.instanceNumber && votes === this.#quorum - 1;
  }

  recordValue(value: string, propose: TranscriptEntry): void {
    this.#unchosen.push({ value, propose, isOwed: true });
  }

  recordCrash(): void {
    for (const clientValue of this.#unchosen) clientValue.isOwed = false;
  }

  recordVote(voter: Uid, vote: Accepted): void {
    this.recordOpened(vote.instanceNumber);
    const key = proposalKey(vote);
    const voters = (this.#votersByProposal.get(key) ?? new Set<Uid>()).add(voter);
    this.#votersByProposal.set(key, voters);
    if (voters.size >= this.#quorum) this.recordChosen(vote.instanceNumber, vote.proposalValue);
  }

  /** Catches up with a server whose own vote, which may be unread, has completed a quorum. */
  recordOpened(instanceNumber: number): void {
    for (let earlier = this.instanceNumber; earlier < instanceNumber; earlier += 1) {
      const link = chosenLink(inInstance(this.#session.transcript, earlier), this.#quorum);
      if (link !== null) this.recordChosen(earlier, link);
    }
  }

  recordChosen(instanceNumber: number, link: Link): void {
    const earlier = this.#links[instanceNumber - 1];
    if (earlier !== undefined && earlier !== link && !isSameJson(earlier, link)) {
      const why =
        `Instance ${instanceNumber} has chosen two links, ${earlier.id} and ${link.id}.\n` +
        `The other servers are correct, so a promise or a vote of ${TESTED_UID} was wrong.`;
      const instanceMessages = inInstance(this.#session.transcript, instanceNumber);
      const evidence = sentByServer(instanceMessages, 'promise', 'accept', 'accepted');
      this.#session.fail(new Mistake('roles', why, evidence));
    }
    if (instanceNumber !== this.instanceNumber) return;
    this.#checkChosenOnce(link);
    this.#links.push(link);
    this.chain = applyLink(this.chain, link, instanceNumber);
  }

  /** Checks that a newly chosen link is new, and that a link of the server uses up a `propose`. */
  #checkChosenOnce(link: Link): void {
    const sameId = this.#links.findIndex(({ id }) => id === link.id);
    if (sameId >= 0) return this.#failAsRepeated(`The link ${link.id}`, sameId + 1);
    if (askerOf(link) !== TESTED_UID || !isUpdate(link)) return;
    const matches = this.#unchosen.filter(({ value }) => value === link.update);
    const match = matches.find(({ isOwed }) => isOwed) ?? matches[0];
    if (match !== undefined) {
      this.#unchosen.splice(this.#unchosen.indexOf(match), 1);
      return;
    }
    const sameValue = this.#links.findLastIndex((other) => {
      return askerOf(other) === TESTED_UID && isUpdate(other) && other.update === link.update;
    });
    this.#failAsRepeated(`One propose of ${JSON.stringify(link.update)}`, sameValue + 1);
  }

  #failAsRepeated(subject: string, earlierInstance: number): void {
    const instances = [earlierInstance, this.instanceNumber];
    const evidence = instances.flatMap((instanceNumber) => {
      return sentByServer(inInstance(this.#session.transcript, instanceNumber), 'accept');
    });
    const why =
      `${subject} was chosen twice, in instances ${instances.join(' and ')}.\n` +
      'Give each value one link, and remove that link from the queue once it is chosen.';
    this.#session.fail(new Mistake('queue', why, evidence));
  }
}

function proposalKey({ instanceNumber, proposalId }: Accept | Accepted): string {
  return `${instanceNumber} ${proposalId.number} ${proposalId.uid}`;
}
