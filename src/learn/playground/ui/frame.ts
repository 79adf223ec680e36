/// <reference lib="dom" />
/**
 * The frame that every page of the playground fills. `style/frame.css` arranges its parts.
 *
 * The stage, the `prompt` and the `steps` are always in view: they show what to do next. The `text`
 * gets the room that is left. If it has to scroll, a *cue* says so.
 */
import { elementById, keepFocus, replaceContent } from './dom.ts';

/** The ids of the parts. `tools` and `lines` are hidden until a page shows them. */
const PARTS = ['top', 'text', 'prompt', 'stage', 'aside', 'tools', 'lines', 'steps'] as const;
/** Less hidden content than this is only padding. */
const PADDING_PX = 6;
/** The part of its visible height by which the cue scrolls the text. */
const SCROLL_FRACTION = 0.75;

/** Starts the cue. Call this once. */
export function setUpFrame(): void {
  elementById('cue').addEventListener('click', () => {
    const scroller = findScroller();
    scroller?.scrollBy(0, SCROLL_FRACTION * scroller.clientHeight);
  });
  addEventListener('scroll', updateCue, { capture: true, passive: true });
}

/**
 * Calls `render`, which fills the parts. They are empty if another `mode` has used them. If that
 * removes the focused element, the focus moves to its replacement, or else to the main button.
 */
export function renderFrame(mode: string, render: () => void): void {
  const page = elementById('page');
  const hadFocus = page.contains(document.activeElement);
  const { scrollY } = window;
  keepFocus(page, () => {
    if (document.body.dataset['mode'] !== mode) {
      for (const part of PARTS) replaceContent(elementById(part));
      elementById('tools').hidden = elementById('lines').hidden = true;
      document.body.dataset['mode'] = mode;
    }
    render();
  });
  if (hadFocus && !page.contains(document.activeElement)) {
    page.querySelector<HTMLElement>('#steps .main')?.focus({ preventScroll: true });
  }
  if (window.scrollY !== scrollY) scrollTo(0, scrollY); // the page was shorter for a moment
  updateCue();
}

/**
 * Scrolls the text as little as possible from its top, so that it shows `news`. A task stays in view
 * above the news, if both fit.
 */
export function scrollTextTo(news: Element | null): void {
  const text = elementById('text');
  text.scrollTop = 0;
  updateCue();
  if (news === null) return;
  const task = text.querySelector<HTMLElement>('.task');
  const taskPx = task?.offsetHeight ?? 0;
  const isPinned = taskPx + news.clientHeight <= text.clientHeight;
  task?.classList.toggle('pinned', isPinned);
  const { top, bottom } = news.getBoundingClientRect();
  const room = text.getBoundingClientRect();
  const hiddenPx = bottom - room.bottom + elementById('cue').offsetHeight;
  text.scrollTop = Math.ceil(Math.min(top - room.top - (isPinned ? taskPx : 0), hiddenPx));
  updateCue();
}

/** Returns the whole page if its end is out of view, or else the text if its end is, or null. */
function findScroller(): Element | null {
  const hasMore = ({ scrollHeight, scrollTop, clientHeight }: Element) =>
    scrollHeight - scrollTop - clientHeight > PADDING_PX;
  return [document.documentElement, elementById('text')].find(hasMore) ?? null;
}

function updateCue(): void {
  const scroller = findScroller();
  const cue = elementById('cue');
  cue.hidden = scroller === null;
  cue.classList.toggle('for-page', scroller === document.documentElement);
  cue.style.bottom = `${elementById('steps').offsetHeight}px`;
}

/**
 * Returns a function that calls `render`, but not while a pointer is down: replacing the pressed
 * button would lose the click. Use it for renders that no press has caused.
 */
export function deferWhilePressed(render: () => void): () => void {
  let isPointerDown = false;
  let isDue = false;
  const flush = () => {
    if (!isDue || isPointerDown) return;
    isDue = false;
    render();
  };
  addEventListener('pointerdown', ({ target, button }) => {
    // A drop-down list or a context menu can swallow the `pointerup`, so do not wait for it.
    isPointerDown = button === 0 && !(target instanceof Element && target.closest('select'));
  });
  // On a Mac, the main button opens the context menu too, while Ctrl is held.
  for (const type of ['pointerup', 'pointercancel', 'contextmenu'] as const) {
    addEventListener(type, () => {
      isPointerDown = false;
      setTimeout(flush); // after the click event
    });
  }
  return () => {
    isDue = true;
    flush();
  };
}
