/** Paths in the site that `npm run book` builds: the book and the playground. */

/** The playground's path in the site. */
export const PLAYGROUND_PAGE = 'playground.html';

/** The query parameter with which the book names the place to return to, as `PAGE#ID`. */
export const RETURN_PARAMETER = 'from';
/** The query parameter that makes the playground show only one page, for a frame in the book. */
export const EMBEDDED_PARAMETER = 'embedded';
/** The message that a frame posts once it shows its page. */
export const READY_MESSAGE = 'ready';
/** The message that "Invent it" posts from its frame at the end. A frame also posts its fragment. */
export const INVENTED_MESSAGE = 'invented';

/** The URL of the book, relative to the playground, when both are in the same site. */
export const SAME_DIRECTORY_BOOK_URL = '.';

/**
 * Returns the site path of a page or image, given its path in the project. The site mirrors the
 * project, except that `.github/` becomes `github/`: GitHub Pages does not publish dot-folders.
 */
export function sitePathOf(path: string): string {
  if (path === 'README.adoc') return 'index.html';
  return path.replace(/^\./, '').replace(/\.adoc$/, '.html');
}
