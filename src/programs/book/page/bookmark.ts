/// <reference lib="dom" />
/** Remembers which chapters the reader has finished, and where to continue. */
import { readStorage, writeStorage } from '../../../learn/playground/ui/storage.ts';
import { h, selectAll, siteUrl } from './dom.ts';
import { isReached } from './navigation.ts';

const PLACE_KEY = 'paxos-book-place';
const FINISHED_KEY = 'paxos-book-finished';
/** Selects the links to the chapters of the tutorial. Only they have a number. */
const CHAPTER_LINKS = '#book-navigation a:has(.number)';
/** The successor of each page that a stored bookmark may name, but that the book no longer has. */
const MOVED_PAGES = new Map([['src/docs/tutorial/clients.html', 'src/docs/tutorial/store.html']]);

export function setUpBookmark(): void {
  addEventListener('pageshow', markFinished);
  if (document.documentElement.dataset['page'] === 'README.adoc') offerPlace();
  const [chapter] = selectAll(`${CHAPTER_LINKS}[aria-current]`);
  if (chapter === undefined) return;
  const page = hrefOf(chapter).slice(siteUrl('').length);
  const isContinued = readStorage(PLACE_KEY).startsWith(page);
  const isLookUp = !isContinued && isFinished(chapter) && location.hash !== '';
  if (!isLookUp) rememberPlaceIn(page);
  // The chapter "Invent it" is finished by playing it.
  if (document.querySelector('iframe.invent-it') === null) finishAtEnd();
}

/** A chapter is finished once the link to the next one has been on the screen. */
function finishAtEnd(): void {
  const observer = new IntersectionObserver((entries) => {
    if (entries.some(({ isIntersecting }) => isIntersecting)) finishChapter();
  });
  for (const end of selectAll('.neighbours')) observer.observe(end);
}

/** Gives the open chapter its tick. */
export function finishChapter(): void {
  const [chapter] = selectAll(`${CHAPTER_LINKS}[aria-current]`);
  if (chapter === undefined || isFinished(chapter)) return;
  writeStorage(FINISHED_KEY, `${readStorage(FINISHED_KEY)} ${fileNameOf(chapter)}`);
  markFinished();
}

function isFinished(chapter: HTMLElement): boolean {
  return readStorage(FINISHED_KEY).split(' ').includes(fileNameOf(chapter));
}

function markFinished(): void {
  for (const chapter of selectAll(`${CHAPTER_LINKS}:not(:has(.finished))`).filter(isFinished)) {
    chapter.append(h('span.finished', { role: 'img', 'aria-label': 'finished' }));
  }
}

function rememberPlaceIn(page: string): void {
  const headings = selectAll('article :is(h2, h3, h4)[id]');
  let saved = '';
  const save = ({ type }: Event) => {
    const heading = headings.findLast(isReached);
    const place = heading === undefined ? page : `${page}#${heading.id}`;
    if (place !== saved || type === 'pageshow') writeStorage(PLACE_KEY, place);
    saved = place;
  };
  addEventListener('pageshow', save);
  addEventListener('scroll', save, { passive: true });
}

/** Offers the first chapter if no place is stored, or if the book no longer has that chapter. */
function offerPlace(): void {
  const pages = selectAll('#book-navigation a');
  const [first] = selectAll(CHAPTER_LINKS);
  if (first === undefined) return;
  const link = h('a.bookmark');
  const update = () => {
    const place = currentPlaceOf(readStorage(PLACE_KEY));
    const chapter = pages.find((other) => hrefOf(other) === place.split('#')[0]);
    link.setAttribute('href', chapter ? place : hrefOf(first));
    const verb = chapter ? 'Continue' : 'Start';
    link.textContent = `${verb} reading: ${(chapter ?? first).textContent}`;
  };
  update();
  addEventListener('pageshow', update); // Back may restore the page as it was
  const above = document.querySelector('#routes + .ulist') ?? document.querySelector('article h1');
  above?.after(link);
}

/** Returns where a stored place, `PAGE` or `PAGE#ANCHOR`, is today. */
function currentPlaceOf(place: string): string {
  return MOVED_PAGES.get(place.replace(/#.*/, '')) ?? place;
}

function fileNameOf(link: HTMLElement): string {
  return hrefOf(link).replace(/^.*\//, '');
}

function hrefOf(link: HTMLElement): string {
  return link.getAttribute('href') ?? '';
}
