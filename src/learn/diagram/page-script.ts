/// <reference lib="dom" />
/// <reference lib="dom.iterable" />
/**
 * The browser script of a diagram page. The mouse or the keys j and k move a cursor, and a panel
 * shows every server's state at that row. All data is inserted as text, never as markup.
 *
 * The class is embedded in the page as source text, by `toString`. So it may refer only to itself
 * and to browser globals.
 */

/** The data that the page embeds as JSON for this script. */
export interface PageData {
  readonly rows: RowData[];
  /** Every change of a server's state, in row order. */
  readonly standings: ServerStateData[];
  readonly violations: ViolationData[];
  /** The number of rows of the run that precede this page's first row. */
  readonly before: number;
}

export interface RowData {
  readonly number: number;
  readonly server: string;
  /** The time since the start of the run, as text. */
  readonly time: string;
  /** The text in the time column, or null if the row shows none. */
  readonly short: string | null;
  /** The timestamp, in milliseconds. */
  readonly at: number;
  /** The UTC time of day; empty in a simulated run. */
  readonly clock: string;
  readonly top: number;
  readonly bottom: number;
  /** The row's captions, joined. */
  readonly words: string;
  /** Tags that the user can jump to, such as `chosen`. */
  readonly marks: readonly string[];
}

/** A server's state from `row` on. Each text is shown in the panel field of the same name. */
export interface ServerStateData {
  readonly row: number;
  readonly server: string;
  /** The number of its open instance. */
  readonly number: number;
  /** When its lease expires, in milliseconds; null if it holds none. */
  readonly leaseUntil: number | null;
  /** The server's role, as text. */
  readonly belief: string;
  readonly instance: string;
  readonly round: string;
  readonly queue: string;
  readonly promised: string;
  readonly accepted: string;
  readonly value: string;
}

export interface ViolationData {
  readonly row: number;
  /** The description of the violation. */
  readonly words: string;
}

export class DiagramPage {
  data = this.#readData();
  readonly picture = this.byId('rows');
  /** The lane headers. */
  readonly laneHeaders = this.byId('heads');
  /** The index of the row under the cursor, or -1. */
  selectedIndex = -1;
  #highlighted: readonly Element[] = [];
  /** Whether the cursor is pinned to its row, and so does not follow the mouse. */
  #isPinned = false;
  /** Whether the page is static. A live page follows its newest row and does not pin the cursor. */
  readonly #isStatic = document.getElementById('newest') === null;
  #mouseY: number | null = null;
  /** The scroll containers of the picture's parts. They scroll horizontally together. */
  readonly #scrollers = [...document.querySelectorAll('.across')];
  readonly #keys: Readonly<Record<string, () => void>> = {
    j: () => this.#selectRow(this.selectedIndex + 1),
    k: () => this.#selectRow(this.selectedIndex - 1),
    n: () => this.#jumpToViolation(1),
    p: () => this.#jumpToViolation(-1),
    c: () => this.#jumpToMark('chosen'),
    i: () => this.#jumpToMark('instance'),
    Escape: () => {
      this.#isPinned = false;
    },
  };

  constructor() {
    this.#listenToKeys();
    this.#listenToMouse();
    this.#listenToPanel();
    addEventListener('hashchange', () => this.#followFragment());
    if (innerWidth < 700) this.#togglePanel();
    if (this.data.rows.length === 0) return;
    this.scrollToLanes();
    const [first] = this.shownViolations();
    this.#isPinned = first !== undefined;
    this.moveCursorTo(first === undefined ? 0 : this.indexOf(first.row), first !== undefined);
    this.#followFragment();
  }

  byId(id: string): HTMLElement {
    return document.getElementById(id) as HTMLElement;
  }

  #readData(): PageData {
    return JSON.parse(this.byId('data').textContent ?? '');
  }

  /** Reloads the embedded data after a live update has replaced the page's content. */
  reloadData(): void {
    this.data = this.#readData();
    this.selectedIndex = -1;
    this.fillLeftColumn();
    this.applyFilters();
  }

  shownViolations(): readonly ViolationData[] {
    return this.data.violations.filter((violation) => this.indexOf(violation.row) >= 0);
  }

  get rowsBefore(): number {
    return this.data.before;
  }

  /** Returns the index of the row with this number, or -1 if it is not in the picture. */
  indexOf(number: number): number {
    return this.data.rows.findIndex((row) => row.number === number);
  }

  /** The index of the row that the URL fragment names, or -1. */
  get fragmentRowIndex(): number {
    return this.indexOf(Number(location.hash.slice(1)) - this.rowsBefore);
  }

  /** Returns the index of the row at this y of the picture, by binary search. */
  rowAt(y: number): number {
    let from = 0;
    let to = this.data.rows.length - 1;
    while (from < to) {
      const middle = (from + to) >> 1;
      if ((this.data.rows[middle]?.bottom ?? 0) > y) to = middle;
      else from = middle + 1;
    }
    return from;
  }

  moveCursorTo(index: number, shouldScroll: boolean): void {
    const { rows } = this.data;
    const clamped = Math.max(0, Math.min(rows.length - 1, index));
    const row = rows[clamped];
    if (row === undefined) return;
    this.selectedIndex = clamped;
    const cursor = this.byId('cursor');
    cursor.setAttribute('y', `${row.top}`);
    cursor.setAttribute('height', `${row.bottom - row.top}`);
    cursor.removeAttribute('visibility');
    for (const arrow of this.#highlighted) arrow.classList.remove('touched');
    const selector = `[data-from="${row.number}"],[data-to="${row.number}"]`;
    this.#highlighted = [...this.picture.querySelectorAll(selector)];
    for (const arrow of this.#highlighted) arrow.classList.add('touched');
    this.#showPanel(row);
    if (shouldScroll) this.#scrollTo(row);
  }

  #scrollTo(row: RowData): void {
    const top = this.picture.getBoundingClientRect().top + row.top;
    const bottom = top + row.bottom - row.top;
    const aside = document.querySelector('aside')?.getBoundingClientRect();
    const visibleTop = this.laneHeaders.getBoundingClientRect().height + 20;
    const visibleBottom = (aside?.left === 0 ? aside.top : innerHeight) - 20;
    if (top < visibleTop || bottom > visibleBottom)
      scrollBy(0, top - (visibleTop + visibleBottom) / 2);
  }

  #showPanel(row: RowData): void {
    const caption = row.words === '' ? '' : `: ${row.words}`;
    const times = row.clock === '' ? row.time : `${row.time} \u00b7 ${row.clock} UTC`;
    const where = `row ${row.number + this.rowsBefore} \u00b7 ${times} \u00b7 ${row.server}`;
    this.byId('where').textContent = where + caption;
    const latest = new Map<string, ServerStateData>();
    for (const standing of this.data.standings) {
      if (standing.row > row.number) break;
      latest.set(standing.server, standing);
    }
    for (const card of document.querySelectorAll<HTMLElement>('.server')) {
      const { server = '' } = card.dataset;
      card.classList.toggle('acting', server === row.server);
      this.#showCard(card, latest.get(server), row);
    }
    const violations = this.shownViolations().filter((violation) => violation.row === row.number);
    this.byId('violation').textContent = violations.map((violation) => violation.words).join(' ');
  }

  #showCard(card: HTMLElement, standing: ServerStateData | undefined, row: RowData): void {
    for (const field of card.querySelectorAll<HTMLElement>('[data-field]')) {
      const name = field.dataset['field'] as keyof ServerStateData | 'lease';
      if (name === 'lease') {
        const leftMs = (standing?.leaseUntil ?? 0) - row.at;
        const hasLease = standing !== undefined && leftMs > 0;
        field.textContent = hasLease ? `${(leftMs / 1000).toFixed(1)} s left` : 'none';
      } else field.textContent = `${standing?.[name] ?? ''}`;
    }
  }

  /** Moves the cursor to a row and puts the row in the URL fragment, so that it can be shared. */
  #selectRow(index: number): void {
    if (this.data.rows.length === 0) return;
    this.#isPinned = this.#isStatic;
    this.moveCursorTo(index, true);
    const number = this.data.rows[this.selectedIndex]?.number ?? 0;
    history.replaceState(null, '', `#${number + this.rowsBefore}`);
  }

  /** Jumps to the next violation, or to the previous one if `step` is negative. Wraps around. */
  #jumpToViolation(step: number): void {
    const rows = this.shownViolations().map((violation) => this.indexOf(violation.row));
    const later = rows.find((row) => row > this.selectedIndex) ?? rows[0];
    const earlier = rows.findLast((row) => row < this.selectedIndex) ?? rows.at(-1);
    const next = step > 0 ? later : earlier;
    if (next !== undefined) this.#selectRow(next);
  }

  /** Returns the indexes of the rows in which the first server reaches a new instance. */
  #newInstances(): readonly number[] {
    let highest = 1;
    return this.data.standings.flatMap(({ row, number }) => {
      if (number <= highest) return [];
      highest = number;
      return [this.indexOf(row)];
    });
  }

  #jumpToMark(mark: string): void {
    const rows =
      mark === 'instance'
        ? this.#newInstances().filter((index) => index >= 0)
        : this.data.rows.flatMap((row, index) => (row.marks.includes(mark) ? [index] : []));
    const next = rows.find((row) => row > this.selectedIndex) ?? rows[0];
    if (next !== undefined) this.#selectRow(next);
  }

  #followFragment(): void {
    if (this.fragmentRowIndex < 0) return;
    this.#isPinned = this.#isStatic;
    this.moveCursorTo(this.fragmentRowIndex, true);
  }

  /** Applies the checkboxes: hides the unticked kinds of arrows and the unticked servers. */
  applyFilters(): void {
    const boxes = [...document.querySelectorAll<HTMLInputElement>('#shown input')];
    const hidden = new Set(boxes.filter((box) => !box.checked).map(({ value }) => value));
    for (const arrow of this.picture.querySelectorAll<SVGElement>('.arrow')) {
      const { kind = '', between = '' } = arrow.dataset;
      const isHidden = [kind, ...between.split(' ')].some((name) => hidden.has(name));
      arrow.style.display = isHidden ? 'none' : '';
    }
    for (const part of this.picture.querySelectorAll<SVGElement>('[data-of], [data-lane]')) {
      // `data-of` and `data-lane` both name the server that an element belongs to.
      const { of, lane = '' } = part.dataset;
      part.style.display = hidden.has(of ?? lane) ? 'none' : '';
    }
  }

  /** Fills the left column with the selected label: elapsed time, time of day or row number. */
  fillLeftColumn(): void {
    const choice = document.querySelector<HTMLSelectElement>('#column')?.value ?? '';
    for (const [index, text] of this.picture.querySelectorAll('.time').entries()) {
      const row = this.data.rows[index];
      if (row === undefined) return;
      if (choice === 'number') text.textContent = `${row.number + this.rowsBefore}`;
      else if (!choice.startsWith('time of day')) text.textContent = row.short ?? '';
      else text.textContent = row.words === '' ? '' : row.clock;
    }
  }

  #togglePanel(): void {
    const button = this.byId('fold');
    const isFolded = document.documentElement.classList.toggle('folded');
    button.textContent = isFolded ? 'unfold' : 'fold';
    button.setAttribute('aria-expanded', String(!isFolded));
  }

  #listenToKeys(): void {
    const hasModifier = (event: KeyboardEvent) => event.ctrlKey || event.altKey || event.metaKey;
    document.addEventListener('keydown', (event) => {
      if (!hasModifier(event)) this.#keys[event.key]?.();
    });
    // Keyboard users who have focused the rows with Tab can move with the arrow keys.
    this.picture.parentElement?.addEventListener('keydown', (event) => {
      const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
      if (step === undefined || hasModifier(event)) return;
      event.preventDefault();
      this.#selectRow(this.selectedIndex + step);
    });
  }

  #listenToMouse(): void {
    const rowOf = (y: number) => this.rowAt(y - this.picture.getBoundingClientRect().top);
    this.picture.addEventListener('mousemove', ({ clientY }) => {
      this.#mouseY = clientY;
      if (!this.#isPinned) this.moveCursorTo(rowOf(clientY), false);
    });
    this.picture.addEventListener('click', (event) => {
      event.preventDefault();
      this.#selectRow(rowOf(event.clientY));
    });
    // While scrolling, select the row under the mouse, or else the first visible row.
    addEventListener('scroll', () => {
      if (!this.#isStatic || this.#isPinned) return;
      this.moveCursorTo(
        rowOf(this.#mouseY ?? this.laneHeaders.getBoundingClientRect().bottom + 20),
        false,
      );
    });
    for (const box of this.#scrollers) {
      const follow = () => {
        for (const other of this.#scrollers) other.scrollLeft = box.scrollLeft;
      };
      box.addEventListener('scroll', follow, { passive: true });
    }
  }

  #listenToPanel(): void {
    for (const button of document.querySelectorAll<HTMLElement>('[data-jump]')) {
      const to = button.dataset['jump'] ?? '';
      const isMark = to === 'chosen' || to === 'instance';
      const jump = () => (isMark ? this.#jumpToMark(to) : this.#jumpToViolation(Number(to)));
      button.addEventListener('click', jump);
    }
    this.byId('shown').addEventListener('change', () => this.applyFilters());
    document.addEventListener('change', ({ target }) => {
      if ((target as Element).id === 'column') this.fillLeftColumn();
    });
    this.byId('fold').addEventListener('click', () => this.#togglePanel());
  }

  /** On a narrow screen, scrolls horizontally so that the lanes are visible. */
  scrollToLanes(): void {
    const lane = this.laneHeaders.querySelector('rect')?.getBoundingClientRect();
    if (innerWidth >= 700 || lane === undefined) return;
    for (const box of this.#scrollers) box.scrollLeft += lane.left - innerWidth / 3;
  }
}

/** A stub for the `__name` helper, which esbuild may insert into the class to keep names. */
const HELPERS = 'const __name = (target) => target;';

/** The script text. It defines `page`, which scripts that follow it can use. */
export const PAGE_SCRIPT = `${HELPERS}\nconst page = new (${DiagramPage})();\n`;
