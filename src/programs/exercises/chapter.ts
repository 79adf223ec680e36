/**
 * Extracts the exercises from an AsciiDoc chapter. Each answer is a block marked `[%collapsible]`.
 * The question is that block's title, as in `.Question: Why two clocks?`. If the title is only
 * `.Answer`, the question is the preceding text, starting at the word `Exercise`.
 */
import { Failure } from '../../io/cli/failure.ts';

/** A question and its answer, both as lines of AsciiDoc. */
export interface Exercise {
  /** The heading of the section that contains the exercise. */
  readonly section: string;
  readonly question: readonly string[];
  readonly answer: readonly string[];
}

export interface Chapter {
  readonly title: string;
  readonly exercises: readonly Exercise[];
}

const COLLAPSIBLE = /^\[[^\]]*%collapsible/;
const ATTRIBUTES = /^\[.*\]$/;
const BLOCK_TITLE_PREFIX = /^\.(?=[^. ])/;
const HEADING_PREFIX = /^=+ (?=\S)/;
/** The start of a question: a paragraph, block title or heading that begins with `Exercise`. */
const EXERCISE = /^(?:=+ |\.|\*|_)*Exercise\b/;
const LISTING_FENCE = /^(?:-{4,}|\.{4,}|\+{4,})$/;
const EXAMPLE_FENCE = /^={4,}$/;
/** The block title `.Answer` or `.The answer`, which contains no question. */
const ANSWER_TITLE = /^\.(?:The )?[Aa]nswer/;
const HEADING_OR_TITLE_PREFIX = /^(?:=+ |\.)/;

/** Parses a chapter's title and exercises. Throws a `Failure` if an exercise is malformed. */
export function parseChapter(text: string, path: string): Chapter {
  const lines = text.split(/\r?\n/);
  const exercises: Exercise[] = [];
  let title = path;
  let section = '';
  /** The first line that can belong to the next exercise. */
  let from = 0;
  for (let index = 0; index < lines.length; index += 1) {
    const line = lines[index] ?? '';
    if (LISTING_FENCE.test(line)) {
      index = findBlockEnd(line, index, lines, path);
    } else if (HEADING_PREFIX.test(line)) {
      const heading = line.replace(HEADING_PREFIX, '');
      if (line.startsWith('= ')) title = heading;
      else if (!EXERCISE.test(line)) section = heading;
    } else if (COLLAPSIBLE.test(line)) {
      const { answer, end } = parseAnswer(index, lines, path);
      exercises.push({ section, question: parseQuestion(index, from, lines, path), answer });
      index = end;
      from = end + 1;
    }
  }
  return { title, exercises };
}

/** Returns the index of the line that closes the block opened by `fence` at `start`. */
function findBlockEnd(
  fence: string,
  start: number,
  lines: readonly string[],
  path: string,
): number {
  const end = lines.indexOf(fence, start + 1);
  if (end === -1) {
    throw new Failure(`${path}:${start + 1}: this block has no end: close it with ${fence}`);
  }
  return end;
}

function parseAnswer(markerIndex: number, lines: readonly string[], path: string) {
  const start = markerIndex + 1;
  const fence = lines[start] ?? '';
  if (!EXAMPLE_FENCE.test(fence)) {
    const expected = 'expected an answer between two ==== lines after [%collapsible]';
    throw new Failure(`${path}:${markerIndex + 1}: ${expected}`);
  }
  const end = findBlockEnd(fence, start, lines, path);
  return { answer: lines.slice(start + 1, end), end };
}

function parseQuestion(markerIndex: number, from: number, lines: readonly string[], path: string) {
  let index = markerIndex - 1;
  while (index >= from && ATTRIBUTES.test(lines[index] ?? '')) index -= 1;
  const title = lines[index] ?? '';
  const isTitled = index >= from && BLOCK_TITLE_PREFIX.test(title);
  if (isTitled && !ANSWER_TITLE.test(title)) return [title.replace(BLOCK_TITLE_PREFIX, '')];

  const end = isTitled ? index : index + 1;
  const start = lines.slice(from, end).findLastIndex((line) => EXERCISE.test(line));
  if (start === -1) {
    const advice = 'title it ".Question: …", or put a paragraph "Exercise: …" before it';
    throw new Failure(`${path}:${markerIndex + 1}: this answer has no question: ${advice}`);
  }
  const question = lines.slice(from + start, end).filter((line) => !EXAMPLE_FENCE.test(line));
  return question.map((line, position) =>
    position === 0 ? line.replace(HEADING_OR_TITLE_PREFIX, '') : line,
  );
}
