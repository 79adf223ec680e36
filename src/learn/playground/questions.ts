/**
 * Parses and writes what story format 2 adds to comments: headings, and questions that the user
 * answers before the next command reveals the right answer.
 *
 *     # story format 2
 *     #
 *     ## A is dead. What becomes of its value?
 *     #
 *     # ? What will C propose?
 *     # - plum => C may propose its own value only if no promise names another.
 *     # + orphan => B has accepted it, so it may be chosen already.
 *     # ! please accept "orphan"
 *
 * `-` is a wrong answer, `+` the right one, and the text after `=>` explains it. `!` is what a
 * server prints in the next step: the proof that the answer is right.
 */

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
const FORMAT = /^\uFEFF?# *story format ([0-9]+)$/i;
const ENTRY = /^# ([?+!-]) (.+)$/;
const COLUMNS = 98;

/** Returns the format version of a story. Throws an `Error` if the version is not supported. */
export function formatOf(story: string): number {
  const [first = ''] = story.trimStart().split(/\r?\n/, 1);
  const format = Number(FORMAT.exec(first.trimEnd())?.[1] ?? 1);
  if (format >= 1 && format <= NEWEST_FORMAT) return format;
  throw new Error(
    `this story is of format ${format}, and this program reads up to ${NEWEST_FORMAT}: ` +
      'use a newer version',
  );
}

/**
 * Parses comment lines, which all start with `#`, into a paragraph. Returns null for the format
 * declaration. Throws an `Error` if a question is malformed.
 */
export function paragraphOf(lines: readonly string[], lineNumber: number): Paragraph | null {
  const [first = ''] = lines;
  if (FORMAT.test(first)) return null;
  const text = lines.map((line) => line.replace(/^#+ */, '')).join(' ');
  if (first.startsWith('##')) return { kind: 'paragraph', text, isHeading: true };
  if (first.startsWith('# ? ')) return parseQuestion(lines, lineNumber);
  return { kind: 'paragraph', text };
}

function parseQuestion(lines: readonly string[], lineNumber: number): Paragraph {
  const entries: [mark: string, words: string][] = [];
  for (const line of lines) {
    const [, mark = '', words = ''] = ENTRY.exec(line) ?? [];
    const last = entries.at(-1);
    if (mark !== '') entries.push([mark, words]);
    else if (last !== undefined) last[1] += ` ${line.replace(/^# */, '')}`;
  }
  const wordsOf = (wanted: string) =>
    entries.flatMap(([mark, it]) => (mark === wanted ? [it] : []));
  const answers = entries.flatMap(([mark, words]) => {
    if (mark !== '+' && mark !== '-') return [];
    const [text = '', why = ''] = words.split(/ +=> +/);
    return [{ text, isRight: mark === '+', why }];
  });
  const text = wordsOf('?').join(' ');
  const question = { answers, proof: wordsOf('!').join(' ') };
  const wrong = faultOf(question);
  if (wrong !== null) throw new Error(`line ${lineNumber}: the question "${text}" ${wrong}`);
  return { kind: 'paragraph', text, question };
}

function faultOf({ answers, proof }: Question): string | null {
  const right = answers.filter(({ isRight }) => isRight).length;
  if (answers.length < 2) return 'needs two answers at least';
  if (right === 0) return 'has no right answer: it begins with "+"';
  if (right > 1) return `has ${right} right answers, and one is enough`;
  const silent = answers.find(({ why }) => why === '');
  if (silent !== undefined) return `says nothing to the answer "${silent.text}": add "=> …"`;
  return proof === '' ? 'has no proof: what does a server print next? Add "! …"' : null;
}

/** Returns true if the paragraph needs story format 2. */
export function isOfSecondFormat({ isHeading, question }: Paragraph): boolean {
  return isHeading === true || question !== undefined;
}

/** Formats a paragraph as a story comment. */
export function writtenParagraph({ text, isHeading, question }: Paragraph): string {
  if (isHeading === true) return wrapped('##', '##', text);
  if (question === undefined) return wrapped('#', '#', text);
  return [
    wrapped('# ?', '#  ', text),
    ...question.answers.map((answer) =>
      wrapped(answer.isRight ? '# +' : '# -', '#  ', `${answer.text} => ${answer.why}`),
    ),
    wrapped('# !', '#  ', question.proof),
  ].join('\n');
}

/** Word-wraps a comment. `first` is the prefix of the first line, and `others` of the rest. */
export function wrapped(first: string, others: string, text: string): string {
  const lines: string[] = [];
  let line = first;
  let isEmpty = true;
  for (const word of text.split(/\s+/)) {
    if (!isEmpty && line.length + 1 + word.length > COLUMNS) {
      lines.push(line);
      line = others;
    }
    line += ` ${word}`;
    isEmpty = false;
  }
  return [...lines, line].join('\n');
}
