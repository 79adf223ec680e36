/** The layout of the site that `npm run book` builds. The book and the playground both use it. */

/** The playground's path in the site. */
export const PLAYGROUND_PAGE = 'playground.html';

/** The book URL of a playground that is part of the site: the book is in the same directory. */
export const SAME_DIRECTORY_BOOK_URL = '.';

/**
 * Returns the site path of a page or image, given its path in the project. The site mirrors the
 * project, except that `.github/` becomes `github/`: GitHub Pages does not publish dot-folders.
 */
export function sitePathOf(path: string): string {
  if (path === 'README.adoc') return 'index.html';
  return path.replace(/^\./, '').replace(/\.adoc$/, '.html');
}
