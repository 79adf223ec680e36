/**
 * Draws the top of a diagram: the legend, and an overview of the run on a linear time axis.
 *
 * Each server has a *lane* (its time line). A *stripe* on the lane shows its role during a
 * *stretch* of rows. Arrows have the colour (*hue*) of the server that owns the proposal.
 */

import type { Uid } from '../../composable-paxos.ts';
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
import { measureText } from './text.ts';

const SIZE_PX = 10.5;
const SAMPLE_PX = 34;
const ITEM_GAP_PX = 20;
const LINE_PX = 21;
const LEFT_PX = 20;

/** A legend entry: a sample, vertically centred on `y`, and its caption. */
interface LegendItem {
  readonly caption: string;
  readonly draw: (x: number, y: number) => string;
  readonly width: number;
}

/** Draws the legend, with only the lines, stripes and icons that the diagram uses. */
export function drawLegend(layout: Layout, paints: Palette): SvgPart {
  const parts: string[] = [];
  let x = LEFT_PX;
  let y = 14;
  for (const { caption, draw, width } of legendItems(layout, paints)) {
    const captionOffsetPx = width > 0 ? width + 7 : 0;
    const itemPx = captionOffsetPx + measureText(caption, { sizePx: SIZE_PX, isBold: false });
    if (x + itemPx > layout.width - LEFT_PX && x > LEFT_PX) {
      x = LEFT_PX;
      y += LINE_PX;
    }
    const fill = width > 0 ? paints.ink : paints.quiet;
    parts.push(draw(x, y), drawText(caption, x + captionOffsetPx, y, { sizePx: SIZE_PX, fill }));
    x += itemPx + ITEM_GAP_PX;
  }
  return { svg: parts.join('\n'), height: y + 14 };
}

function legendItems(layout: Layout, paints: Palette): LegendItem[] {
  const { arrows } = layout;
  const types = new Set(arrows.map(({ arrow }) => arrow.type));
  const ends = new Set(arrows.map(({ arrow }) => arrow.end));
  const items: LegendItem[] = [];
  const line = (type: Arrow['type'], caption: string) =>
    items.push({
      caption,
      width: SAMPLE_PX,
      draw: (x, y) => sampleLine(type, x, y, layout, paints),
    });
  if (types.has('prepare') || types.has('promise')) line('prepare', 'prepare, promise');
  if (types.has('accept') || types.has('accepted')) line('accept', 'accept, accepted');
  if (types.has('nack')) line('nack', 'nack: refused');
  if ([...types].some((type) => arrowKindOf(type) === 'catch-up')) line('catchup', 'catch-up');
  if (types.has('propose') || types.has('request')) line('propose', "a client's value");
  if (types.has('read') || types.has('query')) line('read', "a client's read");
  const answers = ['chosen', 'value', 'answered', 'found', 'refused', 'transferred'] as const;
  const answer = answers.find((type) => types.has(type));
  if (answer !== undefined) line(answer, 'its answer');
  if (ends.has('lost')) {
    const draw = (x: number, y: number) => drawCross(x + 5, y, paints.trouble);
    items.push({ caption: 'lost', width: 10, draw });
  }
  if (ends.has('late')) {
    const draw = (x: number, y: number) =>
      `<g opacity="0.35">${drawLine(x, y, x + SAMPLE_PX, y, paints.quiet, 1.2, '')}</g>`;
    items.push({ caption: 'came too late to count', width: SAMPLE_PX, draw });
  }
  if (ends.has('unknown')) {
    const draw = (x: number, y: number) =>
      `<g opacity="0.55">${drawLine(x, y, x + 20, y, paints.quiet, 1.8, '')}</g>`;
    items.push({ caption: 'no trace of its arrival', width: 20, draw });
  }
  items.push(...stripeItems(layout, paints), ...iconItems(layout, paints));
  const { diagram } = layout;
  // `hued` lists the servers that have a colour of their own.
  const areAllColoured = diagram.hued.length === diagram.uids.length;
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
  paints: Palette,
): string {
  const { width, dash, head } = lineStyleOf(type);
  const isOwned = PROPOSAL_MESSAGE_TYPES.includes(type) && diagram.hued.length > 0;
  const hue = isOwned ? paints.hue(0) : paints.quiet;
  const ends = { x1: x, y1: y, x2: x + SAMPLE_PX, y2: y };
  const line = drawLine(x, y, ends.x2 - (head === 'open' ? 0 : 4), y, hue, width, dash);
  return line + drawArrowhead(head, ends, hue, paints);
}

const ROLE_CAPTIONS = [
  ['master', 'master'],
  ['candidate', 'candidate'],
  ['follows', 'knows of the lease'],
  ['down', 'down'],
] as const;

function stripeItems({ diagram }: Layout, paints: Palette): LegendItem[] {
  const [uid = ''] = diagram.hued;
  return ROLE_CAPTIONS.flatMap(([role, caption]) => {
    if (!diagram.stretches.some((stretch) => stretch.condition === role)) return [];
    const sample = { uid, owner: uid, condition: role, fromRow: 0, toRow: 1 };
    const fill = stripeFill(sample, diagram, paints);
    const draw = (x: number, y: number) =>
      `<rect x="${px(x)}" y="${px(y - 5)}" width="24" height="10" fill="${fill}"/>`;
    return [{ caption, width: 24, draw }];
  });
}

function iconItems({ rows, diagram }: Layout, paints: Palette): LegendItem[] {
  const icons = rows.flatMap(({ lines }) => lines.flatMap(({ icon }) => icon ?? []));
  const items: LegendItem[] = [];
  const square = icons.find((icon) => typeof icon === 'object');
  if (square !== undefined) {
    const draw = (x: number, y: number) => drawIcon(square, x + 8, y, diagram, paints);
    items.push({ caption: `accepted in instance ${square.accepted}`, width: 16, draw });
  }
  if (icons.includes('star')) {
    const draw = (x: number, y: number) => drawIcon('star', x + 7, y, diagram, paints);
    items.push({ caption: 'chosen, and known to be', width: 14, draw });
  }
  if (icons.includes('tick')) {
    const draw = (x: number, y: number) => drawIcon('tick', x + 7, y, diagram, paints);
    items.push({ caption: 'known here, too', width: 14, draw });
  }
  return items;
}

const STRIP_LEFT_PX = 84;
const TICKS = 5;

/** Draws the whole run on a linear time axis. Draws nothing if the run took under 1 ms. */
export function drawOverview(layout: Layout, paints: Palette): SvgPart {
  const { diagram, width, rows } = layout;
  const { durationMs, endMs, uids } = diagram;
  const startMs = endMs - durationMs;
  if (durationMs < 1 || rows.length === 0) return { svg: '', height: 0 };

  const pitch = uids.length > 5 ? 12 : 19;
  const right = width - 24;
  const timeToX = (ms: number) =>
    STRIP_LEFT_PX + ((ms - startMs) / durationMs) * (right - STRIP_LEFT_PX);
  const bottom = 6 + uids.length * pitch;
  const parts = uids.map((uid, index) => {
    const y = 6 + (index + 0.5) * pitch;
    const options = { sizePx: uids.length > 5 ? 9.5 : 11, fill: paints.ink, isBold: true };
    return (
      drawText(uid.slice(0, 2), 62, y, options) +
      `<path d="M${STRIP_LEFT_PX} ${px(y)}H${px(right)}" stroke="${paints.guide}"/>` +
      drawStrip(uid, y, uids.length > 5 ? 7 : 10, diagram, paints, timeToX)
    );
  });
  return {
    svg: [
      ...parts,
      ...drawWindow(layout, bottom, paints, timeToX),
      drawTicks(bottom, diagram, paints, timeToX),
    ].join('\n'),
    height: bottom + 26,
  };
}

type TimeToX = (ms: number) => number;

/** Draws one server's line of the overview: its roles over time, and its chosen values. */
function drawStrip(
  uid: Uid,
  y: number,
  height: number,
  diagram: Diagram,
  paints: Palette,
  timeToX: TimeToX,
): string {
  const { rows, stretches, endMs } = diagram;
  const msOf = (row: number) => rows[row - 1]?.atMs ?? endMs;
  const bar = (stretch: RoleSpan) => {
    const fill = stripeFill(stretch, diagram, paints);
    if (fill === null) return '';
    const x1 = timeToX(msOf(stretch.fromRow));
    const x2 = timeToX(msOf(stretch.toRow));
    const barHeight = stretch.condition === 'follows' ? height / 2 : height;
    const position = `x="${px(x1)}" y="${px(y - barHeight / 2)}" height="${px(barHeight)}"`;
    return `<rect ${position} width="${px(Math.max(1, x2 - x1))}" fill="${fill}"/>`;
  };
  const bars = stretches.filter((stretch) => stretch.uid === uid).map(bar);
  const stars = rows
    // A caption (`phrases`) with a star marks a row in which a value is chosen.
    .filter((row) => row.uid === uid && row.phrases.some(({ icon }) => icon === 'star'))
    .map(({ atMs }) => drawIcon('star', timeToX(atMs), y, diagram, paints));
  return [...bars, ...stars].join('');
}

/** Frames the part of the overview that the rows show, unless they show all of it. */
function drawWindow(
  { rows, diagram }: Layout,
  bottom: number,
  paints: Palette,
  timeToX: TimeToX,
): string[] {
  if (rows.length === diagram.rows.length) return [];
  const x1 = timeToX(rows[0]?.row.atMs ?? 0);
  const x2 = timeToX(rows.at(-1)?.row.atMs ?? 0);
  const width = Math.max(2, x2 - x1);
  const position = `x="${px(x1)}" y="3" width="${px(width)}" height="${px(bottom - 1)}"`;
  return [`<rect ${position} fill="none" stroke="${paints.ink}" stroke-width="1.5" rx="3"/>`];
}

/** Draws axis ticks at round times. Of ticks in milliseconds, only the first shows its unit. */
function drawTicks(
  y: number,
  { durationMs, endMs }: Diagram,
  paints: Palette,
  timeToX: TimeToX,
): string {
  const step = roundStep(durationMs / TICKS);
  const firstMs = Math.ceil((endMs - durationMs) / step) * step;
  const parts: string[] = [];
  for (let ms = firstMs; ms <= endMs - 0.03 * durationMs; ms += step) {
    const x = timeToX(ms);
    const short = ms === firstMs ? `${ms} ms` : `${ms}`;
    const long = step < 600_000 ? `${ms / 1_000} s` : `${Math.round(ms / 60_000)} min`;
    const caption = step < 1_000 ? short : long;
    parts.push(`<path d="M${px(x)} ${px(y)}v4" stroke="${paints.quiet}"/>`);
    const anchor = x - STRIP_LEFT_PX < 1 ? 'start' : 'middle';
    parts.push(drawText(caption, x, y + 12, { sizePx: 10, fill: paints.quiet, anchor }));
  }
  return parts.join('');
}

/** Rounds up to 1, 2 or 5 times a power of ten, and to at least 1. */
function roundStep(minimum: number): number {
  const power = 10 ** Math.max(0, Math.floor(Math.log10(minimum)));
  const factor = [1, 2, 5, 10].find((candidate) => candidate * power >= minimum) ?? 10;
  return factor * power;
}
