/// <reference lib="dom" />
/// <reference lib="dom.iterable" />
/**
 * The extra browser script of a live diagram: a space-time diagram that grows while the cluster
 * runs. The script applies each new version of the page, which arrives as a server-sent event, and
 * scrolls to the newest row unless the user has scrolled up.
 *
 * A browser opens at most six connections to one web server across all tabs, and each live page
 * keeps one open. So once a second tab has been opened, a hidden tab disconnects, and reconnects
 * when it becomes visible again.
 *
 * `LivePage` is embedded in the page as source text. So is `DiagramPage`, the script that every
 * diagram has.
 */
import type { DiagramPage } from './page-script.ts';

class LivePage {
  /** The view counts as scrolled to the bottom if it is within this distance of it. */
  readonly #bottomMarginPx = 60;
  readonly #page: DiagramPage;
  /** Whether the view is at the bottom and should follow new rows. */
  #isFollowing = true;
  #events: EventSource | null = null;
  #hasEnded = false;
  /** A channel to the other tabs that show this web server's page. */
  readonly #tabChannel = new BroadcastChannel('live pages');
  /** True until another tab has announced itself. */
  #isOnlyTab = true;

  constructor(page: DiagramPage) {
    this.#page = page;
    addEventListener('scroll', () => {
      const { scrollHeight } = document.documentElement;
      this.#setFollowing(innerHeight + scrollY >= scrollHeight - this.#bottomMarginPx);
    });
    // The "newest" hyperlink is shown while the view does not follow the newest row.
    page.byId('newest').addEventListener('click', (event) => {
      event.preventDefault();
      this.#followNewestRow();
    });
    document.addEventListener('keydown', ({ key }) => {
      if (key === 'Escape' && this.#isFollowing) this.#followNewestRow();
    });
    this.#tabChannel.addEventListener('message', () => {
      this.#isOnlyTab = false;
      this.#updateConnection();
    });
    document.addEventListener('visibilitychange', () => this.#updateConnection());
    this.#updateConnection();
  }

  #updateConnection(): void {
    const shouldListen = this.#isOnlyTab || document.visibilityState === 'visible';
    if (this.#hasEnded || shouldListen === (this.#events !== null)) return;
    this.#events?.close();
    this.#events = shouldListen ? this.#listen() : null;
    if (shouldListen) this.#tabChannel.postMessage('I need a connection');
  }

  #listen(): EventSource {
    const events = new EventSource(`events${location.search}`);
    const showStatus = (text: string) => {
      this.#page.byId('connection').textContent = text;
    };
    events.addEventListener('open', () => showStatus(''));
    events.addEventListener('error', () => {
      const isRefused = events.readyState === EventSource.CLOSED;
      if (isRefused)
        showStatus('The program has been restarted: open the URL that it has printed.');
      else showStatus('The server does not answer: trying again \u2026');
    });
    events.addEventListener('page', ({ data }) => this.#applyPage(JSON.parse(data)));
    events.addEventListener('end', ({ data }) => {
      this.#hasEnded = true;
      events.close();
      showStatus(JSON.parse(data));
    });
    return events;
  }

  #setFollowing(isFollowing: boolean): void {
    this.#isFollowing = isFollowing;
    this.#page.byId('newest').hidden = isFollowing;
  }

  #followNewestRow(): void {
    this.#page.unpin();
    this.#page.moveCursorTo(this.#page.data.rows.length - 1);
    this.#goToEnd();
  }

  #goToEnd(): void {
    this.#setFollowing(true);
    const top = document.documentElement.scrollHeight;
    window.scrollTo({ top, left: scrollX, behavior: 'instant' });
  }

  /** Returns the first visible row and its position, to restore the scroll after an update. */
  #firstVisibleRow(): { readonly number: number; readonly y: number } | null {
    const { picture, laneHeaders, data, rowsBefore } = this.#page;
    const { top } = picture.getBoundingClientRect();
    // The lane headers cover the top of the picture.
    const y = laneHeaders.getBoundingClientRect().bottom - top;
    const row = data.rows[this.#page.rowAt(Math.max(0, y))];
    // Count from the start of the run, because an update may drop old rows from the page.
    return row === undefined ? null : { number: row.number + rowsBefore, y: top + row.top };
  }

  /** Applies a new page. The view stays on the same row, or follows the newest one. */
  #applyPage(html: string): void {
    const page = this.#page;
    const oldRows = page.data.rows;
    const wasFollowing = this.#isFollowing;
    const anchor = wasFollowing ? null : this.#firstVisibleRow();
    // The selected row is the one under the cursor. There is none before the first update.
    const isFirstUpdate = page.selectedIndex < 0;
    const wasLastSelected = page.selectedIndex === oldRows.length - 1;
    const selectedRow = (oldRows[page.selectedIndex]?.number ?? 0) + page.rowsBefore;
    const next = new DOMParser().parseFromString(html, 'text/html');
    this.#patch(document.head, next.head);
    this.#patch(document.body, next.body);
    page.reloadData();
    if (isFirstUpdate) page.scrollToLanes();
    const { fragmentRowIndex, rowsBefore, data } = page;
    // If the URL fragment names a row, go there rather than to the newest row.
    if (isFirstUpdate && fragmentRowIndex >= 0) {
      this.#setFollowing(false);
      return page.moveCursorAndScrollTo(fragmentRowIndex);
    }
    const shouldFollow = fragmentRowIndex < 0 && (wasFollowing || wasLastSelected);
    page.moveCursorTo(shouldFollow ? data.rows.length - 1 : page.indexOf(selectedRow - rowsBefore));
    if (wasFollowing) return this.#goToEnd();
    const anchorRow =
      anchor === null ? undefined : data.rows[page.indexOf(anchor.number - rowsBefore)];
    if (anchor !== null && anchorRow !== undefined) {
      scrollBy(0, page.picture.getBoundingClientRect().top + anchorRow.top - anchor.y);
    }
    this.#setFollowing(false);
  }

  /** Patches `current` to match `next` in place, which preserves the state of its controls. */
  #patch(current: Element, next: Element): void {
    // The page's scripts fill the elements with this attribute, so an update must not reset them.
    if (current.hasAttribute('data-no-patch') || current.isEqualNode(next)) return;
    for (const { name } of [...current.attributes]) {
      if (!next.hasAttribute(name)) current.removeAttribute(name);
    }
    for (const { name, value } of next.attributes) current.setAttribute(name, value);
    const nodes = [...current.childNodes];
    const newNodes = [...next.childNodes]; // a node that is inserted leaves `next`
    for (const [index, newNode] of newNodes.entries()) {
      const oldNode = nodes[index];
      if (oldNode === undefined) current.append(newNode);
      else if (oldNode.nodeName !== newNode.nodeName) oldNode.replaceWith(newNode);
      else if (oldNode instanceof Element) this.#patch(oldNode, newNode as Element);
      else oldNode.nodeValue = newNode.nodeValue;
    }
    for (const oldNode of nodes.slice(newNodes.length)) oldNode.remove();
  }
}

/** The script text. It must come after `PAGE_SCRIPT`, which defines `page`. */
export const LIVE_SCRIPT = `new (${LivePage})(page);\n`;
