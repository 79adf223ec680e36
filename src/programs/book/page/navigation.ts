/// <reference lib="dom" />
/** The list of chapters. It is a drawer if the window has no room for it beside the text. */
import { closestTo, elementById, selectAll } from './dom.ts';

export function setUpNavigation(): void {
  const button = elementById('book-menu');
  const navigation = elementById('book-navigation');
  const isOpen = () => button.ariaExpanded === 'true';
  const setOpen = (open: boolean) => {
    button.ariaExpanded = String(open);
    navigation.classList.toggle('open', open);
  };
  const [current] = selectAll('[aria-current]', navigation);
  document.addEventListener('click', (event) => {
    const isMenuButton = closestTo(event, '#book-menu') !== null;
    const isInDrawer = closestTo(event, '#book-navigation') !== null;
    if (isMenuButton) setOpen(!isOpen());
    else if (!isInDrawer || closestTo(event, 'a') !== null) setOpen(false);
    if (isMenuButton && isOpen()) current?.focus();
  });
  // The open drawer would cover whatever else has the focus.
  document.addEventListener('focusin', (event) => {
    if (closestTo(event, '#book-menu, #book-navigation') === null) setOpen(false);
  });
  document.addEventListener('keydown', ({ key }) => {
    if (key !== 'Escape' || !isOpen()) return;
    setOpen(false);
    button.focus();
  });
  // The list stays at its top if the current chapter and its sections fit there.
  const item = current?.parentElement;
  if (item && item.offsetTop + item.offsetHeight > navigation.clientHeight) {
    navigation.scrollTop = item.offsetTop - navigation.clientHeight / 4;
  }
  markSectionWhileScrolling(selectAll('a[href^="#"]', navigation));
}

/** Whether a heading is shown, and is in the top third of the window or above it. */
export function isReached(heading: Element | null): boolean {
  return (
    heading?.checkVisibility() === true && heading.getBoundingClientRect().top < innerHeight / 3
  );
}

function markSectionWhileScrolling(links: readonly HTMLElement[]): void {
  const headingOf = (link: HTMLElement) =>
    document.getElementById(link.getAttribute('href')?.slice(1) ?? '');
  const mark = () => {
    const reached = links.findLast((link) => isReached(headingOf(link)));
    for (const link of links) link.classList.toggle('reached', link === reached);
  };
  addEventListener('scroll', mark, { passive: true });
  mark();
}
