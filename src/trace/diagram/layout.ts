/**
 * Computes the pixel positions of everything in a space-time diagram. A label stays within its lane
 * and row, and a row is as high as its label needs, so labels never overlap.
 *
 * With two or three servers, the first lane is *mirrored*: its labels are on the left, so the
 * second lane can be close to it. With more servers, all labels are on the right. The more lanes
 * there are, the narrower they get, and long labels are wrapped.
 *
 * A row's label consists of one or more *captions*, each of which starts a new line. In field names
 * such as `wordsFrom`, *words* means labels.
 */
import type { Uid } from '../../composable-paxos.ts';
import type { Caption, CaptionEmphasis, Icon } from './captions.ts';
import type { Arrow, Diagram, Row } from './diagram.ts';
import { fitLabel, formatLabel } from './text.ts';
import { measureText, type TextStyle } from './text-width.ts';

export interface Lane {
  readonly uid: Uid;
  readonly index: number;
  /** The position of the lane's vertical time line. */
  readonly x: number;
  /** The side of the lane that has the labels. */
  readonly side: 'left' | 'right';
  /** The x at which the lane's labels begin. */
  readonly wordsFrom: number;
  /** The x at which the lane's labels end. */
  readonly wordsTo: number;
}

/** One line of text of a label, with its position. */
export interface PlacedLine {
  readonly text: string;
  /** The full label if it had to be truncated, otherwise null. */
  readonly whole: string | null;
  readonly mood: CaptionEmphasis;
  readonly icon: Icon | null;
  /** `iconX` and `x` locate the icon and the text, each by its edge that faces the lane. */
  readonly iconX: number;
  readonly x: number;
  /** The vertical centre of the line. */
  readonly y: number;
}

/** A row and its position. */
export interface PlacedRow {
  readonly row: Row;
  readonly lane: Lane;
  readonly top: number;
  readonly bottom: number;
  /** The y at which arrows leave and arrive. */
  readonly y: number;
  readonly lines: readonly PlacedLine[];
  /** The y of the zigzag line above the row, which marks a pause or omitted rows; null if none. */
  readonly foldY: number | null;
  /** The text in the time column, or null if it would repeat the previous one. */
  readonly time: string | null;
}

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface PlacedArrow {
  readonly arrow: Arrow;
  readonly x1: number;
  readonly y1: number;
  readonly x2: number;
  readonly y2: number;
  /** The points where the arrow bends around a label. Empty for a straight arrow. */
  readonly bends: readonly Point[];
  /** Whether only the start or only the end of the arrow is drawn. */
  readonly isStub: boolean;
  /** Whether the message arrived and its arrival is in the picture. */
  readonly arrives: boolean;
}

export interface Layout {
  readonly diagram: Diagram;
  readonly width: number;
  readonly lanes: readonly Lane[];
  /** The position of the clients' line, or null if the run has no clients. */
  readonly clientX: number | null;
  /** The right edge of the labels of client requests. */
  readonly clientWordsTo: number;
  /** The right edge of the time column. */
  readonly timesTo: number;
  /** The font size. */
  readonly sizePx: number;
  readonly rows: readonly PlacedRow[];
  readonly arrows: readonly PlacedArrow[];
  /** The height of the rows, without the legend, overview and lane headings. */
  readonly height: number;
  /** Returns the y of a row. A row outside the drawn range maps to the top or bottom edge. */
  yOf(rowNumber: number): number;
}

/** The range of row numbers to draw, inclusive. */
export interface RowRange {
  readonly from: number;
  readonly to: number;
}

/** The label width of a lane, indexed by the number of servers. */
const LABEL_WIDTHS_PX = [0, 420, 290, 208, 184, 164, 146, 132, 124, 118];
const MIN_TIME_COLUMN_PX = 50;
/** Distances from the time column: to the clients' line, and to the end of the clients' area. */
const CLIENT_LINE_PX = 34;
const CLIENT_AREA_PX = 118;
/** The gaps between a lane and its labels, and between the labels and the next lane. */
const LABEL_GAP_PX = 19;
const GUTTER_PX = 36;
/** The distance from a mirrored lane to the next lane. */
const MIRRORED_LANE_GAP_PX = 124;
const MARGIN_PX = 16;
const MIN_WIDTH_PX = 760;
/** The default width limit. Lanes are narrowed if they do not fit. */
const MAX_WIDTH_PX = 1_400;
/** The spacing that is used if the default spacing does not fit. */
const NARROW_SPACING = { clientsPx: 54, mirroredLaneGapPx: 72, gutterPx: 24, minLabelPx: 76 };

// Heights. An empty row is one without a label.
const TOP_PX = 8;
const BOTTOM_PX = 10;
const ROW_PX = 21;
const EMPTY_ROW_PX = 13;
const LINE_PX = 15;
const REQUEST_LABEL_PX = 18;
const ZIGZAG_ROW_PX = 26;

/** Distances from a lane: to the tip of an arrow, and to the cross that marks a lost message. */
const TIP_PX = 8;
const LOST_CROSS_PX = 24;
/** The width of a stub: an arrow of which only the start or only the end is drawn. */
const STUB_PX = 46;
/** The distance from an arrow's last bend to its tip. */
const BEND_PX = 12;
/** How far above the bottom of its row an arrow starts, if it must pass under a label. */
const ARROW_START_INSET_PX = 2;
/** How far below the top of its row an arrow runs, if it must pass over a label. */
const BEND_TOP_INSET_PX = 1;
/** The clearance between a label and an arrow that bends around it. */
const CLEARANCE_PX = 6;
/** The distance from the clients' line to the arrowhead of a reply. */
const REPLY_TIP_PX = 4;

const ICON_GAP_PX = 4;
/** A tooltip truncates a value after this many columns. */
const TOOLTIP_VALUE_COLUMNS = 1_000;

/**
 * Lays out the rows in `rowRange`. Labels are wrapped to fit the width `availablePx` if possible.
 */
export function layOut(
  diagram: Diagram,
  rowRange: RowRange,
  availablePx: number | null = null,
): Layout {
  const { uids, hasClients } = diagram;
  const timesTo = timeColumnRight(diagram);
  const clientX = hasClients ? timesTo + CLIENT_LINE_PX : null;
  const lanes = placeLanes(uids, hasClients, timesTo, availablePx ?? MAX_WIDTH_PX);
  // A client's request is labelled above its row, so the text can extend to the first lane.
  const clientWordsTo = (lanes[0]?.x ?? timesTo + CLIENT_AREA_PX) - LABEL_GAP_PX;
  const sizePx = uids.length > 5 ? 11 : 12;
  const right = Math.max(...lanes.map((lane) => Math.max(lane.x, lane.wordsTo)), 0);
  const rows = placeRows(diagram, rowRange, lanes, sizePx);
  const last = rows.at(-1);
  const height = (last?.bottom ?? TOP_PX) + BOTTOM_PX;
  const byNumber = new Map(rows.map((placed) => [placed.row.number, placed]));
  const yOf = (rowNumber: number) => {
    if (rowNumber < rowRange.from) return 0;
    return byNumber.get(rowNumber)?.y ?? height;
  };
  const arrows = diagram.arrows.flatMap((arrow) =>
    placeArrow(arrow, lanes, clientX ?? 0, byNumber, rowRange, sizePx),
  );
  return {
    diagram,
    width: Math.max(right + MARGIN_PX, availablePx ?? MIN_WIDTH_PX),
    lanes,
    clientX,
    clientWordsTo,
    timesTo,
    sizePx,
    rows,
    arrows,
    height,
    yOf,
  };
}

/** Returns the right edge of the time column, which widens for long timestamps. */
function timeColumnRight(diagram: Diagram): number {
  const { startMs, endMs } = diagram;
  const texts = [formatRunTime(diagram, endMs), formatTimeOfDay(startMs)];
  const widths = texts.map((text) => measureText(text, { sizePx: 10.5, isBold: false }));
  return Math.max(MIN_TIME_COLUMN_PX, Math.ceil(Math.max(...widths)) + 10);
}

/** Timestamps below this (September 2001) are simulated time, not wall-clock time. */
const MIN_WALL_CLOCK_MS = 1_000_000_000_000;

/** Formats a timestamp as a UTC time of day. Returns '' for simulated time. */
export function formatTimeOfDay(ms: number): string {
  return ms < MIN_WALL_CLOCK_MS ? '' : new Date(ms).toISOString().slice(11, 23);
}

/** The run length from which times are shown in hours, minutes and seconds. */
export const LONG_RUN_MS = 1_000_000;

/** Returns the heading of the time column. */
export function timeColumnHeading({ endMs }: Diagram): string {
  return endMs < LONG_RUN_MS ? 'ms' : 'time';
}

/** Formats a time in milliseconds, or in a long run as `1:02:03.004`. */
export function formatRunTime({ endMs }: Pick<Diagram, 'endMs'>, ms: number): string {
  const roundedMs = Math.round(ms);
  if (endMs < LONG_RUN_MS) return String(roundedMs);
  const seconds = Math.floor(roundedMs / 1_000);
  const twoDigits = (part: number) => String(part).padStart(2, '0');
  const clock = `${twoDigits(Math.floor(seconds / 60) % 60)}:${twoDigits(seconds % 60)}`;
  const hours = Math.floor(seconds / 3_600);
  return `${hours}:${clock}.${String(roundedMs % 1_000).padStart(3, '0')}`;
}

function placeLanes(
  uids: readonly Uid[],
  hasClients: boolean,
  timesTo: number,
  availablePx: number,
): Lane[] {
  const fullLabelPx = LABEL_WIDTHS_PX[uids.length] ?? LABEL_WIDTHS_PX.at(-1) ?? 0;
  const gaps = {
    left: timesTo + (hasClients ? CLIENT_AREA_PX : 0),
    mirroredLaneGapPx: MIRRORED_LANE_GAP_PX,
    gutterPx: GUTTER_PX,
    labelPx: fullLabelPx,
  };
  const lanes = placeLanesWithGaps(uids, gaps);
  if (totalWidthOf(lanes) <= availablePx) return lanes;

  const { clientsPx, mirroredLaneGapPx, gutterPx, minLabelPx } = NARROW_SPACING;
  const narrow = {
    left: timesTo + (hasClients ? clientsPx : 0),
    mirroredLaneGapPx,
    gutterPx,
    labelPx: 0,
  };
  const withoutLabelsPx = totalWidthOf(placeLanesWithGaps(uids, narrow));
  const labelPx = Math.min(
    fullLabelPx,
    Math.max(minLabelPx, (availablePx - withoutLabelsPx) / uids.length),
  );
  return placeLanesWithGaps(uids, { ...narrow, labelPx });
}

/** Returns the width of a picture with these lanes, including the right margin. */
function totalWidthOf(lanes: readonly Lane[]): number {
  return (lanes.at(-1)?.wordsTo ?? 0) + MARGIN_PX;
}

interface Gaps {
  /** The right edge of the time column and the clients' area. */
  readonly left: number;
  readonly mirroredLaneGapPx: number;
  readonly gutterPx: number;
  /** The label width of a lane. */
  readonly labelPx: number;
}

function placeLanesWithGaps(
  uids: readonly Uid[],
  { left, mirroredLaneGapPx, gutterPx, labelPx }: Gaps,
): Lane[] {
  const isMirrored = uids.length === 2 || uids.length === 3;
  const lanes: Lane[] = [];
  let x = left + (isMirrored ? MARGIN_PX + labelPx + LABEL_GAP_PX : gutterPx);
  for (const [index, uid] of uids.entries()) {
    if (isMirrored && index === 0) {
      const wordsTo = x - LABEL_GAP_PX;
      lanes.push({ uid, index, x, side: 'left', wordsFrom: wordsTo - labelPx, wordsTo });
      x += mirroredLaneGapPx;
      continue;
    }
    const wordsFrom = x + LABEL_GAP_PX;
    lanes.push({ uid, index, x, side: 'right', wordsFrom, wordsTo: wordsFrom + labelPx });
    x = wordsFrom + labelPx + gutterPx;
  }
  return lanes;
}

function placeRows(
  diagram: Diagram,
  rowRange: RowRange,
  lanes: readonly Lane[],
  sizePx: number,
): PlacedRow[] {
  const placed: PlacedRow[] = [];
  let top = TOP_PX;
  let previousTime = '';
  for (const row of diagram.rows.slice(rowRange.from - 1, rowRange.to)) {
    const lane = lanes.find(({ uid }) => uid === row.uid);
    if (lane === undefined) continue;
    let foldY: number | null = null;
    const followsPauseOrOmittedRows = row.silenceMs > 0 || row.repeats > 0;
    if (followsPauseOrOmittedRows && placed.length > 0) {
      foldY = top + ZIGZAG_ROW_PX / 2;
      top += ZIGZAG_ROW_PX;
    }
    const hasLabel = row.phrases.length > 0;
    const halfHeightPx = (hasLabel ? ROW_PX : EMPTY_ROW_PX) / 2;
    const y = top + (row.asked === null ? 0 : REQUEST_LABEL_PX) + halfHeightPx;
    const lines = placeLines(row.phrases, lane, y, sizePx);
    const bottom = y + halfHeightPx + LINE_PX * Math.max(0, lines.length - 1);
    const time = hasLabel ? formatRunTime(diagram, row.atMs) : previousTime;
    placed.push({
      row,
      lane,
      top,
      bottom,
      y,
      lines,
      foldY,
      time: time === previousTime ? null : time,
    });
    previousTime = time;
    top = bottom;
  }
  return placed;
}

function placeLines(
  captions: readonly Caption[],
  lane: Lane,
  y: number,
  sizePx: number,
): PlacedLine[] {
  const lines: PlacedLine[] = [];
  for (const { icon, words, mood } of captions) {
    const style = { sizePx, isBold: isBold(mood) };
    const availablePx = lane.wordsTo - lane.wordsFrom;
    const iconPx = icon === null ? 0 : iconWidth(icon) + ICON_GAP_PX;
    const fitted = fitLabel(words, availablePx - iconPx, style);
    const fullText = formatLabel(words, TOOLTIP_VALUE_COLUMNS);
    const isComplete = fitted.join(' ') === fullText;
    const direction = lane.side === 'left' ? -1 : 1;
    const edge = lane.side === 'left' ? lane.wordsTo : lane.wordsFrom;
    for (const [index, text] of fitted.entries()) {
      lines.push({
        text,
        whole: isComplete ? null : fullText,
        mood,
        icon: index === 0 ? icon : null,
        iconX: edge,
        x: edge + direction * iconPx,
        y: y + LINE_PX * lines.length,
      });
    }
  }
  return lines;
}

/** Returns the font style of a line. */
export function textStyleOf({ mood }: PlacedLine, sizePx: number): TextStyle {
  return { sizePx, isBold: isBold(mood) };
}

export function isBold(mood: CaptionEmphasis): boolean {
  return mood === 'strong' || mood === 'alarm';
}

const INSTANCE_ICON_STYLE: TextStyle = { sizePx: 10, isBold: true };

/** Returns the width of an icon: a star, or a square with an instance number. */
export function iconWidth(icon: Icon): number {
  if (icon === 'star' || icon === 'tick') return 14;
  return Math.max(14, Math.ceil(measureText(String(icon.accepted), INSTANCE_ICON_STYLE)) + 6);
}

/** Whether the row has a label on this side of its lane: 1 is right, -1 is left. */
function hasLabelOnSide({ lines, lane }: PlacedRow, side: number): boolean {
  return lines.length > 0 && lane.side === (side > 0 ? 'right' : 'left');
}

/** Returns the y where an arrow starts: below the row's label if the label is in the way. */
function arrowStartY(row: PlacedRow, direction: number): number {
  return hasLabelOnSide(row, direction) ? row.bottom - ARROW_START_INSET_PX : row.y;
}

/** Returns the bends that route an arriving arrow over the row's label, if that is in the way. */
function bendsAroundLabel(row: PlacedRow, direction: number, sizePx: number): readonly Point[] {
  if (!hasLabelOnSide(row, -direction)) return [];
  const { lane, lines, top } = row;
  const near = lane.x - direction * (TIP_PX + BEND_PX);
  const lengths = lines.map((line) => {
    return Math.abs(line.x - lane.x) + measureText(line.text, textStyleOf(line, sizePx));
  });
  const far = lane.x - direction * (Math.max(...lengths) + CLEARANCE_PX);
  return [far, near].map((x) => ({ x, y: top + BEND_TOP_INSET_PX }));
}

function placeArrow(
  arrow: Arrow,
  lanes: readonly Lane[],
  clientX: number,
  rows: ReadonlyMap<number, PlacedRow>,
  rowRange: RowRange,
  sizePx: number,
): PlacedArrow[] {
  const to = lanes.find(({ uid }) => uid === arrow.to);
  const from = lanes.find(({ uid }) => uid === arrow.from);
  const start = rows.get(arrow.fromRow);
  const end = rows.get(arrow.toRow);
  if (arrow.to === null) {
    if (from === undefined || start === undefined) return [];
    const y = start.bottom - 1;
    const endpoints = { x1: from.x - TIP_PX + 1, y1: y, x2: clientX + REPLY_TIP_PX, y2: y };
    return [{ arrow, ...endpoints, bends: [], isStub: false, arrives: true }];
  }
  if (to === undefined) return [];
  if (arrow.from === null) {
    if (end === undefined) return [];
    const y1 = end.y - REQUEST_LABEL_PX + 6;
    const endpoints = { x1: clientX, y1, x2: to.x - TIP_PX, y2: end.y };
    const bends = to.side === 'left' ? [{ x: endpoints.x2 - BEND_PX, y: y1 }] : [];
    return [{ arrow, ...endpoints, bends, isStub: false, arrives: true }];
  }
  if (from === undefined) return [];

  // From here on, the arrow connects two servers.
  const direction = Math.sign(to.x - from.x);
  const x1 = from.x + direction * (TIP_PX - 1);
  const startY = start === undefined ? 0 : arrowStartY(start, direction);
  const isSendTraced = arrow.end !== 'cut';
  // If the arrival is unknown or below the drawn range, draw only a stub at the sender.
  if (arrow.end === 'unknown' || (isSendTraced && arrow.toRow > rowRange.to)) {
    if (start === undefined) return [];
    const endpoints = { x1, y1: startY, x2: x1 + direction * STUB_PX, y2: startY + EMPTY_ROW_PX };
    return [{ arrow, ...endpoints, bends: [], isStub: true, arrives: false }];
  }
  if (end === undefined) return [];
  const isLost = arrow.end === 'lost';
  const x2 = to.x - direction * (isLost ? LOST_CROSS_PX : TIP_PX);
  const y2 = isLost ? end.bottom : end.y;
  if (isSendTraced && start !== undefined) {
    const bends = isLost ? [] : bendsAroundLabel(end, direction, sizePx);
    const endpoints = { x1, y1: Math.min(startY, bends[0]?.y ?? y2), x2, y2 };
    return [{ arrow, ...endpoints, bends, isStub: false, arrives: !isLost }];
  }
  // The send is not traced or is above the drawn range, so draw only a stub at the receiver.
  if (isLost) return [];
  const [, bend] = bendsAroundLabel(end, direction, sizePx);
  const endpoints = { x1: x2 - direction * STUB_PX, y1: bend?.y ?? y2 - EMPTY_ROW_PX, x2, y2 };
  return [
    { arrow, ...endpoints, bends: bend === undefined ? [] : [bend], isStub: true, arrives: true },
  ];
}
