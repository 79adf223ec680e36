/** Converts the subset of AsciiDoc that the exercises use to plain text. */
import { columnsOf } from '../../trace/printable.ts';

const FENCE = /^(?:-{4,}|\.{4,}|\+{4,}|={4,}|\|={3,})$/;
const BLOCK_TITLE = /^\.(?=[^. ])/;
const LEFT_OUT = /^(?:\[.*\]|\/\/.*|\+)$/;
const ITEM = /^(?:[*.-]+|[0-9]+\.) +/;

/** Converts lines of AsciiDoc. Paragraphs are wrapped at `columns`; listings are not. */
export function plainText(lines: readonly string[], columns: number): string[] {
  const out: string[] = [];
  let paragraph: string[] = [];
  const flush = () => {
    if (paragraph.length > 0)
      out.push(...wrapColumns(plainWords(paragraph.join(' ')), columns), '');
    paragraph = [];
  };
  for (let index = 0; index < lines.length; index += 1) {
    const line = lines[index] ?? '';
    if (FENCE.test(line)) {
      flush();
      const end = lines.indexOf(line, index + 1);
      const shown = lines.slice(index + 1, end === -1 ? lines.length : end);
      out.push(...shown.map((it) => (it === '' ? '' : `    ${it}`)), '');
      index += shown.length + 1;
    } else if (line === '' || LEFT_OUT.test(line)) {
      flush();
    } else if (BLOCK_TITLE.test(line)) {
      flush();
      out.push(`${plainWords(line.slice(1))}:`, '');
    } else if (line.startsWith('image::')) {
      flush();
      out.push(line.replace(/^image::(.*?)\[.*$/, '(see $1)'), '');
    } else {
      if (ITEM.test(line)) flush();
      paragraph.push(line.replace(/^\*+ /, '- '));
    }
  }
  flush();
  return out.slice(0, out.findLastIndex((line) => line !== '') + 1);
}

/** Removes inline markup, except inside code spans. */
export function plainWords(text: string): string {
  const parts = text.split(/(`\+.+?\+`|`[^`]+`)/);
  return parts.map((part, index) => (index % 2 === 0 ? unmark(part) : uncode(part))).join('');
}

/** Removes backticks. Code with spaces is quoted instead, to show where it ends. */
function uncode(marked: string): string {
  const code = marked.replace(/^`\+?/, '').replace(/\+?`$/, '');
  if (!code.includes(' ')) return code;
  return code.includes('"') ? `'${code}'` : `"${code}"`;
}

function unmark(text: string): string {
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
