/** Lays a story out for a reader at a terminal. A pipe gets the story as a file instead. */

import { wrapProse } from '../../io/cli/print-prose.ts';
import { hasChanged, isReport } from '../../simulator/stories/difference.ts';
import type { Replay } from '../../simulator/stories/replay.ts';
import { columnsOf, printable } from '../../trace/printable.ts';
import { WORD_OR_CODE, wrap } from '../../trace/wrap-columns.ts';

export const CHANGED_RUN = 'The comments describe the recorded run. This run differs from it.';
const STORY_IS_ABOVE = 'The verdict. Scroll up to read the whole run.';

/** Matches the start of a comment's line: `#` or `##`, with the mark of a question's item. */
const COMMENT_START = /^(#+)(?: [?+!-](?= ))?/;
/** Matches a line that continues a paragraph. In an item of a question, it is indented. */
const CONTINUATION = { text: /^# (?![?+!-] )\S/, item: /^# (?![?+!-] ) *\S/, heading: /^## \S/ };
/** Matches the first line of an item in a list. */
const NEW_ITEM = /^# (?:\d\.|\*) /;

/** Returns the rows of a story. They begin with a warning if the comments may be false. */
export function layOutStory({ text, steps }: Replay, columns: number): string[] {
  const label = steps.some(hasChanged) ? [...wrap(CHANGED_RUN, columns), ''] : [];
  return [...label, ...wrapReports(wrapComments(text.trimEnd().split('\n'), columns), columns)];
}

/**
 * Returns what goes between a story and its verdict, given the rows of both. If the story does not
 * fit on the screen too, its last rows would only distract, so the verdict begins a new screen.
 */
export function formatPageBreak(rowCount: number, screenRows: number): string {
  if (screenRows <= 1 || rowCount < screenRows) return '\n'; // 0: the size is unknown
  // The screen may be taller than reported, so the cursor goes back only over the new rows.
  const cursorUp = `\u001b[${screenRows - 1}A`;
  return `${'\n'.repeat(screenRows - 1)}${cursorUp}${STORY_IS_ABOVE}\n\n`;
}

/** Wraps the checker's reports. A server's line has a layout of its own. */
export function wrapReports(lines: readonly string[], columns: number): string[] {
  return lines.flatMap((line) => (isReport(line) ? wrapProse([line], columns) : printable(line)));
}

/** Reflows each paragraph of comments that is too wide. Other lines stay as they are. */
export function wrapComments(lines: readonly string[], columns: number): string[] {
  const paragraphs: string[][] = [];
  for (const line of lines.map(printable)) {
    const paragraph = paragraphs.at(-1);
    const continues = continuationOf(paragraph?.[0] ?? '')?.test(line) && !NEW_ITEM.test(line);
    if (paragraph && continues) paragraph.push(line);
    else paragraphs.push([line]);
  }
  return paragraphs.flatMap((paragraph) => {
    const [first = '', ...others] = paragraph;
    const fits = paragraph.every((line) => columnsOf(line) <= columns);
    if (fits || continuationOf(first) === null) return paragraph;
    const [start = '', hashes = ''] = COMMENT_START.exec(first) ?? [];
    const text = [first, ...others.map((line) => line.replace(/^#+ */, ''))].join(' ');
    return wrap(text, columns, { indent: hashes.padEnd(start.length + 1), part: WORD_OR_CODE });
  });
}

/** Returns null unless a paragraph begins with this line. An indented comment is a listing. */
function continuationOf(first: string): RegExp | null {
  if (CONTINUATION.heading.test(first)) return CONTINUATION.heading;
  if (CONTINUATION.text.test(first)) return CONTINUATION.text;
  return /^# [?+!-] /.test(first) ? CONTINUATION.item : null;
}
