/// <reference lib="dom" />
/**
 * The entry point of the script on every page of the documentation site. It runs in `<head>`,
 * before the first paint.
 */
import { PLAYGROUND_PAGE } from '../../../learn/playground/site-paths.ts';
import { SOURCE_PAGE } from '../site-data.ts';
import { addCopyButtons, centreDiagrams, indentWrappedLines, linkFileNames } from './article.ts';
import { selectAll, siteUrl, WIDE_WINDOW } from './dom.ts';
import { openLinkedAnswers } from './fragment.ts';
import { watchForEdits } from './live.ts';
import { setUpNavigation } from './navigation.ts';
import { Pane } from './pane.ts';
import { setUpPrinting } from './print.ts';
import { setUpSearch } from './search-dialog.ts';
import { applyTheme, setUpThemeButton } from './theme.ts';

/**
 * Matches a URL fragment that is meant for the playground (the site's interactive simulator): one
 * of its keywords, or `name=value`. Chat programs may percent-encode the `=` once (%3D) or
 * repeatedly (%253D).
 */
const PLAYGROUND_FRAGMENT = /=|%(?:25)*3D|^(?:free|play|lessons|invent)$/i;

const { classList, dataset } = document.documentElement;
applyTheme();
// The *pane* shows source code beside the text. Some pages start with it open, in a wide window.
classList.toggle('pane-open', classList.contains('has-code') && WIDE_WINDOW.matches);

document.addEventListener('DOMContentLoaded', () => {
  addCopyButtons();
  linkFileNames();
  centreDiagrams();
  indentWrappedLines(selectAll('figure.quotation .line')); // in excerpts of source files
  setUpThemeButton();
  setUpNavigation();
  setUpSearch();
  setUpPrinting();
  openLinkedAnswers();
  const pane = new Pane();
  openFragment(pane);
  addEventListener('hashchange', () => openFragment(pane));
  // Live reload: `version` is the version of the project's files from which this page was built.
  // Only the local documentation server sets it, so a published page does not watch for edits.
  if (dataset['version'] !== undefined) void watchForEdits(Number(dataset['version']), pane);
});

/** Handles the URL fragment: redirects to the playground, or opens a source file in the pane. */
function openFragment(pane: Pane): void {
  const fragment = location.hash.slice(1);
  // Old links to the playground point at the site's root page, so redirect them.
  if (dataset['page'] === 'README.adoc' && PLAYGROUND_FRAGMENT.test(fragment)) {
    return location.replace(siteUrl(PLAYGROUND_PAGE) + location.hash);
  }
  // On the list of source files, the fragment is `PATH` or `PATH:LINE`, and each file is a `<dt>`
  // whose id is its path.
  const [id = ''] = fragment.split(':');
  const element = document.getElementById(id);
  if (dataset['page'] === SOURCE_PAGE && element?.localName === 'dt') {
    pane.openFile(fragment);
    element.scrollIntoView();
  }
}
