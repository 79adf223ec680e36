/// <reference lib="dom" />
/**
 * Keeps the user's place in the URL, so that it survives a reload, Back and Forward, and copying.
 * The browser's history gets one entry per topic, not one per step.
 */
import { encodeContent, type Place } from '../share.ts';
import { isEmbedded } from './book.ts';

/** A browser refuses rapid changes of the URL, as when a key is held down, for some seconds. */
const RETRY_MS = 1_000;
/** The state of the history entries that this page has written. A copied URL has none. */
const OWN_ENTRY = 'own';

/** Whether this tab has written the current URL, and so has shown its run before. */
export function isOwnUrl(): boolean {
  return history.state === OWN_ENTRY;
}

export class AddressBar {
  /** The place that the URL holds, or is about to hold. Null while a URL is being opened. */
  #place: Place | null = null;
  #needsNewEntry = false;
  /** The fragment that was written last, which the browser may not have accepted yet. */
  #writtenHash: Promise<string> | null = null;

  /** Returns the URL that opens the latest place in a window of its own. */
  async readUrl(): Promise<string> {
    const url = new URL((await this.#writtenHash) ?? location.hash, location.href);
    if (isEmbedded()) url.search = '';
    return url.href;
  }

  /** Stops recording, because the user has opened another URL. */
  suspend(): void {
    this.#place = null;
    this.#needsNewEntry = false;
    this.#writtenHash = null;
  }

  /** Resumes recording, at the place that the URL has opened. */
  resume(place: Place, { rewritesUrl }: { readonly rewritesUrl: boolean }): void {
    this.#place = place;
    if (rewritesUrl) void this.#write(place);
  }

  /** Writes a place into the URL, if it has changed. Fires no `hashchange`. */
  record(place: Place): void {
    if (this.#place === null || JSON.stringify(place) === JSON.stringify(this.#place)) return;
    // In a frame, the browser's Back button must leave the chapter.
    this.#needsNewEntry ||= place.topic !== this.#place.topic && !isEmbedded();
    this.#place = place;
    void this.#write(place);
  }

  async #write(place: Place): Promise<void> {
    if (place !== this.#place) return;
    const { content } = place;
    this.#writtenHash = encodeContent(content).then((fragment) => `#${fragment}`);
    const hash = typeof content === 'string' ? `#${content}` : await this.#writtenHash;
    if (place !== this.#place) return;
    if (isEmbedded()) parent.postMessage(hash, '*'); // the chapter copies it into its own URL
    try {
      history[this.#needsNewEntry ? 'pushState' : 'replaceState'](OWN_ENTRY, '', hash);
    } catch {
      // Some browsers refuse with an error, and others silently. The check below notices both.
    }
    if (location.hash === hash) this.#needsNewEntry = false;
    else setTimeout(() => void this.#write(place), RETRY_MS);
  }
}
