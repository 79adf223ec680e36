/// <reference lib="dom" />
/** Reads and writes `localStorage` and `sessionStorage`. The data never leaves the browser. */

/** Reads the text stored under `name`. Returns '' if there is none. */
export function kept(name: string, where: 'localStorage' | 'sessionStorage' = 'localStorage') {
  try {
    return globalThis[where].getItem(name) ?? '';
  } catch {
    return ''; // the browser denies access to storage
  }
}

export function keep(
  name: string,
  text: string,
  where: 'localStorage' | 'sessionStorage' = 'localStorage',
): void {
  try {
    globalThis[where].setItem(name, text);
  } catch {
    // Storage is denied or full. The page works without it.
  }
}
