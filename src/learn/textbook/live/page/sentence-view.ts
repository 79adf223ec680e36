/// <reference lib="dom" />
/** Renders the text of a note or a fate. */
import { colouredTextView } from '../../../playground/stage/coloured.ts';
import { EMPTY_SCENE } from '../../../playground/stage/scene.ts';
import { h } from '../../../playground/ui/dom.ts';

/** Renders text in which no line ends at the hyphen of "no-op". */
export function sentenceView(text: string): HTMLElement {
  const parts = text.split(/(?<= )(no-op)/).map((part) => {
    return part === 'no-op' ? h('span.unbroken', part) : colouredTextView(EMPTY_SCENE, part);
  });
  return h('span', ...parts);
}
