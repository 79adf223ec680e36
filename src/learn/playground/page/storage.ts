/// <reference lib="dom" />
/** Reads and writes `localStorage` and `sessionStorage`. The data never leaves the browser. */

/** Reads the text stored under `key`. Returns '' if there is none. */
export function readStorage(
  key: string,
  storageArea: 'localStorage' | 'sessionStorage' = 'localStorage',
) {
  try {
    return globalThis[storageArea].getItem(key) ?? '';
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
  } catch {
    // Storage is denied or full. The page works without it.
  }
}
