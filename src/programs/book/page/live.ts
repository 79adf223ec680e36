/// <reference lib="dom" />
/**
 * Keeps a page of the documentation site up to date while the reader edits the project. The page
 * polls, because an event stream per tab would use up the browser's six connections to the server.
 */
import { CHANGES_ROUTE, type Changes } from '../site-data.ts';
import { siteUrl } from './dom.ts';
import { clearCache } from './load-data.ts';
import type { Pane } from './pane.ts';

const POLL_INTERVAL_MS = 500;
const RETRY_INTERVAL_MS = 3_000;

/**
 * Polls for files that have changed since `version` of the project, for as long as the page is
 * open.
 */
export async function watchForEdits(version: number, pane: Pane): Promise<void> {
  const changes = document.hidden ? { version, paths: [] } : await fetchChanges(version);
  if (changes !== null && changes.paths.length > 0) applyChanges(changes.paths, pane);
  const delay = changes === null ? RETRY_INTERVAL_MS : POLL_INTERVAL_MS;
  setTimeout(() => void watchForEdits(changes?.version ?? version, pane), delay);
}

/**
 * Fetches the changes since `version`. Resolves to null if the server does not answer. The caller
 * keeps polling then, because the server may be restarted.
 */
async function fetchChanges(version: number): Promise<Changes | null> {
  try {
    const response = await fetch(siteUrl(`${CHANGES_ROUTE}?since=${version}`));
    return (await response.json()) as Changes;
  } catch {
    return null;
  }
}

function applyChanges(paths: readonly string[], pane: Pane): void {
  if (paths.includes(document.documentElement.dataset['page'] ?? '')) return location.reload();
  clearCache();
  const source = paths.findLast((path) => path.endsWith('.ts'));
  if (source === undefined) pane.reload();
  else pane.showEdit(source);
}
