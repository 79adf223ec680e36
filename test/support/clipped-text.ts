/** Finds the text that a layout of the playground cuts off, covers or hides. */
import type { Locator } from 'playwright-core';

/** Two small phones. The first is the narrowest, and the second the shortest. */
export const PHONES = [
  { width: 360, height: 640 },
  { width: 375, height: 553 },
] as const;
export const LAPTOP = { width: 1_280, height: 800 };

/** Selects what tells the learner what to do next, when it appears. */
export const PROMPTS =
  '.question > *, .options > *, #page:has(.options) h2, .task, .takeaway, #steps button';

interface Walk {
  /** The button to press, until it is disabled or its label matches `until`. */
  readonly next?: string;
  readonly until?: string;
  readonly maxPresses?: number;
  /** Selects the elements that must be in view. */
  readonly inView?: string;
}

/**
 * Presses a button in `root` again and again, and returns the faults of all screens: text that is
 * cut off, parts of the stage that overlap, a target below 24 pixels, an element that should be in
 * view but is not, and text that must be scrolled without a cue.
 */
export async function findLayoutFaults(root: Locator, walk: Walk = {}): Promise<string[]> {
  // The bundler wraps each named function in its helper `__name`, which the page does not have.
  await root.evaluate(() => Reflect.set(globalThis, '__name', (named: unknown) => named));
  return root.evaluate(async (root, { next, until = '(?!)', maxPresses = 40, inView }) => {
    const TOLERANCE_PX = 2;
    const faults = new Set<string>();
    const report = (fault: string, part: Element) => faults.add(`${fault}: ${part.textContent}`);
    const selectAll = (selector: string) =>
      [root, root.querySelector('.stage')?.shadowRoot]
        .flatMap((parent) => [...(parent?.querySelectorAll(selector) ?? [])])
        .filter((part) => part.checkVisibility({ visibilityProperty: true }));
    for (let press = 0; press <= maxPresses; press += 1) {
      const boxes = '.server, .next-message, .chip, .more, .legend, .violation-banner';
      for (const part of selectAll(`${boxes}, .server *, .chosen-strip .value, button`)) {
        const excess = [part.scrollWidth - part.clientWidth, part.scrollHeight - part.clientHeight];
        if (Math.max(...excess) > TOLERANCE_PX) report('cut', part);
      }
      const parts = selectAll(`${boxes}, .message-marker, .chosen-strip`);
      for (const [index, part] of parts.entries()) {
        const a = part.getBoundingClientRect();
        const isOutside = a.left < 0 || a.right > innerWidth + TOLERANCE_PX;
        if (isOutside && !part.matches('.chosen-strip')) report('outside', part);
        for (const other of parts.slice(index + 1)) {
          const b = other.getBoundingClientRect();
          const width = Math.min(a.right, b.right) - Math.max(a.left, b.left);
          const height = Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top);
          if (Math.min(width, height) >= TOLERANCE_PX) report(`${other.textContent} covers`, part);
        }
      }
      const targets =
        '#page :is(button, select, a.book-link, .picture:has(+ .tray) .message-marker)';
      for (const target of selectAll(targets)) {
        const { width, height } = target.getBoundingClientRect();
        if (Math.min(width, height) < 23.5) report('too small', target);
      }
      for (const part of inView === undefined ? [] : selectAll(inView)) {
        const { left, top, bottom } = part.getBoundingClientRect();
        for (const y of [top + TOLERANCE_PX, bottom - TOLERANCE_PX]) {
          const hit = document.elementFromPoint(left + 12, y);
          if (!part.contains(hit)) report('out of view', part);
        }
      }
      for (const text of selectAll('#text')) {
        const end = text.lastElementChild?.getBoundingClientRect().bottom ?? 0;
        const isHidden = end > text.getBoundingClientRect().bottom + TOLERANCE_PX;
        if (isHidden && selectAll('#cue').length === 0) report('no cue', text);
      }
      const [button] = next === undefined ? [] : selectAll(`${next}:not([aria-disabled=true])`);
      if (!(button instanceof HTMLElement) || new RegExp(until).test(button.innerText)) break;
      if (press < maxPresses) button.click();
      await Promise.resolve();
    }
    return [...faults];
  }, walk);
}
