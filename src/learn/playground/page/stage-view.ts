/// <reference lib="dom" />
/**
 * Renders a scene (see `scene.ts`) on the stage. The caller makes servers, connections and messages
 * interactive by supplying attributes and listeners for their elements.
 */
import type { Uid } from '../../../composable-paxos.ts';
import type { Size } from '../places.ts';
import {
  type MessageOnStage,
  type Scene,
  type ServerOnStage,
  sharedServers,
  wayOf,
  wordsOn,
} from '../scene.ts';
import { type Density, type Places, placesOf, roomOf } from '../scene-places.ts';
import { cardView } from './card-view.ts';
import { coloured } from './coloured.ts';
import { actor, h, type Props, replace } from './dom.ts';
import { hueOf } from './hues.ts';
import { placed, rem, sizeOf } from './lengths.ts';
import { hueOfOwner, type LinkActs, linksView } from './links-view.ts';

/** The attributes and listeners for each kind of element. Without them, it is not interactive. */
export interface Acts {
  readonly server?: (server: ServerOnStage) => Props;
  readonly message?: (message: MessageOnStage) => Props;
  readonly link?: LinkActs;
  /** For the counter of hidden messages. `where` describes their route; `key` is its `data-key`. */
  readonly more?: (messages: readonly MessageOnStage[], where: string, key: string) => Props;
}

/** Renders a scene into `place`, sized to fill it. */
export function drawStage(
  place: HTMLElement,
  scene: Scene,
  density: Density = 'calm',
  acts: Acts = {},
): void {
  replace(place, ...stageView(scene, sizeOf(place), density, acts));
}

function stageView(scene: Scene, size: Size, density: Density, acts: Acts): (Node | null)[] {
  const room = roomOf(scene, size, density);
  const places = placesOf(scene, room, density);
  const shared = sharedServers(scene);
  const style = `top:${rem(room.top)};height:${rem(room.height)}`;
  return [
    scene.alarm === null
      ? null
      : h('p', { class: room.isBelow ? 'alarm below' : 'alarm', role: 'alert' }, scene.alarm),
    h(
      'div',
      { class: `scene ${places.form}`, style },
      linksView(scene, places, room, acts.link),
      ...scene.servers.map((server) =>
        cardView(scene, server, places, shared.includes(server.uid), acts.server?.(server)),
      ),
      places.letter === null ? null : letterView(scene, places.letter, acts),
      ...places.piles.map((pile) => pileView(scene, pile, places.isBrief, acts)),
      othersView(places, acts),
    ),
    room.isBelow ? null : legendView(scene, shared, places.marks.length > 0),
  ];
}

/** Renders the message that arrives next. */
function letterView(
  scene: Scene,
  { message, ...box }: NonNullable<Places['letter']>,
  acts: Acts,
): HTMLElement {
  const { type, id, instance, says, from, to } = message;
  return actor(
    acts.message?.(message),
    {
      class: `letter ${type}`,
      'data-from': from,
      'data-to': to,
      style: `${placed(box)};${hueOfOwner(scene, message)}`,
    },
    h('b', `${wayOf(message)}  ${type} ${id}`),
    h('span', instance === '' ? null : `${instance}: `, coloured(scene, says)),
  );
}

function pileView(
  scene: Scene,
  { shown, rest, from, to, ...box }: Places['piles'][number],
  isBrief: boolean,
  acts: Acts,
): HTMLElement {
  const where = `from ${from ?? 'a client'} to ${to}`;
  const key = `more ${from ?? ''}${to}`;
  const more =
    rest.length === 0
      ? null
      : actor(acts.more?.(rest, where, key), { class: 'more' }, `+${rest.length}`);
  return h(
    'div.pile',
    { style: placed(box) },
    ...shown.map((message, index) => {
      const chip = chipView(scene, message, isBrief, acts);
      return index < shown.length - 1 ? chip : h('div.last', chip, more);
    }),
  );
}

function chipView(scene: Scene, message: MessageOnStage, isBrief: boolean, acts: Acts) {
  const { name, type, id, instance, carries, to } = message;
  const isNext = scene.next === name;
  return actor(
    acts.message?.(message),
    {
      class: `chip ${type.replaceAll(/[ -]/g, '_')}${isNext ? ' next' : ''}`,
      'data-flight': name,
      'data-to': to,
      style: hueOfOwner(scene, message),
      title: wordsOn(message),
    },
    h('span.to', `${wayOf(message)} `),
    `${type} `,
    id === '' ? null : h('b', `${id} `),
    isBrief ? null : `${instance} ${carries}`.trim(),
  );
}

/** Renders the counter of the messages that do not fit beside their connection. */
function othersView({ others }: Places, acts: Acts): HTMLElement | null {
  if (others === null) return null;
  const { messages, at } = others;
  const act = acts.more?.(messages, 'on other links', 'more');
  return actor(act, { class: 'more apart', style: placed(at) }, `+${messages.length} more`);
}

/** Renders the legend: what each group's shape means, and which servers are in both groups. */
function legendView(scene: Scene, shared: readonly Uid[], hasMarks: boolean): HTMLElement {
  const { groups, servers, enough } = scene;
  const items = groups.map(({ uids, owner, label, isQuorum, kind }) =>
    h(
      'span',
      { class: `group ${kind}`, style: `--hue:${hueOf(servers, owner)}` },
      h('i'),
      coloured(scene, label),
      `: ${uids.toSorted().join(' ')}${isQuorum && enough !== '' ? `, ${enough}` : ''}`,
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
