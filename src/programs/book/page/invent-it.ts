/// <reference lib="dom" />
/**
 * Connects "Invent it", which runs in a frame of a chapter, to the rest of the book. The chapter's
 * URL has the same fragment as the frame's.
 */
import { INVENTED_MESSAGE } from '../../../learn/playground/site-paths.ts';
import { replaceFragment } from './dom.ts';

const INVENT_FRAGMENT = /^#invent(?:=|%(?:25)*3D)/i;
const END_FRAGMENT = /^#invent=tour\/end\b/;

/**
 * Opens the frame at the place that the URL names. At the end of the tour, calls `onFinished`, and
 * opens the next chapter on request.
 */
export function startInventing(onFinished: () => void): void {
  const frame = document.querySelector<HTMLIFrameElement>('iframe.invent-it');
  if (frame === null) return;
  const hasPlace = () => INVENT_FRAGMENT.test(location.hash);
  // Setting `src` again would add an entry to the browser's history.
  const open = (hash: string) => frame.contentWindow?.location.replace(frame.dataset['src'] + hash);
  open(hasPlace() ? location.hash : '#invent');
  /** The fragment that the frame has reported last. */
  let place = '';
  const keepPlace = () => {
    // A link to a visible section keeps its fragment until the reader plays.
    const isAtSection = document.querySelector(':target')?.checkVisibility() === true;
    if (place !== '' && (!isAtSection || document.activeElement === frame)) replaceFragment(place);
  };
  addEventListener('hashchange', () => (hasPlace() ? open(location.hash) : keepPlace()));
  addEventListener('message', ({ data, source }) => {
    if (source !== frame.contentWindow) return;
    if (data === INVENTED_MESSAGE || END_FRAGMENT.test(data)) onFinished();
    if (data === INVENTED_MESSAGE) document.querySelector<HTMLElement>('a[rel=next]')?.click();
    if (!INVENT_FRAGMENT.test(data)) return;
    place = data;
    keepPlace();
  });
}
