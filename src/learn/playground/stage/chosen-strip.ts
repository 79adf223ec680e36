/** Decides which slots fit into the strip of chosen values. */
import type { ChosenSlot } from './scene.ts';

/** Estimated widths, in units of the strip's font size. */
const CAPTION_EM = 6.3;
const SLOT_FRAME_EM = 5.1;
const CHARACTER_EM = 0.68;
const REPEAT_LABEL_EM = 6;

/** Returns true if several values were chosen in one instance, which violates agreement. */
export function isCollision({ values }: ChosenSlot): boolean {
  return values.length > 1;
}

/**
 * Returns the slots that fit into `widthEm`, in order, and at least one. The first slot with
 * conflicting values has the highest priority, and then the first repeat and its original. Next
 * come the latest chosen values and, if room is left, the empty slot of the undecided instance.
 */
export function fitSlots(slots: readonly ChosenSlot[], widthEm: number): readonly ChosenSlot[] {
  const repeat = slots.find(({ repeatOf }) => repeatOf !== undefined);
  const original = slots.find(({ number }) => number === repeat?.repeatOf);
  const harms = new Set([slots.find(isCollision), repeat, original].flatMap((slot) => slot ?? []));
  const others = slots.filter((slot) => !harms.has(slot));
  const filled = others.filter(({ values }) => values.length > 0).reverse();
  const undecided = others.filter(({ values }) => values.length === 0);
  const shown = new Set<ChosenSlot>();
  let usedEm = CAPTION_EM;
  for (const slot of [...harms, ...filled]) {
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

function slotWidthEm({ values, repeatOf }: ChosenSlot): number {
  const textEm = CHARACTER_EM * Math.max(2, values.join('').length);
  const labelEm = repeatOf === undefined ? 0 : REPEAT_LABEL_EM;
  return SLOT_FRAME_EM * Math.max(1, values.length) + textEm + labelEm;
}
