/// <reference lib="dom" />
/** The light and dark themes, and the header's button for them. */
import { toggleTheme } from '../../../learn/playground/ui/controls.ts';
import { elementById } from './dom.ts';

export { applyTheme } from '../../../learn/playground/ui/theme.ts';

export function setUpThemeButton(): void {
  const { dataset } = document.documentElement;
  const button = elementById('book-theme');
  const updateButton = () => {
    button.ariaPressed = String(dataset['theme'] === 'dark');
  };
  button.addEventListener('click', toggleTheme);
  new MutationObserver(updateButton).observe(document.documentElement, {
    attributeFilter: ['data-theme'],
  });
  updateButton();
}
