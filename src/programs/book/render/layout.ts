/**
 * The page template of the book (the documentation site): the header, the navigation, the links to
 * the previous and next chapter, the pane that shows source code or a story, and the search dialog.
 */
import { PLAYGROUND_PAGE, sitePathOf } from '../../../learn/playground/site-paths.ts';
import { SOURCE_PAGE } from '../site-data.ts';
import { attributes, escapeHtml, rootUrlOf } from './html.ts';
import type { Chapter, ChapterGroup } from './navigation.ts';
import { SOURCE_PAGE_TITLE } from './source-page.ts';

export const SCRIPT = 'book.js';
export const STYLE_SHEET = 'book.css';

export interface LayoutOptions {
  /** The page's path in the project, or `SOURCE_PAGE` for the source code browser. */
  readonly path: string;
  readonly title: string;
  readonly bookTitle: string;
  readonly html: string;
  readonly sections: readonly { readonly id: string; readonly title: string }[];
  readonly navigation: readonly ChapterGroup[];
  /** Whether the code pane starts open in wide windows. */
  readonly hasCode: boolean;
  /** The version of the project's files, for live reload. Null in a static build. */
  readonly version: number | null;
}

/**
 * Renders a whole page. The template's element ids begin with `book-`, so that they do not collide
 * with the ids in the chapter's text.
 */
export function renderLayout(options: LayoutOptions): string {
  const { path, title, bookTitle, html, hasCode, version } = options;
  const root = rootUrlOf(sitePathOf(path));
  const settings = { 'data-root': root, 'data-page': path, 'data-version': version };
  return `<!doctype html>
<html lang="en"${attributes({ ...settings, class: hasCode ? 'has-code' : null })}>
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escapeHtml(title === bookTitle ? title : `${title} · ${bookTitle}`)}</title>
<link rel="icon" href="${FAVICON}">
<link rel="stylesheet" href="${root}${STYLE_SHEET}">
<script src="${root}${SCRIPT}"></script>
</head>
<body>
${renderHeader(root, bookTitle)}
${renderNavigation(root, options)}
<main id="book-text">
<article>
${html}
</article>
${renderNeighbours(root, options)}
</main>
${PANE}
${SEARCH_DIALOG}
</body>
</html>
`;
}

function icon(shapes: string): string {
  return `<svg class="icon" viewBox="0 0 20 20" aria-hidden="true">${shapes}</svg>`;
}

const MENU_ICON = icon('<path d="M3 5h14M3 10h14M3 15h14"/>');
const SEARCH_ICON = icon('<circle cx="9" cy="9" r="5.5"/><path d="m13 13 4.5 4.5"/>');
const THEME_ICON = icon(
  '<circle cx="10" cy="10" r="7"/><path d="M10 3a7 7 0 0 1 0 14z" fill="currentColor"/>',
);
const CODE_ICON = icon('<path d="m7 5-5 5 5 5M13 5l5 5-5 5"/>');
const CLOSE_ICON = icon('<path d="m5 5 10 10M15 5 5 15"/>');
/** Three servers, of which two form a quorum. */
const FAVICON = `data:image/svg+xml,${encodeURIComponent(
  '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16" fill="#1f6fd6">' +
    '<circle cx="8" cy="4" r="3.5"/><circle cx="3.5" cy="12" r="3.5"/>' +
    '<circle cx="12.5" cy="12" r="3.5" fill="#b8b8b8"/></svg>',
)}`;

function renderHeader(root: string, bookTitle: string): string {
  return `<header id="book-header">
<a class="skip" href="#book-text">Skip to the text</a>
<button type="button" id="book-menu" aria-label="Chapters" aria-controls="book-navigation"
 aria-expanded="false">${MENU_ICON}<span class="label">Chapters</span></button>
<a class="brand" href="${root}index.html">${escapeHtml(bookTitle)}</a>
<button type="button" id="book-open-search" aria-label="Search" aria-keyshortcuts="/"
>${SEARCH_ICON}<span class="label">Search</span><kbd class="label">/</kbd></button>
<a class="playground" href="${root}${PLAYGROUND_PAGE}">Playground</a>
<button type="button" id="book-toggle-pane" aria-label="Code pane" title="Code pane"
 aria-controls="book-pane">${CODE_ICON}</button>
<button type="button" id="book-theme" aria-label="Dark theme" title="Dark theme"
>${THEME_ICON}</button>
</header>`;
}

function renderNavigation(root: string, { navigation, path, sections }: LayoutOptions): string {
  const sectionItems = sections.map(({ id, title }) => {
    return `<li><a href="#${escapeHtml(id)}">${escapeHtml(title)}</a></li>`;
  });
  const renderItem = (chapter: Chapter) => {
    const isCurrent = chapter.path === path;
    const href = root + sitePathOf(chapter.path);
    const linkAttributes = attributes({ href, 'aria-current': isCurrent ? 'page' : null });
    const outline = isCurrent && sections.length > 0 ? `<ul>${sectionItems.join('')}</ul>` : '';
    return `<li><a${linkAttributes}>${escapeHtml(chapter.title)}</a>${outline}</li>`;
  };
  const code = { title: 'Code', chapters: [{ path: SOURCE_PAGE, title: SOURCE_PAGE_TITLE }] };
  const groups = [...navigation, code].map(({ title, chapters }) => {
    const heading = title === '' ? '' : `<p class="group">${escapeHtml(title)}</p>`;
    return `${heading}<ul>${chapters.map(renderItem).join('\n')}</ul>`;
  });
  return `<nav id="book-navigation" aria-label="Chapters">\n${groups.join('\n')}\n</nav>`;
}

function renderNeighbours(root: string, { navigation, path }: LayoutOptions): string {
  const chapters = navigation.flatMap((group) => group.chapters);
  const index = chapters.findIndex((chapter) => chapter.path === path);
  if (index === -1) return '';
  const renderLink = (chapter: Chapter | undefined, rel: string, label: string) => {
    if (chapter === undefined) return '';
    const linkAttributes = attributes({ rel, href: root + sitePathOf(chapter.path) });
    return `<a${linkAttributes}><small>${label}</small> ${escapeHtml(chapter.title)}</a>`;
  };
  const previous = renderLink(chapters[index - 1], 'prev', 'Previous');
  const next = renderLink(chapters[index + 1], 'next', 'Next');
  return `<nav class="neighbours" aria-label="Previous and next chapter">${previous}${next}</nav>`;
}

/**
 * The side pane. It shows a source file, and lets the reader step through a story. `book-frames`
 * holds the call stack, and `book-verdict` says whether the story printed its recorded output.
 */
const PANE = `<aside id="book-pane" aria-label="Source code">
<div class="bar">
<span id="book-file"></span><span id="book-file-note" class="hint"></span>
<button type="button" id="book-close-pane" aria-label="Close the code pane">${CLOSE_ICON}</button>
</div>
<div id="book-code" tabindex="0" role="group" aria-label="Lines of the file"></div>
<div id="book-story" hidden>
<div id="book-frames" aria-live="polite"></div>
<div class="bar">
<span id="book-story-name"></span>
<button type="button" id="book-back" aria-keyshortcuts="ArrowLeft">Back</button>
<button type="button" id="book-step" aria-keyshortcuts="ArrowRight">Step</button>
</div>
<div id="book-story-lines" tabindex="0" role="group" aria-label="Lines of the story"></div>
<div id="book-verdict" role="status" tabindex="0"></div>
</div>
</aside>`;

/** The search dialog. A *file header* is the comment at the top of a source file. */
const SEARCH_DIALOG = `<dialog id="book-search" aria-label="Search">
<form method="dialog">${SEARCH_ICON}
<input id="book-query" type="search" aria-label="Search pages and file headers"
 placeholder="Search pages and file headers" autocomplete="off" spellcheck="false">
<button aria-label="Close the search">${CLOSE_ICON}</button>
</form>
<p id="book-search-status" role="status"></p>
<ul id="book-results"></ul>
</dialog>`;
