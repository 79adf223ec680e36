/**
 * Parses and writes the comments of a story. In story format 2, a comment can be a heading, or a
 * question that the user answers before the next command reveals the right answer.
 *
 *     # story format 2
 *     #
 *     ## A is dead. What becomes of its value?
 *     #
 *     # ? What will C propose?
 *     # - "plum" => C may propose its own value only if no promise names another.
 *     # + "orphan" => B has accepted it, so it may be chosen already.
 *     # ! please accept "orphan"
 *
 * `-` is a wrong answer, `+` the right one, and the text after `=>` explains it. `!` is what a
 * server prints in the next step: the proof that the answer is right.
 */
import { wrap } from '../../trace/wrap-columns.ts';

export interface Answer {
  readonly text: string;
  readonly isRight: boolean;
  /** The explanation for a user who chose this answer. */
  readonly why: string;
}

export interface Question {
  readonly answers: readonly Answer[];
  /** Text that a server prints in the next step, which proves the right answer. */
  readonly proof: string;
}

export interface Paragraph {
  readonly kind: 'paragraph';
  readonly text: string;
  readonly isHeading?: true;
  readonly question?: Question;
}

/** The newest story format. A story that does not declare its format has format 1. */
export const NEWEST_FORMAT = 2;
/** Matches `# story format 2`, after an optional byte order mark. */
const FORMAT_DECLARATION = /^\uFEFF?# *story format ([0-9]+)$/i;
/** Matches a line that starts with `# ?`, `# +`, `# -` or `# !`. Captures the mark and the text. */
const QUESTION_ENTRY = /^# ([?+!-]) (.+)$/;
const MAX_COLUMNS = 98;

/** Returns the format version of a story. Throws an `Error` if the version is not supported. */
export function parseFormatVersion(story: string): number {
  const [first = ''] = story.trimStart().split(/\r?\n/, 1);
  const format = Number(FORMAT_DECLARATION.exec(first.trimEnd())?.[1] ?? 1);
  if (format >= 1 && format <= NEWEST_FORMAT) return format;
  throw new Error(
    `this story is of format ${format}, but this program reads only formats 1 to ` +
      `${NEWEST_FORMAT}: use a newer version of the program`,
  );
}

/**
 * Parses comment lines, which all start with `#`, into a paragraph. Returns null for the format
 * declaration. Throws an `Error` if a question is malformed.
 */
export function parseParagraph(lines: readonly string[], lineNumber: number): Paragraph | null {
  const [first = ''] = lines;
  if (FORMAT_DECLARATION.test(first)) return null;
  const text = lines.map((line) => line.replace(/^#+ */, '')).join(' ');
  if (first.startsWith('##')) return { kind: 'paragraph', text, isHeading: true };
  if (first.startsWith('# ? ')) return parseQuestion(lines, lineNumber);
  return { kind: 'paragraph', text };
}

function parseQuestion(lines: readonly string[], lineNumber: number): Paragraph {
  const entries: [mark: string, content: string][] = [];
  for (const line of lines) {
    const [, mark = '', content = ''] = QUESTION_ENTRY.exec(line) ?? [];
    const last = entries.at(-1);
    if (mark !== '') entries.push([mark, content]);
    else if (last !== undefined) last[1] += ` ${line.replace(/^# */, '')}`;
  }
  const entriesMarked = (wantedMark: string) =>
    entries.flatMap(([mark, content]) => (mark === wantedMark ? [content] : []));
  const answers = entries.flatMap(([mark, content]) => {
    if (mark !== '+' && mark !== '-') return [];
    const [text = '', why = ''] = content.split(/ +=> +/);
    return [{ text, isRight: mark === '+', why }];
  });
  const text = entriesMarked('?').join(' ');
  const question = { answers, proof: entriesMarked('!').join(' ') };
  const problem = findQuestionProblem(question);
  if (problem !== null) throw new Error(`line ${lineNumber}: the question "${text}" ${problem}`);
  return { kind: 'paragraph', text, question };
}

function findQuestionProblem({ answers, proof }: Question): string | null {
  const rightCount = answers.filter(({ isRight }) => isRight).length;
  if (answers.length < 2) return 'needs at least two answers: add "+ …" or "- …" lines';
  if (rightCount === 0) return 'has no right answer: mark one with "+"';
  if (rightCount > 1) return `has ${rightCount} right answers; expected exactly one`;
  const unexplained = answers.find(({ why }) => why === '');
  if (unexplained !== undefined)
    return `has no explanation for the answer "${unexplained.text}": add "=> …"`;
  return proof === '' ? 'has no proof: add "! …" with text that a server prints next' : null;
}

/** Returns true if the paragraph needs story format 2. */
export function needsFormat2({ isHeading, question }: Paragraph): boolean {
  return isHeading === true || question !== undefined;
}

/** Formats a paragraph as a story comment. */
export function formatStoryParagraph({ text, isHeading, question }: Paragraph): string {
  if (isHeading === true) return wrapComment('##', '##', text);
  if (question === undefined) return wrapComment('#', '#', text);
  return [
    wrapComment('# ?', '#  ', text),
    ...question.answers.map((answer) =>
      wrapComment(answer.isRight ? '# +' : '# -', '#  ', `${answer.text} => ${answer.why}`),
    ),
    wrapComment('# !', '#  ', question.proof),
  ].join('\n');
}

/** Word-wraps a comment, starting each line with the given prefix. */
export function wrapComment(firstPrefix: string, continuationPrefix: string, text: string): string {
  const comment = `${firstPrefix} ${text.replaceAll(/\s+/g, ' ')}`;
  return wrap(comment, MAX_COLUMNS, { indent: `${continuationPrefix} ` }).join('\n');
}
