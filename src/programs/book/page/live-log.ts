/// <reference lib="dom" />
/** Connects the live log, which runs in a frame, to its page. The page's URL holds the run too. */
import { replaceFragment } from './dom.ts';

export const LIVE_FRAGMENT = /^#live(?:=|%(?:25)*3D|$)/i;

/** Opens the frame at the run that the URL names, or else once it is scrolled into view. */
export function startLiveLog(): void {
  const frame = document.querySelector<HTMLIFrameElement>('iframe.live-log');
  if (frame === null) return;
  const { src, script } = frame.dataset;
  const observer = new IntersectionObserver((entries) => {
    if (entries.some(({ isIntersecting }) => isIntersecting))
      open(script ? `#live=${script}` : '#live');
  });
  const open = (hash: string) => {
    observer.disconnect();
    // Setting `src` would add an entry to the browser's history.
    frame.contentWindow?.location.replace(src + hash);
  };
  const followUrl = () => {
    if (!LIVE_FRAGMENT.test(location.hash)) return;
    open(location.hash);
    frame.scrollIntoView({ block: 'nearest' });
  };
  observer.observe(frame);
  followUrl();
  addEventListener('hashchange', followUrl);
  addEventListener('message', ({ data, source }) => {
    if (source === frame.contentWindow && LIVE_FRAGMENT.test(data)) replaceFragment(data);
  });
}
