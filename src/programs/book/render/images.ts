/** Renders image blocks. The dark theme replaces `*-light.svg` with `*-dark.svg`, if it exists. */
import type { Block } from '@asciidoctor/core';
import { attributes, textOf } from './html.ts';
import type { PageContext } from './page-context.ts';

/** The folder of the diagrams of story excerpts. The stage takes their place, if it runs. */
const STORY_FIGURES = 'src/docs/pictures/stories/';
/** The offsets of the image's size in a PNG file, within its IHDR chunk. */
const PNG_WIDTH_OFFSET = 16;
const PNG_HEIGHT_OFFSET = 20;
/** A diagram shrinks until its smallest label has this size. Then it scrolls. */
const MIN_LABEL_PX = 9;
const DEFAULT_FONT_PX = 16;

export function renderImage(block: Block, context: PageContext): string {
  const target: string = block.getAttribute('target');
  const alt = textOf(block.getAlt());
  const path = context.resolve(target);
  const darkPath = path.replace(/-light(\.\w+)$/, '-dark$1');
  const loading = path.startsWith(STORY_FIGURES) ? null : 'lazy'; // a hidden image must print
  const renderVariant = (file: string, themeClass: string | null) => {
    const src = context.imageUrlOf(file);
    const imageAttributes = attributes({ src, alt, loading, ...readSize(file, context) });
    return `<a${attributes({ href: src, class: themeClass })}><img${imageAttributes}></a>`;
  };
  let images: string;
  if (!context.files.has(path)) images = `<img${attributes({ src: context.urlOf(target), alt })}>`;
  else if (darkPath === path || !context.files.has(darkPath)) images = renderVariant(path, null);
  else images = renderVariant(path, 'light-only') + renderVariant(darkPath, 'dark-only');
  const caption = block.hasTitle() ? `<figcaption>${block.title}</figcaption>` : '';
  const kind = path.endsWith('.svg') ? 'picture diagram' : 'picture';
  const figureClass = path.startsWith(STORY_FIGURES) ? `${kind} fallback` : kind;
  const figureAttributes = attributes({ id: block.id, class: figureClass });
  return `<figure${figureAttributes}><div class="scrolls">${images}</div>${caption}</figure>`;
}

/**
 * Returns the attributes for an image's size, so that the page's layout does not shift when it
 * loads. A diagram's widths are in `rem`, so that its labels grow with the reader's font.
 */
function readSize(path: string, { files }: PageContext) {
  const bytes = files.readBytes(path);
  if (path.endsWith('.png')) {
    return {
      width: bytes.readUInt32BE(PNG_WIDTH_OFFSET),
      height: bytes.readUInt32BE(PNG_HEIGHT_OFFSET),
    };
  }
  const [, width, height] = /<svg[^>]* width="(\d+)[^>]* height="(\d+)/.exec(String(bytes)) ?? [];
  const fontSizes = [...String(bytes).matchAll(/font-size="([\d.]+)"/g)].map(([, px]) =>
    Number(px),
  );
  // The image's box includes a border of one pixel on each side.
  const rem = (scale: number) => `${Math.ceil(scale * Number(width) + 2) / DEFAULT_FONT_PX}rem`;
  const style = `width:${rem(1)};--legible-width:${rem(MIN_LABEL_PX / Math.min(...fontSizes))}`;
  return { width, height, style: width === undefined ? null : style };
}
