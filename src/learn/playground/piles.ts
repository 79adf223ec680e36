/**
 * Lays out the messages in flight on the stage. The messages from one server to another form a pile
 * beside the connection, oldest first. The more messages there are, the less detail each shows.
 * Messages that do not fit are only counted, and listed in a menu. A message never covers another
 * message or a server's card, because the cards show the state that the user needs to see.
 */
import type { Uid } from '../../composable-paxos.ts';
import { widthOf } from '../diagram/text.ts';
import { type Beside, type Box, type Point, placeBeside, type Size } from './places.ts';
import { type MessageOnStage, type Scene, wordsOn } from './scene.ts';

/** The height of a message and the gap below it. */
export const ROW_PX = 28;
/** The padding around the text of a message. */
const PADDING_PX = 28;
/** The width of the counter of hidden messages. */
const COUNT_PX = 40;
const MAX_WIDTH_PX = 230;
const OTHERS = { width: 104, height: 26 };
const CUT = { width: 62, height: 18 };
/** The label of a cut connection is omitted unless it fits this close to the midpoint. */
const NEAR_PX = 60;
const WORDS = { sizePx: 12, isBold: false };

/** A level of detail: the maximum number of messages per pile, and whether to omit payloads. */
interface Detail {
  readonly most: number;
  readonly isBrief: boolean;
}

const MIN_DETAIL: Detail = { most: 1, isBrief: true };
/** The levels of detail, from highest to lowest. */
const DETAILS: readonly Detail[] = [
  { most: 3, isBrief: false },
  { most: 2, isBrief: false },
  { most: 1, isBrief: false },
  MIN_DETAIL,
];

/** A pile that has a size but no position yet. */
interface Sized extends Size {
  readonly from: Uid | null;
  readonly to: Uid;
  /** Oldest first. */
  readonly shown: readonly MessageOnStage[];
  /** The messages that are only counted. */
  readonly rest: readonly MessageOnStage[];
}

/** The messages in flight from one sender to one receiver, with their position. */
export type Pile = Sized & Box;

export interface Piles {
  readonly piles: readonly Pile[];
  /** Whether payloads are omitted. */
  readonly isBrief: boolean;
  /** The messages whose piles did not fit, and the position of their counter, or null. */
  readonly others: { readonly messages: readonly MessageOnStage[]; readonly at: Box } | null;
  /** The positions of the "cut" labels that fit, keyed by the two uids in sorted order. */
  readonly cuts: ReadonlyMap<string, Box>;
}

/** Lays out everything between the cards. `cards` has their centres, and `card` their size. */
export function pilesOn(
  messages: readonly MessageOnStage[],
  cuts: Scene['cuts'],
  cards: ReadonlyMap<Uid, Point>,
  card: Size,
  stage: Size,
): Piles {
  const obstacles = [...cards.values()].map((at) => ({ ...at, ...card }));
  const place: Place = (label, taken) => placeBeside(label, cards, taken, stage);
  const links = groupsOf(messages);
  const free = areaOf([stage]) - areaOf(obstacles);
  for (const detail of DETAILS) {
    const sized = links.map((messages) => sizedPile(messages, detail, stage));
    if (areaOf(sized) > free) continue;
    const piles = placePiles(sized, obstacles, place);
    if (piles.length < links.length) continue;
    const said = placeCuts(cuts, cards, [...obstacles, ...piles], place);
    return { piles, isBrief: detail.isBrief, others: null, cuts: said };
  }
  return crowd(links, stage, obstacles, place);
}

type Place = (label: Beside, taken: readonly Box[]) => Box | null;

/** The fallback if not all piles fit: shows the oldest, and counts the rest near the centre. */
function crowd(
  links: readonly (readonly MessageOnStage[])[],
  stage: Size,
  obstacles: readonly Box[],
  place: Place,
): Piles {
  const at = place({ from: '', to: '', ...OTHERS }, obstacles);
  const taken = at === null ? obstacles : [...obstacles, at];
  const sized = links.map((messages) => sizedPile(messages, MIN_DETAIL, stage));
  const piles = placePiles(sized, taken, place);
  const messages = links.slice(piles.length).flat();
  const others = at === null ? null : { messages, at };
  return { piles, isBrief: true, others, cuts: new Map() };
}

/** Groups messages by sender and receiver, oldest first. */
function groupsOf(messages: readonly MessageOnStage[]): readonly (readonly MessageOnStage[])[] {
  const groups = new Map<string, MessageOnStage[]>();
  for (const message of messages) {
    const key = `${message.from} ${message.to}`;
    groups.set(key, [...(groups.get(key) ?? []), message]);
  }
  return [...groups.values()];
}

function sizedPile(
  messages: readonly MessageOnStage[],
  { most, isBrief }: Detail,
  stage: Size,
): Sized {
  const [shown, rest] = [messages.slice(0, most), messages.slice(most)];
  const { from, to } = messages[0] as MessageOnStage;
  const widths = shown.map((message) => widthOf(wordsOn(message, isBrief), WORDS) + PADDING_PX);
  const width = Math.min(stage.width - 16, MAX_WIDTH_PX, Math.max(...widths));
  const counted = rest.length > 0 ? COUNT_PX : 0;
  return {
    from,
    to,
    shown,
    rest,
    width: Math.ceil(width) + counted,
    height: shown.length * ROW_PX,
  };
}

/** Places piles in order, and stops at the first one that does not fit. */
function placePiles(
  piles: readonly Sized[],
  obstacles: readonly Box[],
  place: Place,
): readonly Pile[] {
  const placed: Pile[] = [];
  for (const pile of piles) {
    const box = place({ ...pile, from: pile.from ?? '' }, [...obstacles, ...placed]);
    if (box === null) return placed;
    placed.push({ ...pile, ...box });
  }
  return placed;
}

function areaOf(boxes: readonly Size[]): number {
  return boxes.reduce((sum, { width, height }) => sum + width * height, 0);
}

function placeCuts(
  cuts: Scene['cuts'],
  cards: ReadonlyMap<Uid, Point>,
  obstacles: readonly Box[],
  place: Place,
): ReadonlyMap<string, Box> {
  const placed = new Map<string, Box>();
  for (const [from, to] of cuts) {
    const ends = [from, to].toSorted();
    const [a, b] = ends.map((uid) => cards.get(uid));
    if (a === undefined || b === undefined || placed.has(ends.join(''))) continue;
    const label = { from: ends[0] ?? '', to: ends[1] ?? '', ...CUT };
    const box = place(label, [...obstacles, ...placed.values()]);
    const middle = { x: (a.x + b.x) / 2, y: (a.y + b.y) / 2 };
    const far =
      box === null ? Number.POSITIVE_INFINITY : Math.hypot(box.x - middle.x, box.y - middle.y);
    if (box !== null && far < NEAR_PX) placed.set(ends.join(''), box);
  }
  return placed;
}
