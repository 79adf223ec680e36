/// <reference lib="dom" />
/// <reference lib="dom.iterable" />
/** DOM helpers of the documentation site. */

export { elementById, h, isComposing } from '../../../learn/playground/ui/dom.ts';

/** Whether the code pane has room beside the text. `layout.css` uses the same width. */
export const WIDE_WINDOW = matchMedia('(min-width: 68.75em)');

/** Returns the URL of a path in the site. */
export function siteUrl(path: string): string {
  return `${document.documentElement.dataset['root'] ?? ''}${path}`;
}

export function selectAll(selector: string, parent: ParentNode = document): HTMLElement[] {
  return [...parent.querySelectorAll<HTMLElement>(selector)];
}

/** Returns the closest element around an event's target that matches a selector, or null. */
export function closestTo({ target }: Event, selector: string): HTMLElement | null {
  return target instanceof Element ? target.closest<HTMLElement>(selector) : null;
}

/** Whether Ctrl, Meta or Alt is held, so that the browser should handle the event. */
export function hasModifier(event: MouseEvent | KeyboardEvent): boolean {
  return event.ctrlKey || event.metaKey || event.altKey;
}

/**
 * Scrolls `container`, but not the page, so that the rows from `first` to `last` are centred. The
 * container's CSS `position` must not be `static`.
 */
export function centreRows(container: HTMLElement, first: HTMLElement, last = first): void {
  const height = last.offsetTop + last.offsetHeight - first.offsetTop;
  const margin = Math.max(
    first === last ? 0 : first.offsetHeight,
    (container.clientHeight - height) / 2,
  );
  container.scrollTop = first.offsetTop - margin;
}

/** Scrolls as little as possible to show the elements. If not all fit, the last has priority. */
export function reveal(elements: readonly Element[]): void {
  for (const element of elements) element.scrollIntoView({ block: 'nearest' });
}

/**
 * When the keyboard focuses one of the `controls`, scrolls it into view, together with as much as
 * fits of the elements that it operates on. The last of those has priority.
 */
export function revealOnFocus(controls: HTMLElement, context: () => readonly Element[]): void {
  controls.addEventListener('focusin', (event) => {
    const control = closestTo(event, ':focus-visible');
    if (control !== null) reveal([...context(), control]);
  });
}

/** Copies the fragment of a frame into the page's URL. */
export function replaceFragment(hash: string): void {
  try {
    history.replaceState(null, '', hash);
  } catch {
    // WebKit refuses rapid changes. It then refuses the frame's too, which tries again.
  }
}
