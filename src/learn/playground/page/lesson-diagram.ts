/// <reference lib="dom" />
/**
 * Renders the simplified space-time diagram beside the stage of a lesson. Time runs downwards.
 *
 * The stage is the picture of the cluster. In the diagram, each server has a vertical lane. A row
 * is one thing that a server did, and its `words` are its caption. `h` and `svgElement` create HTML and SVG
 * elements.
 */
import { measureText } from '../../diagram/text.ts';
import type { ClusterSnapshot, InFlightMessage } from '../cluster-snapshot.ts';
import type { Point, Size } from '../geometry.ts';
import { buildSketch, type SketchArrow, type SketchRow } from '../sketch.ts';
import type { StorySession } from '../story-session.ts';
import { h, svgElement } from './dom.ts';
import { hueOf, PALETTE } from './hues.ts';

const ROW_PX = 30;
const HEAD_PX = 44;
/** The left margin. */
const MARGIN_PX = 16;
/** Beyond this fraction of the way to the last lane, a message's label goes on its left. */
const LABEL_FLIP_FRACTION = 0.6;
/** The fraction of its path over which the next message is drawn. */
const IN_FLIGHT_FRACTION = 0.7;
const FIRST_PHASE_TYPES = ['prepare', 'promise', 'nack', 'pre_accept', 'pre_accepted'];

/** Renders as many of the latest rows as fit. */
export function lessonDiagramView(
  { stage, events }: Pick<StorySession, 'stage' | 'events'>,
  next: InFlightMessage | null,
  { width, height }: Size,
): Node[] {
  if (stage === null) return [];
  const { rows, lines } = buildSketch(events, next);
  const firstRow = Math.max(0, rows.length - Math.floor((height - HEAD_PX - 2 * ROW_PX) / ROW_PX));
  const laneWidth = (width - MARGIN_PX) / stage.uids.length;
  const xOf = (uid: string) => MARGIN_PX + 22 + laneWidth * Math.max(0, stage.uids.indexOf(uid));
  const yOf = (row: number) => HEAD_PX + (row - firstRow + 0.5) * ROW_PX;
  const bottomY = yOf(rows.length);
  const heads = stage.uids.flatMap((uid, index) => {
    const x = xOf(uid);
    return [
      svgElement('line', {
        x1: x,
        x2: x,
        y1: HEAD_PX - 10,
        y2: bottomY + ROW_PX / 2,
        class: 'lane',
      }),
      svgElement('circle', { cx: x, cy: 18, r: 13, fill: hueOf(stage.cards, uid) }),
      svgElement('text', { x, y: 23, class: 'head', fill: PALETTE.onHue(index) }, uid),
    ];
  });
  const earlierLabelProps = {
    x: width - 10,
    y: HEAD_PX + 2,
    class: 'earlier',
    'text-anchor': 'end',
  };
  const elements = [
    ...heads,
    firstRow === 0 ? null : svgElement('text', earlierLabelProps, `↑ ${firstRow} earlier`),
    ...lines
      .filter(({ fromRow }) => fromRow >= firstRow)
      .flatMap((line) => arrowView(stage, line, xOf, yOf, bottomY)),
    ...rows
      .slice(firstRow)
      .flatMap((row, index) =>
        rowView(stage, row, { x: xOf(row.uid), y: yOf(firstRow + index) }, width),
      ),
  ];
  const captionedRows = rows.filter(({ words }) => words !== '');
  const label =
    captionedRows.map(({ uid, words }) => `${uid} ${words}`).join(', ') || 'nothing decided';
  const viewBox = `0 0 ${width} ${height}`;
  return [
    h('h3', 'Time runs downwards'),
    svgElement('svg', { viewBox, role: 'img', 'aria-label': label }, ...elements),
  ];
}

function arrowView(
  stage: ClusterSnapshot,
  { type, from, to, owner, fromRow, toRow }: SketchArrow,
  xOf: (uid: string) => number,
  yOf: (row: number) => number,
  bottomY: number,
): Node[] {
  const x1 = xOf(from);
  const y1 = yOf(fromRow);
  const isNext = toRow === null;
  // A message that is still in flight ends between the lanes.
  const [x2, y2] = isNext
    ? [x1 + IN_FLIGHT_FRACTION * (xOf(to) - x1), bottomY]
    : [xOf(to), yOf(toRow)];
  const hue = owner === null ? 'var(--quiet)' : hueOf(stage.cards, owner);
  // The class `asks` makes the arrows of the first phase dashed.
  const kind = FIRST_PHASE_TYPES.includes(type) ? 'arrow asks' : 'arrow';
  // Curve an arrow that crosses a lane, so that it does not seem to end there.
  const crossesLane = Math.abs(stage.uids.indexOf(from) - stage.uids.indexOf(to)) > 1;
  const pathCommand = crossesLane ? `Q${x1 + (x2 - x1) * 0.7} ${y1 + (y2 - y1) * 0.3} ` : 'L';
  const line = svgElement('path', {
    d: `M${x1} ${y1}${pathCommand}${x2} ${y2}`,
    class: kind,
    stroke: hue,
  });
  if (!isNext) return [line];
  const isRight = x2 > xOf(stage.uids.at(-1) ?? '') * LABEL_FLIP_FRACTION;
  const here = { x: isRight ? x2 - 10 : x2 + 10, y: y2 };
  return [
    line,
    ...labelView('you are here', here, isRight, 'here'),
    svgElement('circle', { cx: x2, cy: y2, r: 5, fill: hue }),
  ];
}

/** Estimates the width of a text. Replaces curly quotes, which the table of widths lacks. */
function estimateTextWidth(text: string, isBold: boolean): number {
  return measureText(text.replace(/[“”]/g, '"'), { sizePx: 11.5, isBold });
}

/** Renders a label on an opaque background, so that no arrow runs through it. */
function labelView(text: string, { x, y }: Point, isOnLeft: boolean, kind: string): Node[] {
  if (text === '') return [];
  const width = estimateTextWidth(text, /here|chosen/.test(kind)) + 4;
  const left = isOnLeft ? x - width + 2 : x - 2;
  const anchor = isOnLeft ? 'end' : 'start';
  return [
    svgElement('rect', { x: left, y: y - 7, width, height: 14, class: 'ground' }),
    svgElement('text', { x, y: y + 4, 'text-anchor': anchor, class: kind }, text),
  ];
}

function rowView(
  stage: ClusterSnapshot,
  { uid, words, kind }: SketchRow,
  { x, y }: Point,
  width: number,
): Node[] {
  const hue = hueOf(stage.cards, uid);
  const mark =
    kind === 'accepts'
      ? svgElement('rect', {
          x: x - 6,
          y: y - 6,
          width: 12,
          height: 12,
          rx: 2,
          fill: PALETTE.pale(stage.uids.indexOf(uid)),
          stroke: hue,
        })
      : svgElement('circle', {
          cx: x,
          cy: y,
          r: 4,
          fill: kind === 'trouble' ? 'var(--trouble)' : hue,
        });
  // If the label does not fit to the right of the lane, put it on the left if it fits there.
  const textWidth = estimateTextWidth(words, kind === 'chosen');
  const isOnLeft = x + 14 + textWidth > width && x - 12 - textWidth >= 0;
  const labelX = isOnLeft ? x - 12 : Math.min(x + 14, width - textWidth - 4);
  return [mark, ...labelView(words, { x: labelX, y }, isOnLeft, `did ${kind}`)];
}
