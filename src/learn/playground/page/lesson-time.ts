/// <reference lib="dom" />
/** Renders the simplified space-time diagram beside the stage of a lesson. Time runs downwards. */
import { widthOf } from '../../diagram/text.ts';
import type { Point, Size } from '../places.ts';
import { type SketchLine, type SketchRow, sketchOf } from '../sketch.ts';
import type { Flight, Stage } from '../stage.ts';
import type { StorySession } from '../story-session.ts';
import { h, s } from './dom.ts';
import { hueOf, PAINTS } from './hues.ts';

const ROW_PX = 30;
const HEAD_PX = 44;
/** The left margin. */
const MARGIN_PX = 16;
/** Beyond this fraction of the way to the last lane, a message's label goes on its left. */
const HALF_WAY = 0.6;
/** The fraction of its path over which the next message is drawn. */
const IN_FLIGHT_FRACTION = 0.7;
const FIRST_PHASE = ['prepare', 'promise', 'nack', 'pre_accept', 'pre_accepted'];

/** Renders as many of the latest rows as fit. */
export function lessonTimeView(
  { stage, events }: Pick<StorySession, 'stage' | 'events'>,
  next: Flight | null,
  { width, height }: Size,
): Node[] {
  if (stage === null) return [];
  const { rows, lines } = sketchOf(events, next);
  const first = Math.max(0, rows.length - Math.floor((height - HEAD_PX - 2 * ROW_PX) / ROW_PX));
  const lane = (width - MARGIN_PX) / stage.uids.length;
  const xOf = (uid: string) => MARGIN_PX + 22 + lane * Math.max(0, stage.uids.indexOf(uid));
  const yOf = (row: number) => HEAD_PX + (row - first + 0.5) * ROW_PX;
  const end = yOf(rows.length);
  const heads = stage.uids.flatMap((uid, index) => {
    const x = xOf(uid);
    return [
      s('line', { x1: x, x2: x, y1: HEAD_PX - 10, y2: end + ROW_PX / 2, class: 'lane' }),
      s('circle', { cx: x, cy: 18, r: 13, fill: hueOf(stage.cards, uid) }),
      s('text', { x, y: 23, class: 'head', fill: PAINTS.onHue(index) }, uid),
    ];
  });
  const earlier = { x: width - 10, y: HEAD_PX + 2, class: 'earlier', 'text-anchor': 'end' };
  const drawn = [
    ...heads,
    first === 0 ? null : s('text', earlier, `↑ ${first} earlier`),
    ...lines
      .filter(({ fromRow }) => fromRow >= first)
      .flatMap((line) => arrowView(stage, line, xOf, yOf, end)),
    ...rows
      .slice(first)
      .flatMap((row, index) =>
        rowView(stage, row, { x: xOf(row.uid), y: yOf(first + index) }, width),
      ),
  ];
  const told = rows.filter(({ words }) => words !== '');
  const label = told.map(({ uid, words }) => `${uid} ${words}`).join(', ') || 'nothing decided';
  const viewBox = `0 0 ${width} ${height}`;
  return [
    h('h3', 'Time goes down'),
    s('svg', { viewBox, role: 'img', 'aria-label': label }, ...drawn),
  ];
}

function arrowView(
  stage: Stage,
  { type, from, to, owner, fromRow, toRow }: SketchLine,
  xOf: (uid: string) => number,
  yOf: (row: number) => number,
  end: number,
): Node[] {
  const [x1, y1] = [xOf(from), yOf(fromRow)];
  const isNext = toRow === null;
  // A message that is still in flight ends between the lanes.
  const [x2, y2] = isNext ? [x1 + IN_FLIGHT_FRACTION * (xOf(to) - x1), end] : [xOf(to), yOf(toRow)];
  const hue = owner === null ? 'var(--quiet)' : hueOf(stage.cards, owner);
  const kind = FIRST_PHASE.includes(type) ? 'arrow asks' : 'arrow';
  // Curve an arrow that crosses a lane, so that it does not seem to end there.
  const isFar = Math.abs(stage.uids.indexOf(from) - stage.uids.indexOf(to)) > 1;
  const turn = isFar ? `Q${x1 + (x2 - x1) * 0.7} ${y1 + (y2 - y1) * 0.3} ` : 'L';
  const line = s('path', { d: `M${x1} ${y1}${turn}${x2} ${y2}`, class: kind, stroke: hue });
  if (!isNext) return [line];
  const isRight = x2 > xOf(stage.uids.at(-1) ?? '') * HALF_WAY;
  const here = { x: isRight ? x2 - 10 : x2 + 10, y: y2 };
  return [
    line,
    ...wordsView('you are here', here, isRight, 'here'),
    s('circle', { cx: x2, cy: y2, r: 5, fill: hue }),
  ];
}

/** Estimates the width of a text. Replaces curly quotes, which the table of widths lacks. */
function widthOfWords(words: string, isBold: boolean): number {
  return widthOf(words.replace(/[“”]/g, '"'), { sizePx: 11.5, isBold });
}

/** Renders a label on an opaque background, so that no arrow runs through it. */
function wordsView(words: string, { x, y }: Point, isBefore: boolean, kind: string): Node[] {
  if (words === '') return [];
  const width = widthOfWords(words, /here|chosen/.test(kind)) + 4;
  const left = isBefore ? x - width + 2 : x - 2;
  const anchor = isBefore ? 'end' : 'start';
  return [
    s('rect', { x: left, y: y - 7, width, height: 14, class: 'ground' }),
    s('text', { x, y: y + 4, 'text-anchor': anchor, class: kind }, words),
  ];
}

function rowView(
  stage: Stage,
  { uid, words, kind }: SketchRow,
  { x, y }: Point,
  width: number,
): Node[] {
  const hue = hueOf(stage.cards, uid);
  const mark =
    kind === 'accepts'
      ? s('rect', {
          x: x - 6,
          y: y - 6,
          width: 12,
          height: 12,
          rx: 2,
          fill: PAINTS.pale(stage.uids.indexOf(uid)),
          stroke: hue,
        })
      : s('circle', { cx: x, cy: y, r: 4, fill: kind === 'trouble' ? 'var(--trouble)' : hue });
  // If the label does not fit to the right of the lane, put it on the left if it fits there.
  const taken = widthOfWords(words, kind === 'chosen');
  const isBefore = x + 14 + taken > width && x - 12 - taken >= 0;
  const from = isBefore ? x - 12 : Math.min(x + 14, width - taken - 4);
  return [mark, ...wordsView(words, { x: from, y }, isBefore, `did ${kind}`)];
}
