/** Converts the subset of AsciiDoc that the exercises use to plain text. */
import { columnsOf } from '../../trace/printable.ts';

const FENCE = /^(?:-{4,}|\.{4,}|\+{4,}|={4,}|\|={3,})$/;
const BLOCK_TITLE = /^\.(?=[^. ])/;
const SKIPPED_LINE = /^(?:\[.*\]|\/\/.*|\+)$/;
const ITEM = /^(?:[*.-]+|[0-9]+\.) +/;

/** Converts lines of AsciiDoc. Paragraphs are wrapped at `columns`; listings are not. */
export function asciiDocToText(lines: readonly string[], columns: number): string[] {
  const output: string[] = [];
  let paragraph: string[] = [];
  const flush = () => {
    if (paragraph.length > 0)
      output.push(...wrapColumns(stripInlineMarkup(paragraph.join(' ')), columns), '');
    paragraph = [];
  };
  for (let index = 0; index < lines.length; index += 1) {
    const line = lines[index] ?? '';
    if (FENCE.test(line)) {
      flush();
      const end = lines.indexOf(line, index + 1);
      const block = lines.slice(index + 1, end === -1 ? lines.length : end);
      output.push(...block.map((blockLine) => (blockLine === '' ? '' : `    ${blockLine}`)), '');
      index += block.length + 1;
    } else if (line === '' || SKIPPED_LINE.test(line)) {
      flush();
    } else if (BLOCK_TITLE.test(line)) {
      flush();
      output.push(`${stripInlineMarkup(line.slice(1))}:`, '');
    } else if (line.startsWith('image::')) {
      flush();
      output.push(line.replace(/^image::(.*?)\[.*$/, '(see $1)'), '');
    } else {
      if (ITEM.test(line)) flush();
      paragraph.push(line.replace(/^\*+ /, '- '));
    }
  }
  flush();
  return output.slice(0, output.findLastIndex((line) => line !== '') + 1);
}

/** Removes inline markup, except inside code spans. */
export function stripInlineMarkup(text: string): string {
  const parts = text.split(/(`\+.+?\+`|`[^`]+`)/);
  return parts
    .map((part, index) => (index % 2 === 0 ? stripMarkup(part) : stripBackticks(part)))
    .join('');
}

/** Removes backticks. Code with spaces is quoted instead, to show where it ends. */
function stripBackticks(codeSpan: string): string {
  const code = codeSpan.replace(/^`\+?/, '').replace(/\+?`$/, '');
  if (!code.includes(' ')) return code;
  return code.includes('"') ? `'${code}'` : `"${code}"`;
}

function stripMarkup(text: string): string {
  return text
    .replaceAll(/<<[^,>]+,([^>]+)>>/g, '$1')
    .replaceAll(/\b(?:link|xref):[^[\s]+\[([^\]]*)\]/g, '$1')
    .replaceAll(/(https?:\/\/[^[\s]+)\[([^\]]*)\]/g, '$2 ($1)')
    .replaceAll(/(?<![\w*])\*(?=\S)(.*?\S)\*(?![\w*])/g, '$1')
    .replaceAll(/(?<!\w)_(?=\S)(.*?\S)_(?!\w)/g, '$1')
    .replaceAll(/\^(\w+)\^/g, '$1');
}

/** Wraps text at `columns`. A longer word is not split. */
function wrapColumns(text: string, columns: number): string[] {
  const lines: string[] = [];
  let line = '';
  for (const word of text.split(/\s+/)) {
    const longer = line === '' ? word : `${line} ${word}`;
    if (line !== '' && columnsOf(longer) > columns) lines.push(line);
    line = line !== '' && columnsOf(longer) > columns ? word : longer;
  }
  return [...lines, line];
}
