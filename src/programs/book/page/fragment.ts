/// <reference lib="dom" />
/** Takes the reader to the place that the URL's fragment names. */
import { closestTo } from './dom.ts';

/** Opens a collapsed answer whenever a link leads to it, or into it. */
export function openLinkedAnswers(): void {
  openAnswerAt(location.hash);
  addEventListener('hashchange', () => openAnswerAt(location.hash));
  // A link to the current fragment causes no `hashchange`.
  document.addEventListener('click', (event) => {
    const link = closestTo(event, 'a[href]');
    if (link instanceof HTMLAnchorElement && link.href === location.href) openAnswerAt(link.hash);
  });
}

function openAnswerAt(hash: string): void {
  const target = document.getElementById(hash.slice(1));
  const answer = target?.closest('details');
  if (!answer || answer.open) return;
  answer.open = true;
  target?.scrollIntoView();
}
