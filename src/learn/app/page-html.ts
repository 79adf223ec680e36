/** Puts the parts of the playground together into one HTML page. */
import { FONT_FAMILY } from '../../trace/diagram/text.ts';
import { colourDeclarations } from '../playground/colours.ts';
import { SAME_DIRECTORY_BOOK_URL, sitePathOf } from '../playground/site-paths.ts';

interface PageParts {
  /** The bundle of `playground/style/playground.css`. */
  readonly style: string;
  /** The text of `body.html`. */
  readonly body: string;
  /** The bundled script. */
  readonly program: string;
  /** The project's stories as JSON, compressed with `compressText`. */
  readonly stories: string;
}

/**
 * Returns the complete HTML page. `previewImageUrl` is the image for shared links, and `bookUrl` is
 * the base URL of the project's documentation.
 */
export function renderPlaygroundHtml(
  { style, body, program, stories }: PageParts,
  previewImageUrl: string | null = null,
  bookUrl: string | null = null,
): string {
  const bookAttribute = bookUrl === null ? '' : ` data-book="${escapeAttribute(bookUrl)}"`;
  const metaTags = [...PREVIEW_META_TAGS];
  if (previewImageUrl !== null) {
    metaTags.push(`<meta property="og:image" content="${escapeAttribute(previewImageUrl)}">`);
  }
  return `${[
    '<!doctype html>',
    '<html lang="en">',
    '<head>',
    '<meta charset="utf-8">',
    // This policy stops the page from loading or fetching anything from the network, even if a
    // story is malicious. `blob:` allows the page to run its own script as a Web Worker.
    '<meta http-equiv="Content-Security-Policy" content="default-src \'none\'; worker-src blob:; ' +
      "style-src 'unsafe-inline'; script-src 'unsafe-inline'; img-src data:\">",
    '<meta name="viewport" content="width=device-width, initial-scale=1">',
    '<link rel="icon" href="data:,">',
    '<title>Paxos playground</title>',
    ...metaTags,
    `<style>${VARIABLES}${style}</style>`,
    '</head>',
    `<body${bookAttribute}>`,
    renderPlaceholder(bookUrl),
    body,
    `<script type="text/plain" id="stories">${stories}</script>`,
    `<script id="program">${escapeScript(program)}</script>`,
    '</body>',
    '</html>',
  ].join('\n')}\n`;
}

/** Renders what the page shows until its script has drawn it, or if no script runs. */
function renderPlaceholder(bookUrl: string | null): string {
  const front = bookUrl === SAME_DIRECTORY_BOOK_URL ? sitePathOf('README.adoc') : bookUrl;
  const book = front === null ? 'The book' : `<a href="${escapeAttribute(front)}">The book</a>`;
  return (
    '<div id="placeholder"><p><b>Paxos playground</b> <span>is starting…</span></p>' +
    `<noscript><p>It needs JavaScript. ${book} can be read without it.</p></noscript></div>`
  );
}

const DESCRIPTION =
  'Two customers book the last seat, and three servers must agree on who gets it. Fix one ' +
  'failure at a time, and invent Paxos.';
/** Metadata for link previews in chats and search engines. */
const PREVIEW_META_TAGS = [
  `<meta name="description" content="${DESCRIPTION}">`,
  '<meta property="og:type" content="website">',
  '<meta property="og:title" content="How should three servers vote?">',
  `<meta property="og:description" content="${DESCRIPTION}">`,
  '<meta name="twitter:card" content="summary_large_image">',
];

function escapeAttribute(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('"', '&quot;').replaceAll('<', '&lt;');
}

/** Escapes text for a script element, so that it cannot close the element or open a comment. */
function escapeScript(text: string): string {
  return text.replaceAll(/<(?=!--|\/?script)/gi, '\\x3c');
}

/** The CSS variables that the playground shares with the diagrams. */
const VARIABLES = `
:root { --font-family: ${FONT_FAMILY}; }
:root, :root[data-theme=light] { ${colourDeclarations('light')} }
@media (prefers-color-scheme: dark) { :root { ${colourDeclarations('dark')} } }
:root[data-theme=dark] { ${colourDeclarations('dark')} }
`;
