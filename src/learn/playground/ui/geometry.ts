/**
 * The geometry of the stage, in pixels. The label of a message goes beside the line that connects
 * its sender and its receiver, where it covers nothing else.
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

/**
 * A label's ideal position: this fraction along its connection, and `LABEL_OFFSET_PX` to the side.
 */
const LABEL_POSITION_FRACTION = 0.55;
const LABEL_OFFSET_PX = 16;
/** The minimum gap between two boxes. */
const GAP_PX = 2;
/** The minimum distance from the edge of the stage. */
const EDGE_PX = 4;
/** The spacing of the grid of candidate positions. */
const GRID_PX = 6;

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
      const cost = anchorDistance + distanceFromLine(box, connection.from, connection.to);
      if (cost >= bestCost || occupied.some((other) => isTooNear(box, other))) continue;
      best = box;
      bestCost = cost;
    }
  }
  return best;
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

/** Returns the distance from a point to the line segment between two others. */
export function distanceFromLine(point: Point, from: Point, to: Point): number {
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
