/// <reference lib="dom" />
/**
 * The search dialog. `/` or Ctrl-K opens the dialog, the arrow keys select a result, and Enter
 * opens the result. `h` creates an HTML element.
 */
import { closestTo, elementById, h, hasModifier, selectAll, siteUrl } from './dom.ts';
import { loadSearchIndex } from './load-data.ts';
import { type SearchResult, search, splitAtMatches } from './search.ts';

const MAX_RESULTS = 40;

export function setUpSearch(): void {
  const dialog = elementById('book-search') as HTMLDialogElement;
  const input = elementById('book-query') as HTMLInputElement;
  const open = () => {
    dialog.showModal();
    input.select();
    void loadSearchIndex();
  };
  elementById('book-open-search').addEventListener('click', open);
  document.addEventListener('keydown', (event) => {
    const isShortcut =
      (event.key === '/' && !hasModifier(event)) ||
      (event.key === 'k' && (event.ctrlKey || event.metaKey));
    if (!isShortcut || dialog.open) return;
    event.preventDefault();
    open();
  });
  input.addEventListener('input', () => void showResults(input));
  dialog.addEventListener('click', (event) => {
    const isBackdrop = event.target === dialog;
    if (isBackdrop || closestTo(event, 'a') !== null) dialog.close();
  });
  dialog.addEventListener('keydown', (event) => {
    const focusTargets = [input, ...selectAll('a', dialog)];
    const direction = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (direction !== undefined)
      focusTargets[focusTargets.indexOf(event.target as HTMLElement) + direction]?.focus();
    else if (event.key === 'Enter' && event.target === input) void openFirstResult(input);
    // In a search field, the first Escape would only clear the text.
    else if (event.key === 'Escape') dialog.close();
    else return;
    event.preventDefault();
  });
}

async function openFirstResult(input: HTMLInputElement): Promise<void> {
  await showResults(input);
  selectAll('#book-results a')[0]?.click();
}

async function showResults(input: HTMLInputElement): Promise<void> {
  const status = elementById('book-search-status');
  status.textContent = 'Searching…';
  const index = await loadSearchIndex();
  const query = input.value.trim();
  const results = search(index ?? [], query);
  const items = results.slice(0, MAX_RESULTS).map((result) => resultView(result, query));
  elementById('book-results').replaceChildren(...items);
  status.textContent =
    index === null
      ? 'The search index cannot be loaded. Check your connection, and reload the page.'
      : describeCount(results.length, query);
}

function describeCount(count: number, query: string): string {
  if (query === '') return '';
  if (count === 0) return `No page or source file header contains “${query}”.`;
  if (count > MAX_RESULTS) return `The best ${MAX_RESULTS} of ${count} results`;
  return count === 1 ? '1 result' : `${count} results`;
}

function resultView({ entry, snippet }: SearchResult, query: string): HTMLElement {
  // `splitAtMatches` alternates between other text and matches, so the odd parts are the matches.
  const marked = (text: string) =>
    splitAtMatches(text, query).map((part, index) => (index % 2 === 1 ? h('mark', part) : part));
  // `entry.page` is the title of the page that contains the result, or null for a source file.
  const origin = entry.page === entry.title ? 'Page' : (entry.page ?? 'Source file');
  const link = h(
    'a',
    { href: siteUrl(entry.url) },
    h('strong', ...marked(entry.title)),
    h('small', origin),
    h('span', ...marked(snippet)),
  );
  return h('li', link);
}
