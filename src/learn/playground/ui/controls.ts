/// <reference lib="dom" />
/**
 * The playground's form controls, and the keys that step through a lesson, an exercise or the
 * tutorial.
 */
import { h, isComposing, type Props } from './dom.ts';
import { writeStorage } from './storage.ts';
import { THEME_STORAGE_KEY } from './theme.ts';

/** Creates a button. `key` becomes its `data-key`, used to restore the focus after a render. */
export function button(
  label: string | Node,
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
  selected: string | undefined,
  onSelect: (value: string) => void = () => {},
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

const CONTROLS = 'a, button, select, input, summary, [role=button]';
/** Matches text inputs, which need every key. A slider needs only some. */
const TEXT_INPUTS = 'textarea, input:not([type=checkbox], [type=range])';

/** Returns false if a key is for the browser, for an input method, or for the focused control. */
export function isKeyForPage(event: KeyboardEvent): boolean {
  const { ctrlKey, altKey, metaKey, defaultPrevented, target, key } = event;
  if (ctrlKey || altKey || metaKey || defaultPrevented || isComposing(event)) return false;
  const owners = /^(?:Arrow|Page)/.test(key) ? `${TEXT_INPUTS}, [type=range]` : TEXT_INPUTS;
  return !(target instanceof Element && target.matches(owners));
}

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

export function themeButton(): HTMLElement {
  return button('◐', 'theme', toggleTheme, { 'aria-label': 'light or dark' });
}

export function toggleTheme(): void {
  const { dataset } = document.documentElement;
  dataset['theme'] = dataset['theme'] === 'dark' ? 'light' : 'dark';
  writeStorage(THEME_STORAGE_KEY, dataset['theme']);
}
