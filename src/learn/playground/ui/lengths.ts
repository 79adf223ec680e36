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

/** Returns the size of an element in layout pixels: inside its border, or with it. */
export function sizeOf(element: HTMLElement, edge: 'inner' | 'outer' = 'inner'): Size {
  const factor = scale();
  const { clientWidth, clientHeight, offsetWidth, offsetHeight } = element;
  const [width, height] =
    edge === 'inner' ? [clientWidth, clientHeight] : [offsetWidth, offsetHeight];
  return { width: width / factor, height: height / factor };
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
