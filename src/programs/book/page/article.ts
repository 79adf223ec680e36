/// <reference lib="dom" />
/**
 * The parts of a documentation page that need a script, such as copy buttons and hyperlinks to
 * source files.
 */
import { READY_MESSAGE } from '../../../learn/playground/site-paths.ts';
import { h, hasModifier, selectAll } from './dom.ts';

const FEEDBACK_MS = 1_500;
/** An enlarged diagram fills the window. It scrolls if that would make it less than this much larger. */
const MIN_ENLARGEMENT = 1.5;

export function addCopyButtons(): void {
  for (const listing of selectAll('pre[data-copy]')) {
    const button = h('button.copy', { type: 'button', 'aria-live': 'polite' }, 'Copy');
    button.addEventListener('click', async () => {
      button.textContent = (await copyText(listing)) ? 'Copied' : 'Selected';
      setTimeout(() => {
        button.textContent = 'Copy';
      }, FEEDBACK_MS);
    });
    const caption = listing.previousElementSibling;
    if (caption?.localName === 'figcaption' && !listing.matches('.prompt')) caption.append(button);
    else {
      const wrapper = h('div.copyable');
      listing.replaceWith(wrapper);
      wrapper.append(listing, button);
    }
  }
}

/** Copies an element's text. If the browser denies that, selects the text and returns false. */
async function copyText(element: HTMLElement): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(element.textContent ?? '');
    return true;
  } catch {
    getSelection()?.selectAllChildren(element);
    return false;
  }
}

/** Links the inline code that names a source file, or a place in the playground. */
export function linkNames(): void {
  for (const name of selectAll('code[data-href]')) {
    if (name.closest('a, summary') !== null) continue;
    const link = h('a.file', { href: name.dataset['href'] ?? '' });
    name.replaceWith(link);
    link.append(name);
  }
}

/** Marks each diagram that is wider than the text, and scrolls it to the servers in its middle. */
export function centreDiagrams(): void {
  const observer = new ResizeObserver((entries) => {
    for (const { target } of entries) {
      const hiddenPx = target.scrollWidth - target.clientWidth;
      target.parentElement?.classList.toggle('overflows', hiddenPx > 0);
      target.scrollLeft = hiddenPx / 2;
    }
  });
  for (const container of selectAll('.diagram > .scrolls')) observer.observe(container);
}

/** Lets a click on a diagram show it over the whole window, until the next click or Escape. */
export function enlargeDiagrams(): void {
  for (const link of selectAll('.diagram a')) {
    link.addEventListener('click', (event) => {
      const image = link.querySelector('img');
      if (image === null || hasModifier(event)) return;
      event.preventDefault();
      const { src, alt, width, height } = image;
      const fit = Math.min(innerWidth / width, innerHeight / height);
      const style = `width:${Math.floor(width * Math.max(MIN_ENLARGEMENT, fit))}px`;
      const props = {
        'aria-label': alt,
        onclick: () => dialog.close(),
        onclose: () => dialog.remove(),
      };
      const close = h('button.action', { type: 'button' }, 'Close');
      const dialog = h(
        'dialog.enlarged',
        props,
        close,
        h('img', { src, alt, style }),
      ) as HTMLDialogElement;
      document.body.appendChild(dialog).showModal();
    });
  }
}

/** Shows each frame in place of its placeholder, once its page runs or says why it cannot. */
export function revealFrames(): void {
  for (const frame of document.querySelectorAll('iframe')) {
    const reveal = () => frame.parentElement?.classList.add('ready');
    addEventListener('message', ({ data, source }) => {
      if (source === frame.contentWindow && data === READY_MESSAGE) reveal();
    });
    frame.addEventListener('load', () => {
      if (frame.contentDocument?.contentType === 'text/plain') reveal(); // the build's error
    });
  }
}

/** Records each line's indentation. The style sheet indents its continuation a little further. */
export function indentWrappedLines(lines: readonly HTMLElement[]): void {
  for (const line of lines) {
    const indentation = (line.textContent ?? '').search(/\S/);
    if (indentation > 0) line.style.setProperty('--indentation', `${indentation}ch`);
  }
}
