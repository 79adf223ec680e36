/// <reference lib="dom" />
/**
 * Connects "Invent it", which runs in a frame of a chapter, to the rest of the book. The chapter's
 * URL has the same fragment as the frame's.
 */
import { INVENTED_MESSAGE } from '../../../learn/playground/site-paths.ts';

const INVENT_FRAGMENT = /^#invent(?:=|%(?:25)*3D)/i;

/** Opens the frame at the place that the URL names, and opens the next chapter at its end. */
export function startInventing(): void {
  const frame = document.querySelector<HTMLIFrameElement>('iframe.invent-it');
  if (frame === null) return;
  const hasPlace = () => INVENT_FRAGMENT.test(location.hash);
  // Setting `src` again would add an entry to the browser's history.
  const open = (hash: string) => frame.contentWindow?.location.replace(frame.dataset['src'] + hash);
  open(hasPlace() ? location.hash : '#invent');
  addEventListener('hashchange', () => hasPlace() && open(location.hash));
  addEventListener('message', ({ data, source }) => {
    if (source !== frame.contentWindow) return;
    if (data === INVENTED_MESSAGE) document.querySelector<HTMLElement>('a[rel=next]')?.click();
    // A link to a section keeps its fragment until the reader plays.
    const isAtSection = location.hash !== '' && !hasPlace() && document.activeElement !== frame;
    if (INVENT_FRAGMENT.test(data) && !isAtSection) replaceFragment(data);
  });
}

function replaceFragment(hash: string): void {
  try {
    history.replaceState(null, '', hash);
  } catch {
    // WebKit refuses rapid changes. It then refuses the frame's too, which tries again.
  }
}
