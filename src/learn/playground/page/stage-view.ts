/// <reference lib="dom" />
/**
 * Renders a scene (see `scene.ts`) on the stage. The caller makes servers, connections and messages
 * interactive by supplying attributes and listeners for their elements.
 *
 * The stage is the picture of the cluster, and a scene is its data. Each server is a card. A `calm`
 * stage shows the next message large (the layout's `letter`), and the others as marks. A `full`
 * stage shows each message as a small chip, in one pile per sender and receiver. The alarm is a
 * banner that reports a violation. `h` creates an HTML element.
 */
import type { Uid } from '../../../composable-paxos.ts';
import type { Size } from '../geometry.ts';
import {
  formatMessageRoute,
  formatSceneMessage,
  type Scene,
  type SceneMessage,
  type SceneServer,
  serversInBothGroups,
} from '../scene.ts';
import {
  type Density,
  layOutScene,
  type SceneArea,
  type SceneLayout,
  sceneArea,
} from '../scene-layout.ts';
import { cardView } from './card-view.ts';
import { chosenStripView } from './chosen-strip-view.ts';
import { colouredTextView } from './coloured.ts';
import { type ConnectionHandlers, connectionsView, proposerHueStyle } from './connections-view.ts';
import { buttonOrDiv, h, type Props, replaceContent } from './dom.ts';
import { hueOf } from './hues.ts';
import { positionStyle, rem, sizeOf } from './lengths.ts';

/** The attributes and listeners for each kind of element. Without them, it is not interactive. */
export interface StageHandlers {
  readonly server?: (server: SceneServer) => Props;
  readonly message?: (message: SceneMessage) => Props;
  readonly link?: ConnectionHandlers;
  /** For the counter of hidden messages. `route` describes their route; `key` is its `data-key`. */
  readonly more?: (messages: readonly SceneMessage[], route: string, key: string) => Props;
}

/** Renders a scene into `container`, sized to fill it. */
export function drawStage(
  container: HTMLElement,
  scene: Scene,
  density: Density = 'calm',
  handlers: StageHandlers = {},
): void {
  replaceContent(container, ...stageView(scene, sizeOf(container), density, handlers));
}

function stageView(
  scene: Scene,
  size: Size,
  density: Density,
  handlers: StageHandlers,
): (Node | null)[] {
  const area = sceneArea(scene, size, density);
  const layout = layOutScene(scene, area, density);
  const shared = serversInBothGroups(scene);
  const style = `top:${rem(area.top)};height:${rem(area.height)}`;
  return [
    chosenStripView(scene, { width: size.width, height: area.stripHeight }),
    alarmView(scene, area),
    h(
      'div',
      { class: `scene ${layout.form}`, style },
      connectionsView(scene, layout, area, handlers.link),
      ...scene.servers.map((server) =>
        cardView(scene, server, layout, shared.includes(server.uid), handlers.server?.(server)),
      ),
      layout.letter === null ? null : nextMessageView(scene, layout.letter, handlers),
      ...layout.piles.map((pile) => pileView(scene, pile, layout.isBrief, handlers)),
      overflowCounterView(layout, handlers),
    ),
    // `isBelow`: on a small stage, the alarm takes the place of the legend.
    area.isBelow ? null : legendView(scene, shared, layout.marks.length > 0),
  ];
}

function alarmView({ alarm }: Scene, { isBelow, stripHeight }: SceneArea): HTMLElement | null {
  if (alarm === null) return null;
  const style = isBelow ? null : `top:${rem(stripHeight)}`;
  return h('p', { class: isBelow ? 'alarm below' : 'alarm', role: 'alert', style }, alarm);
}

/** Renders the message that arrives next. */
function nextMessageView(
  scene: Scene,
  { message, ...box }: NonNullable<SceneLayout['letter']>,
  handlers: StageHandlers,
): HTMLElement {
  const { type, id, instance, says: text, from, to } = message;
  return buttonOrDiv(
    handlers.message?.(message),
    {
      class: `letter ${type}`,
      'data-from': from,
      'data-to': to,
      style: `${positionStyle(box)};${proposerHueStyle(scene, message)}`,
    },
    h('b', `${formatMessageRoute(message)}  ${type} ${id}`),
    h('span', instance === '' ? null : `${instance}: `, colouredTextView(scene, text)),
  );
}

function pileView(
  scene: Scene,
  { shown, rest, from, to, ...box }: SceneLayout['piles'][number],
  isBrief: boolean,
  handlers: StageHandlers,
): HTMLElement {
  const route = `from ${from ?? 'a client'} to ${to}`;
  const key = `more ${from ?? ''}${to}`;
  const counter =
    rest.length === 0
      ? null
      : buttonOrDiv(handlers.more?.(rest, route, key), { class: 'more' }, `+${rest.length}`);
  return h(
    'div.pile',
    { style: positionStyle(box) },
    ...shown.map((message, index) => {
      const chip = chipView(scene, message, isBrief, handlers);
      return index < shown.length - 1 ? chip : h('div.last', chip, counter);
    }),
  );
}

/** Renders all messages in flight as a list, for a stage that has no room to show them all. */
export function messageListView(scene: Scene, handlers: StageHandlers): HTMLElement {
  const chips = scene.messages.map((message) => chipView(scene, message, true, handlers));
  return h('div.in-flight', { role: 'group', 'aria-label': 'messages in flight' }, ...chips);
}

function chipView(scene: Scene, message: SceneMessage, isBrief: boolean, handlers: StageHandlers) {
  const { name, type, id, instance, carries: payload, to } = message;
  const isNext = scene.next === name;
  return buttonOrDiv(
    handlers.message?.(message),
    {
      class: `chip ${type.replaceAll(/[ -]/g, '_')}${isNext ? ' next' : ''}`,
      'data-flight': name,
      'data-to': to,
      style: proposerHueStyle(scene, message),
      title: formatSceneMessage(message),
    },
    h('span.to', `${formatMessageRoute(message)} `),
    `${type} `,
    id === '' ? null : h('b', `${id} `),
    isBrief ? null : `${instance} ${payload}`.trim(),
  );
}

/** Renders the counter of the messages that do not fit beside their connection. */
function overflowCounterView({ others }: SceneLayout, handlers: StageHandlers): HTMLElement | null {
  if (others === null) return null;
  const { messages, at } = others;
  const props = handlers.more?.(messages, 'on other connections', 'more');
  return buttonOrDiv(
    props,
    { class: 'more apart', style: positionStyle(at) },
    `+${messages.length} more`,
  );
}

/**
 * Renders the legend: what the shape around each group of voters means, and which servers are in
 * both groups.
 */
function legendView(scene: Scene, shared: readonly Uid[], hasMarks: boolean): HTMLElement {
  const { groups, servers, enough: quorumTerm } = scene;
  const items = groups.map(({ uids, owner, label, isQuorum, kind }) =>
    h(
      'span',
      { class: `group ${kind}`, style: `--hue:${hueOf(servers, owner)}` },
      h('i'),
      colouredTextView(scene, label),
      `: ${uids.toSorted().join(' ')}${isQuorum && quorumTerm !== '' ? `, ${quorumTerm}` : ''}`,
    ),
  );
  const both = shared.toSorted().join(' and ');
  const inBoth = `${both} ${shared.length === 1 ? 'is' : 'are'} in both`;
  return h(
    'p.legend',
    ...items,
    shared.length === 0 ? null : h('b.shared', inBoth),
    hasMarks ? h('span.marks', '▸ other messages') : null,
  );
}
