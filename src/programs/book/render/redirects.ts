/**
 * Keeps the URLs of moved pages and sections working. A server never sees a URL's fragment, and a
 * static site has no server, so each old page carries its redirects for `page/fragment.ts`.
 */
import { sitePathOf } from '../../../learn/playground/site-paths.ts';
import { MOVED_CHAPTERS } from '../../common/moved-chapters.ts';
import type { ProjectFiles } from '../project-files.ts';
import type { Redirects } from '../site-data.ts';
import { escapeHtml, relativeUrl } from './html.ts';

export const MOVED_PAGE_TITLE = 'This page has moved';

/** Returns the old paths of the pages that the project now has under another path. */
export function listMovedPages(files: ProjectFiles): string[] {
  return Object.entries(MOVED_CHAPTERS)
    .filter(([path, { page }]) => !files.has(path) && files.has(page))
    .map(([path]) => path);
}

/** Returns null if neither the page nor any of its sections has moved. */
export function redirectsOf(path: string): Redirects | null {
  const moved = MOVED_CHAPTERS[path];
  if (moved === undefined) return null;
  const urlOf = (target: string) => {
    return relativeUrl(sitePathOf(path), target.replace(/^[^#]+/, sitePathOf));
  };
  return {
    page: moved.page === path ? null : urlOf(moved.page),
    anchors: Object.entries(moved.anchors).map(([anchor, target]) => [anchor, urlOf(target)]),
  };
}

/** Renders the text that stands at a moved page's old URL, for a browser without scripts. */
export function renderMovedPage(path: string): string {
  const url = escapeHtml(redirectsOf(path)?.page ?? '');
  return `<h1>${MOVED_PAGE_TITLE}</h1>\n<p><a href="${url}">Go to its new place.</a></p>`;
}
