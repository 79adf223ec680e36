/**
 * Renders a laid-out diagram as SVG: lanes and stripes first, then arrows, then text. Text has an
 * opaque background, so that arrows pass behind it.
 *
 * A *stripe* on a lane shows the server's role during a span of rows. The *hue* of an arrow or icon
 * is the colour of the server that made the proposal.
 */
import type { Uid } from '../../composable-paxos.ts';
import type { LineText } from '../text-providers.ts';
import type { Icon } from './captions.ts';
import type { Arrow, Diagram, RoleSpan, Row } from './diagram.ts';
import { arrowKindOf } from './filter.ts';
import {
  iconWidth,
  type Layout,
  type PlacedArrow,
  type PlacedLine,
  type PlacedRow,
  type Point,
  textStyleOf,
  timeColumnHeading,
} from './layout.ts';
import type { Palette } from './palette.ts';
import { escapeXml, fitLine, formatLabel } from './text.ts';
import { hasKnownWidth, measureText } from './text-width.ts';

/** A part of a picture: its elements, and how high it is. */
export interface SvgPart {
  readonly svg: string;
  readonly height: number;
}

/** Formats a coordinate, rounded to a tenth of a pixel. */
export function px(value: number): string {
  return String(Math.round(value * 10) / 10);
}

export interface TextOptions {
  readonly sizePx: number;
  readonly fill: string;
  readonly isBold?: boolean;
  readonly anchor?: 'start' | 'middle' | 'end';
  /** Extra SVG attributes, already escaped. */
  readonly more?: string;
  /** The tooltip. */
  readonly title?: string | null;
}

/** The distance from the vertical centre of a line of text to its baseline, in em. */
const BASELINE_OFFSET_EM = 0.36;
/** A tooltip truncates a value after this many columns. */
const TOOLTIP_VALUE_COLUMNS = 1_000;

/** Draws text centred vertically on `y`. Text of unknown width is scaled to the estimated width. */
export function drawText(text: string, x: number, y: number, options: TextOptions): string {
  const { sizePx, fill, isBold = false, anchor = 'start', title = null, more = '' } = options;
  const weight = isBold ? ' font-weight="bold"' : '';
  const anchored = anchor === 'start' ? '' : ` text-anchor="${anchor}"`;
  const width = measureText(text, { sizePx, isBold });
  const lengthAttributes = hasKnownWidth(text)
    ? ''
    : ` textLength="${px(width)}" lengthAdjust="spacingAndGlyphs"`;
  const position = `x="${px(x)}" y="${px(y + sizePx * BASELINE_OFFSET_EM)}" font-size="${sizePx}"`;
  const tooltip = title === null ? '' : `<title>${escapeXml(title)}</title>`;
  const attributes = `${position} fill="${fill}"${weight}${anchored}${lengthAttributes}`;
  return `<text ${attributes}${more}>${tooltip}${escapeXml(text)}</text>`;
}

/** Returns the index of a server's hue in the palette, or -1 if it has no hue of its own. */
function hueIndexOf(uid: Uid, { hued }: Diagram): number {
  return hued.indexOf(uid);
}

/** Defines the hatch patterns that every diagram uses. */
export function drawPatterns(diagram: Diagram, palette: Palette): string {
  const hueIndexes = new Set(diagram.uids.map((uid) => hueIndexOf(uid, diagram)));
  const hatches = [...hueIndexes].map((hueIndex) =>
    hatch(`hatch${hueIndex}`, palette.pale(hueIndex), palette.hue(hueIndex)),
  );
  return `<defs>${hatches.join('')}${hatch('hatchDown', palette.paleDown, palette.down)}</defs>`;
}

function hatch(id: string, background: string, line: string): string {
  const attributes = `id="${id}" patternUnits="userSpaceOnUse" width="5" height="5"`;
  return (
    `<pattern ${attributes} patternTransform="rotate(45)"><rect width="5" height="5" ` +
    `fill="${background}"/><rect width="1.6" height="5" fill="${line}"/></pattern>`
  );
}

/** Returns the fill for a span of a lane, or null if it is drawn without a stripe. */
export function stripeFill({ condition, owner }: RoleSpan, diagram: Diagram, palette: Palette) {
  const index = hueIndexOf(owner, diagram);
  switch (condition) {
    case 'master':
      return palette.hue(index);
    case 'candidate':
      return `url(#hatch${index})`;
    case 'follows':
      return palette.pale(index);
    case 'down':
      return 'url(#hatchDown)';
    default:
      return null;
  }
}

/** Draws the lane headers. */
export function drawLaneHeaders(
  { lanes, clientX, timesTo, diagram, width }: Layout,
  palette: Palette,
): SvgPart {
  const mutedText = { sizePx: 11, fill: palette.quiet };
  const parts = [
    drawText(timeColumnHeading(diagram), timesTo - 4, 20, {
      ...mutedText,
      anchor: 'end',
    }),
  ];
  if (clientX !== null) parts.push(drawText('client', clientX - 14, 20, mutedText));
  for (const { uid, x } of lanes) {
    const index = hueIndexOf(uid, diagram);
    const isTraced = diagram.traced.includes(uid);
    const fill = isTraced ? palette.hue(index) : palette.paleDown;
    const position = `x="${px(x - 14)}" y="8" width="28" height="24" rx="5"`;
    parts.push(`<rect ${position} fill="${fill}"/>`);
    const textColour = isTraced ? palette.onHue(index) : palette.quiet;
    const options = { sizePx: 15, fill: textColour, isBold: true, anchor: 'middle' } as const;
    parts.push(drawText(uid.slice(0, 2), x, 20, options));
    if (!isTraced) parts.push(drawText('no trace', x + 20, 20, mutedText));
  }
  parts.push(`<path d="M20 39.5H${px(width - 16)}" stroke="${palette.guide}"/>`);
  return { svg: parts.join('\n'), height: 40 };
}

/** Draws everything below the lane headers. */
export function drawRows(layout: Layout, palette: Palette): SvgPart {
  const { violated, lanes, arrows, rows } = drawLayers(layout, palette);
  const svg = [...lanes, ...arrows, ...rows, ...violated].join('\n');
  return { svg, height: layout.height };
}

/**
 * Draws the same as `drawRows`, as separate layers. `violated` is the tint over the rows that
 * violate an invariant.
 *
 * `rowOffset` is the number of earlier rows in an HTML page, or null for a standalone SVG. In a
 * page, each row's time label is a hyperlink to the row, and the page's script can replace its
 * text.
 */
export function drawLayers(
  layout: Layout,
  palette: Palette,
  rowOffset: number | null = null,
): Readonly<Record<'lanes' | 'arrows' | 'rows' | 'violated', readonly string[]>> {
  return {
    lanes: drawLanes(layout, palette),
    arrows: layout.arrows.map((arrow) => drawArrow(arrow, layout, palette)),
    rows: layout.rows.map((row) => drawRow(row, layout, palette, rowOffset)),
    violated: drawViolationTint(layout, palette),
  };
}

/** A tint over rows in which an invariant is violated. */
function drawViolationTint({ rows, diagram, width }: Layout, palette: Palette): string[] {
  return rows.flatMap(({ row, top, bottom }) => {
    if (!diagram.violations.some((violated) => violated.row === row.number)) return [];
    const position = `y="${px(top)}" width="${px(width)}" height="${px(bottom - top)}"`;
    return [`<rect ${position} fill="${palette.trouble}" opacity="0.12" pointer-events="none"/>`];
  });
}

/** The width of the stripe for each role. */
const STRIPE_PX = { master: 11, candidate: 11, follows: 7, down: 13, idle: 0, absent: 0 } as const;

function drawLanes(layout: Layout, palette: Palette): string[] {
  const { lanes, diagram, height, clientX, yOf } = layout;
  const parts: string[] = [];
  if (clientX !== null) {
    parts.push(`<path d="M${clientX} 0V${px(height)}" stroke="${palette.guide}"/>`);
  }
  for (const { uid, x } of lanes) {
    const spans = diagram.stretches.filter((span) => span.uid === uid);
    // The lane begins where the server first starts.
    const first = spans.find(({ condition }) => condition !== 'absent')?.fromRow;
    const top = first === undefined || first <= 1 ? 0 : yOf(first);
    parts.push(
      `<path d="M${px(x)} ${px(top)}V${px(height)}" stroke="${palette.quiet}" ` +
        'stroke-dasharray="1 3"/>',
    );
    for (const span of spans) {
      const fill = stripeFill(span, diagram, palette);
      const y1 = yOf(span.fromRow);
      const y2 = yOf(span.toRow);
      if (fill === null || y2 <= y1) continue;
      const width = STRIPE_PX[span.condition];
      const position = `x="${px(x - width / 2)}" y="${px(y1)}"`;
      const size = `width="${width}" height="${px(y2 - y1)}"`;
      const serverAttribute = `data-uid="${escapeXml(uid)}"`;
      parts.push(`<rect ${position} ${size} ${serverAttribute} fill="${fill}"/>`);
      if (span.condition !== 'follows') continue;
      // A follower's stripe has a centre line in its master's colour.
      const hue = hueOf(span.owner, diagram, palette);
      parts.push(`<path d="M${px(x)} ${px(y1)}V${px(y2)}" stroke="${hue}"/>`);
    }
  }
  return parts;
}

function hueOf(uid: Uid | null, diagram: Diagram, palette: Palette): string {
  return uid === null ? palette.quiet : palette.hue(hueIndexOf(uid, diagram));
}

/**
 * The style of an arrow: its width, its SVG dash pattern (empty if solid), and its arrowhead. A
 * `full` arrowhead is a filled triangle.
 */
interface LineStyle {
  readonly width: number;
  readonly dash: string;
  readonly head: 'open' | 'full' | 'diamond' | 'bar';
}

const DASHED = '5 3';
const DOTTED = '1.5 3';
const clientStyle = (dash: string, head: LineStyle['head']) => ({ width: 1.1, dash, head });
/** The style of any message type that is not in `STYLE_GROUPS`, such as `sync_request`. */
const DEFAULT_STYLE: LineStyle = { width: 1.2, dash: DOTTED, head: 'open' };

/** The line styles, each with the message types that use it. */
const STYLE_GROUPS: readonly (readonly [LineStyle, ...Arrow['type'][]])[] = [
  [{ width: 1.5, dash: DASHED, head: 'open' }, 'prepare', 'promise'],
  [{ width: 1.5, dash: DASHED, head: 'bar' }, 'nack'],
  [{ width: 2.5, dash: '', head: 'full' }, 'accept'],
  [{ width: 1.8, dash: '', head: 'full' }, 'accepted', 'accepted_id'],
  [{ width: 2, dash: '7 3', head: 'full' }, 'pre_accept'],
  [{ width: 1.5, dash: '7 3', head: 'open' }, 'pre_accepted'],
  [{ width: 1.2, dash: '', head: 'diamond' }, 'chosen_id', 'commit'],
  [{ width: 1.2, dash: DOTTED, head: 'diamond' }, 'catchup', 'links', 'snapshot_chunk'],
  // Requests of clients, and the replies: writes, reads, status queries, administration, refusals.
  [clientStyle('', 'full'), 'propose', 'request', 'chosen', 'answered', 'transferred', 'changed'],
  [clientStyle(DOTTED, 'full'), 'read', 'query', 'quorum_query', 'value', 'found'],
  [clientStyle(DOTTED, 'open'), 'reach', 'reached', 'status', 'status_report'],
  [clientStyle(DOTTED, 'open'), 'members', 'members_report'],
  [clientStyle('', 'open'), 'transfer', 'change', 'forward'],
  [clientStyle('', 'bar'), 'refused', 'forward_refused'],
];

export const LINE_STYLES: Partial<Record<Arrow['type'], LineStyle>> = Object.fromEntries(
  STYLE_GROUPS.flatMap(([style, ...types]) => types.map((type) => [type, style])),
);

export function lineStyleOf(type: Arrow['type']): LineStyle {
  return LINE_STYLES[type] ?? DEFAULT_STYLE;
}

const LATE_OPACITY = 0.28;
const INCOMPLETE_OPACITY = 0.55;

function drawArrow(placed: PlacedArrow, { diagram }: Layout, palette: Palette): string {
  const { arrow, x1, y1, x2, y2, bends, isStub } = placed;
  const { type, owner, end, fromRow, toRow } = arrow;
  const style = lineStyleOf(type);
  const hue = hueOf(owner, diagram, palette);
  let opacity = 1;
  if (end === 'late') opacity = LATE_OPACITY;
  else if (end === 'lost' || isStub) opacity = INCOMPLETE_OPACITY;
  const width = end === 'late' ? Math.min(style.width, 1.2) : style.width;
  const endpoints = [arrow.from, arrow.to].filter((uid) => uid !== null).map(escapeXml);
  const dataAttributes =
    ` data-from="${fromRow}" data-to="${toRow}" data-kind="${arrowKindOf(type)}"` +
    ` data-between="${endpoints.join(' ')}"`;
  const opacityAttribute = opacity === 1 ? '' : ` opacity="${opacity}"`;
  const last = bends.at(-1) ?? { x: x1, y: y1 };
  const line = drawPath([{ x: x1, y: y1 }, ...bends, { x: x2, y: y2 }], hue, width, style.dash);
  const direction = { x1: last.x, y1: last.y, x2, y2 };
  const head = placed.arrives ? drawArrowhead(style.head, direction, hue, palette) : '';
  const group = `<g class="arrow"${dataAttributes}><g${opacityAttribute}>${line}${head}</g>`;
  return `${group}${end === 'lost' ? drawCross(x2, y2, palette.trouble) : ''}</g>`;
}

export function drawLine(
  x1: number,
  y1: number,
  x2: number,
  y2: number,
  stroke: string,
  width: number,
  dash: string,
): string {
  const ends = [
    { x: x1, y: y1 },
    { x: x2, y: y2 },
  ];
  return drawPath(ends, stroke, width, dash);
}

function drawPath(points: readonly Point[], stroke: string, width: number, dash: string): string {
  const dashed = dash === '' ? '' : ` stroke-dasharray="${dash}"`;
  const path = `M${points.map(({ x, y }) => `${px(x)} ${px(y)}`).join('L')}`;
  return `<path d="${path}" fill="none" stroke="${stroke}" stroke-width="${width}"${dashed}/>`;
}

export function drawCross(x: number, y: number, stroke: string): string {
  const left = px(x - 3.5);
  const right = px(x + 3.5);
  const top = px(y - 3.5);
  const bottom = px(y + 3.5);
  const path = `M${left} ${top}L${right} ${bottom}M${right} ${top}L${left} ${bottom}`;
  return `<path d="${path}" stroke="${stroke}" stroke-width="2"/>`;
}

/** Draws an arrowhead, rotated to the direction of its line. */
export function drawArrowhead(
  head: LineStyle['head'],
  { x1, y1, x2, y2 }: Pick<PlacedArrow, 'x1' | 'y1' | 'x2' | 'y2'>,
  hue: string,
  palette: Palette,
): string {
  const degrees = (Math.atan2(y2 - y1, x2 - x1) * 180) / Math.PI;
  const transform = `transform="translate(${px(x2)} ${px(y2)}) rotate(${px(degrees)})"`;
  switch (head) {
    case 'open':
      return (
        `<path d="M-6 -4L0 0L-6 4" fill="none" stroke="${hue}" ` +
        `stroke-width="1.6" ${transform}/>`
      );
    case 'full':
      return `<path d="M-8 -3.5L0 0L-8 3.5Z" fill="${hue}" ${transform}/>`;
    case 'diamond':
      return `<path d="M-9 0L-4.5 -3.5L0 0L-4.5 3.5Z" fill="${hue}" ${transform}/>`;
    case 'bar':
      return `<path d="M-1 -5.5V5.5" stroke="${palette.trouble}" stroke-width="2.4" ${transform}/>`;
  }
}

function drawRow(
  placed: PlacedRow,
  layout: Layout,
  palette: Palette,
  rowOffset: number | null,
): string {
  const { row, y, lines, foldY, lane, time } = placed;
  const parts: string[] = [];
  if (foldY !== null) parts.push(drawZigzag(foldY, row, layout.width, palette));
  if (time !== null || rowOffset !== null) {
    const cssClass = rowOffset === null ? '' : ' class="time"';
    const options = { sizePx: 10.5, fill: palette.quiet, anchor: 'end', more: cssClass } as const;
    const drawn = drawText(time ?? '', layout.timesTo - 4, y, options);
    const isLink = time !== null && rowOffset !== null;
    parts.push(isLink ? `<a href="#${row.number + rowOffset}">${drawn}</a>` : drawn);
  }
  if (row.asked !== null) {
    parts.push(drawClientRequest(placed, row.asked, layout, palette));
  }
  const dot =
    lines.length > 0
      ? `r="4.5" fill="${palette.background}" stroke="${palette.ink}" stroke-width="1.6"`
      : `r="2" fill="${palette.quiet}"`;
  const tooltip = row.late === null ? '' : `<title>${escapeXml(row.late)}</title>`;
  const serverAttribute = `data-uid="${escapeXml(lane.uid)}"`;
  parts.push(
    `<circle cx="${px(lane.x)}" cy="${px(y)}" ${serverAttribute} ${dot}>${tooltip}</circle>`,
  );
  for (const line of lines) parts.push(drawLabelLine(line, placed, layout, palette));
  return parts.join('\n');
}

function drawClientRequest(
  placed: PlacedRow,
  asked: LineText,
  layout: Layout,
  palette: Palette,
): string {
  const x = layout.clientX ?? 0;
  const y = placed.y - 12;
  const availablePx = layout.clientWordsTo - x - 8;
  const text = fitLine(asked, availablePx, { sizePx: 11, isBold: true });
  const dot = `<circle cx="${px(x)}" cy="${px(y)}" r="3.5" fill="${palette.quiet}"/>`;
  const attributes = `${textHalo(palette)} data-lane="client"`;
  const fullText = formatLabel(asked, TOOLTIP_VALUE_COLUMNS);
  const title = text === fullText ? null : fullText;
  const options = { sizePx: 11, fill: palette.ink, isBold: true, more: attributes, title };
  return dot + drawText(text, x + 8, y - 6, options);
}

const ZIGZAG_STEP_PX = 12;

/** Draws a zigzag line across the diagram, which stands for a pause or for omitted retries. */
function drawZigzag(y: number, row: Row, width: number, palette: Palette): string {
  const label = formatZigzagLabel(row);
  const style = { sizePx: 10.5, isBold: false };
  const left = 20 + measureText(label, style) + 8;
  const steps = Math.floor((width - 16 - left) / ZIGZAG_STEP_PX);
  const zigzag = Array.from({ length: steps }, (_, step) => (step % 2 === 0 ? -8 : 8));
  const segments = zigzag.map((dy) => `l${ZIGZAG_STEP_PX} ${dy}`).join('');
  const path = `M${px(left)} ${px(y + 4)}${segments}`;
  const drawn = drawText(label, 20, y, { ...style, fill: palette.quiet, more: textHalo(palette) });
  return `<path d="${path}" fill="none" stroke="${palette.guide}"/>${drawn}`;
}

function formatZigzagLabel({ silenceMs, repeats }: Row): string {
  if (repeats === 0) return `${formatSilence(silenceMs)} of silence`;
  const repeatsText = `${repeats} more unsuccessful retries`;
  return silenceMs > 0 ? `${repeatsText} in ${formatSilence(silenceMs)}` : repeatsText;
}

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

function formatSilence(ms: number): string {
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  if (ms < 10 * MINUTE_MS) return `${(ms / 1_000).toFixed(1)} s`;
  if (ms < 10 * HOUR_MS) return `${Math.round(ms / MINUTE_MS)} min`;
  return `${Math.round(ms / HOUR_MS)} h`;
}

/** Returns attributes that outline text in the background colour, to hide lines behind it. */
export function textHalo({ background }: Palette): string {
  return ` paint-order="stroke" stroke="${background}" stroke-width="4" stroke-linejoin="round"`;
}

/** The height of the background rectangle behind text. */
const BACKDROP_HEIGHT_PX = 14;
const BACKDROP_PADDING_PX = 3;

function drawLabelLine(
  line: PlacedLine,
  placed: PlacedRow,
  layout: Layout,
  palette: Palette,
): string {
  const { text, whole, mood, icon, iconX, x, y } = line;
  const { lane } = placed;
  const fills = {
    plain: palette.ink,
    strong: palette.ink,
    trouble: palette.trouble,
    alarm: palette.trouble,
    quiet: palette.quiet,
  };
  const serverAttribute = ` data-lane="${escapeXml(lane.uid)}"`;
  const style = textStyleOf(line, layout.sizePx);
  const drawn = drawText(text, x, y, {
    ...style,
    fill: fills[mood],
    anchor: lane.side === 'left' ? 'end' : 'start',
    more: serverAttribute,
    title: whole,
  });
  // A background rectangle keeps arrows from crossing the text.
  const direction = lane.side === 'left' ? -1 : 1;
  const nearEdgeX = (icon === null ? x : iconX) - direction * BACKDROP_PADDING_PX;
  const farEdgeX = x + direction * (measureText(text, style) + BACKDROP_PADDING_PX);
  const position = `x="${px(Math.min(nearEdgeX, farEdgeX))}" y="${px(y - BACKDROP_HEIGHT_PX / 2)}"`;
  const size = `width="${px(Math.abs(farEdgeX - nearEdgeX))}" height="${BACKDROP_HEIGHT_PX}"`;
  const backdrop = `<rect ${position} ${size} fill="${palette.background}"/>`;
  const iconCentreX = iconX + (direction * (icon === null ? 0 : iconWidth(icon))) / 2;
  const iconSvg = icon === null ? '' : drawIcon(icon, iconCentreX, y, layout.diagram, palette);
  return `<g data-uid="${escapeXml(lane.uid)}">${backdrop}${iconSvg}</g>${drawn}`;
}

const STAR_PATH =
  'M0 -7L1.7 -2.3L6.7 -2.2L2.7 0.9L4.1 5.7L0 2.9L-4.1 5.7L-2.7 0.9L-6.7 -2.2L-1.7 -2.3Z';

/** Draws an icon centred on a point. */
export function drawIcon(
  icon: Icon,
  x: number,
  y: number,
  diagram: Diagram,
  palette: Palette,
): string {
  const transform = `transform="translate(${px(x)} ${px(y)})"`;
  const edge = `stroke="${palette.background}" stroke-width="1.5" paint-order="stroke"`;
  if (icon === 'star') return `<path d="${STAR_PATH}" fill="${palette.ink}" ${edge} ${transform}/>`;
  if (icon === 'tick') {
    const stroke = `fill="${palette.background}" stroke="${palette.ink}"`;
    return `<path d="${STAR_PATH}" ${stroke} ${transform}/>`;
  }
  const width = iconWidth(icon);
  const hue = hueOf(icon.owner, diagram, palette);
  const pale = palette.pale(hueIndexOf(icon.owner, diagram));
  const size = `x="${px(x - width / 2)}" y="${px(y - 7)}" width="${width}" height="14" rx="2.5"`;
  const options = { sizePx: 10, fill: palette.ink, isBold: true, anchor: 'middle' } as const;
  return (
    `<rect ${size} fill="${pale}" stroke="${hue}" stroke-width="1.5"/>` +
    drawText(String(icon.accepted), x, y, options)
  );
}
