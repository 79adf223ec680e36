/// <reference lib="dom" />
/**
 * Renders the SVG layer behind the cards: groups of servers, connections, and message arrows.
 *
 * A card is the box of one server. A group is the set of servers that promised or accepted one
 * proposal. The next message to arrive gets an arrow, and each other one a small triangle (a mark).
 * `svgElement` creates an SVG element.
 */
import type { Uid } from '../../../composable-paxos.ts';
import type { Box, Point, Size } from '../geometry.ts';
import { formatSceneMessage, type Scene, type SceneMessage, type VoteGroup } from '../scene.ts';
import type { MessageMarker, SceneLayout } from '../scene-layout.ts';
import { type Props, svgElement } from './dom.ts';
import { hueOf } from './hues.ts';

/** `cut`: cut in both directions. `half`: cut in one direction. `whole`: intact. */
export type ConnectionState = 'cut' | 'half' | 'whole';

/** Returns the attributes and listeners that make a connection interactive. */
export type ConnectionHandlers = (a: Uid, b: Uid, state: ConnectionState) => Props;

/**
 * How far a group's shape extends around its cards. `GROUP_BRIDGE_PX` is its width between them.
 */
const GROUP_PADDING_PX = 13;
const GROUP_BRIDGE_PX = 84;

export function connectionsView(
  scene: Scene,
  layout: SceneLayout,
  { width, height }: Size,
  handlers: ConnectionHandlers | undefined,
) {
  const { servers, cuts } = scene;
  const uids = servers.map(({ uid }) => uid);
  const pairs = uids.flatMap((a, index) => uids.slice(index + 1).map((b) => [a, b] as const));
  const isCut = (a: string, b: string) => cuts.some(([from, to]) => from === a && to === b);
  const connections = pairs.map(([a, b]) => {
    const from = layout.cards.get(a);
    const to = layout.cards.get(b);
    const state = connectionState(isCut(a, b), isCut(b, a));
    const line = { x1: from?.x ?? 0, y1: from?.y ?? 0, x2: to?.x ?? 0, y2: to?.y ?? 0 };
    const cutDirection = isCut(a, b) ? `${a} → ${b}` : `${b} → ${a}`;
    const label = { cut: '✗ cut', half: `✗ ${cutDirection}`, whole: '' }[state];
    const labelPosition = layout.cuts.get([a, b].toSorted().join(''));
    const connection = svgElement(
      'g',
      { class: `link ${state}`, ...handlers?.(a, b, state) },
      svgElement('line', { ...line, class: 'target' }),
      svgElement('line', { ...line, class: 'shown' }),
      labelPosition === undefined
        ? null
        : svgElement('text', { x: labelPosition.x, y: labelPosition.y + 4, class: 'said' }, label),
    );
    return handlers === undefined ? connection : asButton(connection);
  });
  const shapes = scene.groups.map((group) => shapeView(scene, group, layout));
  const marks = layout.marks.map((mark) => markView(scene, mark));
  const { letter: nextMessage } = layout;
  const arrow = nextMessage === null ? [] : arrowView(scene, nextMessage, layout);
  const viewBox = `0 0 ${width} ${height}`;
  return svgElement('svg.links', { viewBox }, ...shapes, ...connections, ...arrow, ...marks);
}

function connectionState(isForwardCut: boolean, isBackwardCut: boolean): ConnectionState {
  if (isForwardCut && isBackwardCut) return 'cut';
  return isForwardCut || isBackwardCut ? 'half' : 'whole';
}

/** Gives an SVG element the role and the keyboard behaviour of a button. */
function asButton(element: SVGElement): SVGElement {
  element.setAttribute('role', 'button');
  element.setAttribute('tabindex', '0');
  element.addEventListener('keydown', (event) => {
    if (event.key !== 'Enter' && event.key !== ' ') return;
    event.preventDefault();
    element.dispatchEvent(new MouseEvent('click', { bubbles: true }));
  });
  return element;
}

/** Renders a translucent shape around the cards of a group. */
function shapeView({ servers }: Scene, { uids, owner, kind }: VoteGroup, { cards }: SceneLayout) {
  // Visit the cards in clockwise order, so that the outline never crosses itself.
  const boxes = servers.flatMap(({ uid }) => (uids.includes(uid) ? [cards.get(uid)] : []));
  const cardBoxes = boxes.filter((box) => box !== undefined);
  const path = `M${cardBoxes.map(({ x, y }) => `${x} ${y}`).join('L')}Z`;
  const hue = hueOf(servers, owner);
  return svgElement(
    'g',
    { class: `group ${kind}`, style: `--hue:${hue}` },
    svgElement('path', { d: path, 'stroke-width': GROUP_BRIDGE_PX }),
    ...cardBoxes.map(({ x, y, width, height }) =>
      svgElement('rect', {
        x: x - width / 2 - GROUP_PADDING_PX,
        y: y - height / 2 - GROUP_PADDING_PX,
        width: width + 2 * GROUP_PADDING_PX,
        height: height + 2 * GROUP_PADDING_PX,
        rx: 30,
      }),
    ),
  );
}

/** Returns the style that colours a message like the server whose proposal it is about. */
export function proposerHueStyle({ servers }: Scene, { owner }: SceneMessage): string {
  return `--hue:${owner === null ? 'var(--quiet)' : hueOf(servers, owner)}`;
}

/** Renders an arrow from the sender, behind the message, to the edge of the receiver's card. */
function arrowView(
  scene: Scene,
  nextMessage: NonNullable<SceneLayout['letter']>,
  { cards }: SceneLayout,
) {
  const { message } = nextMessage;
  const from = cards.get(message.from ?? '');
  const to = cards.get(message.to);
  if (from === undefined || to === undefined) return [];
  const { x, y } = edgePoint(to, nextMessage);
  const degrees = (Math.atan2(to.y - nextMessage.y, to.x - nextMessage.x) * 180) / Math.PI;
  const style = proposerHueStyle(scene, message);
  return [
    svgElement('path.way', {
      style,
      d: `M${from.x} ${from.y}L${nextMessage.x} ${nextMessage.y}L${x} ${y}`,
    }),
    svgElement('path.tip', {
      style,
      d: 'M-13-7L0 0L-13 7Z',
      transform: `translate(${x} ${y}) rotate(${degrees})`,
    }),
  ];
}

/** Returns the point at which the line from `from` to the centre of `box` crosses its edge. */
function edgePoint(box: Box, from: Point): Point {
  const dx = from.x - box.x;
  const dy = from.y - box.y;
  const fraction = Math.min(
    dx === 0 ? 1 : box.width / 2 / Math.abs(dx),
    dy === 0 ? 1 : box.height / 2 / Math.abs(dy),
    1,
  );
  return { x: box.x + dx * fraction, y: box.y + dy * fraction };
}

function markView(scene: Scene, { x, y, degrees, message }: MessageMarker): SVGElement {
  const transform = `translate(${x} ${y}) rotate(${degrees})`;
  const props = {
    class: `mark ${message.type}`,
    style: proposerHueStyle(scene, message),
    transform,
  };
  return svgElement(
    'path',
    { ...props, d: 'M-5-5L6 0L-5 5Z' },
    svgElement('title', formatSceneMessage(message)),
  );
}
