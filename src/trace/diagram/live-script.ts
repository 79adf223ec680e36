/// <reference lib="dom" />
/// <reference lib="dom.iterable" />
/**
 * The script that connects a diagram's page to a running cluster. Each new version of the page
 * arrives as a server-sent event. All that the user can do is in `DiagramPage`.
 *
 * A browser opens at most six connections to one web server across all tabs, and each live page
 * keeps one open. So once a second tab has been opened, a hidden tab disconnects, and reconnects
 * when it becomes visible again.
 *
 * Like `DiagramPage`, the class is embedded in the page as source text.
 */
import type { DiagramPage } from './page-script.ts';

class LiveUpdates {
  readonly #page: DiagramPage;
  #events: EventSource | null = null;
  #hasEnded = false;
  /** A channel to the other tabs that show this web server's page. */
  readonly #tabChannel = new BroadcastChannel('live pages');
  /** True until another tab has announced itself. */
  #isOnlyTab = true;

  constructor(page: DiagramPage) {
    this.#page = page;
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

  #applyPage(html: string): void {
    const next = new DOMParser().parseFromString(html, 'text/html');
    this.#page.update(() => {
      this.#patch(document.head, next.head);
      this.#patch(document.body, next.body);
    });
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
export const LIVE_SCRIPT = `new (${LiveUpdates})(page);\n`;
