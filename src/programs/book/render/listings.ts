/**
 * Renders the listing blocks of the documentation. A listing's title decides its kind: the path of
 * a story, the path of another file, or "RULE. Break it: EDIT". A "Break it" listing asks the
 * reader to edit a file, run a story, and undo the edit.
 *
 * The `data-` attributes tell the page's script what to show in the code pane beside the text. A
 * click on a link with `data-show` opens its listing there.
 */
import type { Block } from '@asciidoctor/core';
import { applyBreak, BREAK_IT } from '../break-it.ts';
import { isStory } from '../project-files.ts';
import { locateQuotation } from '../quotation.ts';
import { nameDeclarations } from './declarations.ts';
import { highlight, highlightFile } from './highlight.ts';
import { attributes, escapeHtml, textOf } from './html.ts';
import type { PageContext } from './page-context.ts';

/** Matches a title that looks like the path of a file in the project. */
const PROJECT_PATH = /^(?:src|test)\/\S+\.\w+$/;
/** Matches the lines that begin and end a command's output in a story: `----`, or an empty line. */
const OUTPUT_BOUNDARY = /^(?:----)?$/;
/** Captures a shell command: a line after `$ `, with its backslash continuations. */
const SHELL_COMMAND = /^\$ ((?:.*\\\n)*.*)\n/m;
const FLAG = /(?<= )--?[\w-]+/g;
/** Matches a removed or added line in the verdict on a story. */
const VERDICT_DIFF = /^ {4}[-+] /;
const TIMESTAMP = /^\d\d:\d\d\.\d{3}/;

/** The parts of a listing's `<figure>`. A `quotation` is an excerpt of a source file. */
interface Figure {
  readonly kind: 'quotation' | 'story' | 'break-it' | 'fallback' | 'plain';
  readonly caption: string;
  readonly body: string;
  /** The figure's `data-` attributes. */
  readonly data?: Readonly<Record<string, string | number | undefined>>;
}

export async function renderListing(block: Block, context: PageContext): Promise<string> {
  const problemCount = context.problems.size;
  const { kind, caption, body, data } = await describeListing(block, context);
  // Only the served book shows these. A problem fails the static build.
  const notices = [...context.problems].slice(problemCount).map((problem) => {
    return `<p class="outdated">This no longer fits the code (${escapeHtml(problem)}).</p>`;
  });
  if (kind === 'quotation' || kind === 'break-it') context.hasCode = true;
  const figure = attributes({ id: block.id, class: `listing ${kind}`, ...data });
  const head = caption && `<figcaption>${caption}</figcaption>`;
  return `<figure${figure}>${head}${notices.join('')}${body}</figure>`;
}

async function describeListing(block: Block, context: PageContext): Promise<Figure> {
  const caption = block.title ?? '';
  const title = textOf(caption);
  const { lines } = block;
  const language: string = block.getAttribute('language', 'text');
  if (context.files.isSource(title)) {
    if (!isStory(title)) return describeQuotation(title, lines, context);
    const story = describeStory(title, lines, context);
    // If scripts run, the box that follows such an excerpt plays the story in its place.
    return block.hasRole('fallback') ? { ...story, kind: 'fallback', data: {} } : story;
  }
  if (PROJECT_PATH.test(title) && !context.files.has(title)) {
    context.problems.add(`a listing quotes ${title}, which does not exist`);
  }
  if (title.includes(BREAK_IT)) return describeBreakIt(block, context);
  if (language === 'console') return { kind: 'plain', caption, body: renderConsole(lines) };
  if (block.hasRole('pseudocode')) {
    const rows = lines.map((line) => `<span class="line">${escapeHtml(line)}\n</span>`);
    return { kind: 'plain', caption, body: renderWrapped(rows) };
  }
  const isText = language === 'text';
  const isOutput = isText || language === 'diff';
  const html = isOutput
    ? lines.map(isText ? renderOutputLine : renderDiffLine)
    : await highlight(lines, language);
  const copy = isOutput && caption === '' ? '' : ' data-copy';
  const body = `<pre tabindex="0"${copy}><code>${html.join('\n')}</code></pre>`;
  return { kind: 'plain', caption, body };
}

/**
 * Returns the line number that each quoted line has in its file, or null for an elision. Records a
 * problem if the file no longer contains the quoted lines.
 */
function findLineNumbers(path: string, lines: readonly string[], context: PageContext) {
  const indexes = locateQuotation(lines, context.files.readLines(path));
  if (indexes === null) {
    const start = JSON.stringify(lines.find((line) => /\w/.test(line))?.trim() ?? '');
    context.problems.add(`stale quotation: ${path} no longer has the listing that begins ${start}`);
  }
  return (indexes ?? []).map((index) => (index === null ? null : index + 1));
}

function renderWrapped(rows: readonly string[]): string {
  return `<pre class="wrapped" data-copy><code>${rows.join('')}</code></pre>`;
}

/** Renders a link that opens a file at the lines from the first to the last of `numbers`. */
function renderFileLink(path: string, numbers: readonly (number | null)[], context: PageContext) {
  const lines = numbers.filter((number) => number !== null);
  const range = lines.length === 0 ? undefined : `${lines[0]}-${lines.at(-1)}`;
  const href = context.sourceUrlOf(path, range);
  return `<a href="${href}" translate="no" data-show>${escapeHtml(path)}</a>`;
}

async function describeQuotation(
  path: string,
  lines: readonly string[],
  context: PageContext,
): Promise<Figure> {
  const lineNumbers = findLineNumbers(path, lines, context);
  const numbers = lineNumbers.filter((number) => number !== null);
  const starts = numbers.filter((number) => !numbers.includes(number - 1));
  const ends = numbers.filter((number) => !numbers.includes(number + 1));
  const ranges = starts.map((start, n) => (start === ends[n] ? start : `${start}–${ends[n]}`));
  const range = `${numbers.length === 1 ? 'line' : 'lines'} ${ranges.join(', ')}`;
  const fileLines = context.files.readLines(path);
  const names = nameDeclarations(
    fileLines,
    numbers.map((number) => number - 1),
  );
  const name = numbers.length === fileLines.length ? 'The whole file' : names;
  const title = name === '' ? '' : `<b translate="no">${name}</b> `;
  const hint = numbers.length === 0 ? '' : ` <span class="hint">${range}</span>`;
  // Only the whole file shows whether a line is in a class, a comment or a string.
  const html = await highlightFile(path, fileLines);
  const rows = lines.map((line, index) => {
    return `<span class="line">${html[(lineNumbers[index] ?? 0) - 1] ?? escapeHtml(line)}\n</span>`;
  });
  return {
    kind: 'quotation',
    caption: `<span>${title}${renderFileLink(path, numbers, context)}${hint}</span>`,
    body: renderWrapped(rows),
    data: { 'data-file': path },
  };
}

function describeStory(path: string, lines: readonly string[], context: PageContext): Figure {
  context.stories.add(path);
  const numbers = findLineNumbers(path, lines, context);
  const storyLines = context.files.readLines(path);
  const rows = lines.map((line, index) => {
    const number = numbers[index] ?? null;
    if (number !== null && isOutputLine(storyLines, number - 1)) {
      const button = attributes({ type: 'button', class: 'line output', 'data-line': number });
      return `<button${button}>${renderOutputLine(line)}\n</button>`;
    }
    const kind = line.startsWith('#') ? 'comment' : /^[a-z]/.test(line) ? 'command' : 'elision';
    if (OUTPUT_BOUNDARY.test(line)) return `<span class="line separator">${line}\n</span>`;
    return `<span class="line ${kind}">${escapeHtml(line)}\n</span>`;
  });
  return {
    kind: 'story',
    caption: renderFileLink(path, numbers, context),
    body: `<pre class="wrapped"><code>${rows.join('')}</code></pre>`,
    data: { 'data-story': path },
  };
}

/** Whether a line of a story is output, which runs from a `----` to the next blank line. */
function isOutputLine(storyLines: readonly string[], index: number): boolean {
  const boundary = storyLines
    .slice(0, index + 1)
    .findLastIndex((line) => OUTPUT_BOUNDARY.test(line));
  return boundary < index && storyLines[boundary] === '----';
}

/**
 * Describes a "Break it" listing. Its title names the rule and the edit. Its commands name the
 * story to run, and the file that Git restores afterwards. Its attributes are the `situation` at
 * the fork, the `ending` of the correct run, optionally `why` the broken run does harm, and those
 * of a `ForkHint`.
 */
async function describeBreakIt(block: Block, context: PageContext): Promise<Figure> {
  const caption = block.title ?? '';
  const title: string = block.getAttribute('title');
  const { files, breaks, problems } = context;
  const commands = block.lines.filter((line) => line.startsWith('$ '));
  const paths = commands.flatMap((line) => line.split(' '));
  const story = paths.find((path) => isStory(path) && files.has(path));
  const file = paths.findLast((path) => path.endsWith('.ts') && files.has(path));
  const body = renderConsole(block.lines);
  try {
    if (story === undefined || file === undefined) {
      throw new Error('its commands must name a story to run and a source file to restore');
    }
    const original = await files.readOriginalLines(file);
    const edited = applyBreak(original.join('\n'), title).split('\n');
    const editedLine = original.findIndex((line, index) => line !== edited[index]) + 1;
    const id = `${context.path}/${breaks.length + 1}`;
    const [situation, ending, step, instead] = ['situation', 'ending', 'step', 'instead'].map(
      (name): string | undefined => block.getAttribute(name) ?? undefined,
    );
    if (!situation || !ending) throw new Error('it needs the attributes "situation" and "ending"');
    const [rule, edit] = caption.split(`. ${BREAK_IT}`);
    if (edit === undefined) throw new Error(`its title must be "RULE. ${BREAK_IT}EDIT"`);
    breaks.push({ id, file, story, title, step, instead });
    const editor = `<details><summary>Or do it in your editor</summary>${body}</details>`;
    context.stories.add(story);
    const link = renderFileLink(file, [editedLine], context);
    return {
      kind: 'break-it',
      caption: `<strong>${rule}</strong> <small>${BREAK_IT}${edit} ${link}</small>`,
      body: `<p class="situation">${escapeHtml(situation)}</p>${editor}`,
      data: {
        'data-file': file,
        'data-story': story,
        'data-break': id,
        'data-edited-line': editedLine,
        'data-ending': ending,
        'data-why': block.getAttribute('why') ?? undefined,
        'data-step': step,
        'data-instead': instead,
      },
    };
  } catch (error) {
    problems.add(`the listing "${textOf(caption)}" is invalid: ${(error as Error).message}`);
    return { kind: 'plain', caption, body };
  }
}

/** Renders a terminal session. Each command is a block of its own, so that it can be copied. */
function renderConsole(lines: readonly string[]): string {
  const parts = `${lines.join('\n')}\n`.split(SHELL_COMMAND);
  const blocks = parts.map((part, index) => {
    const isCommand = index % 2 === 1;
    if (isCommand) return renderCommand(part);
    if (part.trim() === '') return '';
    const output = part.trimEnd().split('\n').map(renderOutputLine).join('\n');
    return `<pre class="printed" tabindex="0"><samp>${output}</samp></pre>`;
  });
  return blocks.join('');
}

/** Renders a shell command. Flags get their own span, so that no line wraps after their dashes. */
function renderCommand(command: string): string {
  const html = escapeHtml(command).replaceAll(FLAG, '<span class="flag">$&</span>');
  return `<pre class="prompt" data-copy><code>${html}</code></pre>`;
}

/**
 * Renders a line that a program prints. Dims its timestamp, and marks violations and stars.
 */
function renderOutputLine(line: string): string {
  if (line.startsWith('✗')) return `<span class="violation">${escapeHtml(line)}</span>`;
  if (VERDICT_DIFF.test(line)) return renderDiffLine(line);
  return escapeHtml(line)
    .replace(TIMESTAMP, '<span class="time">$&</span>')
    .replace(/★.*/, '<span class="chosen">$&</span>');
}

function renderDiffLine(line: string): string {
  const kind = { '+': 'added', '-': 'removed' }[line.trimStart().charAt(0)];
  return kind === undefined ? escapeHtml(line) : `<span class="${kind}">${escapeHtml(line)}</span>`;
}
