/// <reference lib="dom" />
/** Renders the SVG layer behind the cards: groups of servers, connections, and message arrows. */
import type { Uid } from '../../../composable-paxos.ts';
import type { Box, Point, Size } from '../places.ts';
import { type Group, type MessageOnStage, type Scene, wordsOn } from '../scene.ts';
import type { Mark, Places } from '../scene-places.ts';
import { type Props, s } from './dom.ts';
import { hueOf } from './hues.ts';

export type LinkState = 'cut' | 'half' | 'whole';

/** Returns the attributes and listeners that make a connection interactive. */
export type LinkActs = (a: Uid, b: Uid, state: LinkState) => Props;

/** How far a group's shape extends around its cards. `BETWEEN_PX` is its width between them. */
const AROUND_PX = 13;
const BETWEEN_PX = 84;

export function linksView(
  scene: Scene,
  places: Places,
  { width, height }: Size,
  act: LinkActs | undefined,
) {
  const { servers, cuts } = scene;
  const uids = servers.map(({ uid }) => uid);
  const pairs = uids.flatMap((a, index) => uids.slice(index + 1).map((b) => [a, b] as const));
  const isCut = (a: string, b: string) => cuts.some(([from, to]) => from === a && to === b);
  const links = pairs.map(([a, b]) => {
    const [from, to] = [places.cards.get(a), places.cards.get(b)];
    const state: LinkState =
      isCut(a, b) && isCut(b, a) ? 'cut' : isCut(a, b) || isCut(b, a) ? 'half' : 'whole';
    const line = { x1: from?.x ?? 0, y1: from?.y ?? 0, x2: to?.x ?? 0, y2: to?.y ?? 0 };
    const half = isCut(a, b) ? `${a} → ${b}` : `${b} → ${a}`;
    const words = { cut: '✗ cut', half: `✗ ${half}`, whole: '' }[state];
    const at = places.cuts.get([a, b].toSorted().join(''));
    const link = s(
      'g',
      { class: `link ${state}`, ...act?.(a, b, state) },
      s('line', { ...line, class: 'target' }),
      s('line', { ...line, class: 'shown' }),
      at === undefined ? null : s('text', { x: at.x, y: at.y + 4, class: 'said' }, words),
    );
    return act === undefined ? link : asButton(link);
  });
  const shapes = scene.groups.map((group) => shapeView(scene, group, places));
  const marks = places.marks.map((mark) => markView(scene, mark));
  const { letter } = places;
  const arrow = letter === null ? [] : arrowView(scene, letter, places);
  const viewBox = `0 0 ${width} ${height}`;
  return s('svg.links', { viewBox }, ...shapes, ...links, ...arrow, ...marks);
}

/** Gives an SVG element the role and the keyboard behaviour of a button. */
function asButton(link: SVGElement): SVGElement {
  link.setAttribute('role', 'button');
  link.setAttribute('tabindex', '0');
  link.addEventListener('keydown', (event) => {
    if (event.key !== 'Enter' && event.key !== ' ') return;
    event.preventDefault();
    link.dispatchEvent(new MouseEvent('click', { bubbles: true }));
  });
  return link;
}

/** Renders a translucent shape around the cards of a group. */
function shapeView({ servers }: Scene, { uids, owner, kind }: Group, { cards }: Places) {
  // Visit the cards in clockwise order, so that the outline never crosses itself.
  const boxes = servers.flatMap(({ uid }) => (uids.includes(uid) ? [cards.get(uid)] : []));
  const known = boxes.filter((box) => box !== undefined);
  const path = `M${known.map(({ x, y }) => `${x} ${y}`).join('L')}Z`;
  const hue = hueOf(servers, owner);
  return s(
    'g',
    { class: `group ${kind}`, style: `--hue:${hue}` },
    s('path', { d: path, 'stroke-width': BETWEEN_PX }),
    ...known.map(({ x, y, width, height }) =>
      s('rect', {
        x: x - width / 2 - AROUND_PX,
        y: y - height / 2 - AROUND_PX,
        width: width + 2 * AROUND_PX,
        height: height + 2 * AROUND_PX,
        rx: 30,
      }),
    ),
  );
}

export function hueOfOwner({ servers }: Scene, { owner }: MessageOnStage): string {
  return `--hue:${owner === null ? 'var(--quiet)' : hueOf(servers, owner)}`;
}

/** Renders an arrow from the sender, behind the message, to the edge of the receiver's card. */
function arrowView(scene: Scene, letter: NonNullable<Places['letter']>, { cards }: Places) {
  const { message } = letter;
  const [from, to] = [cards.get(message.from ?? ''), cards.get(message.to)];
  if (from === undefined || to === undefined) return [];
  const { x, y } = edgeOf(to, letter);
  const degrees = (Math.atan2(to.y - letter.y, to.x - letter.x) * 180) / Math.PI;
  const style = hueOfOwner(scene, message);
  return [
    s('path.way', { style, d: `M${from.x} ${from.y}L${letter.x} ${letter.y}L${x} ${y}` }),
    s('path.tip', {
      style,
      d: 'M-13-7L0 0L-13 7Z',
      transform: `translate(${x} ${y}) rotate(${degrees})`,
    }),
  ];
}

/** Returns the point at which the line from `from` to the centre of `box` crosses its edge. */
function edgeOf(box: Box, from: Point): Point {
  const [dx, dy] = [from.x - box.x, from.y - box.y];
  const share = Math.min(
    dx === 0 ? 1 : box.width / 2 / Math.abs(dx),
    dy === 0 ? 1 : box.height / 2 / Math.abs(dy),
    1,
  );
  return { x: box.x + dx * share, y: box.y + dy * share };
}

function markView(scene: Scene, { x, y, degrees, message }: Mark): SVGElement {
  const transform = `translate(${x} ${y}) rotate(${degrees})`;
  const props = { class: `mark ${message.type}`, style: hueOfOwner(scene, message), transform };
  return s('path', { ...props, d: 'M-5-5L6 0L-5 5Z' }, s('title', wordsOn(message)));
}
