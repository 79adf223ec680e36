/**
 * Lays out a scene in one of two densities. A `calm` stage has large cards, shows the next message
 * to arrive in full (the "letter"), and shows each other message as a small mark. A `full` stage
 * shows every message, so that the user can select any of them.
 *
 * The stage is the picture of the cluster, and a scene is its data. A card is the box of one
 * server. The alarm is a banner that reports a violation.
 */
import type { Uid } from '../../composable-paxos.ts';
import {
  type Box,
  type CardSizeClass,
  cardSize,
  type Point,
  placeBeside,
  placeCards,
  type Size,
} from './geometry.ts';
import { layOutMessageStacks, type MessageStack, type StackLayout } from './message-stacks.ts';
import type { Scene, SceneMessage } from './scene.ts';

export type Density = 'calm' | 'full';

/** On a calm stage: the maximum area of the cards, and the margins below and above it. */
const MAX_AREA: Size = { width: 700, height: 590 };
const BOTTOM_MARGIN_PX = 12;
const TOP_MARGIN_PX = 14;
/** The size class and size of the cards, and the size of the next message. */
interface Sizes {
  readonly form: CardSizeClass;
  readonly card: Size;
  readonly letter: Size;
}

const WIDE_SIZES: Sizes = {
  form: 'wide',
  card: { width: 228, height: 152 },
  letter: { width: 206, height: 56 },
};
/** The gap around a message between two cards. */
const GAP_PX = 8;
const SMALL_STAGE_WIDTH_PX = 520;
const SMALL_STAGE_HEIGHT_PX = 340;
/** Sizes for a small stage, in pixels. `widthFraction` is the share of one card. */
const NARROW_SIZES = {
  card: { width: 168, height: 98 },
  widthFraction: 0.47,
  minHeight: 54,
  compactHeight: 66,
  letter: { width: 178, height: 46 },
};
/** The spacing of marks along a connection. `MARK_OFFSET_PX` is their offset to the side. */
const MARK_PX = 15;
const MARK_OFFSET_PX = 8;

/** The mark for a message in flight, with its direction as an angle. */
export interface MessageMarker extends Point {
  readonly message: SceneMessage;
  readonly degrees: number;
}

/** The positions of everything on the stage. */
export interface SceneLayout {
  readonly cards: ReadonlyMap<Uid, Box>;
  /** The size class of the cards. */
  readonly form: CardSizeClass;
  /** On a calm stage, the message that arrives next. Null if there is none. */
  readonly letter: (Box & { readonly message: SceneMessage }) | null;
  /** On a calm stage: the other messages. */
  readonly marks: readonly MessageMarker[];
  /** On a full stage: every message. */
  readonly piles: readonly MessageStack[];
  /** Whether the messages in the piles omit their payloads. */
  readonly isBrief: boolean;
  /** The messages whose piles did not fit, and the position of their counter, or null. */
  readonly others: StackLayout['others'];
  /** The positions of the "cut" labels, keyed by the two uids in sorted order. */
  readonly cuts: ReadonlyMap<string, Point>;
}

/** The height of the legend below the cards. */
const LEGEND_PX = { calm: 46, full: 24 };
/** The height of the alarm, between the strip of chosen values and the cards. */
const ALARM_PX = 52;
/** The height of the strip of chosen values, at the top of the stage. */
const STRIP_PX = { large: 60, small: 40, low: 30 };
/** A stage below this height gets the lowest strip. */
const LOW_STAGE_HEIGHT_PX = 340;

/** The area left for the scene itself. `isBelow`: the alarm replaces the legend. */
export interface SceneArea extends Size {
  readonly top: number;
  readonly isBelow: boolean;
  readonly stripHeight: number;
}

/** Returns the area left for the scene. A phone has no room for both a legend and an alarm. */
export function sceneArea(
  { alarm }: Pick<Scene, 'alarm'>,
  stage: Size,
  density: Density,
): SceneArea {
  const isBelow = alarm !== null && isSmall(stage);
  const stripHeight = stripHeightOf(stage, density);
  const top = stripHeight + (alarm === null || isBelow ? 0 : ALARM_PX);
  const bottom = isBelow ? LEGEND_PX.calm : LEGEND_PX[density];
  return { width: stage.width, height: stage.height - top - bottom, top, isBelow, stripHeight };
}

function stripHeightOf(stage: Size, density: Density): number {
  if (stage.height < LOW_STAGE_HEIGHT_PX) return STRIP_PX.low;
  return isSmall(stage) || density === 'full' ? STRIP_PX.small : STRIP_PX.large;
}

/** Whether the stage is as small as on a phone. */
export function isSmall({ width, height }: Size): boolean {
  return width < SMALL_STAGE_WIDTH_PX || height < SMALL_STAGE_HEIGHT_PX;
}

export function layOutScene(scene: Scene, stage: Size, density: Density): SceneLayout {
  return density === 'calm' ? layOutCalm(scene, stage) : layOutFull(scene, stage);
}

function layOutFull({ servers, messages, cuts }: Scene, stage: Size): SceneLayout {
  const uids = servers.map(({ uid }) => uid);
  const { form, ...size } = cardSize(uids.length, stage);
  const centres = placeCards(uids, stage, size);
  const cards = new Map([...centres].map(([uid, at]) => [uid, { ...at, ...size }]));
  return {
    cards,
    form,
    letter: null,
    marks: [],
    ...layOutMessageStacks(messages, cuts, centres, size, stage),
  };
}

function layOutCalm(scene: Scene, stage: Size): SceneLayout {
  const { servers, messages, next, cuts } = scene;
  const isNarrow = isSmall(stage);
  const area = {
    width: Math.min(MAX_AREA.width, stage.width - (isNarrow ? 16 : 32)),
    height: Math.min(
      MAX_AREA.height,
      stage.height - BOTTOM_MARGIN_PX - (isNarrow ? 0 : TOP_MARGIN_PX),
    ),
  };
  const { form, card, letter: size } = isNarrow ? narrowSizes(area) : WIDE_SIZES;
  const left = (stage.width - area.width) / 2;
  const top = (stage.height - BOTTOM_MARGIN_PX - area.height + (isNarrow ? 0 : TOP_MARGIN_PX)) / 2;
  const uids = servers.map(({ uid }) => uid);
  const centres = stretchHorizontally([...placeCards(uids, area, card)], area.width - card.width);
  const cards = new Map(
    centres.map(([uid, { x, y }]) => [uid, { x: x + left, y: y + top, ...card }] as const),
  );
  const arriving = messages.find(({ name }) => name === next);
  const letter = arriving === undefined ? null : placeNextMessage(arriving, cards, size, stage);
  const occupied: Box[] = [...cards.values(), ...(letter === null ? [] : [letter])];
  const marks: MessageMarker[] = [];
  for (const message of messages) {
    if (message === arriving) continue;
    const mark = placeMark(message, cards, [...occupied, ...marks.map(boxOfMark)]);
    if (mark !== null) marks.push(mark);
  }
  const noPiles = { piles: [], isBrief: false, others: null };
  return { cards, form, letter, marks, ...noPiles, cuts: placeCuts(cuts, cards, letter, stage) };
}

/**
 * Chooses the sizes for a small stage. If three cards do not fit side by side, the message goes
 * between the upper and the lower cards. If the stage is too low for that, smaller cards go side by
 * side, with the message below them.
 */
function narrowSizes({ width, height }: Size): Sizes {
  const { letter, card: maxCard, widthFraction, minHeight } = NARROW_SIZES;
  const card = {
    width: Math.min(maxCard.width, Math.floor(widthFraction * width)),
    height: maxCard.height,
  };
  const fitsSideBySide = 3 * card.width <= width && card.height + 2 * GAP_PX < height;
  if (fitsSideBySide) return { form: 'medium', card, letter };
  const availableHeight = (height - letter.height - 4 * GAP_PX) / 2;
  if (availableHeight >= minHeight) {
    return {
      form: 'medium',
      card: { ...card, height: Math.min(card.height, availableHeight) },
      letter,
    };
  }
  const thirdOfWidth = Math.floor(width / 3) - 2;
  const compactCard = { width: thirdOfWidth, height: NARROW_SIZES.compactHeight };
  return { form: 'small', card: compactCard, letter: { ...letter, width: thirdOfWidth - 2 } };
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
): SceneLayout['letter'] {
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

function boxOfMark({ x, y }: Point): Box {
  return { x, y, width: MARK_PX - 4, height: MARK_PX - 4 };
}

/** Places a mark beside its connection, at the free position nearest to the sender. */
function placeMark(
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
  for (let along = MARK_PX; along < length; along += 4) {
    const x = a.x + along * dx - MARK_OFFSET_PX * dy;
    const y = a.y + along * dy + MARK_OFFSET_PX * dx;
    if (!occupied.some((other) => overlap(boxOfMark({ x, y }), other))) {
      return { x, y, degrees, message };
    }
  }
  return null;
}

/** Places each "cut" label outside the midpoint of its connection, clear of the next message. */
function placeCuts(
  cuts: Scene['cuts'],
  cards: ReadonlyMap<Uid, Box>,
  letter: Box | null,
  stage: Size,
): ReadonlyMap<string, Point> {
  const positions = new Map<string, Point>();
  for (const ends of cuts) {
    const [a, b] = ends.toSorted().map((uid) => cards.get(uid));
    if (a === undefined || b === undefined) continue;
    const x = (a.x + b.x) / 2;
    const y = (a.y + b.y) / 2;
    const side = Math.sign(Math.round(x - stage.width / 2));
    const isNear = letter !== null && Math.abs(letter.y - y) < letter.height;
    const edge = isNear ? letter.x + (side * letter.width) / 2 : x;
    const outer = side < 0 ? Math.min(x, edge) : Math.max(x, edge);
    positions.set(ends.toSorted().join(''), { x: outer + 30 * side, y });
  }
  return positions;
}

function overlap(a: Box, b: Box): boolean {
  const isApartHorizontally = Math.abs(a.x - b.x) >= (a.width + b.width) / 2;
  return !isApartHorizontally && Math.abs(a.y - b.y) < (a.height + b.height) / 2;
}
