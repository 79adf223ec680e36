/// <reference lib="dom" />
/**
 * The light and dark themes, which the playground shares with the book. A page follows the system
 * until the reader chooses a theme.
 */
import { readStorage } from './storage.ts';

export const THEME_STORAGE_KEY = 'paxos-book-theme';

/** Sets the page's theme, and keeps it up to date. Call this before the first paint. */
export function applyTheme(): void {
  const systemIsDark = matchMedia('(prefers-color-scheme: dark)');
  const forcesColours = matchMedia('(forced-colors: active)');
  const apply = () => {
    // Pictures keep the theme's colours, so the theme must suit the background that is forced.
    const chosen = forcesColours.matches ? '' : readStorage(THEME_STORAGE_KEY);
    document.documentElement.dataset['theme'] = chosen || (systemIsDark.matches ? 'dark' : 'light');
  };
  apply();
  for (const query of [systemIsDark, forcesColours]) query.addEventListener('change', apply);
  // Another page may change the choice, also while this one waits in the browser's history.
  addEventListener('pageshow', ({ persisted }) => persisted && apply());
  addEventListener('storage', ({ key, newValue }) => {
    // The cookie that `readStorage` prefers may not have changed yet.
    if (key !== THEME_STORAGE_KEY || !newValue || forcesColours.matches) return;
    document.documentElement.dataset['theme'] = newValue;
  });
}
