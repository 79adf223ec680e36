/** Lays a story out for a reader at a terminal. A pipe gets the story as a file instead. */

import { abridgeOutputs, type Ending } from '../../learn/simulation/story/abridged-output.ts';
import { hasChanged, isReport } from '../../learn/simulation/story/difference.ts';
import type { Replay } from '../../learn/simulation/story/replay.ts';
import { columnsOf, printable } from '../../trace/printable.ts';
import { wrapColumns } from '../../trace/wrap-columns.ts';
import { wrapProse } from '../common/print-prose.ts';

export const CHANGED_RUN = 'The comments describe the recorded run. This run differs from it.';
const REST_OMITTED = '(The run goes on. To see all of it, add "| more" to the command.)';

/** Matches the start of a comment's line: `#` or `##`, with the mark of a question's item. */
const COMMENT_START = /^(#+)(?: [?+!-](?= ))?/;
/** Matches a line that continues a paragraph. In an item of a question, it is indented. */
const CONTINUATION = { text: /^# (?![?+!-] )\S/, item: /^# (?![?+!-] ) *\S/, heading: /^## \S/ };
/** Matches the first line of an item in a list. */
const NEW_ITEM = /^# (?:\d\.|\*) /;
/** Matches a line with a command, which stays whole so that it can be copied. */
const COMMAND = /\b(?:npm run|npx|node --)/;

/**
 * Returns the rows of a story. Unless the story has recorded what goes wrong, they lead up to the
 * verdict: they stop at `harm`, and leave the checker's reports to the verdict.
 */
export function layOutStory(replay: Replay, harm: Ending | null, columns: number): string[] {
  const { text, steps } = replay;
  const isChanged = steps.some(hasChanged);
  const printed = steps.map((step) => step.printed);
  const isAbridged = isChanged || steps.some((one) => !one.recorded && one.printed.some(isReport));
  const shown = isAbridged ? abridgeOutputs(printed, harm) : printed;
  const rows = isChanged ? [...wrapColumns(CHANGED_RUN, columns), ''] : [];
  const lines = text.trimEnd().split('\n');
  for (const [index, output] of shown.entries()) {
    const end = lines.indexOf('----') + 1;
    rows.push(...wrapComments(lines.splice(0, end), columns), ...wrapReports(output, columns));
    lines.splice(0, printed[index]?.length);
  }
  const isCut = isAbridged && harm !== null && hasOutputAfter(harm, printed);
  return [...rows, ...(isCut ? wrapColumns(REST_OMITTED, columns) : wrapComments(lines, columns))];
}

function hasOutputAfter({ stepIndex, lineCount }: Ending, outputs: (readonly string[])[]): boolean {
  return stepIndex < outputs.length - 1 || lineCount < (outputs[stepIndex]?.length ?? 0);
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
    if (paragraph && continues && !COMMAND.test(line)) paragraph.push(line);
    else paragraphs.push([line]);
  }
  return paragraphs.flatMap((paragraph) => {
    const [first = '', ...others] = paragraph;
    const fits = paragraph.every((line) => columnsOf(line) <= columns);
    if (fits || continuationOf(first) === null) return paragraph;
    const [start = '', hashes = ''] = COMMENT_START.exec(first) ?? [];
    const text = [first, ...others.map((line) => line.replace(/^#+ */, ''))].join(' ');
    return wrapColumns(text, columns, { indent: hashes.padEnd(start.length + 1) });
  });
}

/** Returns null unless a paragraph begins with this line. An indented comment is a listing. */
function continuationOf(first: string): RegExp | null {
  if (COMMAND.test(first)) return null;
  if (CONTINUATION.heading.test(first)) return CONTINUATION.heading;
  if (CONTINUATION.text.test(first)) return CONTINUATION.text;
  return /^# [?+!-] /.test(first) ? CONTINUATION.item : null;
}
