/**
 * Parses and writes the script of a story: its paragraphs and commands, without the output of the
 * commands.
 *
 * A story is a text file with simulator commands. Its `#` comments are paragraphs of narration, and
 * a command may be followed by `----` and its recorded output. Version 2 of the story format adds
 * headings and questions.
 */
import { escapeStoryComment, escapeStoryLine } from '../../simulator/stories/escaping.ts';
import { tidyLines } from '../../simulator/stories/tidy.ts';
import {
  formatStoryParagraph,
  NEWEST_FORMAT,
  needsFormat2,
  type Paragraph,
  parseFormatVersion,
  parseParagraph,
} from './questions.ts';

/**
 * A paragraph or a command. Adjacent `#` lines form one paragraph, which ends at an empty line or a
 * lone `#`.
 */
export type ScriptItem = (Paragraph | { readonly kind: 'command'; readonly text: string }) & {
  /** On the first item: the servers do not bid. No story records that: see `shared-run.ts`. */
  readonly isWithoutBids?: boolean;
};

/** A story that the page offers. */
export interface NamedStory {
  /** The file name without its extension, such as `02-duel`. */
  readonly name: string;
  readonly text: string;
}

/** The maximum number of commands in a story. */
export const MAX_STORY_COMMANDS = 10_000;

/** A paragraph or a command, and the number of the line on which it starts. */
export interface NumberedItem {
  readonly item: ScriptItem;
  readonly lineNumber: number;
}

/**
 * Parses a story, skipping any recorded output. Throws an `Error` with a message for the user if
 * the story is invalid.
 */
export function parseScript(story: string): readonly ScriptItem[] {
  return parseNumberedScript(story).map(({ item }) => item);
}

/** Like `parseScript`, but returns line numbers too. */
export function parseNumberedScript(story: string): readonly NumberedItem[] {
  checkCommandCount(story);
  const items: NumberedItem[] = [];
  const isFormat1 = parseFormatVersion(story) === 1;
  let paragraph: string[] = [];
  let isInOutput = false; // true within a command's recorded output, up to an empty line
  const endParagraph = (endLineNumber: number) => {
    const plain = paragraph.map((line) => line.replace(/^#+ ?/, '')).join(' ');
    const lineNumber = endLineNumber - paragraph.length;
    const item = isFormat1
      ? ({ kind: 'paragraph', text: plain } as const)
      : parseParagraph(paragraph, lineNumber);
    if (paragraph.length > 0 && item !== null) items.push({ item, lineNumber });
    paragraph = [];
  };
  for (const [index, raw] of tidyLines(story).entries()) {
    const line = raw.startsWith('#') ? escapeStoryComment(raw) : escapeStoryLine(raw);
    if (line === '') {
      isInOutput = false;
      endParagraph(index + 1);
    } else if (!isInOutput && line === '#') {
      endParagraph(index + 1);
    } else if (!isInOutput && line.startsWith('#')) {
      paragraph.push(line);
    } else if (!isInOutput && line !== '----') {
      endParagraph(index + 1);
      items.push({ item: { kind: 'command', text: line }, lineNumber: index + 1 });
    } else {
      isInOutput = true;
    }
  }
  endParagraph(story.split(/\r?\n/).length + 1);
  return items;
}

/** Throws if a story has no commands, or too many. Reads no further than the limit. */
function checkCommandCount(story: string): void {
  let count = 0;
  let isInOutput = false;
  for (const [raw] of story.matchAll(/[^\n]*\n?/g)) {
    const line = raw.trim();
    if (line === '' || line === '----') isInOutput = line !== '';
    else if (!isInOutput && !line.startsWith('#')) count += 1;
    if (count <= MAX_STORY_COMMANDS) continue;
    throw new Error(`the story is too long: the limit is ${MAX_STORY_COMMANDS} commands`);
  }
  if (count === 0) throw new Error('this text contains no story commands');
}

/** Returns the length of the common prefix of two scripts. */
export function commonPrefixLength(a: readonly ScriptItem[], b: readonly ScriptItem[]): number {
  if (a[0]?.isWithoutBids !== b[0]?.isWithoutBids) return 0;
  const differs = ({ kind, text }: ScriptItem, index: number) =>
    b[index]?.kind !== kind || b[index]?.text !== text;
  const index = a.findIndex(differs);
  return index < 0 ? a.length : index;
}

/** Formats a script as a story. If `outputFor` is given, it supplies the output of each command. */
export function formatScript(
  items: readonly ScriptItem[],
  outputFor: ((index: number) => readonly string[]) | null = null,
): string {
  const blocks = items.map((item, index) => {
    if (item.kind === 'command') {
      const lines = outputFor === null ? [item.text] : [item.text, '----', ...outputFor(index)];
      return `${lines.join('\n')}\n`;
    }
    const isBeforeParagraph = items[index + 1]?.kind === 'paragraph';
    return `${formatStoryParagraph(item)}\n${isBeforeParagraph ? '#' : ''}`;
  });
  const usesFormat2 = items.some((item) => item.kind === 'paragraph' && needsFormat2(item));
  const format = usesFormat2 ? `# story format ${NEWEST_FORMAT}\n#\n` : '';
  return `${format}${blocks.join('\n').trimEnd()}\n`;
}

/** Formats plain text as a story comment. */
export function formatStoryComment(paragraph: string): string {
  return formatStoryParagraph({ kind: 'paragraph', text: paragraph });
}
