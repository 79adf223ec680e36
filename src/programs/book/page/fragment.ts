/// <reference lib="dom" />
/** Takes the reader to the place that the URL names. */
import { PLAYGROUND_PAGE } from '../../../learn/playground/site-paths.ts';
import { SOURCE_PAGE } from '../site-data.ts';
import { closestTo, siteUrl } from './dom.ts';
import { LIVE_FRAGMENT } from './live-log.ts';
import type { Pane } from './pane.ts';

/**
 * Matches a fragment that is meant for the playground: one of its keywords, or `name=value`. Chat
 * programs may percent-encode the `=` once (%3D) or repeatedly (%253D).
 */
const PLAYGROUND_FRAGMENT = /=|%(?:25)*3D|^(?:free|play|lessons|invent)$/i;

const { dataset } = document.documentElement;

/** Passes a playground URL on from the front page. Call this before the first paint. */
export function redirectToPlayground(): void {
  if (dataset['page'] !== 'README.adoc') return;
  const redirect = () => {
    // The front page has the live log itself.
    if (!PLAYGROUND_FRAGMENT.test(readFragment()) || LIVE_FRAGMENT.test(location.hash)) return;
    location.replace(siteUrl(PLAYGROUND_PAGE) + location.hash);
  };
  redirect();
  addEventListener('hashchange', redirect);
}

/** Opens the collapsed answer or the source file that the fragment names, whenever it changes. */
export function followFragment(pane: Pane): void {
  const follow = () => (dataset['page'] === SOURCE_PAGE ? openSource(pane) : openAnswer());
  follow();
  addEventListener('hashchange', follow);
  // A link to the current fragment causes no `hashchange`.
  document.addEventListener('click', (event) => {
    const link = closestTo(event, 'a[href]');
    if (link instanceof HTMLAnchorElement && link.href === location.href) openAnswer();
  });
}

function openAnswer(): void {
  const target = document.getElementById(readFragment());
  const answer = target?.closest('details');
  if (!answer || answer.open) return;
  answer.open = true;
  target?.scrollIntoView();
}

/** The fragment is `FOLDER/`, `PATH` or `PATH:LINES`. Each file is a `<dt>` whose id is its path. */
function openSource(pane: Pane): void {
  const fragment = readFragment();
  const [path = ''] = fragment.split(':');
  const element = document.getElementById(path);
  if (element?.localName === 'dt') pane.openFile(fragment);
  element?.scrollIntoView();
}

function readFragment(): string {
  const fragment = location.hash.slice(1);
  try {
    return decodeURIComponent(fragment);
  } catch {
    return fragment;
  }
}
