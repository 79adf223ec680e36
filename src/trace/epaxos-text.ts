/**
 * The lines that an EPaxos server prints about its messages and trace events. Servers speak in the
 * first person.
 *
 * The `after` of a `LineText` is unrelated to the `after` that lists dependencies.
 */
import type { Link } from '../chain.ts';
import { quorumOf, RESERVED_NUMBER, type Uid } from '../composable-paxos.ts';
import {
  DOWNLOAD_NOTE,
  EPAXOS_EVENT,
  LEADERLESS_EVENT_SCHEMAS,
  type LeaderlessEvent,
  type PromiseReport,
  type RecoveryReason,
  type SlowPathReason,
} from '../epaxos/events.ts';
import { type EpaxosLink, isBarrier, isEpaxosLink } from '../epaxos/links.ts';
import { addedDependencies } from '../epaxos/messages.ts';
import { isReason } from '../events/reasons.ts';
import type { Message, PeerMessage, Reply } from '../messages.ts';
import type { EventOf, TraceEvent } from './environment-events.ts';
import { explainAnswer } from './store-text.ts';
import { formatId, type LineText, type StyledText, TEXT_PROVIDERS } from './text-providers.ts';

const BARRIER_TEXT = 'a barrier';
/** The printed result of a duplicate request, which is not executed again. */
const DUPLICATE_TEXT = 'a duplicate, skipped';
const NO_OP_TEXT = 'a no-op';
/** A longer list of instances ends with the number of those that it leaves out. */
const MAX_LIST_COLUMNS = 32;

/** How a line begins a fact about this server, and one about the sender of a message. */
const SPEAKER = { has: 'I have', preAccepted: 'I pre-accepted it' };
const SENDER = { has: 'it has', preAccepted: 'it pre-accepted this' };

/** The verbs of messages, where they differ from the message type. */
export const LEADERLESS_MESSAGE_NAMES: Partial<Record<Message['type'], string>> = {
  pre_accept: 'pre-accept',
  pre_accepted: 'pre-accepted',
  writers_request: 'writers?',
};

/** The verbs of events, whose names in the trace format are not the terms of EPaxos. */
const EVENT_VERBS = {
  [EPAXOS_EVENT.preAcceptAnswered]: 'pre-accept',
  [EPAXOS_EVENT.preAcceptCounted]: 'pre-accepted',
  [EPAXOS_EVENT.commitReceived]: 'commit',
  [EPAXOS_EVENT.executed]: 'execute',
};

const SLOW_PATH_CAUSES: Readonly<Record<SlowPathReason['cause'], string>> = {
  'answers differ': 'because too many differ from my own list',
  timeout: 'because no fast quorum answered in time',
  'all have answered': 'because I expect no more answers',
};

/** Returns the text for an EPaxos message, or null for any other message. */
export function describeLeaderlessMessage(message: Message): LineText | null {
  switch (message.type) {
    case 'pre_accept':
      return { before: 'please pre-accept ', value: message.link };
    case 'pre_accepted':
      return { before: formatDependencies(message.after) };
    case 'commit':
      return { value: message.link, after: ' is chosen' };
    case 'writers_request':
      return { before: `which instances write ${message.place}?` };
    case 'writers':
      return {
        before:
          message.after.length === 0
            ? 'no write that the read must see'
            : `the read must see ${formatInstances(message.after)}`,
      };
    case 'progress':
      return { before: 'have I missed anything?' };
    default:
      return null;
  }
}

/** Returns the sender's text. A promise without an accepted value reports the pre-accept. */
function describeSentMessage(message: PeerMessage): LineText | null {
  if (message.type !== 'promise') return describeLeaderlessMessage(message);
  const { seen, lastAcceptedId } = message;
  if (seen === undefined || lastAcceptedId !== null) return null;
  return { before: formatPreAcceptAnswer(SPEAKER, seen && addedDependencies(seen)) };
}

/** Says why a request is answered with something else than a vote. */
function describeAnsweredRequest(type: Message['type'], answer: PeerMessage): LineText | null {
  if (type !== 'pre_accept' && type !== 'prepare' && type !== 'accept') return null;
  if (answer.type === 'commit') return { before: 'already chosen: I answer with a commit' };
  if (answer.type === 'snapshot_chunk') return { before: 'compacted: I answer with my snapshot' };
  return null;
}

/** Replaces the text of part I for the reply that a client needs to date its requests. */
function describeReply({ type }: Reply, layers: readonly string[] = []): LineText | null {
  if (type !== 'reached' || !isLeaderless(layers)) return null;
  return { before: 'I have no open instance: I say how far I am' };
}

/** A read has no instance. Its messages fill the field with an unrelated one, or with a version. */
function hasNoInstance(message: Message, layers: readonly string[]): boolean {
  const { type } = message;
  if (type === 'answered') return message.isVersion === true;
  if (type === 'found' || type === 'reached') return isLeaderless(layers);
  return type === 'writers_request' || type === 'writers';
}

function isLeaderless(layers: readonly string[]): boolean {
  return layers.includes('Leaderless');
}

export function isLeaderlessEvent(event: { readonly event: string }): event is LeaderlessEvent {
  return Object.hasOwn(LEADERLESS_EVENT_SCHEMAS, event.event);
}

/** Returns the text for a trace event of EPaxos: see `events.ts`. */
export function describeLeaderlessEvent(event: LeaderlessEvent): LineText {
  switch (event.event) {
    case EPAXOS_EVENT.preAcceptAnswered:
      return { before: formatPreAccept(event) };
    case EPAXOS_EVENT.preAcceptCounted:
      return { before: formatOwnerWaiting(event) };
    case EPAXOS_EVENT.commitReceived:
      return { value: event.value, after: ' is chosen', notes: explainWait(event) };
    case EPAXOS_EVENT.executed: {
      const { value, cycle } = event;
      const texts = event.answers.map((answer) => explainAnswer(answer) ?? answer);
      const answers = texts.length === 0 ? DUPLICATE_TEXT : texts.join(', ');
      const notes = cycle ? [explainCycle(cycle)] : [];
      if (isBarrier(value))
        return { before: `${BARRIER_TEXT}: my state has the digest ${answers}`, notes };
      return { before: 'I execute ', value, after: `: ${answers}`, notes };
    }
  }
}

/** Says what a server adds to a pre-accept. An owner's own answer never adds anything. */
function formatPreAccept(event: LeaderlessEvent & { event: 'seen'; server?: Uid }): string {
  const { value, after, from, server } = event;
  if (server === from) return formatDependencies(after);
  const added = addedDependencies({ link: value, after });
  if (added.length === 0) return 'unchanged: I have nothing to add';
  const verb = added.length === 1 ? 'interferes' : 'interfere';
  return `I add ${formatInstances(added)}, which ${verb}`;
}

/** Says why an owner takes neither the fast nor the slow path now. */
function formatOwnerWaiting(event: LeaderlessEvent & { event: 'heard' }): string {
  const { count, servers, unchanged, fastQuorum, promisedId } = event;
  if (promisedId?.number === RESERVED_NUMBER) return 'late: I have taken the slow path';
  if (promisedId) return `late: my promise ${formatId(promisedId)} rules out the fast path`;
  if (count === 0) return 'ignored: I have not asked since my start';
  const tally = `${count} of ${servers}`;
  if (count < quorumOf(servers)) return `${tally} have answered: no quorum yet`;
  if (fastQuorum === undefined) return `${tally} have answered`;
  return `${tally}, ${unchanged} unchanged: the fast path needs ${fastQuorum}`;
}

/** Says why a command is the first of its cycle, whose instances are in the order of execution. */
function explainCycle(cycle: readonly number[]): string {
  const isLowest = cycle.every((number) => number >= (cycle[0] ?? 0));
  const rank = isLowest ? 'has the lowest number in' : 'is the first of';
  return `it ${rank} the cycle ${formatInstances(cycle)}`;
}

function explainWait({ waitsFor }: { readonly waitsFor?: number | undefined }): string[] {
  return waitsFor === undefined ? [] : [`it cannot execute until I learn #${waitsFor}`];
}

/** Returns EPaxos's words for an event of part I, or null if those of part I are right. */
function describeExtendedEvent(event: TraceEvent, layers: readonly string[]): StyledText | null {
  switch (event.event) {
    case 'count':
      return event.report === undefined ? null : describePromiseCount(event, event.report);
    case 'lead':
      if (event.slowPath) return describeSlowPath(event, event.slowPath);
      return event.recovery ? describeRecoveryDecision(event, event.recovery) : null;
    case 'chosen':
      return isEpaxosLink(event.value) ? describeChosen(event) : null;
    case 'save': {
      // The event has the votes of one instance, which an EPaxos server does not use.
      const words = { before: 'on disk: my instances and my state' };
      return isLeaderless(layers) ? { words, isChatter: true, hasNoInstance: true } : null;
    }
    default:
      return null;
  }
}

function describeChosen(event: EventOf<'chosen'>): StyledText {
  const { count, servers, value, isFastPath } = event;
  const path = isFastPath ? ['on the FAST PATH: these answers are unchanged'] : [];
  const notes = [...path, ...explainWait(event)];
  const words = { before: `${count} of ${servers}: ★ `, value, after: ' is CHOSEN' };
  return { words: { ...words, isOneRow: true, notes }, mood: 'quorum' };
}

function describeSlowPath(
  { count, servers }: EventOf<'lead'>,
  { unchanged, cause, isNoOp }: SlowPathReason,
): StyledText {
  const before = `${count} of ${servers}, ${unchanged} unchanged: I take the SLOW PATH`;
  const notes = [SLOW_PATH_CAUSES[cause]];
  if (isNoOp) notes.push('too many dependencies: I propose a no-op');
  return { verb: 'propose', words: { before, notes }, mood: 'quorum' };
}

/** Describes a promise that completes no quorum. A server's own promise begins its recovery. */
function describePromiseCount(event: EventOf<'count'>, report: PromiseReport | null): StyledText {
  const verb = 'promise';
  if (report !== null && event.count < quorumOf(event.servers)) {
    return { verb, words: describePromise(event, report, []) };
  }
  const before = report === null ? 'late: that round is over' : 'late: I have proposed already';
  return { verb, words: { before }, mood: 'dim' };
}

/** Describes the promise that completes the quorum, and what the server proposes because of it. */
function describeRecoveryDecision(event: EventOf<'lead'>, recovery: RecoveryReason): StyledText {
  const decision = explainProposal(event, recovery);
  return { words: describePromise(event, recovery.report, decision), mood: 'quorum' };
}

/** Gives the row of `recoverValue`'s table that applies, and then what the server really does. */
function explainProposal({ bound, count }: EventOf<'lead'>, recovery: RecoveryReason): string[] {
  if (bound !== null) return ['I must adopt the value with the highest id'];
  const { unchanged, minUnchanged, hasOwnerPromised, isNoOp } = recovery;
  const slack = count - minUnchanged;
  const evidence = hasOwnerPromised
    ? 'the owner has promised, and sent no commit'
    : `${unchanged} unchanged, ${count - unchanged} not; a fast quorum may omit ${slack}`;
  const isRuledOut = hasOwnerPromised || unchanged < minUnchanged;
  const conclusion = isRuledOut ? 'it took no fast path' : 'it may be chosen';
  return [evidence, `so ${conclusion}: I propose ${isNoOp ? NO_OP_TEXT : 'the command'}`];
}

function describePromise(
  { server, count, servers }: EventOf<'count' | 'lead'>,
  { from, acceptedId, added }: PromiseReport,
  notes: readonly string[],
): LineText {
  const person = from === server ? SPEAKER : SENDER;
  const fact = acceptedId
    ? `${person.has} accepted a value under ${formatId(acceptedId)}`
    : formatPreAcceptAnswer(person, added);
  const before = `${count} of ${servers}: ${fact}`;
  if (from !== server) return { before, notes };
  return { before: 'I have seen no commit: I start a RECOVERY', notes: [before, ...notes] };
}

/** Says how a server has answered a pre-accept. */
function formatPreAcceptAnswer(person: typeof SPEAKER, added: readonly number[] | null): string {
  if (added === null) return `${person.has} answered no pre-accept`;
  if (added.length === 0) return `${person.preAccepted} unchanged`;
  return `${person.preAccepted}, but added ${formatInstances(added)}`;
}

/** Formats an instance's value: its command and its dependencies. */
export function formatEpaxosLink(
  { placed, after }: EpaxosLink,
  format: (link: Link) => string,
): string {
  let commandText = NO_OP_TEXT;
  if (placed !== null) commandText = isBarrier(placed) ? BARRIER_TEXT : format(placed);
  return after.length === 0 || commandText === ''
    ? commandText
    : `${commandText} after ${formatInstances(after)}`;
}

/** Formats a list of dependencies, like `it depends on #1 #5`. */
export function formatDependencies(dependencies: readonly number[]): string {
  return dependencies.length === 0
    ? 'no dependencies'
    : `it depends on ${formatInstances(dependencies)}`;
}

function formatInstances(numbers: readonly number[]): string {
  let list = '';
  for (const [index, number] of numbers.entries()) {
    const longer = `${list} #${number}`.trimStart();
    if (longer.length > MAX_LIST_COLUMNS) return `${list} and ${numbers.length - index} more`;
    list = longer;
  }
  return list;
}

TEXT_PROVIDERS.push({
  verbs: LEADERLESS_MESSAGE_NAMES,
  polls: ['progress'],
  consequences: {
    pre_accept: [EPAXOS_EVENT.preAcceptAnswered],
    pre_accepted: [EPAXOS_EVENT.preAcceptCounted, 'lead', 'chosen'],
    commit: [EPAXOS_EVENT.commitReceived],
  },
  ofStart: (layers) =>
    isLeaderless(layers) ? { before: 'from disk: my instances and my state' } : null,
  ofMessage: describeLeaderlessMessage,
  whenSent: describeSentMessage,
  whenAnswered: describeAnsweredRequest,
  ofReply: describeReply,
  hasNoInstance,
  ofEvent(event, layers = []) {
    const { request, progress } = DOWNLOAD_NOTE;
    if (event.event === 'ignore' && isReason(event.why, request, progress))
      return { words: { before: event.why } };
    if (!isLeaderlessEvent(event)) return describeExtendedEvent(event, layers);
    return { verb: EVENT_VERBS[event.event], words: describeLeaderlessEvent(event) };
  },
  ofLink: (link, format) => (isEpaxosLink(link) ? formatEpaxosLink(link, format) : null),
});
