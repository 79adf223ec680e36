/**
 * The geometry of the stage, in pixels. Each server is drawn as a card, and the cards lie on an
 * ellipse. The label of a message goes beside the line that connects its sender and its receiver,
 * where it covers nothing else.
 */
import type { Uid } from '../../../composable-paxos.ts';

export interface Point {
  readonly x: number;
  readonly y: number;
}

/** A rectangle. `x` and `y` are its centre. */
export interface Box extends Point, Size {}

export interface Size {
  readonly width: number;
  readonly height: number;
}

const MARGIN_PX = 8;
/**
 * A label's ideal position: this fraction along its connection, and `LABEL_OFFSET_PX` to the side.
 */
const LABEL_POSITION_FRACTION = 0.55;
const LABEL_OFFSET_PX = 16;
/** The minimum gap between two boxes. */
const GAP_PX = 3;
/** The minimum distance from the edge of the stage. */
const EDGE_PX = 4;
/** The spacing of the grid of candidate positions. */
const GRID_PX = 6;

/** A stage below this height gets a compact layout, as on a phone in landscape orientation. */
const COMPACT_HEIGHT_PX = 320;

/** The size class of a card, which decides how much it shows. */
export type CardSizeClass = 'wide' | 'large' | 'medium' | 'small' | 'narrow';

/** The width of a card: a fraction of the stage's width, up to a maximum. */
const CARD_WIDTHS = {
  large: { maxPx: 178, fraction: 0.4 },
  medium: { maxPx: 150, fraction: 0.3 },
  small: { maxPx: 124, fraction: 0.215 },
};
/** A card that is narrower than this gets a smaller size class. */
const MIN_CARD_WIDTH_PX = { large: 165, medium: 128, small: 104 };
const CARD_HEIGHT_PX = { large: 132, medium: 114, compact: 98, small: 82 };
/** The maximum height of a small card, as a fraction of the stage's height. */
const SMALL_CARD_HEIGHT_FRACTION = { upToSevenServers: 0.18, moreServers: 0.165 };

/** Returns the size and the size class of the cards, given the size of the stage. */
export function cardSize(
  serverCount: number,
  { width, height }: Size,
): Size & { readonly sizeClass: CardSizeClass } {
  const widthOf = ({ maxPx, fraction }: typeof CARD_WIDTHS.large) =>
    Math.min(maxPx, Math.floor(fraction * width));
  const large = widthOf(CARD_WIDTHS.large);
  const medium = widthOf(CARD_WIDTHS.medium);
  // On a short stage, smaller cards leave room for the messages.
  if (serverCount <= 3 && height < COMPACT_HEIGHT_PX) {
    return { width: medium, height: CARD_HEIGHT_PX.compact, sizeClass: 'medium' };
  }
  if (serverCount <= 3 && large >= MIN_CARD_WIDTH_PX.large) {
    return { width: large, height: CARD_HEIGHT_PX.large, sizeClass: 'large' };
  }
  if (serverCount <= 3) return { width: large, height: CARD_HEIGHT_PX.medium, sizeClass: 'medium' };
  if (serverCount <= 5 && medium >= MIN_CARD_WIDTH_PX.medium) {
    return { width: medium, height: CARD_HEIGHT_PX.medium, sizeClass: 'medium' };
  }
  const small = serverCount <= 5 ? medium : widthOf(CARD_WIDTHS.small);
  const sizeClass = small >= MIN_CARD_WIDTH_PX.small ? 'small' : 'narrow';
  const { upToSevenServers, moreServers } = SMALL_CARD_HEIGHT_FRACTION;
  const maxHeight = Math.floor((serverCount <= 7 ? upToSevenServers : moreServers) * height);
  return { width: small, height: Math.min(CARD_HEIGHT_PX.small, maxHeight), sizeClass };
}

/** Returns the centre of each card: the first at the top, the others clockwise. */
export function placeCards(uids: readonly Uid[], stage: Size, card: Size): ReadonlyMap<Uid, Point> {
  // The radii of the ellipse.
  const rx = (stage.width - card.width) / 2;
  const ry = (stage.height - card.height) / 2;
  const centres = uids.map((uid, index) => {
    const angle = (2 * Math.PI * index) / uids.length - Math.PI / 2;
    const x = stage.width / 2 + (uids.length === 1 ? 0 : (rx - MARGIN_PX) * Math.cos(angle));
    const y = stage.height / 2 + (uids.length === 1 ? 0 : (ry - MARGIN_PX) * Math.sin(angle));
    return [uid, { x, y }] as const;
  });
  return new Map(stretchVertically(centres, stage, card));
}

/** Stretches the positions vertically, so that the lowest cards reach the bottom of the stage. */
function stretchVertically(
  centres: readonly (readonly [Uid, Point])[],
  stage: Size,
  card: Size,
): readonly (readonly [Uid, Point])[] {
  const bottom = Math.max(...centres.map(([, { y }]) => y));
  const targetBottom = stage.height - card.height / 2 - MARGIN_PX;
  const top = Math.min(...centres.map(([, { y }]) => y));
  if (centres.length < 2 || bottom <= top) return centres;
  const scale = (targetBottom - top) / (bottom - top);
  return centres.map(([uid, { x, y }]) => [uid, { x, y: top + (y - top) * scale }]);
}

/** A label of a given size that belongs beside the connection between two servers. */
export interface ConnectionLabel extends Size {
  readonly from: Uid;
  readonly to: Uid;
}

/**
 * Returns the position nearest to the label's connection that overlaps nothing in `occupied`, or
 * null if there is no room.
 */
export function placeBeside(
  label: ConnectionLabel,
  cards: ReadonlyMap<Uid, Point>,
  occupied: readonly Box[],
  stage: Size,
): Box | null {
  const connection = connectionFor(label, cards, stage);
  const { width, height } = label;
  let best: Box | null = null;
  let bestCost = Number.POSITIVE_INFINITY;
  const right = stage.width - width / 2 - EDGE_PX;
  const bottom = stage.height - height / 2 - EDGE_PX;
  for (let x = width / 2 + EDGE_PX; x <= right; x += GRID_PX) {
    for (let y = height / 2 + EDGE_PX; y <= bottom; y += GRID_PX) {
      const box = { x, y, width, height };
      const anchorDistance = distance(box, connection.anchor);
      if (anchorDistance >= bestCost) continue;
      const cost = anchorDistance + distanceFromLine(box, connection);
      if (cost >= bestCost || occupied.some((other) => isTooNear(box, other))) continue;
      best = box;
      bestCost = cost;
    }
  }
  return best;
}

/**
 * Positions a menu beside `anchor`, on the side where it covers the least card area. On a tie, the
 * menu goes below.
 */
export function placeMenu(menu: Size, anchor: Box, cards: readonly Box[], stage: Size): Box {
  const offsetX = (anchor.width + menu.width) / 2 + MARGIN_PX;
  const offsetY = (anchor.height + menu.height) / 2 + MARGIN_PX;
  const sides = [
    { x: anchor.x, y: anchor.y + offsetY },
    { x: anchor.x, y: anchor.y - offsetY },
    { x: anchor.x + offsetX, y: anchor.y },
    { x: anchor.x - offsetX, y: anchor.y },
  ];
  const boxes = sides.map(({ x, y }) => ({
    x: clampCentre(x, menu.width, stage.width),
    y: clampCentre(y, menu.height, stage.height),
    ...menu,
  }));
  const coveredArea = (box: Box) =>
    [anchor, ...cards].reduce((sum, other) => sum + overlapArea(box, other), 0);
  return boxes.reduce((best, box) => (coveredArea(box) < coveredArea(best) ? box : best));
}

/**
 * Moves the centre of a span so that the span fits into `availableLength`. A span that is too long
 * to fit starts at the left or top edge.
 */
function clampCentre(middle: number, length: number, availableLength: number): number {
  return Math.max(length / 2 + EDGE_PX, Math.min(availableLength - length / 2 - EDGE_PX, middle));
}

/** Returns the area in which two boxes overlap. */
function overlapArea(a: Box, b: Box): number {
  const x = (a.width + b.width) / 2 - Math.abs(a.x - b.x);
  const y = (a.height + b.height) / 2 - Math.abs(a.y - b.y);
  return Math.max(0, Math.min(x, a.width, b.width)) * Math.max(0, Math.min(y, a.height, b.height));
}

interface Connection {
  readonly from: Point;
  readonly to: Point;
  /** The ideal position of a label: close beside the line. */
  readonly anchor: Point;
}

/**
 * Returns the line that a label belongs to. A client has no card, so its end of the line is the
 * centre of the stage.
 */
function connectionFor(
  { from, to }: ConnectionLabel,
  cards: ReadonlyMap<Uid, Point>,
  stage: Size,
): Connection {
  const centre = { x: stage.width / 2, y: stage.height / 2 };
  const a = cards.get(from) ?? centre;
  const b = cards.get(to) ?? centre;
  const length = Math.hypot(b.x - a.x, b.y - a.y) || 1;
  // The unit vector at a right angle to the connection.
  const nx = -(b.y - a.y) / length;
  const ny = (b.x - a.x) / length;
  // Offset towards the receiver and to one side, so that the two directions do not collide.
  const x = a.x + LABEL_POSITION_FRACTION * (b.x - a.x);
  const y = a.y + LABEL_POSITION_FRACTION * (b.y - a.y);
  return { from: a, to: b, anchor: { x: x + LABEL_OFFSET_PX * nx, y: y + LABEL_OFFSET_PX * ny } };
}

/**
 * Returns the distance. Avoids the slow `Math.hypot`, because a layout makes thousands of calls.
 */
function distance(a: Point, b: Point): number {
  return Math.sqrt((a.x - b.x) ** 2 + (a.y - b.y) ** 2);
}

function distanceFromLine(point: Point, { from, to }: Connection): number {
  const squared = distance(from, to) ** 2 || 1;
  const along =
    ((point.x - from.x) * (to.x - from.x) + (point.y - from.y) * (to.y - from.y)) / squared;
  const fraction = Math.max(0, Math.min(1, along));
  const nearestPoint = {
    x: from.x + fraction * (to.x - from.x),
    y: from.y + fraction * (to.y - from.y),
  };
  return distance(point, nearestPoint);
}

/** Returns true if two boxes overlap or are less than `GAP_PX` apart. */
function isTooNear(a: Box, b: Box): boolean {
  return (
    Math.abs(a.x - b.x) < (a.width + b.width) / 2 + GAP_PX &&
    Math.abs(a.y - b.y) < (a.height + b.height) / 2 + GAP_PX
  );
}
