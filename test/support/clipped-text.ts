/** Finds the text that a layout of the playground cuts off or covers. */
import type { Frame, Page } from 'playwright-core';

/** The screens on which nothing may be cut off: three phones, and two laptops. */
export const SCREENS = [
  { width: 360, height: 640 },
  { width: 375, height: 553 },
  { width: 390, height: 664 },
  { width: 1_280, height: 800 },
  { width: 1_366, height: 650 },
] as const;

/**
 * Presses the button `next` several times, and returns the faults of all screens: a text or vote
 * that its box cuts, overlapping parts of the stage, and an explanation or answer that is not in
 * view. `explanation` selects the latter.
 */
export function findClippedText(
  page: Page | Frame,
  steps: { readonly next: string; readonly presses: number; readonly explanation: string | null },
): Promise<string[]> {
  return page.evaluate(async ({ next, presses, explanation }) => {
    const TOLERANCE_PX = 2;
    const faults = new Set<string>();
    for (let press = 0; press < presses; press += 1) {
      document.querySelector<HTMLElement>(next)?.click();
      await new Promise((resolve) => setTimeout(resolve));
      for (const part of document.querySelectorAll('.server, .server *, .next-message, .legend')) {
        const isCut =
          part.scrollWidth > part.clientWidth + TOLERANCE_PX ||
          part.scrollHeight > part.clientHeight + TOLERANCE_PX;
        if (isCut && part.checkVisibility()) faults.add(`cut: ${part.textContent}`);
      }
      const parts = [...document.querySelectorAll('.server, .next-message, .legend > *')];
      for (const [index, part] of parts.entries()) {
        const a = part.getBoundingClientRect();
        for (const other of parts.slice(index + 1)) {
          const b = other.getBoundingClientRect();
          const width = Math.min(a.right, b.right) - Math.max(a.left, b.left);
          const height = Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top);
          if (Math.min(width, height) < TOLERANCE_PX) continue;
          faults.add(`overlap: ${part.textContent} / ${other.textContent}`);
        }
      }
      for (const text of explanation === null ? [] : document.querySelectorAll(explanation)) {
        const { left, top, bottom } = text.getBoundingClientRect();
        for (const y of [top + TOLERANCE_PX, bottom - TOLERANCE_PX]) {
          const isSeen = text.contains(document.elementFromPoint(left + 20, y));
          if (!isSeen) faults.add(`out of view: ${text.textContent}`);
        }
      }
    }
    return [...faults];
  }, steps);
}
