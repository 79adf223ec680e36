/// <reference lib="dom" />
/**
 * Renders the strip of chosen values.
 *
 * The states of a slot differ in shape, and not only in text and colour. An open slot is dashed,
 * and a chosen value has a check mark. Two values chosen in one instance, which violates agreement,
 * are drawn on a striped background with an explosion between them. An update that takes
 * effect again gets that background too, and a cross.
 */

import { h, svgElement } from '../ui/dom.ts';
import type { Size } from '../ui/geometry.ts';
import { rem } from '../ui/lengths.ts';
import { fitSlots, isCollision } from './chosen-strip.ts';
import { valueView } from './coloured.ts';
import type { ChosenSlot, Scene } from './scene.ts';
import { isSmall } from './scene-layout.ts';

const FONT_PX = { small: 12, large: 16 };
/** The outline of an explosion, in a box of 24 × 24. */
const EXPLOSION_PATH =
  'M12 0l2.4 6L20 2l-1.5 6.3L24 9l-4.5 3.6L23 18l-6-.7L16.5 24 12 19l-4.5 5' +
  'L7 17.3 1 18l3.5-5.4L0 9l5.5-.7L4 2l5.6 4z';

export function chosenStripView(scene: Scene, stage: Size): HTMLElement {
  const fontPx = FONT_PX[isSmall(stage) ? 'small' : 'large'];
  const slots = fitSlots(scene.chosen, stage.width / fontPx);
  const hasHiddenSlots = slots[0] !== scene.chosen[0];
  const isViolated = slots.some((slot) => isCollision(slot) || slot.repeatOf !== undefined);
  return h(
    'div',
    {
      class: isViolated ? 'chosen-strip violated' : 'chosen-strip',
      style: `font-size:${rem(fontPx)}`,
    },
    h('span', hasHiddenSlots ? 'Chosen …' : 'Chosen'),
    h('ol', { 'aria-label': 'chosen values' }, ...slots.map((slot) => slotView(scene, slot))),
  );
}

function slotView(scene: Scene, slot: ChosenSlot): HTMLElement {
  const number = h('i', `#${slot.number}`);
  const [first, ...later] = slot.values.map((value) => h('span.value', valueView(scene, value)));
  if (first === undefined) {
    return h('li.empty-slot', number, scene.chosen.length === 1 ? 'nothing yet' : 'open');
  }
  if (later.length > 0) {
    return h('li.collision', number, first, ...later.flatMap((value) => [explosion(), value]));
  }
  if (slot.repeatOf !== undefined) {
    return h('li.repeat', number, first, h('b', `✗ repeats #${slot.repeatOf}`));
  }
  return h('li', number, first, checkMark());
}

function checkMark(): SVGElement {
  return svgElement(
    'svg',
    { viewBox: '0 0 24 24', 'aria-hidden': 'true' },
    svgElement('circle.badge', { cx: 12, cy: 12, r: 12 }),
    svgElement('path.glyph', { d: 'M6.5 12.5l4 4 7-8' }),
  );
}

function explosion(): SVGElement {
  return svgElement(
    'svg',
    { viewBox: '0 0 24 24', role: 'img', 'aria-label': 'conflicts with' },
    svgElement('path.badge', { d: EXPLOSION_PATH }),
    svgElement('path.glyph', { d: 'M9.5 9.5l5 5m0-5l-5 5', style: 'stroke-width:2' }),
  );
}
