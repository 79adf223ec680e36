/// <reference lib="dom" />
/** Prepares a page for paper, as far as `print.css` cannot, and restores it afterwards. */
import { selectAll } from './dom.ts';

export function setUpPrinting(): void {
  addEventListener('beforeprint', () => {
    const { classList, dataset } = document.documentElement;
    const { theme } = dataset;
    const isPaneOpen = classList.contains('pane-open');
    const collapsed = selectAll('article details:not([open])');
    dataset['theme'] = 'light';
    classList.remove('pane-open');
    for (const details of collapsed) details.toggleAttribute('open', true);
    const restore = () => {
      dataset['theme'] = theme;
      classList.toggle('pane-open', isPaneOpen);
      for (const details of collapsed) details.toggleAttribute('open', false);
    };
    addEventListener('afterprint', restore, { once: true });
  });
}
