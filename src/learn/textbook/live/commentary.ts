/**
 * Watches a live run, and notes the events that matter. The chapters' `Narrator` tells every
 * message, which is too much to read while the servers run.
 */
import { compareProposalIds, quorumOf, type Uid } from '../../../composable-paxos.ts';
import type { Reply } from '../../../messages.ts';
import { formatList } from '../../../trace/printable.ts';
import type { Packet } from '../cluster.ts';
import type { Harm } from '../run-checks.ts';
import { type Command, type Entry, type LogServer, NO_OP, type Slot } from '../textbook-log.ts';
import type { LiveRequest } from './client.ts';
import { HarmFinder } from './harm-finder.ts';
import * as say from './notes.ts';
import { type Campaign, type Note, TOPICS } from './notes.ts';

export interface TimedNote extends Note {
  readonly atMs: number;
}

/** What the commentary reads of a run. */
interface Watched {
  readonly uids: readonly Uid[];
  readonly nowMs: number;
  readonly leader: Uid | null;
  readonly cuts: readonly (readonly [Uid, Uid])[];
  isRunning(uid: Uid): boolean;
  server(uid: Uid): LogServer;
}

/** What the commentary remembers of one server since it started. */
interface Seen {
  campaign: Campaign | null;
  /** While the server leads: its commit index at the election. */
  electedAt: Slot | null;
  commitIndex: Slot;
  /** The last gap that a note has named, as a leader's and as a follower's. */
  gap: Slot | null;
  lacks: Slot | null;
  hasReplaced: boolean;
}

/** For this long, a note is replaced only by one that is at least as important, or by a move. */
export const NOTE_MS = 50;
/** After this long without a note, a leader that makes progress is news again. */
const STEADY_AFTER_MS = 700;

export class Commentary {
  readonly notes: TimedNote[] = [{ ...say.START, atMs: 0 }];
  /** The latest election that was won. */
  takeover: Campaign | null = null;
  /** The first check that has failed. */
  violation: Harm | null = null;
  readonly #run: Watched;
  readonly #harmFinder = new HarmFinder();
  readonly #seen = new Map<Uid, Seen>();
  /** The values of the reader's commands, by request id. */
  readonly #submitted = new Map<string, string>();
  /** The entry that the message of this turn may replace. */
  #oldEntry: Entry | undefined;
  /** The commit index in the latest heartbeat that a server has received. */
  #announcedIndex: Slot = 0;
  /** Whether the reader or a script has caused this turn, by forcing an election. */
  isElectionForced = false;

  constructor(run: Watched) {
    this.#run = run;
  }

  get latest(): TimedNote {
    return this.notes.at(-1) as TimedNote;
  }

  campaignOf(uid: Uid): Campaign | null {
    return this.#seenOf(uid).campaign;
  }

  /** Call this before a server's turn, with the message that it is about to handle. */
  beforeReceive({ from, to, message }: Packet): void {
    const { acceptor, isCampaigning } = this.#run.server(to);
    if (message.type === 'accept') this.#oldEntry = acceptor.entries[message.slot];
    if (message.type === 'commit') this.#announcedIndex = message.commitIndex;
    const { campaign } = this.#seenOf(to);
    if (message.type !== 'promise' || campaign === null || !isCampaigning) return;
    if (compareProposalIds(message.proposalId, campaign.proposalId) !== 0) return;
    campaign.promises.set(from, message.entries);
  }

  /** Call this after a server's turn, with what it has sent, and the check that has failed. */
  afterTurn(uid: Uid, sent: readonly Packet[], violation: Harm | null): void {
    const wasLeading = this.#seenOf(uid).electedAt !== null;
    this.#watchRole(uid, sent);
    this.#watchLeader(uid);
    this.#watchFollower(uid, sent, wasLeading);
    if (violation !== null && this.violation === null) {
      this.violation = violation;
      const detail = 'That cannot happen while the servers follow every rule.';
      this.#add({ topic: 'violation', sentence: violation.message, detail, slot: violation.slot });
    }
    const harm = this.#harmFinder.find(this.#run, uid);
    if (harm !== null) this.#add(harm);
  }

  /** Call this while the server still runs. */
  tellKill(uid: Uid): void {
    const { uids, leader } = this.#run;
    const quorum = `${quorumOf(uids.length)} of the ${uids.length} servers`;
    let detail = `The others can go on: a quorum is ${quorum}.`;
    if (uid === leader) {
      detail = 'Its heartbeats stop, so the election timers of the others run down.';
    }
    if (!uids.some((other) => this.#reachesQuorum(other, uid))) {
      detail = `No server can reach a quorum, which is ${quorum}. The log must wait.`;
    }
    const sentence = `${uid === leader ? `The leader ${uid}` : uid} dies, and keeps only its disk.`;
    this.#add(say.action(sentence, detail, { uid }));
    this.#seen.delete(uid);
  }

  tellRestart(uid: Uid): void {
    const detail = 'It has lost its commit index, and learns it again from a leader’s heartbeat.';
    const sentence = `${uid} restarts, with the promise and the entries on its disk.`;
    this.#add(say.action(sentence, detail, { uid }));
  }

  tellCut(uid: Uid, peers: readonly Uid[], isCut: boolean): void {
    const others = formatList(peers);
    if (!isCut) {
      const sentence = `${uid} can talk to ${others} again.`;
      return this.#add(say.action(sentence, 'The messages that were lost stay lost.'));
    }
    const isLeading = this.#run.isRunning(uid) && this.#run.server(uid).isLeading;
    const detail = isLeading
      ? `${uid} does not notice. It goes on leading until it sees a higher id.`
      : 'To a server, a peer behind a cut looks like one that has died.';
    this.#add(say.action(`${uid} is cut off from ${others}.`, detail));
  }

  tellDrop(packet: Packet): void {
    this.#add(say.dropped(packet));
  }

  tellLoss(uid: Uid, slot: Slot): void {
    const sentence = `The network loses ${uid}’s accepts for slot ${slot}, and their repeats.`;
    const detail = 'A follower accepts later slots all the same, so its log gets a gap.';
    this.#add(say.action(sentence, detail, { uid, slot }));
  }

  tellClient(isOn: boolean): void {
    const sentence = isOn ? 'The client sends commands again.' : 'The client sends no commands.';
    this.#add(say.action(sentence, 'You can submit commands of your own.'));
  }

  tellSubmit(uid: Uid, { requestId, value }: LiveRequest): void {
    this.#submitted.set(requestId, value);
    if (!this.#run.server(uid).isLeading) return;
    const detail = 'A leader puts it into its next slot, and sends an accept to every server.';
    this.#add(say.action(`${uid} gets the command "${value}".`, detail, { uid }));
  }

  /** Tells of a server's reply to a command of the reader. */
  tellReply(uid: Uid, reply: Reply): void {
    const value = this.#submitted.get(reply.requestId) ?? '';
    if (reply.type === 'refused') {
      const detail = 'A client would now try another server.';
      this.#add(say.action(`${uid} refuses "${value}": ${reply.why}.`, detail, { uid }));
    }
    // A server that applies out of order has no slot to name.
    if (reply.type !== 'chosen' || reply.instanceNumber === 0) return;
    this.#add(say.answer(uid, value, reply.instanceNumber));
  }

  #watchRole(uid: Uid, sent: readonly Packet[]): void {
    const { acceptor, learner, isLeading } = this.#run.server(uid);
    const seen = this.#seenOf(uid);
    const first = sent[0]?.message;
    const knownId = seen.campaign?.proposalId ?? null;
    if (first?.type === 'prepare' && compareProposalIds(first.proposalId, knownId) !== 0) {
      // The server's promise to itself does not cross the network.
      const own = Object.values(acceptor.entries).filter(({ slot }) => slot >= first.firstSlot);
      seen.campaign = { ...first, promises: new Map([[uid, own]]) };
      const hasChance = this.#reachesQuorum(uid);
      this.#add(say.campaign(uid, seen.campaign, { isForced: this.isElectionForced, hasChance }));
    }
    if (isLeading && seen.electedAt === null && seen.campaign !== null) {
      seen.electedAt = learner.commitIndex;
      this.takeover = seen.campaign;
      const proposals = new Map<Slot, Command>();
      for (const { message } of sent) {
        if (message.type === 'accept') proposals.set(message.slot, message.proposalValue);
      }
      const note = say.takeover(uid, seen.campaign, proposals);
      seen.gap = note.topic === 'no-op' ? (note.slot ?? null) : null;
      this.#add(note);
    }
    if (!isLeading && seen.electedAt !== null && acceptor.promisedId !== null) {
      const hadWork = seen.campaign !== null && say.slotsToFinish(seen.campaign).length > 0;
      const isDuel = hadWork && learner.chosen.size === seen.electedAt;
      this.#add((isDuel ? say.outbid : say.stepDown)(uid, acceptor.promisedId));
      seen.electedAt = null;
    }
  }

  /** Notes the gaps in what a leader has learned. */
  #watchLeader(uid: Uid): void {
    const { learner, isLeading } = this.#run.server(uid);
    const { chosen, commitIndex } = learner;
    const seen = this.#seenOf(uid);
    const hasAdvanced = commitIndex > seen.commitIndex;
    seen.commitIndex = commitIndex;
    if (!isLeading || seen.campaign === null) return;
    const filler = seen.gap === null ? undefined : chosen.get(seen.gap);
    if (seen.gap !== null && filler !== undefined && seen.gap <= commitIndex) {
      const wasFree = filler === NO_OP && say.reportedIn(seen.gap, seen.campaign) === undefined;
      this.#add(say.gapClosed(uid, seen.gap, filler, wasFree));
      seen.gap = null;
    }
    if (seen.gap === null && chosen.size > commitIndex) {
      const slot = Math.min(...[...chosen.keys()].filter((other) => other > commitIndex));
      seen.gap = commitIndex + 1;
      this.#add(say.gap(uid, slot, chosen.get(slot) as Command, seen.gap));
    }
    const { topic, atMs, slot } = this.latest;
    const isRead = this.#run.nowMs - atMs >= STEADY_AFTER_MS || (topic === 'takeover' && !slot);
    if (hasAdvanced && topic !== 'steady' && isRead) {
      this.#add(say.steady(uid, seen.campaign.proposalId));
    }
  }

  /** Notes how a follower catches up. */
  #watchFollower(uid: Uid, sent: readonly Packet[], wasLeading: boolean): void {
    const { acceptor, isLeading } = this.#run.server(uid);
    const { entries } = acceptor;
    const seen = this.#seenOf(uid);
    const first = sent[0]?.message;
    if (first?.type === 'behind' && first.firstSlot !== seen.lacks) {
      const { firstSlot, proposalId } = first;
      seen.lacks = firstSlot;
      seen.hasReplaced = false;
      // An entry that has really lost shows best why the follower must ask.
      const { prefix } = this.#run.server(proposalId.uid).learner;
      const loser = Object.values(entries).find(({ slot, proposalValue }) => {
        const isAnnounced = slot >= firstSlot && slot <= this.#announcedIndex;
        return isAnnounced && proposalValue !== (prefix[slot - 1] ?? proposalValue);
      });
      const entry = loser ?? entries[firstSlot];
      if (entry) this.#add(say.leftover(uid, entry, proposalId, wasLeading && !isLeading));
      else this.#add(say.behind(uid, firstSlot, proposalId.uid));
    }
    const old = this.#oldEntry;
    const entry = entries[old?.slot ?? 0];
    this.#oldEntry = undefined;
    if (old === undefined || entry === undefined || seen.hasReplaced) return;
    if (entry.proposalValue === old.proposalValue) return;
    seen.hasReplaced = true;
    this.#add(say.replaced(uid, old, entry));
  }

  /** Whether a server can talk to a quorum, once the server `dying` is down. */
  #reachesQuorum(uid: Uid, dying?: Uid): boolean {
    const { uids, cuts } = this.#run;
    const reached = uids.filter((other) => {
      const isCut = cuts.some(([from, to]) => from === uid && to === other);
      return other !== dying && this.#run.isRunning(other) && !isCut;
    });
    return reached.includes(uid) && reached.length >= quorumOf(uids.length);
  }

  #add(note: Note): void {
    const { nowMs } = this.#run;
    const { topic, atMs } = this.latest;
    const isLesser = TOPICS.indexOf(note.topic) < TOPICS.indexOf(topic) && topic !== 'action';
    // A violation stays on the screen, unless it gets worse or the reader acts.
    const isHeld = nowMs < atMs + NOTE_MS || topic === 'violation' || topic === 'harm';
    if (isLesser && isHeld && note.topic !== 'action') return;
    this.notes.push({ ...note, atMs: nowMs });
  }

  #seenOf(uid: Uid): Seen {
    const seen = this.#seen.get(uid) ?? {
      campaign: null,
      electedAt: null,
      commitIndex: 0,
      gap: null,
      lacks: null,
      hasReplaced: false,
    };
    this.#seen.set(uid, seen);
    return seen;
  }
}
