/** The page template: header, sidebar, Previous and Next, code pane and search dialog. */
import { PLAYGROUND_PAGE, sitePathOf } from '../../../learn/playground/site-paths.ts';
import { SOURCE_PAGE } from '../site-data.ts';
import { attributes, escapeHtml, rootUrlOf } from './html.ts';
import { type Chapter, createChapter } from './navigation.ts';
import { SOURCE_PAGE_TITLE } from './source-page.ts';

export const SCRIPT = 'book.js';
export const STYLE_SHEET = 'book.css';

const SOURCE_LIST = createChapter(SOURCE_PAGE, SOURCE_PAGE_TITLE, 'Code');
/** Captures the number, if any, and the rest of a title such as "4. The acceptor". */
const NUMBERED_TITLE = /^(\d+\. )?(.*)/;

export interface LayoutOptions {
  /** The page's path in the project, or `SOURCE_PAGE` for the source code browser. */
  readonly path: string;
  readonly title: string;
  readonly bookTitle: string;
  readonly html: string;
  readonly sections: readonly { readonly id: string; readonly title: string }[];
  readonly navigation: readonly Chapter[];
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
  const settings = {
    'data-root': root,
    'data-page': path,
    'data-version': version,
  };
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
${renderHeader(root, options)}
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

/** Where the sidebar is a drawer, the button that opens it names the current part and chapter. */
function renderHeader(root: string, { navigation, path, bookTitle }: LayoutOptions): string {
  const chapter = [...navigation, SOURCE_LIST].find((other) => other.path === path);
  const group = `<small>${escapeHtml(chapter?.group || bookTitle)}</small>`;
  return `<header id="book-header">
<a class="skip" href="#book-text">Skip to the text</a>
<button type="button" id="book-menu" aria-controls="book-navigation" aria-expanded="false"
>${MENU_ICON}<span class="unseen">Chapters:</span>
<span class="place">${group} <b>${escapeHtml(chapter?.title ?? 'Chapters')}</b></span></button>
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

/** Renders the sidebar. A group outside part I is folded, unless the page belongs to it. */
function renderNavigation(root: string, { navigation, path, sections }: LayoutOptions): string {
  const sectionItems = sections.map(({ id, title }) => {
    return `<li><a href="#${escapeHtml(id)}">${escapeHtml(title)}</a></li>`;
  });
  const renderItem = (chapter: Chapter) => {
    const isCurrent = chapter.path === path;
    const href = root + sitePathOf(chapter.path);
    const linkAttributes = attributes({ href, 'aria-current': isCurrent ? 'page' : null });
    const [, number, name = ''] = NUMBERED_TITLE.exec(chapter.title) ?? [];
    const label = (number ? `<span class="number">${number}</span>` : '') + escapeHtml(name);
    const outline = isCurrent && sections.length > 0 ? `<ul>${sectionItems.join('')}</ul>` : '';
    return `<li><a${linkAttributes}>${label}</a>${outline}</li>`;
  };
  const chapters = [...navigation, SOURCE_LIST];
  const groups = [...new Set(chapters.map(({ group }) => group))].map((group) => {
    const members = chapters.filter((chapter) => chapter.group === group);
    const list = `<ul>${members.map(renderItem).join('\n')}</ul>`;
    if (group === '') return `<div>${list}</div>`;
    const isOpen = members.some((chapter) => chapter.part === 'I' || chapter.path === path);
    const heading = `<summary class="group">${escapeHtml(group)}</summary>`;
    return `<details${isOpen ? ' open' : ''}>${heading}${list}</details>`;
  });
  return `<nav id="book-navigation" aria-label="Chapters">\n${groups.join('\n')}\n</nav>`;
}

/** Renders Previous and Next. If the next chapter is optional, a third link leads past it. */
function renderNeighbours(root: string, { navigation, path }: LayoutOptions): string {
  const index = navigation.findIndex((chapter) => chapter.path === path);
  if (index === -1) return '';
  const renderLink = (chapter: Chapter | undefined, rel: string | null, label: string) => {
    if (chapter === undefined) return '';
    const { group, isOptional, title } = chapter;
    const isSameGroup = group === '' || group === navigation[index]?.group;
    const note = isOptional ? ' (optional)' : isSameGroup ? '' : ` · ${escapeHtml(group)}`;
    const linkAttributes = attributes({ rel, href: root + sitePathOf(chapter.path) });
    return `<a${linkAttributes}><small>${label}${note}</small> ${escapeHtml(title)}</a>`;
  };
  const following = navigation.slice(index + 1);
  const nextRequired = following.find(({ isOptional }) => !isOptional);
  const links = [
    renderLink(navigation[index - 1], 'prev', 'Previous'),
    renderLink(following[0], 'next', 'Next'),
    nextRequired === following[0] ? '' : renderLink(nextRequired, null, 'Skip ahead'),
  ];
  return `<nav class="neighbours" aria-label="Previous and next chapter">${links.join('')}</nav>`;
}

/** The side pane, which shows a source file. */
const PANE = `<aside id="book-pane" aria-label="Source code">
<div class="bar">
<span id="book-file" translate="no"></span><span id="book-file-note" class="hint"></span>
<span id="book-pane-keys" class="hint">Esc: back to the text</span>
<button type="button" id="book-close-pane" aria-label="Close the code pane">${CLOSE_ICON}</button>
</div>
<div id="book-code" tabindex="0" role="group" aria-labelledby="book-file"
 aria-describedby="book-pane-keys"></div>
</aside>`;

const SEARCH_DIALOG = `<dialog id="book-search" aria-label="Search">
<form method="dialog">${SEARCH_ICON}
<input id="book-query" type="search" aria-label="Search pages and file headers"
 placeholder="Search pages and file headers" autocomplete="off" spellcheck="false">
<button aria-label="Close the search">${CLOSE_ICON}</button>
</form>
<p id="book-search-status" role="status"></p>
<ul id="book-results"></ul>
</dialog>`;
