/** Converts the subset of AsciiDoc that the exercises use to plain text. */
import { wrap } from '../../trace/wrap-columns.ts';

/** A line that opens or closes a block: `----`, `....`, `++++`, `====`, or a table's `|===`. */
const FENCE = /^(?:-{4,}|\.{4,}|\+{4,}|={4,}|\|={3,})$/;
/** `.Title` */
const BLOCK_TITLE = /^\.(?=[^. ])/;
/**
 * A line without text for the reader: `[attributes]`, `// comment`, or the list continuation `+`.
 */
const SKIPPED_LINE = /^(?:\[.*\]|\/\/.*|\+)$/;
/** The marker of a list item: `* `, `. `, `- ` or `1. `. */
const LIST_MARKER = /^(?:[*.-]+|[0-9]+\.) +/;
const ASTERISK_BULLET = /^\*+ /;
/** `image::FILE[attributes]` */
const IMAGE = /^image::(.*?)\[.*$/;

/** Inline code between backticks, with or without the plus signs that disable markup inside. */
const CODE_SPAN = /(`\+.+?\+`|`[^`]+`)/;
const CODE_SPAN_START = /^`\+?/;
const CODE_SPAN_END = /\+?`$/;
/** `<<anchor,text>>` */
const CROSS_REFERENCE = /<<[^,>]+,([^>]+)>>/g;
/** `link:path[text]` or `xref:path[text]` */
const LINK = /\b(?:link|xref):[^[\s]+\[([^\]]*)\]/g;
/** `https://url[text]` */
const URL_WITH_TEXT = /(https?:\/\/[^[\s]+)\[([^\]]*)\]/g;
/** `*text*` */
const BOLD = /(?<![\w*])\*(?=\S)(.*?\S)\*(?![\w*])/g;
/** `_text_` */
const ITALIC = /(?<!\w)_(?=\S)(.*?\S)_(?!\w)/g;
/** `^text^` */
const SUPERSCRIPT = /\^(\w+)\^/g;
/** A part of a paragraph that stays on one row: a word, or a quotation, which may be a command. */
const PART = /\s*(?:"[^"]*"|\S)+/g;

/** Converts lines of AsciiDoc. Paragraphs are wrapped at `columns`; listings are not. */
export function asciiDocToText(lines: readonly string[], columns: number): string[] {
  const output: string[] = [];
  let paragraph: string[] = [];
  const endParagraph = () => {
    const text = stripInlineMarkup(paragraph.join(' '));
    if (paragraph.length > 0) output.push(...wrap(text, columns, { part: PART }), '');
    paragraph = [];
  };
  for (let index = 0; index < lines.length; index += 1) {
    const line = lines[index] ?? '';
    if (FENCE.test(line)) {
      endParagraph();
      const end = lines.indexOf(line, index + 1);
      const block = lines.slice(index + 1, end === -1 ? lines.length : end);
      output.push(...block.map((blockLine) => (blockLine === '' ? '' : `    ${blockLine}`)), '');
      index += block.length + 1;
    } else if (line === '' || SKIPPED_LINE.test(line)) {
      endParagraph();
    } else if (BLOCK_TITLE.test(line)) {
      endParagraph();
      output.push(`${stripInlineMarkup(line.slice(1))}:`, '');
    } else if (line.startsWith('image::')) {
      endParagraph();
      output.push(line.replace(IMAGE, '(see $1)'), '');
    } else {
      if (LIST_MARKER.test(line)) endParagraph();
      paragraph.push(line.replace(ASTERISK_BULLET, '- '));
    }
  }
  endParagraph();
  return output.slice(0, output.findLastIndex((line) => line !== '') + 1);
}

/** Removes inline markup, except inside code spans. */
export function stripInlineMarkup(text: string): string {
  // `split` keeps the captured code spans, so every second part is one.
  const isCodeSpan = (index: number) => index % 2 === 1;
  return text
    .split(CODE_SPAN)
    .map((part, index) => (isCodeSpan(index) ? stripBackticks(part) : stripMarkup(part)))
    .join('');
}

/** Removes backticks. Code with spaces is quoted instead, to show where it ends. */
function stripBackticks(codeSpan: string): string {
  const code = codeSpan.replace(CODE_SPAN_START, '').replace(CODE_SPAN_END, '');
  if (!code.includes(' ')) return code;
  return code.includes('"') ? `'${code}'` : `"${code}"`;
}

function stripMarkup(text: string): string {
  return text
    .replaceAll(CROSS_REFERENCE, '$1')
    .replaceAll(LINK, '$1')
    .replaceAll(URL_WITH_TEXT, '$2 ($1)')
    .replaceAll(BOLD, '$1')
    .replaceAll(ITALIC, '$1')
    .replaceAll(SUPERSCRIPT, '$1');
}
