/** What a person reads of a test run: progress, skipped tests, failures, and Node's counts. */
import chalk, { Chalk } from 'chalk';
import { wantsColour } from '../../../src/io/host/terminal.ts';
import type { Selection } from '../select-tests.ts';

/** An event of Node's test runner, as `reporter.mjs` writes it. Its fields depend on its type. */
export interface TestEvent {
  readonly type: string;
  readonly name: string;
  readonly nesting: number;
  readonly file?: string;
  readonly message: string;
  readonly skip?: string | boolean;
  readonly isSuite: boolean;
  readonly durationMs: number;
  readonly error?: { readonly kind: string; readonly text: string };
}

export interface TestFailure {
  readonly name: string;
  readonly text: string;
  readonly file: string;
}

const IS_TERMINAL = process.stdout.isTTY === true && process.env['TERM'] !== 'dumb';
const ERASE_LINE = IS_TERMINAL ? '\r\x1b[K' : '';
const PIPED_PROGRESS_SECONDS = 30;
/** More failures than this are summarised, unless the command named its tests. */
const MAX_LISTED = 5;
const SUMMARY_LINES = 12;
const SUMMARY_COLUMNS = 200;
const { green, red } = new Chalk({
  level: wantsColour({ isColoured: true }, IS_TERMINAL) ? chalk.level : 0,
});

export class Report {
  readonly #selection: Selection;
  readonly #failures: TestFailure[] = [];
  readonly #staleFiles: string[] = [];
  readonly #skippedByReason = new Map<string, string[]>();
  readonly #counts: string[] = [];
  /** The file of the current test, and the names of its suites and itself. */
  #file = '';
  #names: string[] = [];

  constructor(selection: Selection) {
    this.#selection = selection;
  }

  add(event: TestEvent): void {
    const { type, name, nesting, file, message } = event;
    if (this.#selection.files.includes(name)) this.#file = name;
    else if (type === 'test:start') this.#names = [...this.#names.slice(0, nesting), name];
    else if (type === 'test:pass' || type === 'test:fail') this.#addResult(event);
    else if (type === 'test:diagnostic' && file === undefined) this.#addCount(message);
    else if (message !== undefined && this.#selection.isNamed) print(message.trimEnd());
  }

  /** Names a failure at once, and keeps its text for the end. */
  addFailure(failure: TestFailure): void {
    this.#failures.push(failure);
    if (!this.#isTooMany(this.#failures)) print(red(`✖ ${failure.name}`));
  }

  /** Whether a test has failed, other than for a stale file. */
  get #hasFailures(): boolean {
    return this.#failures.length > 0;
  }

  /** Shows the progress: in a terminal on one line, otherwise on a new line now and then. */
  showProgress(files: number, tests: number, seconds: number): void {
    const line = `${files} of ${this.#selection.files.length} files, ${tests} tests, ${seconds} s`;
    const hint = this.#hasFailures ? ' (Ctrl-C shows the failures now)' : '';
    if (IS_TERMINAL) process.stdout.write(ERASE_LINE + line + hint);
    else if (seconds % PIPED_PROGRESS_SECONDS === 0) print(line);
  }

  /** Lists these processes with their times. One process alone has no time worth comparing. */
  showSlowest(processes: readonly { files: readonly string[]; runningMs: number }[]): void {
    if (processes.length < 2) return;
    const lines = processes.map(({ files, runningMs }) => {
      return `${String(runningMs / 1_000).padStart(5)} s  ${files.join(' ')}`;
    });
    print('', 'slowest files:', ...lines);
  }

  /** Prints the result. An interrupted run has no counts. */
  close(): void {
    for (const [reason, names] of this.#skippedByReason) {
      const others = names.length > 1 ? `, and ${names.length - 1} more` : '';
      print(`skipped (${reason}): ${names[0]}${others}`);
    }
    if (this.#hasFailures) this.#printFailures();
    if (this.#staleFiles.length > 0) {
      print(red('\n✖ stale files, each with its first difference (- stored, + now):'));
      print(
        ...this.#abridge(this.#staleFiles),
        'If you meant to change these, run: npm run rewrite',
      );
    }
    print('', ...this.#counts);
  }

  /** Keeps a count of Node, such as `pass 12`, for the end. Prints other text. */
  #addCount(message: string): void {
    const [, name, count] = /^(\w+) ([\d.]+)$/.exec(message) ?? [];
    if (name === undefined) print(`ℹ ${message}`);
    else this.#counts.push(`ℹ ${name} ${Math.round(Number(count))}`);
  }

  #addResult({ name: ownName, nesting, skip, isSuite, durationMs, error }: TestEvent): void {
    const name = [...this.#names.slice(0, nesting), ownName].join(' > ');
    const { isNamed } = this.#selection;
    if (error?.kind === 'subtestsFailed') return;
    // One failure can cancel hundreds of later tests. The first of them stands for all.
    if (error?.kind === 'cancelledByParent' && error.text === this.#failures.at(-1)?.text) return;
    if (error?.kind === 'staleFile') this.#staleFiles.push(error.text);
    else if (error !== undefined) this.addFailure({ name, text: error.text, file: this.#file });
    else if (skip) {
      const reason = `${skip}`;
      this.#skippedByReason.set(reason, [...(this.#skippedByReason.get(reason) ?? []), name]);
      if (isNamed) print(`- ${name} (skipped)`);
    } else if (isNamed && !isSuite) print(`${green('✔')} ${name} (${Math.round(durationMs)} ms)`);
  }

  #printFailures(): void {
    print(red('\n✖ failing tests:'));
    const isSummary = this.#isTooMany(this.#failures);
    const texts = this.#failures.map(({ name, text, file }) => {
      const details = indent(`in ${file}\n${isSummary ? beginningOf(text) : text}`);
      return `\n${red(`✖ ${name}`)}\n${details}`;
    });
    print(...this.#abridge(texts));
    const files = new Set(this.#failures.map(({ file }) => file));
    print(`\nTo repeat them: ${this.#selection.command} -- ${[...files].join(' ')}`);
  }

  #isTooMany(items: readonly unknown[]): boolean {
    const { isNamed, hasFolder = false } = this.#selection;
    return items.length > MAX_LISTED && (!isNamed || hasFolder);
  }

  #abridge(texts: readonly string[]): readonly string[] {
    if (!this.#isTooMany(texts)) return texts;
    return [...texts.slice(0, MAX_LISTED), `\n… and ${texts.length - MAX_LISTED} more`];
  }
}

function beginningOf(text: string): string {
  const lines = text.split('\n', SUMMARY_LINES).map((line) => line.slice(0, SUMMARY_COLUMNS));
  const beginning = lines.join('\n');
  return beginning === text ? text : `${beginning}\n…`;
}

function print(...lines: readonly string[]): void {
  console.log(ERASE_LINE + lines.join('\n'));
}

function indent(text: string): string {
  return text.replaceAll(/^(?=.)/gm, '  ');
}
