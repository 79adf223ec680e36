/// <reference lib="dom" />
/** The light and dark themes. The page follows the system until the reader chooses one. */
import { readStorage, writeStorage } from '../../../learn/playground/page/storage.ts';
import { THEME_STORAGE_KEY } from '../../../learn/playground/page/theme.ts';
import { elementById } from './dom.ts';

const SYSTEM_IS_DARK = matchMedia('(prefers-color-scheme: dark)');

/** Sets the theme. Call this before the first paint, so that the other theme does not flash. */
export function applyTheme(): void {
  const systemTheme = SYSTEM_IS_DARK.matches ? 'dark' : 'light';
  document.documentElement.dataset['theme'] = readStorage(THEME_STORAGE_KEY) || systemTheme;
}

export function setUpThemeButton(): void {
  const { dataset } = document.documentElement;
  const button = elementById('book-theme');
  const updateButton = () => {
    button.ariaPressed = String(dataset['theme'] === 'dark');
  };
  button.addEventListener('click', () => {
    dataset['theme'] = dataset['theme'] === 'dark' ? 'light' : 'dark';
    writeStorage(THEME_STORAGE_KEY, dataset['theme']);
    updateButton();
  });
  SYSTEM_IS_DARK.addEventListener('change', () => {
    applyTheme();
    updateButton();
  });
  updateButton();
}
