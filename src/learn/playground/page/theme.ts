/// <reference lib="dom" />
/** The reader's choice of theme, which the playground shares with the book. */
import { readStorage } from './storage.ts';

export const THEME_STORAGE_KEY = 'paxos-book-theme';

/** Applies the stored theme, now and whenever another page of the site changes it. */
export function followStoredTheme(): void {
  const apply = (theme: string | null) => {
    if (theme) document.documentElement.dataset['theme'] = theme;
  };
  apply(readStorage(THEME_STORAGE_KEY));
  addEventListener('storage', ({ key, newValue }) => {
    if (key === THEME_STORAGE_KEY) apply(newValue);
  });
}
