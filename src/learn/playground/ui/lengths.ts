/// <reference lib="dom" />
/**
 * Converts between screen pixels and layout pixels. The stage is laid out for a root font size of
 * 16 px, and scales with the font in larger windows.
 */
import type { Box, Size } from './geometry.ts';

const ROOT_FONT_PX = 16;

/** Returns the number of screen pixels per layout pixel. */
function scale(): number {
  return Number.parseFloat(getComputedStyle(document.documentElement).fontSize) / ROOT_FONT_PX;
}

/** Returns the size of an element in layout pixels. */
export function sizeOf({ clientWidth, clientHeight }: HTMLElement): Size {
  const factor = scale();
  return { width: clientWidth / factor, height: clientHeight / factor };
}

/**
 * Returns the box of `element` relative to `outer`, in layout pixels. `x` and `y` are its centre.
 */
export function relativeBox(outer: HTMLElement, element: Element): Box {
  const { left, top } = outer.getBoundingClientRect();
  const inner = element.getBoundingClientRect();
  const factor = scale();
  const width = inner.width / factor;
  const height = inner.height / factor;
  const x = (inner.left - left) / factor;
  const y = (inner.top - top) / factor;
  return { x: x + width / 2, y: y + height / 2, width, height };
}

/** Formats a length in layout pixels as a CSS length in `rem`. */
export function rem(px: number): string {
  return `${px / ROOT_FONT_PX}rem`;
}

/** Returns the CSS declarations that position an element at this box. */
export function positionStyle({ x, y, width, height }: Box): string {
  const left = rem(x - width / 2);
  const top = rem(y - height / 2);
  return `left:${left};top:${top};width:${rem(width)};height:${rem(height)}`;
}
