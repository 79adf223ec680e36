/** Decides which slots fit into the strip of chosen values. */
import type { ChosenSlot } from './scene.ts';

/** Estimated widths, in units of the strip's font size. */
const CAPTION_EM = 6.3;
const SLOT_FRAME_EM = 5.1;
const CHARACTER_EM = 0.68;

/** Returns true if several values were chosen in one instance, which violates agreement. */
export function isCollision({ values }: ChosenSlot): boolean {
  return values.length > 1;
}

/**
 * Returns the slots that fit into `widthEm`, in order, and at least one. The first slot with
 * conflicting values has the highest priority. Next come the latest chosen values and, if room is
 * left, the empty slot of the undecided instance.
 */
export function fitSlots(slots: readonly ChosenSlot[], widthEm: number): readonly ChosenSlot[] {
  const collision = slots.find(isCollision);
  const others = slots.filter((slot) => slot !== collision);
  const filled = others.filter(({ values }) => values.length > 0).reverse();
  const undecided = others.filter(({ values }) => values.length === 0);
  const shown = new Set<ChosenSlot>();
  let usedEm = CAPTION_EM;
  for (const slot of [...(collision === undefined ? [] : [collision]), ...filled]) {
    if (shown.size > 0 && usedEm + slotWidthEm(slot) > widthEm) break;
    shown.add(slot);
    usedEm += slotWidthEm(slot);
  }
  for (const slot of undecided) {
    usedEm += slotWidthEm(slot);
    if (shown.size === 0 || usedEm <= widthEm) shown.add(slot);
  }
  return slots.filter((slot) => shown.has(slot));
}

function slotWidthEm({ values }: ChosenSlot): number {
  const textEm = CHARACTER_EM * Math.max(2, values.join('').length);
  return SLOT_FRAME_EM * Math.max(1, values.length) + textEm;
}
