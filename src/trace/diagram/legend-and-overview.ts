/**
 * Draws the top of a diagram: the legend, and an overview of the run on a linear time axis.
 */

import type { Uid } from '../../composable-paxos.ts';
import { isFault } from './captions.ts';
import type { Arrow, Diagram, RoleSpan } from './diagram.ts';
import { arrowKindOf } from './filter.ts';
import type { Layout } from './layout.ts';
import type { Palette } from './palette.ts';
import {
  drawArrowhead,
  drawCross,
  drawIcon,
  drawLine,
  drawText,
  lineStyleOf,
  px,
  type SvgPart,
  stripeFill,
} from './svg.ts';
import { measureText } from './text-width.ts';

const FONT_SIZE_PX = 10.5;
/** The length of a sample line in the legend. */
const SAMPLE_PX = 34;
const ITEM_GAP_PX = 20;
const LINE_HEIGHT_PX = 21;
const MARGIN_PX = 20;

/** A legend entry: a sample, vertically centred on `y`, and its caption. */
interface LegendItem {
  readonly caption: string;
  readonly draw: (x: number, y: number) => string;
  readonly width: number;
}

/** Draws the legend, with only the lines, stripes and icons that the diagram uses. */
export function drawLegend(layout: Layout, palette: Palette): SvgPart {
  const parts: string[] = [];
  let x = MARGIN_PX;
  let y = 14;
  for (const { caption, draw, width } of legendItems(layout, palette)) {
    const captionOffsetPx = width > 0 ? width + 7 : 0;
    const itemPx = captionOffsetPx + measureText(caption, { sizePx: FONT_SIZE_PX, isBold: false });
    if (x + itemPx > layout.width - MARGIN_PX && x > MARGIN_PX) {
      x = MARGIN_PX;
      y += LINE_HEIGHT_PX;
    }
    const fill = width > 0 ? palette.ink : palette.quiet;
    parts.push(
      draw(x, y),
      drawText(caption, x + captionOffsetPx, y, { sizePx: FONT_SIZE_PX, fill }),
    );
    x += itemPx + ITEM_GAP_PX;
  }
  return { svg: parts.join('\n'), height: y + 14 };
}

function legendItems(layout: Layout, palette: Palette): LegendItem[] {
  const { arrows } = layout;
  const types = new Set(arrows.map(({ arrow }) => arrow.type));
  const outcomes = new Set(arrows.map(({ arrow }) => arrow.end));
  const items: LegendItem[] = [];
  const line = (type: Arrow['type'], caption: string) =>
    items.push({
      caption,
      width: SAMPLE_PX,
      draw: (x, y) => sampleLine(type, x, y, layout, palette),
    });
  if (types.has('prepare') || types.has('promise')) line('prepare', 'prepare, promise');
  if (types.has('accept') || types.has('accepted')) line('accept', 'accept, accepted');
  if (types.has('nack')) line('nack', 'nack: refused');
  if ([...types].some((type) => arrowKindOf(type) === 'catch-up')) line('catchup', 'catch-up');
  if (types.has('propose') || types.has('request')) line('propose', "a client's value");
  if (types.has('read') || types.has('query')) line('read', "a client's read");
  // The types of the replies to clients.
  const replyTypes = ['chosen', 'value', 'answered', 'found', 'refused', 'transferred'] as const;
  const replyType = replyTypes.find((type) => types.has(type));
  if (replyType !== undefined) line(replyType, "the server's reply");
  if (outcomes.has('lost')) {
    const draw = (x: number, y: number) => drawCross(x + 5, y, palette.trouble);
    items.push({ caption: 'lost', width: 10, draw });
  }
  if (outcomes.has('late')) {
    const draw = (x: number, y: number) =>
      `<g opacity="0.35">${drawLine(x, y, x + SAMPLE_PX, y, palette.quiet, 1.2, '')}</g>`;
    items.push({ caption: 'came too late to count', width: SAMPLE_PX, draw });
  }
  if (outcomes.has('unknown')) {
    const draw = (x: number, y: number) =>
      `<g opacity="0.55">${drawLine(x, y, x + 20, y, palette.quiet, 1.8, '')}</g>`;
    items.push({ caption: 'no trace of its arrival', width: 20, draw });
  }
  items.push(...stripeItems(layout, palette), ...iconItems(layout, palette));
  const { uids, hued } = layout.diagram;
  const areAllColoured = hued.length === uids.length;
  const caption = `hue = owner of the proposal id${areAllColoured ? '' : ', grey for all others'}`;
  items.push({ caption, width: 0, draw: () => '' });
  return items;
}

const PROPOSAL_MESSAGE_TYPES: readonly string[] = [
  'prepare',
  'promise',
  'nack',
  'accept',
  'accepted',
];

function sampleLine(
  type: Arrow['type'],
  x: number,
  y: number,
  { diagram }: Layout,
  palette: Palette,
): string {
  const { width, dash, head } = lineStyleOf(type);
  const hasProposerHue = PROPOSAL_MESSAGE_TYPES.includes(type) && diagram.hued.length > 0;
  const hue = hasProposerHue ? palette.hue(0) : palette.quiet;
  const ends = { x1: x, y1: y, x2: x + SAMPLE_PX, y2: y };
  const line = drawLine(x, y, ends.x2 - (head === 'open' ? 0 : 4), y, hue, width, dash);
  return line + drawArrowhead(head, ends, hue, palette);
}

/** Each role that has a stripe, and its caption. */
const ROLE_CAPTIONS = [
  ['master', 'master'],
  ['candidate', 'candidate'],
  ['follows', 'knows of the lease'],
  ['down', 'down'],
] as const;

function stripeItems({ diagram }: Layout, palette: Palette): LegendItem[] {
  const usedRoles = new Set(diagram.stretches.map(({ condition }) => condition));
  const [uid = ''] = diagram.hued;
  return ROLE_CAPTIONS.flatMap(([condition, caption]) => {
    if (!usedRoles.has(condition)) return [];
    // A made-up span, only to look up the fill.
    const sample: RoleSpan = { uid, owner: uid, condition, fromRow: 0, toRow: 1 };
    const fill = stripeFill(sample, diagram, palette);
    const draw = (x: number, y: number) =>
      `<rect x="${px(x)}" y="${px(y - 5)}" width="24" height="10" fill="${fill}"/>`;
    return [{ caption, width: 24, draw }];
  });
}

function iconItems({ rows, diagram }: Layout, palette: Palette): LegendItem[] {
  const icons = rows.flatMap(({ lines }) => lines.flatMap(({ icon }) => icon ?? []));
  const items: LegendItem[] = [];
  // Only the icon of an acceptance is an object.
  const square = icons.find((icon) => typeof icon === 'object');
  if (square !== undefined) {
    const draw = (x: number, y: number) => drawIcon(square, x + 8, y, diagram, palette);
    items.push({ caption: `accepted in instance ${square.accepted}`, width: 16, draw });
  }
  if (icons.includes('star')) {
    const draw = (x: number, y: number) => drawIcon('star', x + 7, y, diagram, palette);
    items.push({ caption: 'first to learn the chosen value', width: 14, draw });
  }
  if (icons.includes('tick')) {
    const draw = (x: number, y: number) => drawIcon('tick', x + 7, y, diagram, palette);
    items.push({ caption: 'learns it later', width: 14, draw });
  }
  return items;
}

const SERVER_LABEL_X_PX = 62;
const AXIS_LEFT_PX = 84;
/** The last part of the axis has no ticks, because their labels would not fit. */
const TICK_FREE_FRACTION = 0.03;
const TARGET_TICK_COUNT = 5;
const TEN_MINUTES_MS = 600_000;

/** Draws the whole run on a linear time axis. Draws nothing if the run took under 1 ms. */
export function drawOverview(layout: Layout, palette: Palette): SvgPart {
  const { diagram, width, rows } = layout;
  const { durationMs, endMs, uids } = diagram;
  const startMs = endMs - durationMs;
  if (durationMs < 1 || rows.length === 0) return { svg: '', height: 0 };

  const laneSpacingPx = uids.length > 5 ? 12 : 19;
  const right = width - 24;
  const timeToX = (ms: number) =>
    AXIS_LEFT_PX + ((ms - startMs) / durationMs) * (right - AXIS_LEFT_PX);
  const bottom = 6 + uids.length * laneSpacingPx;
  const parts = uids.map((uid, index) => {
    const y = 6 + (index + 0.5) * laneSpacingPx;
    const options = { sizePx: uids.length > 5 ? 9.5 : 11, fill: palette.ink, isBold: true };
    return (
      drawText(uid.slice(0, 2), SERVER_LABEL_X_PX, y, options) +
      `<path d="M${AXIS_LEFT_PX} ${px(y)}H${px(right)}" stroke="${palette.guide}"/>` +
      drawServerTimeline(uid, y, uids.length > 5 ? 7 : 10, diagram, palette, timeToX)
    );
  });
  return {
    svg: [
      ...parts,
      ...drawVisibleRange(layout, bottom, palette, timeToX),
      drawTicks(bottom, diagram, palette, timeToX),
    ].join('\n'),
    height: bottom + 26,
  };
}

type TimeToX = (ms: number) => number;

/**
 * Draws one server's line of the overview: its roles over time, a star for each value that it
 * was the first to learn, and a cross for each fault.
 */
function drawServerTimeline(
  uid: Uid,
  y: number,
  height: number,
  diagram: Diagram,
  palette: Palette,
  timeToX: TimeToX,
): string {
  const { rows, stretches, endMs } = diagram;
  const msOf = (row: number) => rows[row - 1]?.atMs ?? endMs;
  const bar = (span: RoleSpan) => {
    const fill = stripeFill(span, diagram, palette);
    if (fill === null) return '';
    const x1 = timeToX(msOf(span.fromRow));
    const x2 = timeToX(msOf(span.toRow));
    const barHeight = span.condition === 'follows' ? height / 2 : height;
    const position = `x="${px(x1)}" y="${px(y - barHeight / 2)}" height="${px(barHeight)}"`;
    return `<rect ${position} width="${px(Math.max(1, x2 - x1))}" fill="${fill}"/>`;
  };
  const bars = stretches.filter((span) => span.uid === uid).map(bar);
  const stars = rows
    .filter((row) => row.uid === uid)
    .filter(({ phrases }) => phrases.some(({ icon }) => icon === 'star'))
    .map(({ atMs }) => drawIcon('star', timeToX(atMs), y, diagram, palette));
  const crosses = rows
    .filter((row) => row.uid === uid && row.phrases.some(isFault))
    .map(({ atMs }) => drawCross(timeToX(atMs), y, palette.trouble));
  return [...bars, ...stars, ...crosses].join('');
}

/** Frames the time range that the drawn rows cover, unless that is the whole run. */
function drawVisibleRange(
  { rows, diagram }: Layout,
  bottom: number,
  { ink }: Palette,
  timeToX: TimeToX,
): string[] {
  if (rows.length === diagram.rows.length) return [];
  const x1 = timeToX(rows[0]?.row.atMs ?? 0);
  const x2 = timeToX(rows.at(-1)?.row.atMs ?? 0);
  const width = Math.max(2, x2 - x1);
  const position = `x="${px(x1)}" y="3" width="${px(width)}" height="${px(bottom - 1)}"`;
  return [`<rect ${position} fill="none" stroke="${ink}" stroke-width="1.5" rx="3"/>`];
}

/**
 * Draws axis ticks at round times. If the labels are in milliseconds, only the first label shows
 * the unit.
 */
function drawTicks(
  y: number,
  { durationMs, endMs }: Diagram,
  { quiet }: Palette,
  timeToX: TimeToX,
): string {
  const step = roundStep(durationMs / TARGET_TICK_COUNT);
  const firstMs = Math.ceil((endMs - durationMs) / step) * step;
  const parts: string[] = [];
  for (let ms = firstMs; ms <= endMs - TICK_FREE_FRACTION * durationMs; ms += step) {
    const x = timeToX(ms);
    const msText = ms === firstMs ? `${ms} ms` : `${ms}`;
    const longText = step < TEN_MINUTES_MS ? `${ms / 1_000} s` : `${Math.round(ms / 60_000)} min`;
    const caption = step < 1_000 ? msText : longText;
    parts.push(`<path d="M${px(x)} ${px(y)}v4" stroke="${quiet}"/>`);
    const anchor = x - AXIS_LEFT_PX < 1 ? 'start' : 'middle';
    parts.push(drawText(caption, x, y + 12, { sizePx: 10, fill: quiet, anchor }));
  }
  return parts.join('');
}

/** Rounds up to 1, 2 or 5 times a power of ten, and to at least 1. */
function roundStep(minimum: number): number {
  const power = 10 ** Math.max(0, Math.floor(Math.log10(minimum)));
  const factor = [1, 2, 5, 10].find((candidate) => candidate * power >= minimum) ?? 10;
  return factor * power;
}
