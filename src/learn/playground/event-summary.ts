/** Summarises the latest events in one plain sentence. */

import type { EventOf, TraceEvent } from '../../beyond/trace/events.ts';
import type { Link } from '../../chain.ts';
import { formatId } from '../../trace/event-text.ts';
import { formatShortValue, withCurlyQuotes } from './labels.ts';

type EventFormatters = {
  readonly [Kind in TraceEvent['event']]?: (event: EventOf<Kind>) => string | null;
};

const formatValue = (link: Link) => withCurlyQuotes(formatShortValue(link));

/** The sentence for each kind of event, most important kind first. */
const EVENT_FORMATTERS: EventFormatters = {
  chosen: ({ server, value, count }) =>
    `${server} counts ${count} acceptances: ${formatValue(value)} is chosen.`,
  crash: ({ server }) => `${server} has crashed. What it has saved is still on its disk.`,
  refuse: ({ server, to, promisedId }) =>
    `${server} refuses ${to}: it has promised ${formatId(promisedId)}.`,
  refused: ({ server, from }) =>
    `${server} hears that ${from} refuses. It steps down, and tries again later.`,
  lead: ({ server, bound }) => {
    const start = `${server} has promises from a quorum`;
    if (bound === null) return `${start}, so it may propose.`;
    return `${start}. One names ${formatValue(bound)}, so it must propose that.`;
  },
  accept: ({ server, from, value }) =>
    server === from ? null : `${server} accepts ${formatValue(value)}, which ${from} proposes.`,
  promise: ({ server, to, proposalId }) =>
    server === to
      ? `${server} promises itself ${formatId(proposalId)}, and asks the others.`
      : `${server} promises ${to} to ignore all ids below ${formatId(proposalId)}.`,
  seen: ({ server, from, instanceNumber }) =>
    server === from
      ? `${server} asks the others what must come before #${instanceNumber}.`
      : `${server} hears of #${instanceNumber}, and says what must come before it.`,
  advance: ({ server, chain, instanceNumber }) =>
    chain === null ? null : `${server} catches up, and goes on with #${instanceNumber}.`,
  count: ({ server, count, servers }) => `${server} has ${count} answers of ${servers} servers.`,
  start: ({ server }) => `${server} runs again, with what is on its disk.`,
  timer: ({ server, why }) => `Time has passed. ${server}: ${why}.`,
  ignore: ({ server }) => `${server} ignores it: it comes too late to matter.`,
  lost: ({ server }) => `A message of ${server} is lost.`,
};

/** Describes the most important of the events of one command. Returns '' if none is of interest. */
export function summarizeEvents(events: readonly TraceEvent[]): string {
  for (const kind of Object.keys(EVENT_FORMATTERS) as (keyof EventFormatters)[]) {
    const event = events.findLast((candidate) => candidate.event === kind);
    const format = EVENT_FORMATTERS[kind] as ((event: TraceEvent) => string | null) | undefined;
    const sentence = event === undefined ? null : (format?.(event) ?? null);
    if (sentence !== null) return sentence;
  }
  return '';
}
