/** Makes CSS lengths scale with the window, so that the page is readable on a projector. */

/** The root font size at which lengths are exactly as written in the style sheet. */
const ROOT_FONT_PX = 16;

/**
 * Converts all `px` lengths of a style sheet to `rem`, rounded to four decimals, except in the
 * conditions of media queries. Lengths with the upper-case unit `PX` are not converted. Write `PX`
 * for lengths inside an SVG, which already scales as a whole.
 */
export function pxToRem(style: string): string {
  return style.replaceAll(/@media[^{]*|([\d.]+)px/g, (match, px) =>
    px === undefined ? match : `${Math.round((10_000 * Number(px)) / ROOT_FONT_PX) / 10_000}rem`,
  );
}
