/**
 * The terminal texts for trace events. `line.ts` lays them out.
 *
 * `wire/replica-events.ts` and `wire/events.ts` define the events. In a line's content, `words` is the
 * explanation, made of the text `before`, a quoted `value` and the text `after`. `mood` is its
 * colour, and `isChatter` hides the line without `--verbose`. Parts II and III register their own
 * texts as *text providers*.
 */
import { isLease, isUpdate, type Link } from '../chain.ts';
import { NOT_CHOSEN_YET } from '../client/forwarding.ts';
import { quorumOf } from '../composable-paxos.ts';
import type { Message } from '../messages.ts';
import { IMPLAUSIBLE_PREFIX } from '../trouble/plausibility.ts';
import type { EventOf, TraceEvent } from '../wire/events.ts';
import { type LineTone, queryTextProviders, TEXT_PROVIDERS } from '../wire/text-providers.ts';
import {
  currentValueText,
  formatId,
  instanceLineContent,
  type LineContent,
  lineContent,
} from './line-content.ts';
import { lastAcceptedText, MESSAGE_LABELS, messageContent } from './message-text.ts';

export type { LineText } from '../wire/text-providers.ts';
export { formatId } from './line-content.ts';

/** The cause of a decision: a received message, or the server's answer to itself. */
export type EventCause = Message | 'own answer' | null;

type EventFormatter<E> = (event: E, cause: EventCause) => LineContent | null;

/** The text for each event. A function returns null if other lines already cover its event. */
const EVENT_FORMATTERS: { readonly [Name in TraceEvent['event']]?: EventFormatter<EventOf<Name>> } =
  {
    start({ restored, state, layers }) {
      const { instanceNumber, promisedId, acceptedId, votesFrom } = state;
      if (!restored) {
        return instanceLineContent(
          'start',
          { instanceNumber },
          'with a new state: nothing promised yet',
        );
      }
      // `votesFrom` is null while a server that lost its state may not vote.
      if (votesFrom === null && instanceNumber === 1) {
        return instanceLineContent('start', { instanceNumber }, 'my state is lost');
      }
      const registered = queryTextProviders(({ ofStart }) => ofStart?.(layers));
      if (registered !== null) return lineContent('start', { words: registered });
      if (promisedId === null) {
        const value = currentValueText(state.currentValue);
        return instanceLineContent(
          'start',
          { instanceNumber },
          { before: 'from disk: ', ...value },
        );
      }
      const accepted =
        acceptedId === null ? 'nothing accepted' : `accepted ${formatId(acceptedId)}`;
      const before = `from disk: promised ${formatId(promisedId)}, ${accepted}`;
      return instanceLineContent('start', { instanceNumber }, before);
    },
    resume: ({ state }) =>
      instanceLineContent('resume', state, 'what was before is in another trace'),
    stop: () => lineContent('stop', { words: { before: 'in good order' } }),
    promise(event) {
      const before = `yes: I promise to ignore all below ${formatId(event.proposalId)}`;
      return instanceLineContent('promise', event, before);
    },
    refuse(event) {
      const promised = formatId(event.promisedId);
      if (event.to === event.server) {
        return instanceLineContent(
          'nack',
          event,
          `my own promise ${promised} forbids it`,
          'trouble',
        );
      }
      return instanceLineContent('refuse', event, `no: older than my promise ${promised}`);
    },
    accept: (event) =>
      instanceLineContent('accept', event, {
        before: 'yes: ',
        value: event.value,
        after: ' is on my disk',
      }),
    count: describeCount,
    lead(event) {
      // `bound` is a previously accepted value that the proposer must finish. A master counts no
      // promises.
      const { count, servers, bound } = event;
      if (count === 0) {
        return instanceLineContent(
          'lead',
          event,
          'the lease is mine: no need to ask first',
          'quorum',
        );
      }
      const before = `${count} of ${servers}: I LEAD`;
      if (bound === null) return instanceLineContent('lead', event, before, 'quorum');
      return instanceLineContent(
        'lead',
        event,
        { before: `${before}, bound to `, value: bound },
        'quorum',
      );
    },
    rest: (event) => instanceLineContent('rest', event, 'nothing to finish, nothing to propose'),
    chosen(event) {
      const before = `${event.count} of ${event.servers}: ★ `;
      return instanceLineContent(
        'chosen',
        event,
        { before, value: event.value, after: ' is CHOSEN' },
        'quorum',
      );
    },
    /** Reports only catch-ups. An advance by one link is covered by the `chosen` line. */
    advance({ instanceNumber, chain }) {
      if (chain === null) return null;
      const words = {
        before: `I jump to #${instanceNumber}: `,
        ...currentValueText(chain.currentValue),
      };
      return instanceLineContent('catch-up', { instanceNumber }, words, 'quorum');
    },
    differs: (event) =>
      instanceLineContent('differs', event, 'one of us has a wrong state', 'trouble'),
    /** Skips a server's refusal of its own proposal, which the `refuse` line covers. */
    refused(event) {
      if (event.from === event.server) return null;
      const before = `refused, they promised ${formatId(event.promisedId)}: I step down`;
      return instanceLineContent('nack', event, before, 'trouble');
    },
    backoff(event) {
      const waitMs = event.delayMs.toFixed(event.delayMs < 10 ? 1 : 0);
      const before = `wait ${waitMs} ms (random), then try again`;
      return instanceLineContent('back-off', event, before, 'trouble');
    },
    ignore: describeIgnore,
    timer: (event) => instanceLineContent('timer', event, event.why),
    update({ what, value, waiting, why }, cause) {
      const positionText = waiting > 1 ? ` waits, number ${waiting} in line` : '';
      const texts: Readonly<Record<typeof what, Partial<LineContent>>> = {
        queued: { words: { value, after: positionText }, isChatter: cause === null },
        refused: { words: { before: `no, ${why}: `, value }, mood: 'trouble' },
        chosen: { words: { before: 'done: ', value, after: ' is in the chain' } },
        dropped: { words: { value, after: ` waits no more: ${why}` } },
        lost: { words: { value, after: ` is lost: ${why}` }, mood: 'trouble' },
      };
      return lineContent('update', texts[what]);
    },
    forward({ what, value, to, server, why }) {
      const sent = to === server ? 'I am the master now' : why;
      const texts: Readonly<Record<typeof what, Partial<LineContent>>> = {
        held: { words: { value, after: ` waits: ${why}` } },
        sent: { words: { value, after: `: ${sent}` }, isChatter: why === NOT_CHOSEN_YET },
        chosen: { words: { before: 'done: ', value, after: ' is in the chain' }, isChatter: true },
        refused: { words: { before: `no, ${why}: `, value }, mood: 'trouble' },
        abandoned: { words: { value, after: ` may be lost: ${why}` }, mood: 'trouble' },
        lost: { words: { value, after: ` is lost: ${why}` }, mood: 'trouble' },
      };
      return lineContent('forward', texts[what]);
    },
    lease: (event) =>
      instanceLineContent(
        'lease',
        event,
        formatLease(event),
        event.what === 'ours' ? 'quorum' : 'plain',
      ),
    rejoin(event) {
      const { what, votesFrom, answers, quorum } = event;
      const texts: Readonly<Record<typeof what, readonly [string, LineTone?]>> = {
        asking: ['I have lost my votes: I listen, and ask', 'trouble'],
        counting: [`${answers} of the ${quorum} others that I need`],
        waiting: [`I shall vote from #${votesFrom} on`],
        voting: ['I have a VOTE again', 'quorum'],
        stuck: ['too many of us have lost our state: we cannot rejoin', 'trouble'],
      };
      const [before, mood] = texts[what];
      return instanceLineContent('rejoin', event, before, mood);
    },
    /** Adds the sender if it is an address. A peer's name is in the direction column already. */
    reject({ from, why }) {
      const before = from.length === 1 ? why : `${from}: ${why}`;
      return lineContent('reject', { words: { before }, mood: 'trouble' });
    },
    address: ({ address, why }) =>
      lineContent('address', {
        words: { before: why },
        mood: address === null ? 'trouble' : 'plain',
      }),
    save({ instanceNumber, promisedId, acceptedId }) {
      const promised = promisedId === null ? 'nothing' : formatId(promisedId);
      const accepted = acceptedId === null ? 'nothing' : formatId(acceptedId);
      const words = { before: `on disk: promised ${promised}, accepted ${accepted}` };
      return lineContent('save', { instanceNumber, words, isChatter: true });
    },
    fail: ({ why }) => lineContent('FAIL', { words: { before: why }, mood: 'trouble' }),
    crash({ where, lost }) {
      const before = where === 'now' ? '' : `at ${where}: `;
      const words = { before: `${before}${CRASH_TEXTS[lost ?? 'no power cut']}` };
      return lineContent('CRASH', { words, mood: 'trouble' });
    },
  };

/** The text for each kind of disk loss in a crash. */
const CRASH_TEXTS = {
  'no power cut': 'memory is lost, the disk is kept',
  nothing: 'power cut: memory lost, disk kept',
  save: 'power cut: memory, latest save lost',
  file: 'power cut: memory, whole file lost',
  disk: 'memory and disk are lost',
} as const;

/** Describes an event other than a message. Returns null if other lines already cover it. */
export function eventContent(event: TraceEvent, cause: EventCause): LineContent | null {
  const format = EVENT_FORMATTERS[event.event] as EventFormatter<TraceEvent> | undefined;
  return format === undefined ? describeRegisteredEvent(event) : format(event, cause);
}

/** Formats the layers as the expression that composes them: `Outer(Inner(Base))`. */
export function formatLayers(layers: readonly string[]): string {
  // Classes named `…Replica` only name a stack of layers, and add no behaviour.
  const named = layers.filter((name) => !name.endsWith('Replica'));
  const names = named.length > 0 ? named : layers;
  return names.join('(') + ')'.repeat(Math.max(0, names.length - 1));
}

/** Describes an event of part II or III, by the texts that those parts register. */
function describeRegisteredEvent(event: TraceEvent): LineContent | null {
  const text = queryTextProviders(({ ofEvent }) => ofEvent(event));
  if (text === null || !('instanceNumber' in event)) return null;
  const { words, mood, isChatter = false } = text;
  return { ...instanceLineContent(event.event, event, words, mood), isChatter };
}

function describeCount(event: EventOf<'count'>, cause: EventCause): LineContent {
  const { of, proposalId, count, servers } = event;
  const tally = `${count} of ${servers}`;
  if (cause === 'own answer') {
    const own = of === 'promise' ? 'on disk before I ask' : 'on disk before I say it';
    return instanceLineContent(of, event, { before: `${tally}: my own, ${own}` });
  }
  if (of === 'promise') {
    if (count >= quorumOf(servers))
      return instanceLineContent(of, event, 'late: I lead already', 'dim');
    if (cause?.type !== 'promise') return instanceLineContent(of, event, tally);
    return instanceLineContent(of, event, lastAcceptedText(`${tally}: it has accepted`, cause));
  }
  if (count === 0) {
    const before = `late: nobody stands by ${formatId(proposalId)} now`;
    return instanceLineContent(of, event, before, 'dim');
  }
  return instanceLineContent(of, event, `${tally} have accepted it`);
}

function describeIgnore(event: EventOf<'ignore'>, cause: EventCause): LineContent {
  if (cause === null || cause === 'own answer') {
    return instanceLineContent('quiet', event, `not now: ${event.why}`);
  }
  const message = messageContent(cause);
  if (event.why.startsWith(IMPLAUSIBLE_PREFIX)) {
    return { ...message, words: { before: event.why }, mood: 'trouble', isChatter: false };
  }
  const content = {
    ...message,
    words: { before: formatIgnoreReason(event, message) },
    mood: 'dim',
  } as const;
  if (!isCatchUpMessage(cause)) return content;
  // `first` is the instance of the first link in a `links` message.
  const isEarly = 'first' in cause && Number(cause.first) > event.instanceNumber;
  const before = `${isEarly ? 'early' : 'late'}: ${event.why}`;
  return { ...content, words: { before }, isChatter: false };
}

/** Returns whether this message brings a lagging server up to date. */
function isCatchUpMessage({ type }: Message): boolean {
  // `tells` lists the catch-up messages of parts II and III.
  return type === 'catchup' || TEXT_PROVIDERS.some(({ tells }) => tells?.includes(type));
}

/** `event.instanceNumber` is the instance that is open here. */
function formatIgnoreReason(
  { instanceNumber: open, why }: EventOf<'ignore'>,
  message: LineContent,
): string {
  const instanceNumber = message.instanceNumber ?? open;
  // Answers to polls report another instance on purpose. `so far` answers a quorum read.
  const isPolled = message.verb === MESSAGE_LABELS.rejoin_answer || message.verb === 'so far';
  if (message.isChatter || isPolled) return why;
  if (instanceNumber > open) return `I am behind: my open instance is #${open}`;
  const isAnswer = message.verb === 'promise' || message.verb === 'nack';
  return instanceNumber < open || isAnswer ? `late: ${why}` : `no answer: ${why}`;
}

function formatLease({ server, what, holder, lastsMs }: EventOf<'lease'>): string {
  const isMine = holder === server;
  switch (what) {
    case 'wanted':
      if (holder === null) return 'nobody is master: stand for it';
      return isMine
        ? 'put my lease to the vote'
        : `the lease of ${holder} is over: stand for master`;
    case 'handing back':
      return 'hand my lease back';
    case 'ours':
      return `I am MASTER for ${(lastsMs / 1_000).toFixed(1)} s`;
    case 'theirs':
      return `${holder} holds the lease`;
    case 'unknown':
      return isMine
        ? 'I was master, and may not be now: ask again'
        : `${holder} may hold a lease: wait it out`;
    case 'over':
      if (holder === null) return 'nobody holds the lease now';
      return isMine ? 'my lease is over: I am not master' : `the lease of ${holder} is over`;
  }
}

/**
 * Formats a value or link for display: an update as quoted text, other links by a description.
 * `quoted` formats the text, and may return an empty string.
 */
export function formatValue(value: Link | string, quoted: (text: string) => string): string {
  if (typeof value === 'string') return quoted(value);
  const format = (link: Link) => formatValue(link, quoted);
  const registered = queryTextProviders(({ ofLink }) => ofLink(value, format));
  if (registered !== null) return registered;
  if (isUpdate(value)) return quoted(value.update);
  if ('read' in value) return 'a read';
  if (!isLease(value)) return '';
  return value.lease === null ? 'lease handed back' : `lease for ${value.lease}`;
}
