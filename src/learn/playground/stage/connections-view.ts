/// <reference lib="dom" />
/**
 * Renders the SVG layer of a scene, which lies behind the cards. It holds the network connections,
 * a shape around each `VoteGroup`, and the arrow of the next message to arrive.
 */
import type { Uid } from '../../../composable-paxos.ts';
import { type Props, svgElement } from '../ui/dom.ts';
import type { Box, Point } from '../ui/geometry.ts';
import { rem } from '../ui/lengths.ts';
import { hueOf } from './hues.ts';
import type { Scene, SceneMessage, VoteGroup } from './scene.ts';
import type { SceneLayout } from './scene-layout.ts';

/** A connection is `whole` if it works, `half` if one direction is cut, and `cut` if both are. */
export type ConnectionState = 'cut' | 'half' | 'whole';

/** Returns the attributes and listeners that make a connection interactive. */
export type ConnectionHandlers = (a: Uid, b: Uid, state: ConnectionState) => Props;

/** How far the shape around a group of voters extends beyond their cards. */
const GROUP_PADDING_PX = 9;
/** The width of the band that joins the cards of a group. */
const GROUP_BAND_PX = 84;
/** The distance from the middle of a label's text down to its baseline. */
const BASELINE_OFFSET_PX = 4;

/** Renders the layer. With `handlers`, each connection is a button. */
export function connectionsView(
  scene: Scene,
  layout: SceneLayout,
  hasArrow: boolean,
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
      {
        class: `connection ${state}`,
        'data-key': `connection ${a}${b}`,
        ...handlers?.(a, b, state),
      },
      svgElement('line', { ...line, class: 'hit-area' }),
      svgElement('line', { ...line, class: 'visible-line' }),
      labelPosition === undefined
        ? null
        : svgElement(
            'text',
            { x: labelPosition.x, y: labelPosition.y + BASELINE_OFFSET_PX, class: 'cut-label' },
            label,
          ),
    );
    return handlers === undefined ? connection : asButton(connection);
  });
  const shapes = scene.groups.map((group) => groupShapeView(scene, group, layout));
  const arrow = hasArrow ? arrowView(scene, layout) : [];
  const viewBox = `0 0 ${layout.width} ${layout.height}`;
  const props = { viewBox, style: `height:${rem(layout.height)}` };
  return svgElement('svg.connections', props, ...shapes, ...connections, ...arrow);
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

/** Renders a translucent shape around the cards of a group, in the colour of one server. */
function groupShapeView(
  { servers }: Scene,
  { uids, owner, kind }: VoteGroup,
  { cards }: SceneLayout,
) {
  // Visit the cards in clockwise order, so that the outline never crosses itself.
  const boxes = servers.flatMap(({ uid }) => (uids.includes(uid) ? [cards.get(uid)] : []));
  const cardBoxes = boxes.filter((box) => box !== undefined);
  const path = `M${cardBoxes.map(({ x, y }) => `${x} ${y}`).join('L')}Z`;
  const hue = hueOf(servers, owner);
  return svgElement(
    'g',
    { class: `group ${kind}`, style: `--hue:${hue}` },
    svgElement('path', { d: path, 'stroke-width': GROUP_BAND_PX }),
    ...cardBoxes.map(({ x, y, width, height }) =>
      svgElement('rect', {
        x: x - width / 2 - GROUP_PADDING_PX,
        y: y - height / 2 - GROUP_PADDING_PX,
        width: width + 2 * GROUP_PADDING_PX,
        height: height + 2 * GROUP_PADDING_PX,
        rx: 20,
      }),
    ),
  );
}

/** Returns the style that colours a message like the server whose proposal it is about. */
export function proposerHueStyle({ servers }: Scene, { owner }: SceneMessage): string {
  return `--hue:${owner === null ? 'var(--quiet)' : hueOf(servers, owner)}`;
}

/** Renders an arrow from the sender to the receiver's card. It passes behind the message's box. */
function arrowView(scene: Scene, { cards, nextMessage }: SceneLayout): SVGElement[] {
  const message = scene.messages.find(({ name }) => name === scene.next);
  const from = cards.get(message?.from ?? '');
  const to = cards.get(message?.to ?? '');
  if (message === undefined || from === undefined || to === undefined) return [];
  const messageBox = nextMessage ?? from;
  const { x, y } = edgePoint(to, messageBox);
  const degrees = (Math.atan2(to.y - messageBox.y, to.x - messageBox.x) * 180) / Math.PI;
  const style = proposerHueStyle(scene, message);
  return [
    svgElement('path.arrow-shaft', {
      style,
      d: `M${from.x} ${from.y}L${messageBox.x} ${messageBox.y}L${x} ${y}`,
    }),
    svgElement('path.arrowhead', {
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
