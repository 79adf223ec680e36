/**
 * Lays out the messages in flight in the playground's picture of the cluster. The messages from one
 * server to another form a stack beside the connection, oldest first. The more messages there are,
 * the less detail each shows. Messages that do not fit are only counted, and listed in a menu. A
 * message never covers another message or a card, because the cards show the state that the user
 * needs to see.
 */
import type { Uid } from '../../../composable-paxos.ts';
import { measureText } from '../../../trace/diagram/text-width.ts';
import { type Box, type ConnectionLabel, placeBeside, type Size } from '../ui/geometry.ts';
import { formatSceneMessage, type SceneMessage } from './scene.ts';

/** The height of a message and the gap below it. */
const STACK_ROW_PX = 28;
/** The padding around the text of a message. */
const PADDING_PX = 28;
/** The width of a stack's counter, which shows how many of its messages are hidden. */
const COUNTER_WIDTH_PX = 40;
const MAX_WIDTH_PX = 230;
/** A stack is at least this much narrower than the picture. */
const PICTURE_MARGINS_PX = 16;
/** The size of the overflow counter, which counts the messages in all stacks that do not fit. */
const OVERFLOW_COUNTER_SIZE = { width: 104, height: 26 };
const MESSAGE_FONT = { sizePx: 12, isBold: false };

/** A level of detail: the maximum number of messages per stack, and whether to omit payloads. */
interface Detail {
  readonly maxMessages: number;
  readonly isBrief: boolean;
}

const MIN_DETAIL: Detail = { maxMessages: 1, isBrief: true };
/** The levels of detail, from highest to lowest. */
const DETAILS: readonly Detail[] = [
  { maxMessages: 3, isBrief: false },
  { maxMessages: 2, isBrief: false },
  { maxMessages: 1, isBrief: false },
  MIN_DETAIL,
];

/** A stack that has a size but no position yet. */
interface SizedStack extends Size {
  /** The sending server, or null for a client. */
  readonly from: Uid | null;
  readonly to: Uid;
  /** Oldest first. */
  readonly shown: readonly SceneMessage[];
  /** The messages that are only counted. */
  readonly rest: readonly SceneMessage[];
}

/** The messages in flight from one sender to one receiver, with their position. */
export type MessageStack = SizedStack & Box;

/** The positions of the message stacks in the picture. */
export interface StackLayout {
  /** The stacks that fit into the picture. */
  readonly stacks: readonly MessageStack[];
  /** Whether payloads are omitted. */
  readonly isBrief: boolean;
  /**
   * The messages whose stacks did not fit, and the box of the overflow counter. Null if no such
   * counter is shown.
   */
  readonly overflow: { readonly messages: readonly SceneMessage[]; readonly at: Box } | null;
}

/** Lays out the messages between the cards. */
export function layOutMessageStacks(
  messages: readonly SceneMessage[],
  cards: ReadonlyMap<Uid, Box>,
  picture: Size,
): StackLayout {
  const obstacles = [...cards.values()];
  const placeLabel: PlaceLabel = (label, occupied) => placeBeside(label, cards, occupied, picture);
  const routes = groupByRoute(messages);
  const freeArea = areaOf([picture]) - areaOf(obstacles);
  for (const detail of DETAILS) {
    const sized = routes.map((messages) => measureStack(messages, detail, picture));
    if (areaOf(sized) > freeArea) continue;
    const stacks = placeStacks(sized, obstacles, placeLabel);
    if (stacks.length < routes.length) continue;
    return { stacks, isBrief: detail.isBrief, overflow: null };
  }
  return layOutCrowded(routes, picture, obstacles, placeLabel);
}

/** Finds a free box beside a connection. Returns null if there is no room. */
type PlaceLabel = (label: ConnectionLabel, occupied: readonly Box[]) => Box | null;

/**
 * Lays out a picture in which not all stacks fit. Shows the oldest stacks, and puts a counter of
 * the remaining messages near the centre.
 */
function layOutCrowded(
  routes: readonly (readonly SceneMessage[])[],
  picture: Size,
  obstacles: readonly Box[],
  placeLabel: PlaceLabel,
): StackLayout {
  // A label without a sender and a receiver is placed near the centre.
  const counterBox = placeLabel({ from: '', to: '', ...OVERFLOW_COUNTER_SIZE }, obstacles);
  const occupied = counterBox === null ? obstacles : [...obstacles, counterBox];
  const sized = routes.map((messages) => measureStack(messages, MIN_DETAIL, picture));
  const stacks = placeStacks(sized, occupied, placeLabel);
  const messages = routes.slice(stacks.length).flat();
  const overflow = counterBox === null ? null : { messages, at: counterBox };
  return { stacks, isBrief: true, overflow };
}

/** Groups messages by sender and receiver, oldest first. */
function groupByRoute(messages: readonly SceneMessage[]): readonly (readonly SceneMessage[])[] {
  const groups = new Map<string, SceneMessage[]>();
  for (const message of messages) {
    const key = `${message.from} ${message.to}`;
    groups.set(key, [...(groups.get(key) ?? []), message]);
  }
  return [...groups.values()];
}

function measureStack(
  messages: readonly SceneMessage[],
  { maxMessages, isBrief }: Detail,
  picture: Size,
): SizedStack {
  const shown = messages.slice(0, maxMessages);
  const rest = messages.slice(maxMessages);
  const { from, to } = messages[0] as SceneMessage;
  const widths = shown.map(
    (message) => measureText(formatSceneMessage(message, isBrief), MESSAGE_FONT) + PADDING_PX,
  );
  const width = Math.min(picture.width - PICTURE_MARGINS_PX, MAX_WIDTH_PX, Math.max(...widths));
  const counterWidth = rest.length > 0 ? COUNTER_WIDTH_PX : 0;
  return {
    from,
    to,
    shown,
    rest,
    width: Math.ceil(width) + counterWidth,
    height: shown.length * STACK_ROW_PX,
  };
}

/** Places stacks in order, and stops at the first one that does not fit. */
function placeStacks(
  stacks: readonly SizedStack[],
  obstacles: readonly Box[],
  placeLabel: PlaceLabel,
): readonly MessageStack[] {
  const placed: MessageStack[] = [];
  for (const stack of stacks) {
    const box = placeLabel({ ...stack, from: stack.from ?? '' }, [...obstacles, ...placed]);
    if (box === null) return placed;
    placed.push({ ...stack, ...box });
  }
  return placed;
}

function areaOf(boxes: readonly Size[]): number {
  return boxes.reduce((sum, { width, height }) => sum + width * height, 0);
}
