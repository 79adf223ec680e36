/** Draws the figure of a story's excerpt: a space-time diagram of only the quoted messages. */

import { StorySession } from '../../../src/learn/playground/story-session.ts';
import { diffLines } from '../../../src/programs/book/line-diff.ts';
import { locateQuotation } from '../../../src/programs/book/quotation.ts';
import { type Arrow, buildDiagram, type Diagram } from '../../../src/trace/diagram/diagram.ts';
import type { Theme } from '../../../src/trace/diagram/palette.ts';
import { renderSvg } from '../../../src/trace/diagram/picture.ts';
import type { TraceEvent } from '../../../src/trace/events.ts';

/** A figure of this width is printed, and shown on GitHub, without being scaled down. */
const WIDTH_PX = 680;

export function drawStoryFigure(story: string, excerpt: string, theme: Theme): string {
  const session = StorySession.fromStory(story);
  while (session.hasNext) session.next();
  const storyLines = story.split('\n');
  const quoted = locateQuotation(excerpt.split('\n'), storyLines);
  if (quoted === null) throw new Error('the listing above this figure is stale: update it first');
  const { lines, events } = session;
  const printed = lines.map(({ text }) => text);
  const quotedEvents = diffLines(storyLines, printed).flatMap(({ oldIndex, newIndex }) => {
    const stamp = lines[newIndex ?? -1]?.stamp;
    return stamp && oldIndex !== null && quoted.includes(oldIndex) ? [stamp as TraceEvent] : [];
  });
  return renderSvg(selectEvents(buildDiagram(events), quotedEvents), theme, undefined, WIDTH_PX);
}

/** Keeps the rows of these events, their messages, and the rows in which those were sent. */
function selectEvents(diagram: Diagram, events: readonly TraceEvent[]): Diagram {
  const eventsIn = (number: number) => {
    const row = diagram.rows[number - 1];
    return events.filter(({ server, turn }) => server === row?.uid && turn === row.turn);
  };
  const mentions = (number: number, kind: string, { type }: Arrow) =>
    eventsIn(number).some((event) => {
      return event.event === kind && 'message' in event && event.message.type === type;
    });
  const arrives = (arrow: Arrow) => mentions(arrow.toRow, 'receive', arrow);
  const arrows = diagram.arrows.filter((arrow) => {
    const isReply = arrow.to === null && eventsIn(arrow.fromRow).length > 0;
    return isReply || arrives(arrow) || mentions(arrow.fromRow, 'send', arrow);
  });
  const ends = arrows.flatMap(({ fromRow, toRow, end }) => {
    return end === 'arrived' ? [fromRow, toRow] : [fromRow];
  });
  const rows = diagram.rows.filter(({ number }) => {
    return ends.includes(number) || eventsIn(number).length > 0;
  });
  /** Returns the new number of a row or, if it is left out, of the next one that is kept. */
  const renumber = (old: number) => rows.filter(({ number }) => number < old).length + 1;
  const move = <Span extends { fromRow: number; toRow: number }>(span: Span): Span => {
    return { ...span, fromRow: renumber(span.fromRow), toRow: renumber(span.toRow) };
  };
  return {
    ...diagram,
    rows: rows.map((row, index) => {
      const followsGap = rows[index - 1]?.number !== row.number - 1;
      const showsRequest = arrows.some(({ from, toRow }) => from === null && toRow === row.number);
      return {
        ...row,
        ...(followsGap ? { repeats: 0, silenceMs: 0 } : {}),
        number: index + 1,
        asked: showsRequest ? row.asked : null,
      };
    }),
    arrows: arrows.map((arrow) => {
      const hasEnd = rows.some(({ number }) => number === arrow.toRow);
      return move(hasEnd ? arrow : { ...arrow, toRow: arrow.fromRow, end: 'unknown' });
    }),
    stretches: diagram.stretches.map(move).filter(({ fromRow, toRow }) => fromRow < toRow),
    hasClients: arrows.some(({ from, to }) => from === null || to === null),
    standings: [],
    violations: [],
    durationMs: 0, // leaves out the overview of the whole run
  };
}
