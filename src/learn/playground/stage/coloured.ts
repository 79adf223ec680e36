/// <reference lib="dom" />
/** Renders text in which each value has the colour of the server that it was submitted to. */

import { h } from '../ui/dom.ts';
import { hueOf } from './hues.ts';
import type { Scene } from './scene.ts';

/** The parts of a scene that decide a value's colour. */
type ValueColours = Pick<Scene, 'owners' | 'servers'>;

const QUOTED_OR_EMPHASIZED = /(["“][^"“”]*["”]|\*[^*]+\*)/;

/** Renders text, with `*asterisks*` as emphasis and quoted values in colour. */
export function colouredTextView(scene: ValueColours, text: string): HTMLElement {
  const parts = text
    .replaceAll("'", '’')
    .split(QUOTED_OR_EMPHASIZED)
    .map((part) => {
      if (part.startsWith('*')) return h('em', part.slice(1, -1));
      return /^["“]/.test(part) ? valueView(scene, part.slice(1, -1), ['“', '”']) : part;
    });
  return h('span', ...parts);
}

/** Renders a value in the colour of the server that it was submitted to. */
export function valueView(
  { owners, servers }: ValueColours,
  value: string,
  [before, after]: readonly [string, string] = ['', ''],
): Node {
  const submittedTo = owners.get(value);
  const text = `${before}${value}${after}`;
  if (submittedTo === undefined) return h('span', { translate: 'no' }, text);
  return h(
    'b.client-value',
    { translate: 'no', style: `--hue:${hueOf(servers, submittedTo)}` },
    text,
  );
}
