/**
 * Summarises a *move* in one sentence, based on the servers' trace events. A move is one action of
 * the playground's user. It runs one or more story commands.
 */

import { isLease, type Link } from '../../chain.ts';
import { quorumOf } from '../../composable-paxos.ts';
import { isEpaxosLink } from '../../epaxos/links.ts';
import type { EventOf, TraceEvent } from '../../trace/events.ts';
import { formatId } from '../../trace/text-providers.ts';
import { formatShortValue, withCurlyQuotes } from './labels.ts';
import { formatMessageType } from './message-labels.ts';
import type { StorySession } from './story-session.ts';

/**
 * Returns a sentence for `event`, which is one of `events`, or null if the event is not of
 * interest.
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
  crash: ({ server }) => `${server} has crashed. Its card shows what is on its disk.`,
  start: ({ server }) => `${server} runs again, with what is on its disk.`,
  refuse: describeNackSent,
  refused: describeNackReceived,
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

function describeNackSent({ server, to, promisedId }: EventOf<'refuse'>): string {
  return server === to
    ? `${server} gives up its own round: it has promised ${formatId(promisedId)} meanwhile.`
    : `${server} refuses ${to}: it has promised ${formatId(promisedId)}.`;
}

function describeNackReceived({ server, from }: EventOf<'refused'>): string {
  return `${server} receives the nack from ${from}. It steps down, and tries again later.`;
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
    const format = EVENT_FORMATTERS[kind] as Formatter<TraceEvent>;
    const sentence = event === undefined ? null : format(event, events);
    if (sentence !== null) return sentence;
  }
  return '';
}

/** Sentences for commands after which no server has anything to report. */
const COMMAND_SUMMARIES: readonly (readonly [RegExp, string])[] = [
  [/^cut (\w+)\|(\w+)$/, 'The connection between $1 and $2 is cut.'],
  // `mend AB->AB` restores both directions between A and B.
  [/^mend ([A-Z]\d*)([A-Z]\d*)->.*$/, '$1 and $2 are connected again.'],
  [/^drop (\w+)->(\w+) .*$/, 'The message from $1 to $2 is lost.'],
  // A delivery causes no event only if the receiver is not running or the connection is cut.
  [/^deliver \w+->(\w+) .*$/, 'The message does not reach $1.'],
  [/^pause (\w+)$/, '$1 is paused: it handles no messages and no timers.'],
  [/^resume (\w+)$/, '$1 runs again.'],
  [/^wait .*$/, 'Time has passed.'],
];

/**
 * Describes the move that consists of the session's steps from `start` up to but not including
 * `end`. Only one command is described: the last `wait`, or else the first command. The move's
 * other commands are of no interest: they wait for timers that have no effect, or deliver the
 * periodic polls by which servers check whether they are behind.
 */
export function summarizeMove(
  { steps, events }: Pick<StorySession, 'steps' | 'events'>,
  start: number,
  end: number,
): string {
  const lastWait = steps.slice(start, end).findLastIndex(({ item }) => /^wait /.test(item.text));
  const index = start + Math.max(0, lastWait);
  const step = steps[index];
  if (step === undefined) return '';
  const summary = summarizeEvents(events.slice(step.firstEvent, steps[index + 1]?.firstEvent));
  if (summary !== '') return summary;
  const { text } = step.item;
  const [pattern, sentence] = COMMAND_SUMMARIES.find(([command]) => command.test(text)) ?? [];
  return pattern === undefined ? `${text}.` : text.replace(pattern, sentence ?? '');
}
