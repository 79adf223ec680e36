/// <reference lib="dom" />
/** The search dialog. `/` or Ctrl-K opens it, arrow keys select a result, and Enter follows it. */
import { type SearchEntry, SOURCE_PAGE } from '../site-data.ts';
import { closestTo, elementById, h, hasModifier, isComposing, selectAll } from './dom.ts';
import { loadSearchIndex } from './load-data.ts';
import { SearchIndex, type SearchResult, snippetOf } from './search.ts';
import { markedText, openInPlace, resultUrl } from './search-marks.ts';

const MAX_RESULTS = 40;

/** The index of each version of the entries. A served book loads new entries after an edit. */
const indexes = new WeakMap<readonly SearchEntry[], SearchIndex>();

export function setUpSearch(): void {
  const dialog = elementById('book-search') as HTMLDialogElement;
  const input = elementById('book-query') as HTMLInputElement;
  const open = () => {
    dialog.showModal();
    input.select();
    void prepareIndex();
  };
  elementById('book-open-search').addEventListener('click', open);
  document.addEventListener('keydown', (event) => {
    const isShortcut =
      (event.key === '/' && !hasModifier(event)) ||
      (event.key === 'k' && (event.ctrlKey || event.metaKey));
    const isTyping = closestTo(event, 'input, textarea') !== null;
    if (!isShortcut || isTyping || dialog.open) return;
    event.preventDefault();
    open();
  });
  input.addEventListener('input', () => void showResults(input));
  dialog.addEventListener('click', (event) => {
    const isBackdrop = event.target === dialog;
    const link = closestTo(event, 'a');
    if (isBackdrop || link !== null) dialog.close();
    const opensElsewhere = event.ctrlKey || event.metaKey || event.shiftKey || event.altKey;
    if (link instanceof HTMLAnchorElement && !opensElsewhere && openInPlace(link))
      event.preventDefault();
  });
  dialog.addEventListener('keydown', (event) => {
    if (isComposing(event)) return;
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

/** Resolves to null if the entries cannot be loaded. */
async function prepareIndex(): Promise<SearchIndex | null> {
  const entries = await loadSearchIndex();
  if (entries === null) return null;
  const index = indexes.get(entries) ?? new SearchIndex(entries);
  indexes.set(entries, index);
  return index;
}

async function showResults(input: HTMLInputElement): Promise<void> {
  const status = elementById('book-search-status');
  status.textContent = 'Searching…';
  const index = await prepareIndex();
  if (index === null) {
    status.textContent = 'The search cannot be loaded. Check your connection, and reload the page.';
    return;
  }
  const query = input.value.trim();
  const exact = index.search(query);
  const results = exact.length > 0 ? exact : index.searchSimilar(query);
  elementById('book-results').replaceChildren(...results.slice(0, MAX_RESULTS).map(resultView));
  const isSimilar = results.length > exact.length;
  status.textContent = isSimilar
    ? 'No exact match. These results are similar:'
    : describeCount(results.length, query);
}

function describeCount(count: number, query: string): string {
  if (query === '') return '';
  if (count === 0) return `No page or source file header contains “${query}”.`;
  if (count > MAX_RESULTS) return `The best ${MAX_RESULTS} of ${count} results`;
  return count === 1 ? '1 result' : `${count} results`;
}

function resultView(result: SearchResult): HTMLElement {
  const { entry, terms } = result;
  const link = h(
    'a',
    { href: resultUrl(result) },
    h(
      'strong',
      { translate: entry.url.startsWith(SOURCE_PAGE) ? 'no' : null },
      ...markedText(entry.title, terms),
    ),
    h('small', entry.origin),
    h('span', ...markedText(snippetOf(result), terms)),
  );
  return h('li', link);
}
