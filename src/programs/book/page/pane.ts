/// <reference lib="dom" />
/**
 * The code pane of the documentation site. It shows a source file, and below it the run of a
 * *story* (a scripted simulation).
 *
 * In a wide window the pane is beside the text, and shows the file of the listing that the reader
 * has scrolled to. In a narrow window it is a sheet over the text, and shows only what the reader
 * selects.
 */
import { SOURCE_PAGE } from '../site-data.ts';
import { CodeView } from './code-view.ts';
import { closestTo, elementById, hasModifier, selectAll, WIDE_WINDOW } from './dom.ts';
import { StoryView } from './story-view.ts';

/** Selects the *targets*: the listings and headings that name a file or a story for the pane. */
const TARGETS = 'article [data-file], article [data-story]';
/**
 * The position of the *reading line*, as a fraction of the window's height from the top. The pane
 * shows the last target above that line.
 */
const READING_LINE = 0.55;
/** After the reader has selected something, the pane keeps it until the page scrolls this far. */
const PIN_DISTANCE_PX = 200;
/** What the pane shows on a page that quotes no source file. */
const DEFAULT_FILE = 'server.ts';
const IS_STATIC_BUILD = document.documentElement.dataset['version'] === undefined;
const EXERCISE_HINT = IS_STATIC_BUILD
  ? 'In a checkout, “npm run book” reruns this story whenever you edit the source.'
  : 'Make the change in your editor and save the file. The story then runs again here.';

export class Pane {
  readonly #code = new CodeView();
  readonly #story = new StoryView(this.#code);
  readonly #targets = selectAll(TARGETS);
  readonly #toggle = elementById('book-toggle-pane');
  /** The target at the reading line when the pane last followed a scroll or pinned a selection. */
  #followed: HTMLElement | null = null;
  /** The scroll position at the reader's last selection; null once the page has scrolled away. */
  #pinnedAtY: number | null = null;

  constructor() {
    this.#toggle.ariaExpanded = String(this.#isOpen);
    this.#toggle.addEventListener('click', () => {
      this.#setOpen(!this.#isOpen);
      if (this.#isOpen && this.#code.path === null) this.#showNearest();
    });
    elementById('book-close-pane').addEventListener('click', () => {
      this.#setOpen(false);
      this.#toggle.focus();
    });
    elementById('book-pane').addEventListener('click', () => this.#pinSelection());
    document.addEventListener('click', (event) => this.#onClick(event));
    addEventListener('scroll', () => this.#follow(), { passive: true });
    if (this.#isOpen) this.#showNearest();
  }

  /** Opens the pane at a location such as `src/chain.ts` or `src/chain.ts:12`. */
  openFile(location: string): void {
    const [path = '', line] = location.split(':');
    this.#openForReader(null);
    this.#story.hide();
    void this.#code.show(path, line ? { kind: 'line', line: Number(line) } : { kind: 'top' });
  }

  /**
   * Shows a source file that the reader has edited. If the page has an exercise on that file,
   * reruns the exercise's story. Otherwise reruns the open story, or the one nearest to the reader.
   */
  showEdit(path: string): void {
    const visible = this.#visibleTargets();
    const exercises = visible.filter(({ dataset }) => dataset['file'] === path && dataset['story']);
    const exercise = nearestToReader(exercises);
    const nearestStory = nearestToReader(visible.filter(({ dataset }) => dataset['story']));
    const story = exercise?.dataset['story'] ?? this.#story.path ?? nearestStory?.dataset['story'];
    this.#openForReader(exercise);
    void this.#code.show(path, { kind: 'edits' });
    if (story !== undefined) void this.#story.show(story);
  }

  /** Shows the current versions of the file and the story that are open. */
  reload(): void {
    void this.#code.reload();
    if (this.#story.path !== null) void this.#story.show(this.#story.path);
  }

  get #isOpen(): boolean {
    return document.documentElement.classList.contains('pane-open');
  }

  /** Opens or closes the pane. That may reflow the text, so it also restores the reader's place. */
  #setOpen(isOpen: boolean): void {
    if (isOpen === this.#isOpen) return;
    const blocks = selectAll('article :is(h1, h2, h3, p, figure, dt)');
    const anchor = blocks.find((block) => block.getBoundingClientRect().top > 0);
    const top = anchor?.getBoundingClientRect().top ?? 0;
    document.documentElement.classList.toggle('pane-open', isOpen);
    this.#toggle.ariaExpanded = String(isOpen);
    if (scrollY > 0) scrollBy(0, (anchor?.getBoundingClientRect().top ?? 0) - top);
  }

  /** Opens the pane for something that the reader has selected, and pins that selection. */
  #openForReader(target: HTMLElement | null): void {
    this.#setOpen(true);
    this.#pinSelection();
    this.#markActive(target);
  }

  #pinSelection(): void {
    this.#pinnedAtY = scrollY;
    this.#followed = this.#targetAtReadingLine();
  }

  #onClick(event: MouseEvent): void {
    const control = closestTo(event, 'a[href], button[data-line]');
    if (control === null || hasModifier(event) || event.shiftKey) return;
    const target = control.closest<HTMLElement>(TARGETS);
    const [, location] = control.getAttribute('href')?.split(`${SOURCE_PAGE}#`) ?? [];
    if (target !== null && control.matches('[data-show], [data-line]')) {
      this.#openForReader(target);
      this.#show(target, control.dataset['line']);
    } else if (location !== undefined && !location.endsWith('/')) {
      this.openFile(location);
    } else return;
    event.preventDefault();
    // The sheet covers the lower part of a narrow window.
    if (!WIDE_WINDOW.matches) control.scrollIntoView({ block: 'nearest' });
  }

  /** Updates the pane after a scroll, unless a selection is pinned. */
  #follow(): void {
    if (!this.#isOpen || !WIDE_WINDOW.matches) return;
    if (this.#pinnedAtY !== null && Math.abs(scrollY - this.#pinnedAtY) < PIN_DISTANCE_PX) return;
    this.#pinnedAtY = null;
    if (this.#targetAtReadingLine() !== this.#followed) this.#showNearest();
  }

  #showNearest(): void {
    this.#followed = this.#targetAtReadingLine();
    if (this.#followed !== null) return this.#show(this.#followed);
    // Above the first listing, the pane shows the beginning of the page's first file.
    const first = this.#targets.find(({ dataset }) => dataset['file'] !== undefined);
    this.#markActive(null);
    this.#story.hide();
    void this.#code.show(first?.dataset['file'] ?? DEFAULT_FILE, { kind: 'top' });
  }

  /** Returns all targets except those inside a collapsed answer to an exercise. */
  #visibleTargets(): HTMLElement[] {
    return this.#targets.filter((target) => target.closest('details:not([open])') === null);
  }

  #targetAtReadingLine(): HTMLElement | null {
    const targets = this.#visibleTargets();
    const isAbove = (target: HTMLElement) =>
      target.getBoundingClientRect().top < innerHeight * READING_LINE;
    // After a jump to an anchor, the reader is at the top of the window.
    const isLinked = (target: HTMLElement) =>
      target.matches(':target') && target.getBoundingClientRect().top > 0 && isAbove(target);
    return targets.find(isLinked) ?? targets.findLast(isAbove) ?? null;
  }

  #show(target: HTMLElement, selectedLine?: string): void {
    const { file, story, text = '', name = '' } = target.dataset;
    this.#markActive(target);
    if (file !== undefined && story !== undefined) {
      // An exercise: the reader must edit the line that contains `text` in the declaration `name`.
      void this.#story.show(story, EXERCISE_HINT);
      void this.#code.show(file, { kind: 'exercise', text, name });
    } else if (story !== undefined) {
      const quoted = selectAll('[data-line]', target).map(({ dataset }) => dataset['line']);
      const lines = (selectedLine === undefined ? quoted : [selectedLine]).map(Number);
      void (lines.length > 0 ? this.#story.showLines(story, lines) : this.#story.show(story));
    } else if (file !== undefined) {
      // Each row ends with a newline, which is dropped.
      const lines = selectAll('.line', target).map((row) => (row.textContent ?? '').slice(0, -1));
      this.#story.hide();
      void this.#code.show(file, lines.length > 0 ? { kind: 'quotation', lines } : { kind: 'top' });
    }
  }

  #markActive(active: HTMLElement | null): void {
    for (const target of this.#targets) target.classList.toggle('active', target === active);
  }
}

function nearestToReader(targets: readonly HTMLElement[]): HTMLElement | null {
  const distance = (target: HTMLElement) =>
    Math.abs(target.getBoundingClientRect().top - innerHeight / 3);
  return targets.toSorted((a, b) => distance(a) - distance(b))[0] ?? null;
}
