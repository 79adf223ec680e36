/// <reference lib="dom" />
/**
 * Draws a scene (see `scene.ts`), which is the picture of the cluster, into an element called the
 * stage. The caller makes servers, connections and messages interactive by supplying attributes and
 * listeners for their elements.
 *
 * The *strip* above the scene shows the chosen values.
 */
import type { Uid } from '../../../composable-paxos.ts';
import { buttonOrDiv, h, type Props, replaceContent } from '../ui/dom.ts';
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
  layOutScene,
  type SceneArea,
  type SceneLayout,
  sceneArea,
} from './scene-layout.ts';

/**
 * The attributes and listeners for each kind of element. An element without them is not
 * interactive.
 */
export interface StageHandlers {
  readonly server?: (server: SceneServer) => Props;
  readonly message?: (message: SceneMessage) => Props;
  /** For the network connection between two servers. */
  readonly link?: ConnectionHandlers;
  /**
   * For the counter of hidden messages. `route` is a text such as "from A to B". `key` is the
   * counter's `data-key` attribute.
   */
  readonly overflowCounter?: (
    messages: readonly SceneMessage[],
    route: string,
    key: string,
  ) => Props;
}

/** Renders a scene into `container`, sized to fill it. */
export function drawStage(
  container: HTMLElement,
  scene: Scene,
  density: Density = 'calm',
  handlers: StageHandlers = {},
): void {
  const size = sizeOf(container);
  const draw = (area: SceneArea) => {
    replaceContent(container, ...stageView(scene, area, density, handlers));
  };
  const area = sceneArea(scene, size, density);
  draw(area);
  // Only the browser knows into how many lines the legend wraps.
  const legend = container.querySelector<HTMLElement>('.legend');
  const fitted = legend === null ? area : sceneArea(scene, size, density, sizeOf(legend).height);
  if (fitted.height < area.height) draw(fitted);
}

function stageView(
  scene: Scene,
  area: SceneArea,
  density: Density,
  handlers: StageHandlers,
): (Node | null)[] {
  const layout = layOutScene(scene, area, density);
  const inBothGroups = serversInBothGroups(scene);
  const style = `top:${rem(area.top)};height:${rem(area.height)}`;
  return [
    chosenStripView(scene, { width: area.width, height: area.stripHeight }),
    violationBannerView(scene, area),
    h(
      'div',
      { class: `scene ${layout.sizeClass}`, style },
      connectionsView(scene, layout, area, handlers.link),
      ...scene.servers.map((server) =>
        cardView(
          scene,
          server,
          layout,
          inBothGroups.includes(server.uid),
          handlers.server?.(server),
        ),
      ),
      layout.nextMessage === null ? null : nextMessageView(scene, layout.nextMessage, handlers),
      ...layout.stacks.map((stack) => stackView(scene, stack, layout.isBrief, handlers)),
      overflowCounterView(layout, handlers),
    ),
    area.isBelow ? null : legendView(scene, inBothGroups, layout.markers.length > 0),
  ];
}

function violationBannerView(
  { alarm }: Scene,
  { isBelow, stripHeight }: SceneArea,
): HTMLElement | null {
  if (alarm === null) return null;
  const style = isBelow ? null : `top:${rem(stripHeight)}`;
  return h(
    'p',
    { class: isBelow ? 'violation-banner below' : 'violation-banner', role: 'alert', style },
    alarm,
  );
}

/** Renders the message that arrives next. */
function nextMessageView(
  scene: Scene,
  { message, ...box }: Box & { readonly message: SceneMessage },
  handlers: StageHandlers,
): HTMLElement {
  const { type, id, instance, says, from, to } = message;
  return buttonOrDiv(
    handlers.message?.(message),
    {
      class: `next-message ${type}`,
      'data-from': from,
      'data-to': to,
      style: `${positionStyle(box)};${proposerHueStyle(scene, message)}`,
    },
    h('b', `${formatMessageRoute(message)}  ${type} ${id}`),
    h(
      'span',
      instance === '' || says === '' ? instance : `${instance}: `,
      colouredTextView(scene, says),
    ),
  );
}

/** Renders the messages from one sender to one receiver, and a counter of those that are hidden. */
function stackView(
  scene: Scene,
  { shown, rest, from, to, ...box }: MessageStack,
  isBrief: boolean,
  handlers: StageHandlers,
): HTMLElement {
  const route = `from ${from ?? 'a client'} to ${to}`;
  const key = `more ${from ?? ''}${to}`;
  const counter =
    rest.length === 0
      ? null
      : buttonOrDiv(
          handlers.overflowCounter?.(rest, route, key),
          { class: 'more' },
          `+${rest.length}`,
        );
  return h(
    'div.message-stack',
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
  const { name, type, id, instance, carries, to } = message;
  const isNext = scene.next === name;
  return buttonOrDiv(
    handlers.message?.(message),
    {
      class: `chip ${type.replaceAll(/[ -]/g, '_')}${isNext ? ' next' : ''}`,
      'data-message': name,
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

/** Renders the counter of the messages that do not fit beside their connection. */
function overflowCounterView(
  { overflow }: SceneLayout,
  handlers: StageHandlers,
): HTMLElement | null {
  if (overflow === null) return null;
  const { messages, at } = overflow;
  const props = handlers.overflowCounter?.(messages, 'on other connections', 'more');
  return buttonOrDiv(
    props,
    { class: 'more standalone', style: positionStyle(at) },
    `+${messages.length} more`,
  );
}

/**
 * Renders the legend: what the shape around each group of voters means, and which servers are in
 * both groups.
 */
function legendView(scene: Scene, inBothGroups: readonly Uid[], hasMarkers: boolean): HTMLElement {
  const { groups, servers, quorumLabel } = scene;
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
  const inBoth = `${both} ${inBothGroups.length === 1 ? 'is' : 'are'} in both`;
  return h(
    'p.legend',
    ...items,
    inBothGroups.length === 0 ? null : h('b.shared', inBoth),
    hasMarkers ? h('span.marks', '▸ other messages') : null,
  );
}
