/// <reference lib="dom" />
/// <reference lib="dom.iterable" />
/**
 * The browser script of a page with a space-time diagram of a run. The mouse or the keys j and k
 * move a cursor, and a panel shows every server's state at that row, in one box (*card*) per
 * server. All data is inserted as text, never as markup.
 *
 * A saved page and a live one have this same script. While the view is at the end and no row is
 * pinned, it *follows* the rows that `update` adds.
 *
 * The class is embedded in the page as source text, by `toString`. So it may refer only to itself
 * and to browser globals.
 */

/** The data that the page embeds as JSON for this script. */
export interface PageData {
  readonly rows: RowData[];
  /** Each server's state before the first row, and every later change, in row order. */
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
  /** The short form of `time` for the left column, or null if the row shows none. */
  readonly short: string | null;
  /** The timestamp, in milliseconds. */
  readonly at: number;
  /** The UTC time of day; empty in a simulated run. */
  readonly clock: string;
  /** The y coordinates of the row's edges in the picture. */
  readonly top: number;
  readonly bottom: number;
  /** The x coordinates between which the server's lane and the row's captions are. */
  readonly left: number;
  readonly right: number;
  /** The description of the row: its captions, joined. */
  readonly words: string;
  /** Tags that the user can jump to: `chosen` and `fault`. */
  readonly marks: readonly string[];
}

/** A server's state from `row` on. Each text is shown in the panel field of the same name. */
export interface ServerStateData {
  readonly row: number;
  readonly server: string;
  /** The number of the server's open instance. */
  readonly number: number;
  /** When the server's lease expires, in milliseconds; null if it holds none. */
  readonly leaseUntil: number | null;
  /** The role that the server believes it has, such as "is master". */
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
  #data = this.#readData();
  readonly #picture = this.byId('rows');
  /** The server names above the picture. */
  readonly #laneHeaders = this.byId('lane-headers');
  /** The index of the row under the cursor, or -1. */
  #selectedIndex = -1;
  /** A window narrower than this starts with its panel collapsed. */
  readonly #narrowScreenPx = 700;
  /** Scrolling keeps the selected row at least this far from the edges of the view. */
  readonly #scrollMarginPx = 20;
  #highlighted: readonly Element[] = [];
  /** Whether the cursor is pinned to its row, and so does not follow the mouse. */
  #isPinned = false;
  #isFollowing = true;
  /** The view counts as at the end if it is within this distance of it. */
  readonly #endMarginPx = 60;
  /** The scroll position that the script has set last. Any other comes from the user. */
  #ownScrollY = 0;
  #mouseY: number | null = null;
  /** The scroll containers of the picture's parts. They scroll horizontally together. */
  readonly #scrollers = [...document.querySelectorAll('.scroll-x')];
  readonly #keys: Readonly<Record<string, () => void>> = {
    j: () => this.#selectRow(this.#selectedIndex + 1),
    k: () => this.#selectRow(this.#selectedIndex - 1),
    n: () => this.#jumpToViolation(1),
    p: () => this.#jumpToViolation(-1),
    c: () => this.#jumpToMark('chosen'),
    i: () => this.#jumpToMark('instance'),
    f: () => this.#jumpToMark('fault'),
    Escape: () => this.#unpin(),
  };

  constructor() {
    this.#listenToKeys();
    this.#listenToMouse();
    this.#listenToPanel();
    addEventListener('hashchange', () => this.#followFragment());
    if (innerWidth < this.#narrowScreenPx) this.#togglePanel();
    this.#begin();
  }

  /** Shows the first rows: at the row that the URL names, or else at the first violation. */
  #begin(): void {
    if (this.#data.rows.length === 0) return;
    this.#scrollToLanes();
    const [firstViolation] = this.#shownViolations();
    this.#isPinned = firstViolation !== undefined;
    if (firstViolation === undefined) this.#moveCursorTo(0);
    else this.#moveCursorAndScrollTo(this.#indexOf(firstViolation.row));
    this.#followFragment();
    this.#setFollowing(this.#isAtEnd);
  }

  byId(id: string): HTMLElement {
    return document.getElementById(id) as HTMLElement;
  }

  #readData(): PageData {
    return JSON.parse(this.byId('data').textContent ?? '');
  }

  /** Calls `replace`, which adds and drops rows. The view stays on its row, or follows. */
  update(replace: () => void): void {
    const wasEmpty = this.#data.rows.length === 0;
    const wasFollowing = this.#isFollowing;
    // Count rows from the start of the run, because old ones may be dropped.
    const selected = (this.#data.rows[this.#selectedIndex]?.number ?? 0) + this.#rowsBefore;
    const visibleY = this.#laneHeaders.getBoundingClientRect().bottom - this.#pictureTop;
    const anchor = this.#data.rows[this.#rowAt(Math.max(0, visibleY))];
    const anchorNumber = (anchor?.number ?? 0) + this.#rowsBefore;
    const anchorY = this.#pictureTop + (anchor?.top ?? 0);
    replace();
    this.#data = this.#readData();
    this.#fillLeftColumn();
    this.#applyFilters();
    if (wasEmpty) this.#begin();
    if (wasFollowing && !this.#isPinned) return this.#follow();
    if (wasEmpty) return;
    const index = this.#indexOf(selected - this.#rowsBefore);
    if (index < 0 && this.#isPinned) {
      this.#unpin();
      this.byId('jump-status').textContent = `Row ${selected} is now only in the traces.`;
    }
    this.#moveCursorTo(index);
    const moved = this.#data.rows[this.#indexOf(anchorNumber - this.#rowsBefore)];
    if (moved !== undefined) this.#scrollBy(this.#pictureTop + moved.top - anchorY);
  }

  get #pictureTop(): number {
    return this.#picture.getBoundingClientRect().top;
  }

  get #isAtEnd(): boolean {
    return innerHeight + scrollY >= document.documentElement.scrollHeight - this.#endMarginPx;
  }

  #scrollBy(distancePx: number): void {
    scrollBy(0, distancePx);
    this.#ownScrollY = scrollY;
  }

  /** While the view does not follow, a link shows the way back. */
  #setFollowing(isAtEnd: boolean): void {
    this.#isFollowing = isAtEnd && !this.#isPinned;
    this.byId('newest').hidden = this.#isFollowing;
  }

  /** Goes to the newest row, and follows the rows after it. */
  #follow(): void {
    this.#moveCursorTo(this.#data.rows.length - 1);
    this.#scrollBy(document.documentElement.scrollHeight);
    this.#setFollowing(true);
  }

  #shownViolations(): readonly ViolationData[] {
    return this.#data.violations.filter((violation) => this.#indexOf(violation.row) >= 0);
  }

  get #rowsBefore(): number {
    return this.#data.before;
  }

  /** Returns the index of the row with this number, or -1 if it is not in the picture. */
  #indexOf(number: number): number {
    return this.#data.rows.findIndex((row) => row.number === number);
  }

  /** The index of the row that the URL fragment names, or -1. */
  get #fragmentRowIndex(): number {
    return this.#indexOf(Number(location.hash.slice(1)) - this.#rowsBefore);
  }

  /** Returns the index of the row at this y of the picture, by binary search. */
  #rowAt(y: number): number {
    let from = 0;
    let to = this.#data.rows.length - 1;
    while (from < to) {
      const middle = (from + to) >> 1;
      if ((this.#data.rows[middle]?.bottom ?? 0) > y) to = middle;
      else from = middle + 1;
    }
    return from;
  }

  #moveCursorAndScrollTo(index: number): void {
    this.#moveCursorTo(index, /* shouldScroll */ true);
  }

  #moveCursorTo(index: number, shouldScroll = false): void {
    const { rows } = this.#data;
    const clamped = Math.max(0, Math.min(rows.length - 1, index));
    const row = rows[clamped];
    if (row === undefined) return;
    this.#selectedIndex = clamped;
    const cursor = this.byId('cursor');
    cursor.setAttribute('y', `${row.top}`);
    cursor.setAttribute('height', `${row.bottom - row.top}`);
    cursor.removeAttribute('visibility');
    for (const arrow of this.#highlighted) arrow.classList.remove('highlighted');
    const selector = `[data-from="${row.number}"],[data-to="${row.number}"]`;
    this.#highlighted = [...this.#picture.querySelectorAll(selector)];
    for (const arrow of this.#highlighted) arrow.classList.add('highlighted');
    this.#showPanel(row);
    if (shouldScroll) this.#scrollTo(row);
  }

  #scrollTo(row: RowData): void {
    const top = this.#pictureTop + row.top;
    const bottom = top + row.bottom - row.top;
    const panel = document.querySelector('aside')?.getBoundingClientRect();
    // In a narrow window, the panel spans the whole width and covers the bottom of the picture.
    const isPanelAtBottom = panel?.left === 0;
    const visibleTop = this.#laneHeaders.getBoundingClientRect().height + this.#scrollMarginPx;
    const visibleBottom = (isPanelAtBottom ? panel.top : innerHeight) - this.#scrollMarginPx;
    if (top < visibleTop || bottom > visibleBottom)
      this.#scrollBy(top - (visibleTop + visibleBottom) / 2);
    for (const box of this.#scrollers) {
      const isInView = row.left >= box.scrollLeft && row.right <= box.scrollLeft + box.clientWidth;
      if (!isInView) box.scrollLeft = row.left - this.#scrollMarginPx;
    }
  }

  #showPanel(row: RowData): void {
    const caption = row.words === '' ? '' : `: ${row.words}`;
    const times = row.clock === '' ? row.time : `${row.time} \u00b7 ${row.clock} UTC`;
    const position = `row ${row.number + this.#rowsBefore} \u00b7 ${times} \u00b7 ${row.server}`;
    this.byId('current-row').textContent = position + caption;
    const latest = new Map<string, ServerStateData>();
    for (const state of this.#data.standings) {
      if (state.row > row.number) break;
      latest.set(state.server, state);
    }
    for (const card of document.querySelectorAll<HTMLElement>('.server')) {
      const { server = '' } = card.dataset;
      card.classList.toggle('acting', server === row.server);
      this.#showCard(card, latest.get(server), row);
    }
    const violations = this.#shownViolations().filter((violation) => violation.row === row.number);
    const descriptions = violations.map(({ words }) => words);
    this.byId('violation').textContent = descriptions.join(' ');
  }

  #showCard(card: HTMLElement, state: ServerStateData | undefined, row: RowData): void {
    for (const field of card.querySelectorAll<HTMLElement>('[data-field]')) {
      const name = field.dataset['field'] as keyof ServerStateData | 'lease';
      if (name === 'lease') {
        const leftMs = (state?.leaseUntil ?? 0) - row.at;
        const hasLease = state !== undefined && leftMs > 0;
        field.textContent = hasLease ? `${(leftMs / 1000).toFixed(1)} s left` : 'none';
      } else field.textContent = `${state?.[name] ?? ''}`;
    }
  }

  /** Moves the cursor to a row and puts the row in the URL fragment, so that it can be shared. */
  #selectRow(index: number): void {
    if (this.#data.rows.length === 0) return;
    this.#pin(index);
    const number = this.#data.rows[this.#selectedIndex]?.number ?? 0;
    this.#setFragment(`#${number + this.#rowsBefore}`);
  }

  #pin(index: number): void {
    this.#isPinned = true;
    this.#setFollowing(false);
    this.byId('jump-status').textContent = '';
    this.#moveCursorAndScrollTo(index);
  }

  /** Releases the selected row, so that the cursor follows the mouse, or the newest row. */
  #unpin(): void {
    this.#isPinned = false;
    this.#setFollowing(this.#isAtEnd);
    this.byId('jump-status').textContent = '';
    this.#setFragment('');
  }

  #setFragment(hash: string): void {
    try {
      history.replaceState(null, '', location.href.replace(/#.*|$/, hash));
    } catch {
      // WebKit refuses rapid changes, as when a key is held down. The page works with a stale URL.
    }
  }

  /** Jumps to the next violation, or to the previous one if `step` is negative. Wraps around. */
  #jumpToViolation(step: number): void {
    const rows = this.#shownViolations().map((violation) => this.#indexOf(violation.row));
    const later = rows.find((row) => row > this.#selectedIndex) ?? rows[0];
    const earlier = rows.findLast((row) => row < this.#selectedIndex) ?? rows.at(-1);
    this.#jumpTo(step > 0 ? later : earlier, 'violation');
  }

  #jumpTo(index: number | undefined, noun: string): void {
    if (index !== undefined) this.#selectRow(index);
    else this.byId('jump-status').textContent = `The picture shows no ${noun}.`;
  }

  /** Returns the indexes of the rows in which an instance is first reached by any server. */
  #newInstances(): readonly number[] {
    let highest = 1;
    return this.#data.standings.flatMap(({ row, number }) => {
      if (number <= highest) return [];
      highest = number;
      return [this.#indexOf(row)];
    });
  }

  /** Jumps to the next row tagged `mark`. If `mark` is `instance`, jumps to the next instance. */
  #jumpToMark(mark: string): void {
    const rows =
      mark === 'instance'
        ? this.#newInstances().filter((index) => index >= 0)
        : this.#data.rows.flatMap((row, index) => (row.marks.includes(mark) ? [index] : []));
    const noun = { chosen: 'chosen value', instance: 'new instance' }[mark] ?? mark;
    this.#jumpTo(rows.find((row) => row > this.#selectedIndex) ?? rows[0], noun);
  }

  #followFragment(): void {
    if (this.#fragmentRowIndex >= 0) this.#pin(this.#fragmentRowIndex);
  }

  /** Applies the checkboxes: hides the unticked kinds of arrows and the unticked servers. */
  #applyFilters(): void {
    const boxes = [...document.querySelectorAll<HTMLInputElement>('#filters input')];
    const hidden = new Set(boxes.filter((box) => !box.checked).map(({ value }) => value));
    for (const arrow of this.#picture.querySelectorAll<SVGElement>('.arrow')) {
      const { kind = '', between = '' } = arrow.dataset;
      const isHidden = [kind, ...between.split(' ')].some((name) => hidden.has(name));
      arrow.style.display = isHidden ? 'none' : '';
    }
    for (const part of this.#picture.querySelectorAll<SVGElement>('[data-uid], [data-lane]')) {
      // Shapes name their server in `data-uid`, and texts in `data-lane`.
      const { uid, lane = '' } = part.dataset;
      part.style.display = hidden.has(uid ?? lane) ? 'none' : '';
    }
  }

  /** Fills the left column with the selected label: elapsed time, time of day or row number. */
  #fillLeftColumn(): void {
    const choice = document.querySelector<HTMLSelectElement>('#column')?.value ?? '';
    for (const [index, text] of this.#picture.querySelectorAll('.time').entries()) {
      const row = this.#data.rows[index];
      if (row === undefined) return;
      if (choice === 'number') text.textContent = `${row.number + this.#rowsBefore}`;
      else if (choice !== 'clock') text.textContent = row.short ?? '';
      else text.textContent = row.words === '' ? '' : row.clock;
    }
  }

  #togglePanel(): void {
    const button = this.byId('collapse');
    const isCollapsed = document.documentElement.classList.toggle('collapsed');
    button.textContent = isCollapsed ? 'expand' : 'collapse';
    button.setAttribute('aria-expanded', String(!isCollapsed));
  }

  #listenToKeys(): void {
    const hasModifier = (event: KeyboardEvent) => event.ctrlKey || event.altKey || event.metaKey;
    document.addEventListener('keydown', (event) => {
      if (!hasModifier(event)) this.#keys[event.key]?.();
    });
    // Keyboard users who have focused the rows with Tab can move with the arrow keys.
    this.#picture.parentElement?.addEventListener('keydown', (event) => {
      const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
      if (step === undefined || hasModifier(event)) return;
      event.preventDefault();
      this.#selectRow(this.#selectedIndex + step);
    });
  }

  #listenToMouse(): void {
    const rowOf = (y: number) => this.#rowAt(y - this.#pictureTop);
    this.#picture.addEventListener('mousemove', ({ clientY }) => {
      this.#mouseY = clientY;
      if (!this.#isPinned) this.#moveCursorTo(rowOf(clientY));
    });
    this.#picture.addEventListener('click', (event) => {
      event.preventDefault();
      this.#selectRow(rowOf(event.clientY));
    });
    // While scrolling, select the row under the mouse, or else the first visible row.
    addEventListener('scroll', () => {
      if (scrollY === this.#ownScrollY) return;
      this.#ownScrollY = -1;
      this.#setFollowing(this.#isAtEnd);
      if (this.#isPinned) return;
      const visibleTop = this.#laneHeaders.getBoundingClientRect().bottom + this.#scrollMarginPx;
      this.#moveCursorTo(rowOf(this.#mouseY ?? visibleTop));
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
      // A button names a tag, or the direction of the next violation: 1 or -1.
      const to = button.dataset['jump'] ?? '';
      const isMark = Number.isNaN(Number(to));
      const jump = () => (isMark ? this.#jumpToMark(to) : this.#jumpToViolation(Number(to)));
      button.addEventListener('click', jump);
    }
    this.byId('newest').addEventListener('click', (event) => {
      event.preventDefault();
      this.#unpin();
      this.#follow();
    });
    this.byId('filters').addEventListener('change', () => this.#applyFilters());
    document.addEventListener('change', ({ target }) => {
      if ((target as Element).id === 'column') this.#fillLeftColumn();
    });
    this.byId('collapse').addEventListener('click', () => this.#togglePanel());
  }

  /** On a narrow screen, scrolls horizontally so that the lanes are visible. */
  #scrollToLanes(): void {
    const lane = this.#laneHeaders.querySelector('rect')?.getBoundingClientRect();
    if (innerWidth >= this.#narrowScreenPx || lane === undefined) return;
    for (const box of this.#scrollers) box.scrollLeft += lane.left - innerWidth / 3;
  }
}

/** A stub for the `__name` helper, which esbuild may insert into the class to keep names. */
const HELPERS = 'const __name = (target) => target;';

/** The script text. It defines `page`, which scripts that follow it can use. */
export const PAGE_SCRIPT = `${HELPERS}\nconst page = new (${DiagramPage})();\n`;
