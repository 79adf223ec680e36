/** What has become of a submitted command. The disks decide that, and not what a server knows. */
import type { Uid } from '../../../composable-paxos.ts';
import { formatList } from '../../../trace/printable.ts';
import { formatCommand } from '../harm.ts';
import type { Decision } from '../ledger.ts';
import type { Command, Slot } from '../textbook-log.ts';
import type { Note } from './notes.ts';

/** A command that the reader or a script has sent once, to one server. */
export interface Submission {
  readonly requestId: string;
  readonly value: string;
  readonly command: Command;
  readonly uid: Uid;
  /** The slot in which it was proposed, or null. A later leader keeps it in that slot. */
  slot: Slot | null;
  /** The servers that have ever accepted it. */
  readonly voters: Set<Uid>;
  /** `pending` until the server replies, or is `abandoned` as it dies or steps down. */
  reply: 'pending' | 'answered' | 'refused' | 'abandoned';
}

/** What a run knows about a submission's slot. */
export interface SlotFacts {
  /** What is chosen there. More than one decision violates agreement. */
  readonly decisions: readonly Decision[];
  /** The servers whose logs hold the command now. */
  readonly holders: readonly Uid[];
}

export interface Fate extends Note {
  readonly value: string;
  readonly state: 'waiting' | 'undecided' | 'chosen' | 'lost';
  /** A few words that follow the state in a list. */
  readonly summary: string;
}

export function describeFate(submission: Submission, facts: SlotFacts): Fate {
  const { value, uid, slot } = submission;
  const words =
    slot === null ? describeUnproposed(submission) : describeProposed(submission, slot, facts);
  return { topic: 'fate', value, uid, ...(slot !== null && { slot }), ...words };
}

type Words = Pick<Fate, 'state' | 'summary' | 'sentence' | 'detail'>;

function describeUnproposed({ value, uid, reply }: Submission): Words {
  if (reply === 'pending') {
    return {
      state: 'waiting',
      summary: `at ${uid}`,
      sentence: `"${value}" waits at ${uid}, and has no slot yet.`,
      detail: `${uid} has too many open slots to propose it.`,
    };
  }
  const isRefused = reply === 'refused';
  return {
    state: 'lost',
    summary: isRefused ? `as ${uid} did not lead` : `as ${uid} stopped leading`,
    sentence: isRefused
      ? `"${value}" is lost: ${uid} refused it, because it did not lead.`
      : `"${value}" is lost: ${uid} stopped leading before it had a slot for it.`,
    detail: 'It is in no log. A client would now try another server.',
  };
}

function describeProposed(
  { value, command, uid, voters, reply }: Submission,
  slot: Slot,
  { decisions, holders }: SlotFacts,
): Words {
  const own = decisions.find((decision) => decision.value === command);
  if (own !== undefined) {
    let answer = `The client gets no answer, because ${uid} stopped leading.`;
    if (reply === 'pending') answer = `${uid} answers once it has applied it.`;
    if (reply === 'answered') answer = `${uid} has answered the client.`;
    return {
      state: 'chosen',
      summary: `in slot ${slot}`,
      sentence: `"${value}" is chosen in slot ${slot}.`,
      detail: `${formatList(own.voters)}, a quorum, have accepted it under ${own.id}. ${answer}`,
    };
  }
  const [winner] = decisions;
  if (winner !== undefined) {
    return {
      state: 'lost',
      summary: `slot ${slot} to ${formatCommand(winner.value)}`,
      sentence: `"${value}" is lost: ${formatCommand(winner.value)} is chosen in slot ${slot} instead.`,
      detail:
        `Only ${formatList([...voters].sort())} had accepted it, and no quorum under one id. ` +
        `So the leader with the id ${winner.id} could use that slot.`,
    };
  }
  const logs = `the ${holders.length === 1 ? 'log' : 'logs'} of ${formatList(holders)}`;
  const where = holders.length === 0 ? 'is replaced in every log' : `is only in ${logs}`;
  return {
    state: 'undecided',
    summary: `in slot ${slot}${holders.length === 0 ? '' : ` of ${formatList(holders)}`}`,
    sentence: `"${value}" is undecided: it ${where}, and slot ${slot} is still open.`,
    detail:
      reply === 'pending'
        ? `${uid} repeats its accept until a quorum has answered.`
        : 'A later leader may still adopt it, or may fill the slot with another value.',
  };
}
