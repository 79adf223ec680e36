/// <reference lib="dom" />
/**
 * Renders a server's *card*: its box in the picture of the cluster. A card shows the server's
 * status, the latest instances of its chain, the votes it has collected, and short notes.
 */

import { buttonOrDiv, h, type Props, svgElement } from '../ui/dom.ts';
import { rem } from '../ui/lengths.ts';
import { valueView } from './coloured.ts';
import { hueVariables } from './hues.ts';
import type { Instance, Scene, SceneServer, Votes } from './scene.ts';
import type { Plan } from './scene-layout.ts';

/** The number of instances that a card shows. */
const MAX_INSTANCES = 2;

/**
 * Renders a card. The scene may outline two groups of voters, such as the quorums of two rounds.
 * `isInBothQuorums` highlights a server that belongs to both. With `handlers`, the card is a
 * button.
 */
export function cardView(
  scene: Scene,
  server: SceneServer,
  { cardWidth, sizeClass }: Plan,
  isInBothQuorums: boolean,
  handlers: Props | undefined,
): HTMLElement {
  const { uid, condition, role, membership, headline, chain, votes, notes, leaseLeft } = server;
  const marks = [...(server.marks ?? []), ...(isInBothQuorums ? ['shared'] : [])];
  const groupProps: Props =
    handlers === undefined ? { role: 'group', 'aria-label': `server ${uid}` } : {};
  return buttonOrDiv(
    handlers,
    {
      class: ['server', condition, role, membership, ...marks].join(' '),
      'data-server': uid,
      'data-key': `server ${uid}`,
      ...groupProps,
      style: `width:${rem(cardWidth)};${hueVariables(scene.servers, uid)}`,
    },
    h(
      'span.headline',
      h('span.tag', uid),
      h('b', headline),
      leaseLeft > 0 ? leaseRing(leaseLeft) : null,
    ),
    chain.length === 0
      ? null
      : h(
          'span.chain',
          ...visibleInstances(chain, sizeClass).map((instance) => instanceView(scene, instance)),
        ),
    votes === null ? null : votesView(scene, votes),
    notes.length === 0 ? null : h('span.notes', notes.join(', ')),
  );
}

/** Returns the latest instances that fit on a card of this size class. */
function visibleInstances(
  chain: readonly Instance[],
  sizeClass: Plan['sizeClass'],
): readonly Instance[] {
  const latest = chain.slice(-MAX_INSTANCES);
  // A small card has little room, so omit an instance that has no value.
  const withValue = latest.filter(({ value }) => value !== '');
  return sizeClass === 'small' && withValue.length > 0 ? withValue : latest;
}

/**
 * Renders an instance, such as `#1 ★ pear` (the value pear is chosen) or `#2 plum 2.A` (plum is
 * accepted under proposal id 2.A).
 */
function instanceView(scene: Scene, { number, isChosen, value, id }: Instance): HTMLElement {
  const state = isChosen ? 'chosen' : 'open';
  const placeholder = isChosen ? '' : 'nothing';
  return h(
    'span',
    {
      class: `instance ${state}`,
      title: `#${number} ${state}: ${value || placeholder} ${id}`.trim(),
    },
    h('i', `#${number} `, h('span', state)),
    h(
      'span',
      isChosen ? '★ ' : null,
      value === '' ? placeholder : valueView(scene, value),
      id === '' ? null : ` ${id}`,
    ),
  );
}

/** Renders as many slots as there are servers. Each vote fills one slot with the voter's name. */
function votesView({ servers, quorumLabel }: Scene, votes: Votes): HTMLElement {
  const { label, by, missing } = votes;
  const slots = Array.from({ length: votes.servers }, (_, index) => {
    const uid = by[index];
    const isNeeded = uid === undefined && index < by.length + missing;
    const emptyClass = isNeeded ? 'slot needed' : 'slot';
    const className = uid === undefined ? emptyClass : 'slot full';
    return h(
      'span',
      { class: className, style: uid === undefined ? null : hueVariables(servers, uid) },
      uid ?? '',
    );
  });
  const neededText = missing === 1 ? 'one' : missing;
  const title = missing === 0 ? quorumLabel : `needs ${neededText} more`;
  return h('span.votes', h('small', label), h('span.slots', { title }, ...slots));
}

/** Renders a ring that shows how much of the master's lease is left. */
function leaseRing(remainingFraction: number): SVGElement {
  const circumference = 2 * Math.PI * 7;
  const circle = { cx: 9, cy: 9, r: 7 };
  const label = `${Math.round(100 * remainingFraction)} % of its lease is left`;
  return svgElement(
    'svg.lease',
    { viewBox: '0 0 18 18', role: 'img', 'aria-label': label },
    svgElement('circle', { ...circle, class: 'full-circle' }),
    svgElement('circle', {
      ...circle,
      class: 'remaining',
      'stroke-dasharray': `${remainingFraction * circumference} ${circumference}`,
    }),
  );
}
