/// <reference lib="dom" />
/** Modal dialogs and menus. Each adds itself to the document, and removes itself when it closes. */
import { button } from './controls.ts';
import { type Child, h } from './dom.ts';
import { shareWarnings } from './share-warnings.ts';

export interface MenuEntry {
  readonly label: string;
  /** A keyboard shortcut, active while the menu or the element that it belongs to has the focus. */
  readonly key?: string | undefined;
  readonly act: () => void;
}

/** The least distance between a menu and the edge of the window. */
const MARGIN_PX = 4;

/** Opens a dialog with this content and a button that closes it. */
export function openDialog(title: string, ...content: readonly Child[]): HTMLDialogElement {
  const close = button('Close', 'close', () => dismiss(dialog));
  const dialog = show(h('dialog', { 'aria-label': title }, h('h2', title), ...content, close));
  return dialog;
}

/** Closes a dialog, and returns the focus to where it was. */
export function dismiss(dialog: HTMLDialogElement): void {
  dialog.close();
  dialog.remove();
}

function show(element: HTMLElement): HTMLDialogElement {
  const dialog = element as HTMLDialogElement;
  // Keep the arrow keys from stepping through the page behind the dialog.
  dialog.addEventListener('keydown', (event) => event.stopPropagation());
  dialog.addEventListener('close', () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

/** Opens a dialog that shows a text or a URL, and copies it on request. */
export function openCopyDialog(title: string, text: string, warnings: readonly string[]): void {
  const rows = text.includes('\n') ? 16 : 3;
  const props = { readonly: true, rows, translate: 'no', 'aria-label': title };
  const field = h('textarea', props, text) as HTMLTextAreaElement;
  const status = h('p.quiet', { role: 'status' });
  const copy = async () => {
    field.select();
    try {
      await navigator.clipboard.writeText(text);
      status.textContent = 'Copied.';
    } catch {
      // The browser refuses, for example, for a page from another machine without TLS.
      status.textContent = 'The browser does not allow this page to copy: copy the text yourself.';
    }
  };
  const copyButton = button('Copy', 'copy', () => void copy(), {
    class: 'strong',
    autofocus: true,
  });
  openDialog(title, field, ...warnings.map((text) => h('p.warning', text)), status, copyButton);
}

/** Opens a dialog that shows a URL, and warns if it will not work for others. */
export function openShareDialog(url: string, warnings: readonly string[] = []): void {
  openCopyDialog('This URL opens what you see now', url, [...shareWarnings(url), ...warnings]);
}

/**
 * Opens a menu below `anchor`, or as near as the window allows. A click beside it closes it.
 * `heading` stands above the entries.
 */
export function openMenu(
  title: string,
  anchor: DOMRect,
  entries: readonly MenuEntry[],
  heading: Child = null,
): void {
  const closing = entries.map((entry) => ({
    ...entry,
    act: () => {
      dismiss(menu);
      entry.act();
    },
  }));
  const items = closing.map(({ label, key, act }) =>
    h(
      'button',
      { type: 'button', role: 'menuitem', onclick: act },
      h('span', label),
      key !== undefined && h('kbd', { 'aria-hidden': 'true' }, key),
    ),
  );
  const onkeydown = (event: KeyboardEvent) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step === undefined) return runShortcut(event, closing);
    event.preventDefault();
    items.at((items.indexOf(event.target as HTMLElement) + step) % items.length)?.focus();
  };
  const onclick = ({ target }: Event) => target === menu && dismiss(menu);
  const list = h('div', { role: 'menu', 'aria-label': title }, ...items);
  const menu = show(h('dialog.menu', { 'aria-label': title, onkeydown, onclick }, heading, list));
  const fit = (start: number, room: number) => Math.max(0, Math.min(start, room - MARGIN_PX));
  menu.style.left = `${fit(anchor.left, innerWidth - menu.offsetWidth)}px`;
  menu.style.top = `${fit(anchor.bottom + MARGIN_PX, innerHeight - menu.offsetHeight)}px`;
}

/** Runs the entry whose shortcut is the pressed key, if there is one. */
export function runShortcut(event: KeyboardEvent, entries: readonly MenuEntry[]): void {
  const entry = entries.find(({ key }) => key === event.key);
  if (entry === undefined || event.ctrlKey || event.altKey || event.metaKey) return;
  event.preventDefault();
  event.stopPropagation();
  entry.act();
}
