/// <reference lib="dom" />
/// <reference lib="dom.iterable" />
/**
 * The extra browser script of a live diagram. It applies each new page that arrives as a
 * server-sent event, and scrolls to the newest row unless the user has scrolled up.
 *
 * A browser opens at most six connections to one server across all tabs, and each live page keeps
 * one open. So once a second tab has been opened, a hidden tab disconnects, and reconnects when it
 * becomes visible again.
 *
 * Like `DiagramPage`, the class is embedded in the page as source text.
 */
import type { DiagramPage } from './page-script.ts';

class LivePage {
  readonly #page: DiagramPage;
  /** Whether the view is at the bottom and should follow new rows. */
  #follows = true;
  #events: EventSource | null = null;
  #isOver = false;
  /** A channel to the other tabs that show this server's page. */
  readonly #others = new BroadcastChannel('live pages');
  /** True until another tab has announced itself. */
  #isAlone = true;

  constructor(page: DiagramPage) {
    this.#page = page;
    addEventListener('scroll', () => {
      const { scrollHeight } = document.documentElement;
      this.#setFollows(innerHeight + scrollY >= scrollHeight - 60);
    });
    page.byId('newest').addEventListener('click', (event) => {
      event.preventDefault();
      this.#goToEnd();
    });
    this.#others.addEventListener('message', () => {
      this.#isAlone = false;
      this.#updateConnection();
    });
    document.addEventListener('visibilitychange', () => this.#updateConnection());
    this.#updateConnection();
  }

  #updateConnection(): void {
    const isToListen = this.#isAlone || document.visibilityState === 'visible';
    if (this.#isOver || isToListen === (this.#events !== null)) return;
    this.#events?.close();
    this.#events = isToListen ? this.#listen() : null;
    if (isToListen) this.#others.postMessage('I need a connection');
  }

  #listen(): EventSource {
    const events = new EventSource('events');
    const tell = (text: string) => {
      this.#page.byId('connection').textContent = text;
    };
    events.addEventListener('open', () => tell(''));
    events.addEventListener('error', () => {
      tell('The server does not answer: trying again \u2026');
    });
    events.addEventListener('page', ({ data }) => this.#applyPage(JSON.parse(data)));
    events.addEventListener('end', ({ data }) => {
      this.#isOver = true;
      events.close();
      tell(JSON.parse(data));
    });
    return events;
  }

  #setFollows(isFollowing: boolean): void {
    this.#follows = isFollowing;
    this.#page.byId('newest').hidden = isFollowing;
  }

  #goToEnd(): void {
    this.#setFollows(true);
    const top = document.documentElement.scrollHeight;
    window.scrollTo({ top, left: scrollX, behavior: 'instant' });
  }

  /** Returns the first visible row and its position, to restore the scroll after an update. */
  #firstVisibleRow(): { readonly number: number; readonly y: number } | null {
    const { picture, heads, data } = this.#page;
    const { top } = picture.getBoundingClientRect();
    const y = heads.getBoundingClientRect().bottom - top;
    const row = data.rows[this.#page.rowAt(Math.max(0, y))];
    return row === undefined ? null : { number: row.number + data.before, y: top + row.top };
  }

  /** Applies a new page. The view stays on the same row, or follows the newest one. */
  #applyPage(html: string): void {
    const page = this.#page;
    const before = page.data;
    const wasFollowing = this.#follows;
    const seen = wasFollowing ? null : this.#firstVisibleRow();
    const isFirst = page.current < 0;
    const wasLast = page.current === before.rows.length - 1;
    const chosen = (before.rows[page.current]?.number ?? 0) + before.before;
    const next = new DOMParser().parseFromString(html, 'text/html');
    this.#patch(document.head, next.head);
    this.#patch(document.body, next.body);
    page.readAgain();
    if (isFirst) page.showLanes();
    const { linked, data } = page;
    if (isFirst && linked >= 0) {
      this.#setFollows(false);
      return page.moveTo(linked, true);
    }
    const isToFollow = linked < 0 && (wasFollowing || wasLast);
    page.moveTo(isToFollow ? data.rows.length - 1 : page.indexOf(chosen - data.before), false);
    if (wasFollowing) return this.#goToEnd();
    const again = seen === null ? undefined : data.rows[page.indexOf(seen.number - data.before)];
    if (seen !== null && again !== undefined) {
      scrollBy(0, page.picture.getBoundingClientRect().top + again.top - seen.y);
    }
    this.#setFollows(false);
  }

  /** Patches `now` to match `next` in place, which preserves the state of its controls. */
  #patch(now: Element, next: Element): void {
    if (now.hasAttribute('data-own') || now.isEqualNode(next)) return;
    for (const { name } of [...now.attributes]) {
      if (!next.hasAttribute(name)) now.removeAttribute(name);
    }
    for (const { name, value } of next.attributes) now.setAttribute(name, value);
    const nodes = [...now.childNodes];
    for (const [place, wanted] of [...next.childNodes].entries()) {
      const known = nodes[place];
      if (known === undefined) now.append(wanted);
      else if (known.nodeName !== wanted.nodeName) known.replaceWith(wanted);
      else if (known instanceof Element) this.#patch(known, wanted as Element);
      else known.nodeValue = wanted.nodeValue;
    }
    for (const known of nodes.slice(next.childNodes.length)) known.remove();
  }
}

/** The script text. It must come after `PAGE_SCRIPT`, which defines `page`. */
export const LIVE_SCRIPT = `new (${LivePage})(page);\n`;
