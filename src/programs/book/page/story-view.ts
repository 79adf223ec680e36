/// <reference lib="dom" />
/**
 * The lower part of the documentation site's code pane. It shows a run of a *story* (a scripted
 * simulation), and whether the output still matches the output recorded in the story's file.
 * Selecting a line of output shows the source line that caused it, and its call stack.
 *
 * `h` creates an HTML element.
 */
import type { ComparedStoryLine, StoryData } from '../site-data.ts';
import type { CodeLocation } from '../stories/results.ts';
import type { CodeView } from './code-view.ts';
import { centreRows, closestTo, elementById, h, hasModifier, selectAll } from './dom.ts';
import { loadStory } from './load-data.ts';

export class StoryView {
  readonly #panel = elementById('book-story');
  readonly #list = elementById('book-story-lines');
  readonly #callStack = elementById('book-frames');
  readonly #verdict = elementById('book-verdict');
  readonly #code: CodeView;
  #path: string | null = null;
  #story: StoryData | null = null;
  #lines: readonly ComparedStoryLine[] = [];
  #rows: HTMLElement[] = [];
  /**
   * The index of the selected line. With no selection it is -1, or a fraction: at 2.5, a step
   * forward selects line 3, and a step back selects line 2.
   */
  #cursor = -1;
  /** Numbers the requests for a story, so that a slow response cannot overwrite a newer one. */
  #latestRequestId = 0;

  constructor(code: CodeView) {
    this.#code = code;
    elementById('book-back').addEventListener('click', () => this.#step(-1));
    elementById('book-step').addEventListener('click', () => this.#step(1));
    this.#list.addEventListener('click', (event) => {
      const row = closestTo(event, '.output');
      if (row !== null) this.#select(this.#rows.indexOf(row));
    });
    document.addEventListener('keydown', (event) => {
      const direction = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
      if (direction === undefined || hasModifier(event) || this.#path === null) return;
      if (closestTo(event, '#book-story, figure.story') === null) return;
      event.preventDefault();
      this.#step(direction);
    });
  }

  get path(): string | null {
    return this.#path;
  }

  hide(): void {
    this.#latestRequestId += 1;
    this.#path = null;
    this.#panel.hidden = true;
    this.#moveCursor(-1);
  }

  /**
   * Shows a story with no line selected. Scrolls to its first violated invariant, or else to its
   * first line that differs from the recorded output. `hint` is shown only if the run passes.
   */
  async show(path: string, hint = ''): Promise<void> {
    if (!(await this.#load(path))) return;
    if (hint !== '' && this.#verdict.dataset['state'] === 'passed') {
      this.#callStack.replaceChildren(h('p', hint));
    }
    const row =
      this.#rows.find((candidate) => candidate.classList.contains('violation')) ??
      this.#rows.find((candidate) => candidate.classList.contains('changed'));
    if (row === undefined) return this.#list.scrollTo(0, 0);
    centreRows(this.#list, row);
    this.#moveCursor(this.#rows.indexOf(row) - 0.5);
  }

  /**
   * Shows a story, and selects one of its output lines. `numbers` are the candidates, as line
   * numbers in the story's file. Prefers the first candidate that has a call stack.
   */
  async showLines(path: string, numbers: readonly number[]): Promise<void> {
    if (!(await this.#load(path))) return;
    // `recordedLine` is a line's number in the story's file, and `frames` is its call stack.
    const candidates = this.#lines.filter((line) => numbers.includes(line.recordedLine ?? 0));
    const line = candidates.find(({ frames }) => frames.length > 0) ?? candidates[0];
    if (line !== undefined) return this.#select(this.#lines.indexOf(line));
    const [lineNumber = 0] = numbers;
    this.#code.unmark();
    if (this.#lines.length === 0) return;
    this.#callStack.replaceChildren(
      h('p', 'After your edit, the story no longer prints this line.'),
    );
    const before = this.#rows.findLast((_, n) => {
      return (this.#lines[n]?.recordedLine ?? lineNumber) < lineNumber;
    });
    if (before !== undefined) centreRows(this.#list, before);
  }

  /** Loads and renders a story. Returns false if another request has superseded this one. */
  async #load(path: string): Promise<boolean> {
    const requestId = ++this.#latestRequestId;
    if (path !== this.#path) this.#render(null);
    this.#path = path;
    this.#panel.hidden = false;
    this.#moveCursor(-1);
    this.#callStack.replaceChildren();
    elementById('book-story-name').textContent = path;
    this.#showVerdict('running', 'Running the story…');
    const story = await loadStory(path);
    if (requestId !== this.#latestRequestId) return false;
    if (story !== this.#story) this.#render(story);
    this.#showVerdict(...describeVerdict(story));
    return true;
  }

  #render(story: StoryData | null): void {
    this.#story = story;
    this.#lines = story === null || 'error' in story ? [] : story.lines;
    this.#rows = this.#lines.map(({ text, kind, recordedLine }) => {
      const row = h(`div.line.${kind}`, text);
      // An output line has changed if the story's file has no such line.
      row.classList.toggle('changed', kind === 'output' && recordedLine === null);
      row.classList.toggle('violation', text.startsWith('✗'));
      // To save space, hide blank lines and the separator between a command and its output.
      row.hidden = text === '' || kind === 'separator';
      return row;
    });
    this.#list.replaceChildren(...this.#rows);
  }

  #showVerdict(state: string, text: string): void {
    this.#verdict.dataset['state'] = state;
    this.#verdict.textContent = text;
  }

  /**
   * Returns the index of the next event in a direction, or -1. An indented line belongs to the
   * event above it.
   */
  #findEvent(direction: number): number {
    const isCandidate = ({ kind, text }: ComparedStoryLine, index: number) =>
      kind === 'output' && /^\S/.test(text) && Math.sign(index - this.#cursor) === direction;
    return direction > 0
      ? this.#lines.findIndex(isCandidate)
      : this.#lines.findLastIndex(isCandidate);
  }

  #step(direction: number): void {
    const index = this.#findEvent(direction);
    if (index !== -1) this.#select(index);
  }

  #select(index: number): void {
    this.#moveCursor(index);
    this.#showCallStack(this.#lines[index]?.frames ?? []);
    const row = this.#rows[index];
    if (row !== undefined) centreRows(this.#list, row);
  }

  /** Moves the cursor, and highlights its line in this pane and in the page's story listings. */
  #moveCursor(index: number): void {
    this.#cursor = index;
    for (const [n, row] of this.#rows.entries()) row.classList.toggle('selected', n === index);
    const line = String(this.#lines[index]?.recordedLine);
    for (const button of selectAll('figure.story [data-line]')) {
      const isInStory = button.closest('figure')?.dataset['story'] === this.#path;
      button.classList.toggle('selected', isInStory && button.dataset['line'] === line);
    }
    elementById('book-back').ariaDisabled = String(this.#findEvent(-1) === -1);
    elementById('book-step').ariaDisabled = String(index !== -1 && this.#findEvent(1) === -1);
  }

  #showCallStack(frames: readonly CodeLocation[]): void {
    const buttons = frames.map(({ file, line, name }) => {
      const button = h('button', { type: 'button', title: `${file}:${line}` }, name);
      button.addEventListener('click', () => {
        for (const other of buttons) other.ariaPressed = String(other === button);
        void this.#code.show(file, { kind: 'line', line });
      });
      return button;
    });
    const [cause, ...callers] = buttons;
    if (cause === undefined) {
      this.#code.unmark();
      const reason =
        'That is normal for simulated faults, and most events in parts II and III of the project.';
      this.#callStack.replaceChildren(h('p', `No line of code is known for this event. ${reason}`));
      return;
    }
    const calledFrom = callers.length === 0 ? [] : [h('span', 'called from'), ...callers];
    this.#callStack.replaceChildren(h('span', 'Decided in'), cause, ...calledFrom);
    cause.click();
  }
}

function describeVerdict(story: StoryData): [state: 'passed' | 'failed', text: string] {
  if ('error' in story) return ['failed', `✗ The story cannot run. ${story.error}`];
  if (story.verdict !== null) return ['failed', story.verdict];
  return ['passed', '✓ No invariant is violated, and the output is as recorded.'];
}
