/**
 * Lays out a scene on the stage. The `Density` selects how messages are drawn. A *cut* is a
 * direction of a connection in which no message gets through.
 */
import type { Uid } from '../../../composable-paxos.ts';
import {
  type Box,
  type CardSizeClass,
  cardSize,
  type Point,
  placeBeside,
  placeCards,
  type Size,
} from '../ui/geometry.ts';
import { layOutMessageStacks, type MessageStack, type StackLayout } from './message-stacks.ts';
import type { Scene, SceneMessage } from './scene.ts';

/**
 * How much a layout shows. The simplified layout, `calm`, has large cards. It shows the text of
 * only one message, the next to arrive, and draws the others as small markers. The `full` layout
 * shows every message, so that the user can select any of them.
 */
export type Density = 'calm' | 'full';

/** In the simplified layout: the largest area that holds all cards, and the margins around it. */
const MAX_AREA: Size = { width: 700, height: 590 };
const BOTTOM_MARGIN_PX = 12;
const TOP_MARGIN_PX = 14;
/** The left and right margins together. */
const SIDE_MARGINS_PX = { small: 16, large: 32 };

interface Sizes {
  readonly sizeClass: CardSizeClass;
  readonly card: Size;
  readonly nextMessage: Size;
}

const WIDE_SIZES: Sizes = {
  sizeClass: 'wide',
  card: { width: 228, height: 152 },
  nextMessage: { width: 206, height: 56 },
};
/** The next message fits beside wide cards in this width, or between them in this height. */
const ROOM_FOR_WIDE: Size = { width: 660, height: 420 };
/** The gap around a message between two cards. */
const GAP_PX = 8;
const SMALL_STAGE_WIDTH_PX = 520;
const SMALL_STAGE_HEIGHT_PX = 340;
/** Sizes for a small stage, in pixels. A card takes at most `widthFraction` of the width. */
const NARROW_SIZES = {
  card: { width: 168, height: 98 },
  widthFraction: 0.47,
  minHeightInTwoRows: 54,
  heightInOneRow: 66,
  nextMessage: { width: 178, height: 46 },
};
/** The gap between the smallest cards. */
const COMPACT_GAP_PX = 2;
/** How far the label of a cut connection is moved outwards. */
const CUT_LABEL_OFFSET_PX = 30;
const MARKER_SIZE_PX = 11;
/** The distance between the candidate positions of a marker along its connection. */
const MARKER_SEARCH_STEP_PX = 4;
/** The distance from the sender's centre to the first candidate position of a marker. */
const MARKER_START_PX = 15;
/** The distance of a marker from its connection's line. */
const MARKER_OFFSET_PX = 8;

/** The marker for a message in flight, with its direction as an angle. */
export interface MessageMarker extends Point {
  readonly message: SceneMessage;
  readonly degrees: number;
}

/** The positions of everything on the stage. */
export interface SceneLayout {
  readonly cards: ReadonlyMap<Uid, Box>;
  /** The size class of the cards. */
  readonly sizeClass: CardSizeClass;
  /**
   * In the simplified layout: the box of the message that arrives next, or null if there is none.
   */
  readonly nextMessage: (Box & { readonly message: SceneMessage }) | null;
  /** In the simplified layout: the markers of all other messages. */
  readonly markers: readonly MessageMarker[];
  /** In the full layout: every message, in one stack per sender and receiver. */
  readonly stacks: readonly MessageStack[];
  /** Whether the messages in the stacks omit their payloads. */
  readonly isBrief: boolean;
  /** The messages whose stacks did not fit, and the position of their counter, or null. */
  readonly overflow: StackLayout['overflow'];
  /** The positions of the labels on cut connections, keyed by the two uids in sorted order. */
  readonly cuts: ReadonlyMap<string, Point>;
}

/** The height of the legend below the cards. */
const LEGEND_PX = { calm: 46, full: 24 };
/** The height of the banner that reports a violation, above the cards. */
const VIOLATION_BANNER_PX = 52;
/** The height of the strip of chosen values, at the top of the stage. */
const STRIP_PX = { large: 60, small: 40, short: 30 };
/** A stage below this height gets the shortest strip. */
const SHORT_STAGE_HEIGHT_PX = 340;

/** The area for the scene: the stage without the strip, the violation banner and the legend. */
export interface SceneArea extends Size {
  readonly top: number;
  /** Whether the violation banner is below the scene, in place of the legend. */
  readonly isBelow: boolean;
  /** The height of the strip of chosen values. */
  readonly stripHeight: number;
}

/**
 * Returns the area left for the scene. A phone has no room for both a legend and a banner.
 * `legendHeight` matters if the legend has more lines than usual.
 */
export function sceneArea(
  { alarm }: Pick<Scene, 'alarm'>,
  stage: Size,
  density: Density,
  legendHeight = 0,
): SceneArea {
  const bannerReplacesLegend = alarm !== null && isSmall(stage);
  const stripHeight = stripHeightOf(stage, density);
  const top = stripHeight + (alarm === null || bannerReplacesLegend ? 0 : VIOLATION_BANNER_PX);
  // A banner at the bottom gets the height of the taller legend.
  const bottom = bannerReplacesLegend ? LEGEND_PX.calm : Math.max(LEGEND_PX[density], legendHeight);
  return {
    width: stage.width,
    height: stage.height - top - bottom,
    top,
    isBelow: bannerReplacesLegend,
    stripHeight,
  };
}

function stripHeightOf(stage: Size, density: Density): number {
  if (stage.height < SHORT_STAGE_HEIGHT_PX) return STRIP_PX.short;
  return isSmall(stage) || density === 'full' ? STRIP_PX.small : STRIP_PX.large;
}

/** Whether the stage is as small as on a phone. */
export function isSmall({ width, height }: Size): boolean {
  return width < SMALL_STAGE_WIDTH_PX || height < SMALL_STAGE_HEIGHT_PX;
}

export function layOutScene(scene: Scene, stage: Size, density: Density): SceneLayout {
  return density === 'calm' ? layOutSimplified(scene, stage) : layOutFull(scene, stage);
}

function layOutFull({ servers, messages, cuts }: Scene, stage: Size): SceneLayout {
  const uids = servers.map(({ uid }) => uid);
  const { sizeClass, ...size } = cardSize(uids.length, stage);
  const centres = placeCards(uids, stage, size);
  const cards = new Map([...centres].map(([uid, at]) => [uid, { ...at, ...size }]));
  return {
    cards,
    sizeClass,
    nextMessage: null,
    markers: [],
    ...layOutMessageStacks(messages, cuts, centres, size, stage),
  };
}

function layOutSimplified(scene: Scene, stage: Size): SceneLayout {
  const { servers, messages, next, cuts } = scene;
  const isCramped = stage.width < ROOM_FOR_WIDE.width && stage.height < ROOM_FOR_WIDE.height;
  const isNarrow = isSmall(stage) || isCramped;
  const area = {
    width: Math.min(
      MAX_AREA.width,
      stage.width - (isNarrow ? SIDE_MARGINS_PX.small : SIDE_MARGINS_PX.large),
    ),
    height: Math.min(
      MAX_AREA.height,
      stage.height - BOTTOM_MARGIN_PX - (isNarrow ? 0 : TOP_MARGIN_PX),
    ),
  };
  const sizes = isNarrow ? narrowSizes(area) : WIDE_SIZES;
  const { sizeClass, card } = sizes;
  const left = (stage.width - area.width) / 2;
  const top = (stage.height - BOTTOM_MARGIN_PX - area.height + (isNarrow ? 0 : TOP_MARGIN_PX)) / 2;
  const uids = servers.map(({ uid }) => uid);
  const centres = stretchHorizontally([...placeCards(uids, area, card)], area.width - card.width);
  const cards = new Map(
    centres.map(([uid, { x, y }]) => [uid, { x: x + left, y: y + top, ...card }] as const),
  );
  const nextMessage = messages.find(({ name }) => name === next);
  const nextMessageBox =
    nextMessage === undefined
      ? null
      : placeNextMessage(nextMessage, cards, sizes.nextMessage, stage);
  const occupied: Box[] = [...cards.values(), ...(nextMessageBox === null ? [] : [nextMessageBox])];
  const markers: MessageMarker[] = [];
  for (const message of messages) {
    if (message === nextMessage) continue;
    const marker = placeMarker(message, cards, [...occupied, ...markers.map(boxOfMarker)]);
    if (marker !== null) markers.push(marker);
  }
  const noStacks = { stacks: [], isBrief: false, overflow: null };
  return {
    cards,
    sizeClass,
    nextMessage: nextMessageBox,
    markers,
    ...noStacks,
    cuts: placeCutLabels(cuts, cards, nextMessageBox, stage),
  };
}

/**
 * Chooses the sizes for a small stage. If three cards do not fit side by side, the message goes
 * between the upper and the lower cards. If the stage is too short for that, smaller cards go side
 * by side, with the message below them.
 */
function narrowSizes({ width, height }: Size): Sizes {
  const { nextMessage, widthFraction, minHeightInTwoRows } = NARROW_SIZES;
  const card = {
    ...NARROW_SIZES.card,
    width: Math.min(NARROW_SIZES.card.width, Math.floor(widthFraction * width)),
  };
  const fitsSideBySide = 3 * card.width <= width && card.height + 2 * GAP_PX < height;
  if (fitsSideBySide) return { sizeClass: 'medium', card, nextMessage };
  const availableHeight = (height - nextMessage.height - 4 * GAP_PX) / 2;
  if (availableHeight >= minHeightInTwoRows) {
    const shorterCard = { ...card, height: Math.min(card.height, availableHeight) };
    return { sizeClass: 'medium', card: shorterCard, nextMessage };
  }
  const compactWidth = Math.floor(width / 3) - COMPACT_GAP_PX;
  return {
    sizeClass: 'small',
    card: { width: compactWidth, height: NARROW_SIZES.heightInOneRow },
    nextMessage: { ...nextMessage, width: compactWidth - COMPACT_GAP_PX },
  };
}

/** Stretches the positions horizontally to `width`, so that a message fits between two cards. */
function stretchHorizontally(
  centres: readonly [Uid, Point][],
  width: number,
): readonly [Uid, Point][] {
  const xs = centres.map(([, { x }]) => x);
  const minX = Math.min(...xs);
  const maxX = Math.max(...xs);
  const scale = maxX > minX ? width / (maxX - minX) : 1;
  const middle = (minX + maxX) / 2;
  return centres.map(([uid, { x, y }]) => [uid, { x: middle + (x - middle) * scale, y }]);
}

/** Places the next message at the midpoint of its connection, or nearby if a card is there. */
function placeNextMessage(
  message: SceneMessage,
  cards: ReadonlyMap<Uid, Box>,
  size: Size,
  stage: Size,
): SceneLayout['nextMessage'] {
  const { from, to } = message;
  const a = cards.get(from ?? '');
  const b = cards.get(to);
  if (a === undefined || b === undefined) return null;
  const middle = { x: (a.x + b.x) / 2, y: (a.y + b.y) / 2, ...size };
  const boxes = [...cards.values()];
  const isFree = !boxes.some((card) => overlap(middle, card));
  const box = isFree ? middle : placeBeside({ from: from ?? '', to, ...size }, cards, boxes, stage);
  return box === null ? null : { ...box, message };
}

function boxOfMarker({ x, y }: Point): Box {
  return { x, y, width: MARKER_SIZE_PX, height: MARKER_SIZE_PX };
}

/** Places a marker beside its connection, at the free position nearest to the sender. */
function placeMarker(
  message: SceneMessage,
  cards: ReadonlyMap<Uid, Box>,
  occupied: readonly Box[],
): MessageMarker | null {
  const a = cards.get(message.from ?? '');
  const b = cards.get(message.to);
  if (a === undefined || b === undefined) return null;
  const length = Math.hypot(b.x - a.x, b.y - a.y);
  const dx = (b.x - a.x) / length;
  const dy = (b.y - a.y) / length;
  const degrees = Math.round((Math.atan2(dy, dx) * 180) / Math.PI);
  for (let along = MARKER_START_PX; along < length; along += MARKER_SEARCH_STEP_PX) {
    const x = a.x + along * dx - MARKER_OFFSET_PX * dy;
    const y = a.y + along * dy + MARKER_OFFSET_PX * dx;
    if (!occupied.some((other) => overlap(boxOfMarker({ x, y }), other))) {
      return { x, y, degrees, message };
    }
  }
  return null;
}

/** Places the label of each cut connection beside its midpoint, clear of the next message. */
function placeCutLabels(
  cuts: Scene['cuts'],
  cards: ReadonlyMap<Uid, Box>,
  nextMessageBox: Box | null,
  stage: Size,
): ReadonlyMap<string, Point> {
  const positions = new Map<string, Point>();
  for (const endpoints of cuts) {
    const [a, b] = endpoints.toSorted().map((uid) => cards.get(uid));
    if (a === undefined || b === undefined) continue;
    const x = (a.x + b.x) / 2;
    const y = (a.y + b.y) / 2;
    const outwards = Math.sign(Math.round(x - stage.width / 2)); // -1 is left, 1 is right
    const isBesideMessage =
      nextMessageBox !== null && Math.abs(nextMessageBox.y - y) < nextMessageBox.height;
    const messageEdgeX = isBesideMessage
      ? nextMessageBox.x + (outwards * nextMessageBox.width) / 2
      : x;
    const outerX = outwards < 0 ? Math.min(x, messageEdgeX) : Math.max(x, messageEdgeX);
    positions.set(endpoints.toSorted().join(''), { x: outerX + CUT_LABEL_OFFSET_PX * outwards, y });
  }
  return positions;
}

function overlap(a: Box, b: Box): boolean {
  const isApartHorizontally = Math.abs(a.x - b.x) >= (a.width + b.width) / 2;
  return !isApartHorizontally && Math.abs(a.y - b.y) < (a.height + b.height) / 2;
}
