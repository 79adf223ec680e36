/// <reference lib="dom" />
/**
 * The playground's form controls, and the keys that step through a lesson, an exercise or the
 * tutorial.
 */
import { h, type Props } from './dom.ts';
import { writeStorage } from './storage.ts';
import { THEME_STORAGE_KEY } from './theme.ts';

/** Creates a button. `key` becomes its `data-key`, used to restore the focus after a render. */
export function button(
  label: string,
  key: string,
  onActivate: () => void,
  props: Props = {},
): HTMLElement {
  return h('button', { type: 'button', 'data-key': key, onclick: onActivate, ...props }, label);
}

/** Creates a drop-down list. Each option is a pair of value and label. */
export function select(
  props: Props,
  options: readonly (readonly [string, string])[],
  selected: string,
  onSelect: (value: string) => void,
): HTMLElement {
  const onchange = (event: Event) => onSelect((event.target as HTMLSelectElement).value);
  return h(
    'select',
    { ...props, onchange },
    ...options.map(([value, label]) => h('option', { value, selected: value === selected }, label)),
  );
}

/** Creates a labelled checkbox. */
export function checkbox(
  key: string,
  label: string,
  isChecked: boolean,
  onActivate: () => void,
): HTMLElement {
  const props = { type: 'checkbox', 'data-key': key, checked: isChecked, onchange: onActivate };
  return h('label', h('input', props), label);
}

/** Renders a progress indicator with one dot per step. */
export function stepsView(current: number, last: number): HTMLElement {
  const dotClass = (index: number) => {
    if (index === current) return 'here';
    return index < current ? 'done' : '';
  };
  const dots = Array.from({ length: last + 1 }, (_, index) => h('i', { class: dotClass(index) }));
  return h('span.steps', { role: 'img', 'aria-label': `step ${current} of ${last}` }, ...dots);
}

/** Renders a view. If that removes the focused element, the focus moves to the main button. */
export function keepFocus(view: HTMLElement, render: () => void): void {
  const hadFocus = view.contains(document.activeElement);
  render();
  if (!hadFocus || view.contains(document.activeElement)) return;
  view.querySelector<HTMLElement>('footer [data-key$=press]')?.focus({ preventScroll: true });
}

const TEXT_MARGIN_PX = 6;

/**
 * Scrolls the page as little as possible from its top, so that `text` is above the bar of `buttons`.
 * Only on a small screen does the page scroll.
 */
export function scrollAboveButtons(text: Element | null, buttons: HTMLElement): void {
  const { top, bottom } = text?.getBoundingClientRect() ?? { top: -scrollY, bottom: -scrollY };
  const hiddenPx = bottom + TEXT_MARGIN_PX - (innerHeight - buttons.offsetHeight);
  scrollBy(0, Math.ceil(Math.min(top, hiddenPx)));
}

const CONTROLS = 'a, button, select, input, [role=button]';

/**
 * Returns `'on'` for a key that goes to the next step, and `'back'` for one that goes to the
 * previous step. Returns null for other keys, and for Enter or Space on a control.
 */
export function navigationDirection({ key, target }: KeyboardEvent): 'on' | 'back' | null {
  if (key === 'ArrowRight' || key === 'PageDown') return 'on';
  if (key === 'ArrowLeft' || key === 'PageUp') return 'back';
  const isOnControl = target instanceof Element && target.closest(CONTROLS) !== null;
  return !isOnControl && (key === 'Enter' || key === ' ') ? 'on' : null;
}

export function toggleTheme(): void {
  const { dataset } = document.documentElement;
  dataset['theme'] = dataset['theme'] === 'dark' ? 'light' : 'dark';
  writeStorage(THEME_STORAGE_KEY, dataset['theme']);
}
