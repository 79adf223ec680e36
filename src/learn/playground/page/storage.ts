/// <reference lib="dom" />
/**
 * Reads and writes `localStorage` and `sessionStorage`.
 *
 * `npm run book` and `npm run play` serve one site on two ports, but each port has a `localStorage`
 * of its own. Cookies do not depend on the port, so a page on a port keeps a copy in a cookie.
 */

const COOKIE_LIFETIME_SECONDS = 365 * 24 * 3_600;

function usesCookie(storageArea: string): boolean {
  return storageArea === 'localStorage' && Boolean(globalThis.location?.port);
}

function readCookie(key: string): string | null {
  const cookie = document.cookie.split('; ').find((entry) => entry.startsWith(`${key}=`));
  return cookie === undefined ? null : decodeURIComponent(cookie.slice(key.length + 1));
}

/** Reads the text stored under `key`. Returns '' if there is none. */
export function readStorage(
  key: string,
  storageArea: 'localStorage' | 'sessionStorage' = 'localStorage',
) {
  try {
    const shared = usesCookie(storageArea) ? readCookie(key) : null;
    return shared ?? globalThis[storageArea].getItem(key) ?? '';
  } catch {
    return ''; // the browser denies access to storage
  }
}

/** Stores `text` under `key`. Does nothing if storage is unavailable. */
export function writeStorage(
  key: string,
  text: string,
  storageArea: 'localStorage' | 'sessionStorage' = 'localStorage',
): void {
  try {
    globalThis[storageArea].setItem(key, text);
    if (!usesCookie(storageArea)) return;
    const attributes = `path=/; max-age=${COOKIE_LIFETIME_SECONDS}; samesite=strict`;
    // biome-ignore lint/suspicious/noDocumentCookie: the Cookie Store API needs HTTPS
    document.cookie = `${key}=${encodeURIComponent(text)}; ${attributes}`;
  } catch {
    // Storage is denied or full. The page works without it.
  }
}
