/// <reference lib="dom" />
/** Connects "Invent it", which runs in a frame of a chapter, to the rest of the book. */
import { INVENTED_MESSAGE } from '../../../learn/playground/site-paths.ts';

/** Opens the next chapter when the reader has pressed the last button of "Invent it". */
export function continueAfterInventing(): void {
  addEventListener('message', ({ data, source }) => {
    const frame = document.querySelector<HTMLIFrameElement>('iframe.invent-it');
    if (data !== INVENTED_MESSAGE || source !== frame?.contentWindow) return;
    document.querySelector<HTMLElement>('a[rel=next]')?.click();
  });
}
