/// <reference lib="dom" />
/**
 * Reads and writes `localStorage`.
 *
 * `npm run book` and `npm run play` serve one site on two ports, but each port has a `localStorage`
 * of its own. Cookies do not depend on the port, so a page on a port keeps a copy in a cookie.
 */

const COOKIE_LIFETIME_SECONDS = 365 * 24 * 3_600;

function usesCookie(): boolean {
  return Boolean(globalThis.location?.port);
}

/** Returns '' if the cookie is missing or malformed. Any server on this host can set it. */
function readCookie(key: string): string {
  try {
    const cookie = document.cookie.split('; ').find((entry) => entry.startsWith(`${key}=`));
    return decodeURIComponent(cookie?.slice(key.length + 1) ?? '');
  } catch {
    return '';
  }
}

function writeCookie(key: string, text: string, lifetimeSeconds: number): void {
  const attributes = `path=/; max-age=${lifetimeSeconds}; samesite=strict`;
  // biome-ignore lint/suspicious/noDocumentCookie: the Cookie Store API needs HTTPS
  document.cookie = `${key}=${encodeURIComponent(text)}; ${attributes}`;
}

/** Returns the texts stored under `key`: first the one that all ports share, then this port's. */
export function readAllCopies(key: string): string[] {
  try {
    const shared = usesCookie() ? readCookie(key) : '';
    return [shared, localStorage.getItem(key) ?? ''].filter((text) => text !== '');
  } catch {
    return []; // the browser denies access to storage
  }
}

/** Reads the text stored under `key`. Returns '' if there is none. */
export function readStorage(key: string): string {
  return readAllCopies(key)[0] ?? '';
}

/** Stores `text` under `key`. Does nothing if storage is unavailable. */
export function writeStorage(key: string, text: string): void {
  try {
    localStorage.setItem(key, text);
    if (!usesCookie()) return;
    // A browser ignores a cookie that is too long. Delete the stale one, which would hide the text.
    writeCookie(key, '', 0);
    writeCookie(key, text, COOKIE_LIFETIME_SECONDS);
  } catch {
    // Storage is denied or full. The page works without it.
  }
}
