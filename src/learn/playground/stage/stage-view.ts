/// <reference lib="dom" />
/**
 * Draws a scene (see `scene.ts`), which is the picture of the cluster, into an element called the
 * stage. The caller makes servers, connections and messages interactive by supplying attributes and
 * listeners for their elements.
 *
 * The *strip* above the scene shows the chosen values. No text is cut off: if the scene needs more
 * room than the stage has, the stage grows.
 */
import type { Uid } from '../../../composable-paxos.ts';
import { buttonOrDiv, h, type Props, replaceContent, svgElement } from '../ui/dom.ts';
import type { Box } from '../ui/geometry.ts';
import { positionStyle, rem, sizeOf } from '../ui/lengths.ts';
import { cardView } from './card-view.ts';
import { chosenStripView } from './chosen-strip-view.ts';
import { colouredTextView } from './coloured.ts';
import { type ConnectionHandlers, connectionsView, proposerHueStyle } from './connections-view.ts';
import { hueOf } from './hues.ts';
import type { MessageStack } from './message-stacks.ts';
import {
  formatMessageRoute,
  formatSceneMessage,
  type Scene,
  type SceneMessage,
  type SceneServer,
  serversInBothGroups,
} from './scene.ts';
import {
  type Density,
  isSmall,
  layOutScene,
  type MessageMarker,
  planScene,
  type SceneLayout,
} from './scene-layout.ts';

/** The attributes and listeners for each kind of element. One without them is not interactive. */
export interface StageHandlers {
  readonly server?: (server: SceneServer) => Props;
  readonly connection?: ConnectionHandlers;
  /** For the next message of a `calm` stage. */
  readonly nextMessage?: Props;
  /** For each message of a `full` stage. */
  readonly message?: (message: SceneMessage) => Props;
  /** For a counter of the messages that do not fit. */
  readonly counter?: (messages: readonly SceneMessage[]) => Props;
}

/** The tray has three rows of three. A short window needs one of them for the exercise's task. */
const TRAY_CELLS = { tall: 9, short: 6 };
const SHORT_WINDOW = '(max-height: 37.5rem)';

/** Renders a scene into `container`, which must be a column of flex items. Returns its layout. */
export function drawStage(
  container: HTMLElement,
  scene: Scene,
  density: Density = 'calm',
  handlers: StageHandlers = {},
): SceneLayout {
  replaceContent(container);
  const size = sizeOf(container);
  const plan = planScene(scene.servers.length, size, density);
  const inBothGroups = serversInBothGroups(scene);
  const cards = scene.servers.map((server) =>
    cardView(scene, server, plan, inBothGroups.includes(server.uid), handlers.server?.(server)),
  );
  const next = scene.messages.find(({ name }) => name === scene.next);
  const message = plan.messages === 'calm' && next ? nextMessageView(scene, next, handlers) : null;
  message?.style.setProperty('width', rem(plan.messageWidth));
  const area = h('div', { class: `scene ${plan.sizeClass}`, translate: 'no' }, ...cards, message);
  const picture = h(
    'div',
    { class: isSmall(size) ? 'picture compact' : 'picture' },
    density !== 'live' && chosenStripView(scene, size),
    scene.alarm !== null && h('p.violation-banner', { role: 'alert' }, scene.alarm),
    area,
    density !== 'live' && legendView(scene, inBothGroups, plan.messages === 'calm'),
  );
  container.append(picture, plan.messages === 'tray' ? trayView(scene, handlers) : '');

  const heightOf = (element: HTMLElement | null) => (element ? sizeOf(element, 'outer').height : 0);
  const measures = {
    room: sizeOf(area),
    cardHeights: cards.map(heightOf),
    messageHeight: heightOf(message),
  };
  const layout = layOutScene(scene, plan, measures);
  const place = (element: HTMLElement | null, box: Box | null | undefined) => {
    if (element !== null && box) element.style.cssText += positionStyle(box);
  };
  area.style.minHeight = rem(layout.height);
  for (const [index, { uid }] of scene.servers.entries())
    place(cards[index] ?? null, layout.cards.get(uid));
  place(message, layout.nextMessage);
  area.prepend(connectionsView(scene, layout, plan.messages !== 'stacks', handlers.connection));
  area.append(
    ...layout.markers.map((marker) => markerView(scene, marker, handlers)),
    ...layout.stacks.map((stack) => stackView(scene, stack, layout.isBrief, handlers)),
  );
  if (layout.overflow === null) return layout;
  const counter = counterView(layout.overflow.messages, 'others', ' more', handlers);
  place(area.appendChild(counter), layout.overflow.at);
  return layout;
}

/** Renders the message that arrives next. */
function nextMessageView(scene: Scene, message: SceneMessage, { nextMessage }: StageHandlers) {
  const { type, id, instance, says, from, to } = message;
  return buttonOrDiv(
    nextMessage,
    {
      class: `next-message ${type}`,
      'data-from': from,
      'data-to': to,
      style: proposerHueStyle(scene, message),
    },
    h('b', `${formatMessageRoute(message)}  ${type} ${id}`),
    h(
      'span',
      instance === '' || says === '' ? instance : `${instance}: `,
      colouredTextView(scene, says),
    ),
  );
}

/** Renders a triangle that points where its message goes. The keyboard uses the tray instead. */
function markerView(scene: Scene, marker: MessageMarker, handlers: StageHandlers): HTMLElement {
  const { message, degrees } = marker;
  const triangle = svgElement('path', { d: 'M-5-5L6 0L-5 5Z', transform: `rotate(${degrees})` });
  return h(
    'div',
    {
      class: `message-marker ${message.type}${scene.next === message.name ? ' next' : ''}`,
      style: `${positionStyle(marker)};${proposerHueStyle(scene, message)}`,
      title: formatSceneMessage(message),
      ...handlers.message?.(message),
      'aria-hidden': 'true',
    },
    svgElement('svg', { viewBox: '-7 -7 14 14' }, triangle),
  );
}

/** Renders the messages from one sender to one receiver, and a counter of those that are hidden. */
function stackView(
  scene: Scene,
  { shown, rest, from, to, ...box }: MessageStack,
  isBrief: boolean,
  handlers: StageHandlers,
): HTMLElement {
  const counter = rest.length > 0 && counterView(rest, `${from ?? ''}${to}`, '', handlers);
  return h(
    'div.message-stack',
    { style: positionStyle(box) },
    ...shown.map((message, index) => {
      const chip = chipView(scene, message, isBrief, handlers);
      return index < shown.length - 1 ? chip : h('div.last', chip, counter);
    }),
  );
}

/** Renders the oldest messages and the next one as a list, and a counter of the others. */
function trayView(scene: Scene, handlers: StageHandlers): HTMLElement {
  const { messages, next } = scene;
  const cells = matchMedia(SHORT_WINDOW).matches ? TRAY_CELLS.short : TRAY_CELLS.tall;
  const count = messages.length > cells ? cells - 1 : cells;
  const late = messages.slice(count).filter(({ name }) => name === next);
  const shown = [...messages.slice(0, count - late.length), ...late];
  const rest = messages.filter((message) => !shown.includes(message));
  return h(
    'div.tray',
    { role: 'group', 'aria-label': 'messages in flight', translate: 'no' },
    ...shown.map((message) => chipView(scene, message, true, handlers)),
    rest.length > 0 && counterView(rest, 'others', ' more', handlers),
  );
}

function chipView(scene: Scene, message: SceneMessage, isBrief: boolean, handlers: StageHandlers) {
  const { name, type, id, instance, carries, to } = message;
  return buttonOrDiv(
    handlers.message?.(message),
    {
      class: `chip ${type.replaceAll(/[ -]/g, '_')}${scene.next === name ? ' next' : ''}`,
      'data-key': `message ${name}`,
      'data-to': to,
      style: proposerHueStyle(scene, message),
      title: formatSceneMessage(message),
    },
    h('span.to', `${formatMessageRoute(message)} `),
    `${type} `,
    id === '' ? null : h('b', `${id} `),
    isBrief ? null : `${instance} ${carries === instance ? '' : carries}`.trim(),
  );
}

function counterView(
  messages: readonly SceneMessage[],
  key: string,
  suffix: string,
  { counter }: StageHandlers,
): HTMLElement {
  const props = { class: 'more', 'data-key': `more ${key}`, title: 'more messages' };
  return buttonOrDiv(counter?.(messages), props, `+${messages.length}${suffix}`);
}

/** Renders what the shape around each group of voters means, and which servers are in both. */
function legendView(scene: Scene, inBothGroups: readonly Uid[], isCalm: boolean): HTMLElement {
  const { groups, servers, quorumLabel, messages, next } = scene;
  const items = groups.map(({ uids, owner, label, isQuorum, hasSeveralIds, kind }) => {
    const whyNoQuorum = hasSeveralIds ? 'under different ids' : '';
    const remark = isQuorum ? quorumLabel : whyNoQuorum;
    return h(
      'span',
      { class: `group ${kind}`, style: `--hue:${hueOf(servers, owner)}` },
      h('i'),
      colouredTextView(scene, label),
      `: ${uids.toSorted().join(' ')}${remark === '' ? '' : `, ${remark}`}`,
    );
  });
  const both = inBothGroups.toSorted().join(' and ');
  return h(
    'p.legend',
    ...items,
    both !== '' && h('b.shared', `${both} ${inBothGroups.length === 1 ? 'is' : 'are'} in both`),
    isCalm && messages.some(({ name }) => name !== next) && h('span.marks', '▸ other messages'),
  );
}
