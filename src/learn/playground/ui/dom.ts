/// <reference lib="dom" />
/// <reference lib="dom.iterable" />
/** Helpers that create DOM elements. Strings are inserted as text, never as HTML. */

import { rem } from './lengths.ts';

export type Child = Node | string | null | false;
type Listener = (event: never) => void;
/** Attributes, and listeners such as `onclick`. `false` and `null` omit an attribute. */
export type Props = Readonly<Record<string, string | number | boolean | null | Listener>>;

/** Returns the element with this id. Throws if there is none. */
export function elementById(id: string): HTMLElement {
  const element = document.getElementById(id);
  if (element === null) throw new Error(`the page has no element with the id "${id}"`);
  return element;
}

/** The `keyCode` of a key that an input method has handled. */
const INPUT_METHOD_KEY_CODE = 229;

/**
 * Whether a key belongs to an input method, as for Japanese. Safari ends the composition before it
 * reports the last key, so `isComposing` is not enough.
 */
export function isComposing(event: KeyboardEvent): boolean {
  return event.isComposing || event.keyCode === INPUT_METHOD_KEY_CODE;
}

/** An element's children, optionally preceded by its attributes. */
type Content = readonly [Props, ...Child[]] | readonly Child[];

/**
 * Creates an HTML element, like `h` in hyperscript or Preact. `tag` may include CSS classes, as in
 * `p.quiet`.
 */
export function h(tag: string, ...content: Content): HTMLElement {
  return buildElement((name) => document.createElement(name), tag, content);
}

/**
 * Creates a button with the attributes and listeners in `props` and `handlers`. If `handlers` is
 * undefined, creates a plain `div` with `props`.
 */
export function buttonOrDiv(
  handlers: Props | undefined,
  props: Props,
  ...children: readonly Child[]
): HTMLElement {
  if (handlers === undefined) return h('div', props, ...children);
  return h('button', { type: 'button', ...props, ...handlers }, ...children);
}

/** Creates an SVG element. */
export function svgElement(tag: string, ...content: Content): SVGElement {
  return buildElement(
    (name) => document.createElementNS('http://www.w3.org/2000/svg', name),
    tag,
    content,
  );
}

function buildElement<T extends Element>(
  create: (name: string) => T,
  tag: string,
  content: Content,
): T {
  const [name = '', ...classes] = tag.split('.');
  const element = create(name);
  if (classes.length > 0) element.setAttribute('class', classes.join(' '));
  // Safari focuses a clicked button only if it has a `tabindex`. Key handlers rely on that focus.
  if (name === 'button') element.setAttribute('tabindex', '0');
  const [first] = content;
  const hasProps = typeof first === 'object' && first !== null && !(first instanceof Node);
  for (const [name, value] of Object.entries(hasProps ? first : {})) {
    if (typeof value === 'function') {
      // `onclick` listens to `click`.
      element.addEventListener(name.slice(2), value as unknown as EventListener);
    } else if (value !== null && value !== false) {
      element.setAttribute(name, value === true ? '' : String(value));
    }
  }
  element.append(...presentChildren((hasProps ? content.slice(1) : content) as readonly Child[]));
  return element;
}

/** Drops the children that are `null` or `false`. */
function presentChildren(children: readonly Child[]): readonly (Node | string)[] {
  return children.filter((child) => child !== null && child !== false);
}

/** Creates an SVG element from markup. The caller must have escaped all text in `svg`. */
export function svgFromMarkup(id: string, width: number, height: number, svg: string): SVGElement {
  const size = { width: rem(width), height: rem(height), viewBox: `0 0 ${width} ${height}` };
  const element = svgElement('svg', { id, ...size, role: 'presentation' });
  const parsed = new DOMParser().parseFromString(
    `<svg xmlns="http://www.w3.org/2000/svg">${svg}</svg>`,
    'image/svg+xml',
  );
  element.append(...parsed.documentElement.childNodes);
  return element;
}

/**
 * Calls `render`, which replaces elements in `parent`. The focus moves to the new element that has
 * the same `data-key` attribute as the focused one.
 */
export function keepFocus(parent: Element, render: () => void): void {
  const focused = document.activeElement;
  const key = parent.contains(focused) ? focused?.getAttribute('data-key') : null;
  render();
  if (!key || parent.contains(document.activeElement)) return;
  const replacement = parent.querySelector<HTMLElement>(`[data-key="${CSS.escape(key)}"]`);
  replacement?.focus({ preventScroll: true });
}

/** The `values` with which `replaceContentIfChanged` has rendered each element's content. */
const renderedValues = new WeakMap<Element, readonly unknown[]>();

/** Replaces an element's children, preserving the scroll position and the focus. */
export function replaceContent(parent: Element, ...children: readonly Child[]): void {
  const { scrollTop, scrollLeft } = parent;
  renderedValues.delete(parent);
  keepFocus(parent, () => parent.replaceChildren(...presentChildren(children)));
  if (scrollTop > 0 || scrollLeft > 0) parent.scrollTo(scrollLeft, scrollTop);
}

/**
 * Replaces an element's children and calls `afterReplace`, but only if `values` have changed since
 * the last call for this element.
 */
export function replaceContentIfChanged(
  parent: Element,
  values: readonly unknown[],
  render: () => readonly Child[],
  afterReplace: () => void = () => {},
): void {
  const previous = renderedValues.get(parent);
  const isSame = (value: unknown, index: number) => Object.is(value, previous?.[index]);
  if (previous?.length === values.length && values.every(isSame)) return;
  replaceContent(parent, ...render());
  renderedValues.set(parent, values);
  afterReplace();
}
