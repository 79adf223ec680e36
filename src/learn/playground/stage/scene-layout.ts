/**
 * Lays out a scene. The cards lie on a ring, and the messages between them. A card's text decides
 * its height, so the caller measures the cards first. The scene grows until nothing overlaps.
 */
import type { Uid } from '../../../composable-paxos.ts';
import { type Box, distanceFromLine, placeBeside, type Size } from '../ui/geometry.ts';
import { layOutMessageStacks, type StackLayout } from './message-stacks.ts';
import type { Scene, SceneMessage } from './scene.ts';

/**
 * How messages are drawn. `calm` shows the text of only the next message to arrive, and draws the
 * others as small markers. `full` lets the user select any message. `live` draws small round cards
 * and nothing else, and leaves the messages to `TravellingMessages`.
 */
export type Density = 'calm' | 'full' | 'live';

/** The sizes for a stage, in pixels. */
export interface Plan {
  /**
   * A `full` stage shows its messages in `stacks` beside their connections. If it is small, it draws
   * markers instead, and lists the messages in a `tray` below the scene.
   */
  readonly messages: 'calm' | 'stacks' | 'tray' | 'none';
  /** The CSS class that decides how much a card shows. */
  readonly sizeClass: 'wide' | 'large' | 'medium' | 'small' | 'round';
  readonly cardWidth: number;
  /** The width of the `calm` next message. */
  readonly messageWidth: number;
}

/** The marker for a message in flight, with its direction as an angle. */
export interface MessageMarker extends Box {
  readonly message: SceneMessage;
  readonly degrees: number;
}

export interface SceneLayout extends StackLayout, Size {
  readonly cards: ReadonlyMap<Uid, Box>;
  /** The box of the `calm` next message, or null if there is none. */
  readonly nextMessage: Box | null;
  readonly markers: readonly MessageMarker[];
  /** The boxes of the labels on cut connections, keyed by the two uids in sorted order. */
  readonly cuts: ReadonlyMap<string, Box>;
}

/** What the browser has measured. */
export interface Measures {
  /** The room that the scene has without growing. */
  readonly room: Size;
  /** The height of each server's card. */
  readonly cardHeights: readonly number[];
  /** The height of the `calm` next message. */
  readonly messageHeight: number;
}

/** The least size of anything that the user can tap. */
const TARGET_PX = 24;
const SMALL_STAGE: Size = { width: 480, height: 340 };
/** The ring of cards is at most this large. */
const MAX_RING: Size = { width: 760, height: 590 };
/** A `calm` stage of this height has room for the largest cards. */
const WIDE_CARDS_STAGE_HEIGHT_PX = 470;
const ROUND_CARD_PX = { min: 42, minOfFive: 36, max: 112 };
const MARGIN_PX = 5;
/** What `placeBeside` needs above and below a box. */
const CLEARANCE_PX = 10;
const GROWTH_PX = 2;
const CALM_MESSAGE_HEIGHT_PX = 38;
const CALM_MARKER_PX = 12;
const MAX_MARKERS = 12;
const CUT_LABEL_SIZE = { width: 62, height: 18 };
/** A marker or a label is omitted unless it fits this close to its connection. */
const MAX_DISTANCE_PX = 56;

export function isSmall({ width, height }: Size): boolean {
  return width < SMALL_STAGE.width || height < SMALL_STAGE.height;
}

export function planScene(serverCount: number, stage: Size, density: Density): Plan {
  if (density === 'live') {
    const fitting = Math.min(stage.width, 1.4 * stage.height) / (serverCount > 3 ? 4.8 : 4);
    const minWidth = serverCount > 3 ? ROUND_CARD_PX.minOfFive : ROUND_CARD_PX.min;
    const cardWidth = Math.round(Math.max(minWidth, Math.min(ROUND_CARD_PX.max, fitting)));
    return { messages: 'none', sizeClass: 'round', cardWidth, messageWidth: 0 };
  }
  const fullMessages = isSmall(stage) ? 'tray' : 'stacks';
  const messages = density === 'calm' && serverCount <= 3 ? 'calm' : fullMessages;
  const isWide =
    messages === 'calm' && !isSmall(stage) && stage.height >= WIDE_CARDS_STAGE_HEIGHT_PX;
  // Up to three cards stand in two columns, up to five in three, and more in four.
  const columns = Math.max(2, Math.min(4, Math.ceil(serverCount / 2)));
  const maxWidth = isWide ? 228 : 234 - 28 * columns;
  const gaps = (columns - 1) * gapsOf(messages, serverCount).width;
  const cardWidth = Math.min(maxWidth, Math.floor((widthOfRing(stage.width) - gaps) / columns));
  const messageWidth = isWide ? 216 : 200;
  if (isWide) return { messages, sizeClass: 'wide', cardWidth, messageWidth };
  const isLarge = messages === 'stacks' && columns === 2;
  const sizeClass = cardWidth < 128 ? 'small' : 'medium';
  return { messages, sizeClass: isLarge ? 'large' : sizeClass, cardWidth, messageWidth };
}

/** A stage that has the room keeps the shapes around the cards inside its edges. */
function widthOfRing(stageWidth: number): number {
  const marginPx = stageWidth < SMALL_STAGE.width ? MARGIN_PX : 3 * MARGIN_PX;
  return Math.min(MAX_RING.width, stageWidth - 2 * marginPx);
}

/** Returns how far apart two cards must be: either side by side, or one above the other. */
function gapsOf(messages: Plan['messages'], serverCount: number, messageHeight = 0): Size {
  if (messages === 'none') return { width: MARGIN_PX, height: 0 };
  if (messages === 'calm') {
    // The gap stays while no message is next, so that the picture does not jump.
    const height = Math.max(CALM_MESSAGE_HEIGHT_PX, messageHeight) + CLEARANCE_PX;
    return { width: 2 * MARGIN_PX, height };
  }
  if (serverCount > 3)
    return { width: 3 * MARGIN_PX, height: serverCount > 5 ? MARGIN_PX : TARGET_PX };
  return { width: TARGET_PX, height: TARGET_PX + CLEARANCE_PX };
}

export function layOutScene(scene: Scene, plan: Plan, measures: Measures): SceneLayout {
  const { room, messageHeight } = measures;
  const gaps = gapsOf(plan.messages, scene.servers.length, messageHeight);
  const next = scene.messages.find(({ name }) => name === scene.next);
  for (let height = Math.max(room.height, ...measures.cardHeights); ; height += GROWTH_PX) {
    const size = { width: room.width, height };
    const cards = placeCards(scene, plan, measures, size);
    const boxes = [...cards.values()];
    if (boxes.some((a) => boxes.some((b) => needsMoreHeight(a, b, gaps)))) continue;
    const occupied = [...boxes];
    const place: Place = (from, to, { width, height }, isOptional = true) => {
      const box = placeBeside({ from: from ?? '', to, width, height }, cards, occupied, size);
      const [a, b] = [cards.get(from ?? ''), cards.get(to)];
      const isFar = box && a && b && distanceFromLine(box, a, b) > MAX_DISTANCE_PX;
      if (box === null || (isFar && isOptional)) return null;
      occupied.push(box);
      return box;
    };
    const messageSize = { width: plan.messageWidth, height: messageHeight };
    const hasBox = plan.messages === 'calm' && next !== undefined;
    const nextMessage = hasBox ? place(next.from, next.to, messageSize, false) : null;
    const stacks = layOutMessageStacks(
      plan.messages === 'stacks' ? scene.messages : [],
      cards,
      size,
    );
    occupied.push(...stacks.stacks, ...(stacks.overflow ? [stacks.overflow.at] : []));
    // On a `live` stage, labels would be in the way of the messages.
    const cuts = plan.messages === 'none' ? new Map() : placeCutLabels(scene, place);
    const markers = plan.messages === 'stacks' ? [] : placeMarkers(scene, plan, cards, place);
    return { ...size, ...stacks, cards, nextMessage, cuts, markers };
  }
}

/** Takes a free box beside a connection. An optional box must be near it, or the result is null. */
type Place = (from: Uid | null, to: Uid, size: Size, isOptional?: boolean) => Box | null;

/** Places the first card at the top, and the others clockwise. Cards in one row are equally tall. */
function placeCards(
  { servers }: Scene,
  { cardWidth }: Plan,
  { cardHeights, room }: Measures,
  size: Size,
): ReadonlyMap<Uid, Box> {
  const count = servers.length;
  const rowOf = (index: number) => Math.min(index, count - index);
  const lastRow = Math.floor(count / 2);
  const sines = servers.map((_, index) => Math.sin((2 * Math.PI * index) / count));
  const ringWidth = widthOfRing(size.width) - cardWidth;
  const ringHeight = Math.min(MAX_RING.height, room.height) + size.height - room.height;
  return new Map(
    servers.map(({ uid }, index) => {
      const height = Math.max(...cardHeights.filter((_, other) => rowOf(other) === rowOf(index)));
      // Both range from -0.5 to 0.5.
      const across = count > 2 ? (sines[index] ?? 0) / Math.max(...sines) / 2 : 0;
      const down = count > 1 ? rowOf(index) / lastRow - 0.5 : 0;
      const x = size.width / 2 + across * ringWidth;
      const y = size.height / 2 + down * (ringHeight - 2 * MARGIN_PX - height);
      return [uid, { x, y, width: cardWidth, height }];
    }),
  );
}

/** Whether two cards are too near. In one row, it is their width that keeps them apart. */
function needsMoreHeight(a: Box, b: Box, gaps: Size): boolean {
  return (
    a.y !== b.y &&
    Math.abs(a.x - b.x) < (a.width + b.width) / 2 + gaps.width &&
    Math.abs(a.y - b.y) < (a.height + b.height) / 2 + gaps.height
  );
}

function placeCutLabels({ cuts }: Scene, place: Place): ReadonlyMap<string, Box> {
  const labels = new Map<string, Box>();
  for (const [from, to] of cuts) {
    const key = [from, to].toSorted().join('');
    const box = labels.has(key) ? null : place(from, to, CUT_LABEL_SIZE);
    if (box !== null) labels.set(key, box);
  }
  return labels;
}

/** Places as many markers as fit. In a `tray` layout, the next message has one too. */
function placeMarkers(
  { messages, next }: Scene,
  plan: Plan,
  cards: ReadonlyMap<Uid, Box>,
  place: Place,
): MessageMarker[] {
  const isCalm = plan.messages === 'calm';
  const sidePx = isCalm ? CALM_MARKER_PX : TARGET_PX;
  const marked = messages.filter(({ name }) => !isCalm || name !== next);
  return marked.slice(0, MAX_MARKERS).flatMap((message) => {
    const [a, b] = [cards.get(message.from ?? ''), cards.get(message.to)];
    const box = a && b && place(message.from, message.to, { width: sidePx, height: sidePx });
    if (!box) return [];
    return { ...box, message, degrees: (Math.atan2(b.y - a.y, b.x - a.x) * 180) / Math.PI };
  });
}
