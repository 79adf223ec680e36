/**
 * Summarises a *move* in one sentence, based on the servers' trace events. A move is one action of
 * the playground's user. It runs one or more story commands.
 */

import { isLease, type Link } from '../../chain.ts';
import { quorumOf } from '../../composable-paxos.ts';
import { isEpaxosLink } from '../../epaxos/links.ts';
import type { EventOf, TraceEvent } from '../../trace/events.ts';
import { formatId } from '../../trace/text-providers.ts';
import { abridge } from '../../validation/mismatch.ts';
import { formatShortValue, turnKey, withCurlyQuotes } from './labels.ts';
import { formatMessageType } from './message-labels.ts';
import type { Step, StorySession } from './story-session.ts';

/**
 * Returns a sentence for `event`, or null if it is not of interest. `events` are those of its turn.
 */
type Formatter<Event> = (event: Event, events: readonly TraceEvent[]) => string | null;
type EventFormatters = { readonly [Kind in TraceEvent['event']]?: Formatter<EventOf<Kind>> };

function formatValue(link: Link): string {
  const article = isLease(link) && link.lease !== null ? 'a ' : '';
  return article + withCurlyQuotes(formatShortValue(link));
}

/** Maps each event name of the trace format to its formatter, most important event first. */
const EVENT_FORMATTERS: EventFormatters = {
  chosen: ({ server, value }) => `${server} learns that ${formatValue(value)} is chosen.`,
  // `told`, `seen` and `heard` occur only in EPaxos.
  told: describeCommitReceived,
  crash: ({ server, lost }) =>
    lost === 'disk'
      ? `${server} has lost its disk.`
      : `${server} has crashed. It keeps only what is on its disk.`,
  start: ({ server }) => `${server} starts, with what is on its disk.`,
  refuse: describeNackSent,
  refused: ({ server, from }) => `${server} receives the nack from ${from}, and ends its round.`,
  lead: describePromiseQuorum,
  accept: ({ server, from, value }) =>
    server === from
      ? `${server} proposes ${formatValue(value)}, and accepts it itself.`
      : `${server} accepts ${formatValue(value)}, which ${from} proposes.`,
  advance: ({ server, chain, instanceNumber }) =>
    chain === null ? null : `${server} catches up, and goes on with #${instanceNumber}.`,
  promise: ({ server, to, proposalId }) =>
    server === to
      ? `${server} starts round ${formatId(proposalId)}, and asks the others for a promise.`
      : `${server} promises ${to} to ignore all ids below ${formatId(proposalId)}.`,
  seen: describePreAccept,
  heard: describePreAcceptReplies,
  count: describeCountedVote,
  timer: ({ server, why }) => `A timer of ${server} has fired: ${why}.`,
  receive: describeReceive,
};

/** Describes a refusal. A proposer sends its accepts before its own acceptor can refuse them. */
function describeNackSent(
  { server, to, promisedId }: EventOf<'refuse'>,
  events: readonly TraceEvent[],
): string {
  const reason = `it has promised ${formatId(promisedId)}`;
  if (server !== to) return `${server} refuses ${to}: ${reason}.`;
  const [value] = events.flatMap((event) =>
    event.event === 'send' && event.message.type === 'accept' ? [event.message.proposalValue] : [],
  );
  if (value === undefined) return `${server} refuses its own proposal: ${reason}.`;
  return `${server} asks the others to accept ${formatValue(value)}, but refuses it itself: ${reason}.`;
}

/** Describes the arrival of an EPaxos commit message. */
function describeCommitReceived({ server, from, value }: EventOf<'told'>): string {
  return `${from} tells ${server} that ${formatValue(value)} is chosen.`;
}

/** Describes how an EPaxos server starts or answers a pre-accept, which collects dependencies. */
function describePreAccept(event: EventOf<'seen'>): string {
  const { server, from, instanceNumber, after } = event;
  return server === from
    ? `${server} asks the others for the dependencies of #${instanceNumber}.`
    : `${server} answers that #${instanceNumber} depends on ${formatInstances(after)}.`;
}

/**
 * Describes how many servers have answered an EPaxos pre-accept, counting its sender. Returns null
 * until a peer has answered.
 */
function describePreAcceptReplies(event: EventOf<'heard'>): string | null {
  const { server, instanceNumber, count, servers } = event;
  return count > 1
    ? `${server} has answers for #${instanceNumber} from ${count} of ${servers}.`
    : null;
}

function formatInstances(numbers: readonly number[]): string {
  return numbers.map((number) => `#${number}`).join(', ') || 'nothing';
}

/** Describes the end of the first phase: the server has promises from a quorum. */
function describePromiseQuorum(
  quorumEvent: EventOf<'lead'>,
  events: readonly TraceEvent[],
): string | null {
  const { server, bound, count } = quorumEvent;
  const isLeaderless = events.some(
    (event) => event.event === 'accept' && isEpaxosLink(event.value),
  );
  // A master proposes without promises, and so does an EPaxos server in its own instance.
  if (count === 0 || isLeaderless) return null;
  const start =
    count === 1 ? `${server} needs only its own promise` : `${server} has ${count} promises`;
  if (bound === null) return `${start}, so it may propose.`;
  return `${start}. One reports ${formatValue(bound)}, so it must propose that value.`;
}

/** Describes a vote that did not complete a quorum. */
function describeCountedVote({ server, count, servers, of }: EventOf<'count'>): string {
  const quorum = quorumOf(servers);
  if (of === 'accepted') return `${server} knows of ${count} of the ${quorum} acceptances needed.`;
  if (count < quorum) return `${server} has ${count} of the ${quorum} promises needed.`;
  return `${server} already had promises from a quorum, so this one changes nothing.`;
}

/** Describes a message that changed nothing at its receiver. */
function describeReceive(receive: EventOf<'receive'>, events: readonly TraceEvent[]): string {
  const { server, from, message } = receive;
  if (from === null) return `${server} receives a client’s request.`;
  const name = `${from}’s ${formatMessageType(message.type)}`;
  const ignored = events.find((event) => event.event === 'ignore');
  if (ignored !== undefined) return `${server} receives ${name}, and ignores it: ${ignored.why}.`;
  const sent = events.find((event) => event.event === 'send')?.message.type;
  if (sent === 'sync_request')
    return `${name} shows ${server} that it is behind, so it asks for a catch-up.`;
  if (sent === 'catchup') return `${from} is behind, so ${server} sends it a catch-up.`;
  return `${server} receives ${name}.`;
}

/** Describes the most important of the events of one command. Returns '' if none is of interest. */
export function summarizeEvents(events: readonly TraceEvent[]): string {
  for (const kind of Object.keys(EVENT_FORMATTERS) as (keyof EventFormatters)[]) {
    const event = events.findLast((candidate) => candidate.event === kind);
    if (event === undefined) continue;
    const turn = events.filter((other) => turnKey(other) === turnKey(event));
    const sentence = (EVENT_FORMATTERS[kind] as Formatter<TraceEvent>)(event, turn);
    if (sentence !== null) return sentence;
  }
  return '';
}

/** Sentences for commands after which no server has anything to report. */
const COMMAND_SUMMARIES: readonly (readonly [RegExp, string])[] = [
  [/^cut (\w+)\|(\w+)$/, 'The connection between $1 and $2 is cut.'],
  [/^cut (\w+)->(\w+)$/, 'Messages from $1 no longer reach $2.'],
  [/^cut (\w+)$/, '$1 is cut off from all other servers.'],
  // `mend AB->AB` restores both directions between A and B.
  [/^mend ([A-Z]\d*)([A-Z]\d*)->\1\2$/, '$1 and $2 are connected again.'],
  [/^mend (\w+)->(\w+)$/, 'The connection from $1 to $2 works again.'],
  [/^mend$/, 'All connections work again.'],
  [/^drop (\w+)->(\w+) .*$/, 'The message from $1 to $2 is lost.'],
  [/^drop .*$/, 'The messages are lost.'],
  [/^repeat (\w+)->(\w+) .*$/, 'The message from $1 to $2 is now in flight twice.'],
  [/^repeat .*$/, 'The messages are now in flight twice.'],
  [/^hold back (\w+)->(\w+) .*$/, 'The message from $1 to $2 is delayed, until you bring it back.'],
  [/^hold back .*$/, 'The messages are delayed, until you bring them back.'],
  [/^keep .*$/, 'The network keeps a copy, which may arrive much later.'],
  [/^bring back (\w+)->(\w+) .*$/, 'The message from $1 to $2 is in flight again.'],
  [/^bring back .*$/, 'The messages are in flight again.'],
  // A delivery causes no event only if the receiver is not running or the connection is cut.
  [/^deliver \w+->(\w+) .*$/, 'The message does not reach $1.'],
  [/^deliver .*$/, 'No server has handled a message.'],
  // A server that is paused, or busy with a save, handles the request later.
  [
    /^(?:submit|request|query|quorum-query|read|change|transfer) (\w+) .*$/,
    '$1 has not handled the request yet.',
  ],
  [/^pause (\w+)$/, '$1 is paused: it handles no messages and no timers.'],
  [/^resume (\w+)$/, '$1 runs again.'],
  [/^sleep (\w+)$/, 'The machine of $1 is suspended.'],
  [/^wake (\w+)$/, 'The machine of $1 wakes up.'],
  [/^stop (\w+)$/, '$1 is told to shut down cleanly.'],
  [
    /^(?:crash|lose disk) (\w+) at (.+?)(?: with power cut)?$/,
    '$1 will crash when it next reaches the point “$2”.',
  ],
  [/^crash (\w+).*$/, '$1 is down.'],
  [/^lose disk (\w+)$/, '$1 has lost its disk.'],
  [/^fail save (\w+).*$/, 'The next save of $1 will fail.'],
  [/^save takes (\S+) at (\w+)$/, 'From now on, a save takes $1 ms at $2.'],
  [/^set clock (\w+) by -(\d+)$/, 'The clock of $1 is set back by $2 ms.'],
  [/^set clock (\w+) by (\d+)$/, 'The clock of $1 is set ahead by $2 ms.'],
  [/^(?:flip a bit at|edit) (\w+).*$/, 'The state on the disk of $1 is changed.'],
  [/^break (.+)$/, 'Servers that start from now on have the bug “$1”.'],
  [/^switch to (\w+)$/, 'Servers that start from now on run in the mode “$1”.'],
  [/^cluster .*$/, 'The servers exist, but have not started yet.'],
  [/^wait .*$/, 'Time has passed.'],
];

/**
 * Describes the move that consists of the session's steps from `start` up to but not including
 * `end`. Only its last command is described, apart from the sync requests that are delivered after
 * it. Any earlier commands only wait for timers.
 */
export function summarizeMove(
  { steps, events }: Pick<StorySession, 'steps' | 'events'>,
  start: number,
  end: number,
): string {
  const isMain = ({ item }: Step) => !/^deliver \S+ sync_request/.test(item.text);
  const index = start + Math.max(0, steps.slice(start, end).findLastIndex(isMain));
  const step = steps[index];
  if (step === undefined) return '';
  return summarizeStep(step, events.slice(step.firstEvent, steps[index + 1]?.firstEvent));
}

/** Describes the latest turn of the command that the session shows, which may be half played. */
export function summarizeLastTurn({
  steps,
  events,
}: Pick<StorySession, 'steps' | 'events'>): string {
  const step = steps.findLast(({ item }) => item.kind === 'command');
  if (step === undefined) return '';
  const ofStep = events.slice(step.firstEvent);
  const isInLastTurn = (event: TraceEvent) => turnKey(event) === turnKey(ofStep.at(-1) ?? event);
  return summarizeStep(step, ofStep.filter(isInLastTurn));
}

function summarizeStep({ item: { text }, lines }: Step, events: readonly TraceEvent[]): string {
  const summary = summarizeEvents(events);
  if (summary !== '') return summary;
  // A command that has only printed a note, such as that it found no message, has had no effect.
  const [line] = lines;
  if (line?.stamp === null && events.length === 0) return `${abridge(text)} ${line.text}`;
  const [pattern, sentence = ''] = COMMAND_SUMMARIES.find(([command]) => command.test(text)) ?? [];
  return pattern === undefined ? `${abridge(text)}.` : text.replace(pattern, sentence);
}
