/// <reference lib="dom" />
/**
 * The dialog that the Share button opens. It adds itself to the document, so any page can open it.
 */

import { button } from './controls.ts';
import { h } from './dom.ts';
import { shareWarnings } from './share-warnings.ts';

/** Returns the URL of this page with another fragment, which is given without the `#`. */
export function urlWithFragment(fragment: string): string {
  return `${location.href.split('#')[0]}#${fragment}`;
}

/**
 * Opens a modal dialog that shows a URL, copies it on request, and warns if it will not work for
 * others. `description` is a sentence that says what the URL opens.
 */
export function openShareDialog(url: string, description: string): void {
  const props = { readonly: true, value: url, 'data-key': 'address', 'aria-label': 'URL' };
  const field = h('input', props) as HTMLInputElement;
  const status = h('p.quiet', { role: 'status' });
  const copy = async () => {
    field.select();
    status.textContent = (await copyToClipboard(url))
      ? 'Copied.'
      : 'The browser does not allow this page to copy. The URL is selected: copy it yourself.';
  };
  const dialog = h(
    'dialog.share',
    { 'aria-label': 'Share' },
    h('h2', 'Share'),
    h('p', description),
    field,
    ...shareWarnings(url).map((warning) => h('p.warning', warning)),
    status,
    button('Copy', 'copy-url', () => void copy(), { class: 'strong', autofocus: true }),
    button('Close', 'close-share', () => dialog.close()),
  ) as HTMLDialogElement;
  // Keep the arrow keys from stepping through the page behind the dialog.
  dialog.addEventListener('keydown', (event) => event.stopPropagation());
  dialog.addEventListener('close', () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
}

/** Returns false if the browser refuses, as it does for a page from another machine without TLS. */
async function copyToClipboard(text: string): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    return false;
  }
}
