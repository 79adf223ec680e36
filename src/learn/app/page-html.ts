/**
 * The HTML skeleton and the base CSS of the playground's page.
 *
 * The page has three views, and `data-mode` on the body selects the visible one: `invent` is the
 * tutorial "Invent it", `lessons` has the lessons and exercises, and `free` is the expert view. In
 * each view, the *stage* is the picture of the servers and their messages.
 */
import { FONT_FAMILY } from '../../trace/diagram/text.ts';
import { INVENT_CONTAINERS, INVENT_STYLE } from '../invent/page-html.ts';
import { LESSON_STYLE } from '../playground/lesson-style.ts';
import { pxToRem } from '../playground/px-to-rem.ts';
import { colourDeclarations, STAGE_STYLE } from '../playground/stage-style.ts';

/**
 * Returns the complete HTML page.
 *
 * - `program`: the bundled script.
 * - `stories`: the project's stories as JSON, compressed with `compressText`.
 * - `previewImageUrl`: the URL of a preview image for shared links, or null.
 * - `bookUrl`: the base URL of the project's documentation, or null.
 */
export function renderPlaygroundHtml(
  program: string,
  stories: string,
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
    `<style>${COLOURS}${STYLE}${STAGE_STYLE}${LESSON_STYLE}${INVENT_STYLE}`,
    `${FORCED_COLOURS_STYLE}</style>`,
    '</head>',
    `<body data-mode="invent"${bookAttribute}>`,
    '<noscript><p>The playground needs JavaScript. The book can be read without it.</p></noscript>',
    ...INVENT_CONTAINERS,
    ...LESSON_CONTAINERS,
    ...EXPERT_CONTAINERS,
    '<div id="dialogs"></div>',
    `<script type="text/plain" id="stories">${stories}</script>`,
    `<script id="program">${escapeScript(program)}</script>`,
    '</body>',
    '</html>',
  ].join('\n')}\n`;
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

/** The empty containers of the lessons, which the script fills. */
const LESSON_CONTAINERS = [
  '<div id="lessons">',
  '<header id="lesson-top"></header>',
  '<main id="lesson-text" aria-live="polite" tabindex="-1"></main>',
  '<section id="lesson-stage" aria-label="stage" translate="no"></section>',
  // The space-time diagram.
  '<aside id="lesson-time" aria-label="what has happened" translate="no"></aside>',
  // The servers' terminal output.
  '<section id="lesson-lines" class="lines" aria-label="terminal lines" tabindex="0"',
  ' translate="no" hidden></section>',
  '<footer id="lesson-steps"></footer>',
  '</div>',
];

/** The empty containers of the expert view. */
const EXPERT_CONTAINERS = [
  '<div id="free">',
  '<header id="top">',
  '<h1>Paxos playground</h1>',
  // The buttons that step and play, the timeline slider, and the buttons for the whole page.
  '<div id="playback-buttons" class="buttons" role="toolbar" aria-label="time"></div>',
  '<div id="expert-timeline" class="tape"></div>',
  '<div id="page-buttons" class="buttons"></div>',
  // The cluster's settings.
  '<details><summary>Cluster</summary>',
  '<div id="choices" class="buttons"></div></details>',
  // The playback speed, and the events at which playback pauses.
  '<details><summary>More</summary><div id="pace" class="buttons"></div>',
  '<div id="stops" class="stops" role="group" aria-label="stop playing at"></div></details>',
  '</header>',
  '<main>',
  // The sidebar: the menu of stories, and below it the narration.
  '<div id="side"><div id="pick"></div><div id="narration-panel"></div></div>',
  '<div id="middle">',
  '<div id="stage" role="group" aria-label="stage" tabindex="-1" translate="no"></div>',
  // The input for a value, and one button per server to submit that value.
  '<div id="ask">',
  '<input id="value" data-key="value" aria-label="value" maxlength="200" value="hello">',
  '<span id="submit-targets" class="buttons"></span>',
  '<p id="notice" class="notice" role="status"></p>',
  '</div></div>',
  // The space-time diagram of the run.
  '<div id="run">',
  '<details><summary>What the diagram shows</summary>',
  '<div id="options" class="stops" role="group" aria-label="what the diagram shows"></div>',
  '</details>',
  '<div id="diagram" role="group" aria-label="space-time diagram" translate="no"></div>',
  '</div>',
  '</main>',
  // The servers' terminal output, with one tab per server.
  '<footer id="lines"><div id="tabs" class="buttons"></div>',
  '<div id="log" class="lines" role="listbox" aria-label="terminal lines" tabindex="0"',
  ' translate="no"></div>',
  // The latest of these lines, for screen readers.
  '<p id="latest-lines" class="unseen" role="status" translate="no"></p>',
  '</footer>',
  '</div>',
];

/** Escapes text for a script element, so that it cannot close the element or open a comment. */
function escapeScript(text: string): string {
  return text.replaceAll(/<(?=!--|\/?script)/gi, '\\x3c');
}

const COLOURS = `
:root, :root[data-theme=light] { ${colourDeclarations('light')} }
@media (prefers-color-scheme: dark) { :root { ${colourDeclarations('dark')} } }
:root[data-theme=dark] { ${colourDeclarations('dark')} }
`;

/**
 * The CSS of the whole page and of the expert view. `pxToRem` leaves an upper-case `PX`
 * unconverted. The colours come from `diagram/palette.ts`: `--ink` is for text, `--quiet` for muted
 * text, `--guide` for borders, `--trouble` for errors, and `--hue0` is the accent.
 */
const STYLE = pxToRem(`
* { box-sizing: border-box; }
/* The reader's font size, as far as a phone has room for the stage, or more in a large window. */
html { font-size: max(min(100%, 5vw), min(1.111vw, 1.95vh)); }
html, body { height: 100%; }
body { margin: 0; background: var(--background); color: var(--ink);
  font: 13px/1.4 ${FONT_FAMILY}; }
[data-mode=lessons] :is(#free, #invent), [data-mode=free] :is(#lessons, #invent),
[data-mode=invent] :is(#free, #lessons) { display: none; }
#free { height: 100%; display: grid; grid-template-columns: minmax(0, 1fr);
  grid-template-rows: auto minmax(0, 1fr) clamp(120px, 19vh, 168px); }
h1 { font-size: 14px; margin: 0 6px 0 0; white-space: nowrap; }
h2 { font-size: 12px; margin: 14px 0 4px; color: var(--quiet); }
p { margin: 0 0 8px; overflow-wrap: anywhere; }
a { color: inherit; }
.quiet { color: var(--quiet); }
.unseen { position: fixed; top: 0; clip-path: inset(50%); }
noscript p { padding: 24px; font-size: 16px; }
.book-link { align-self: center; padding: 4px; white-space: nowrap; }
.book-link.back { color: var(--hue0); font-weight: bold; }
[data-embedded] :is(#invent-top h1, .book-link, [data-key$=-of-invent], [data-key=invent-theme],
  [data-key=share-invent]) { display: none; }
button, select, input, textarea { font: inherit; color: inherit; background: var(--background);
  border: 1px solid var(--quiet); border-radius: 6px; padding: 4px 9px; max-width: 100%; }
button { cursor: pointer; }
button:disabled { opacity: 0.6; cursor: default; }
button.strong { background: var(--strong); color: var(--onStrong); border-color: var(--strong); }
:focus-visible { outline: 3px solid var(--hue0); outline-offset: 1px; }
.buttons { display: flex; flex-wrap: wrap; gap: 5px; align-items: center; }
#top { display: flex; flex-wrap: wrap; gap: 6px 12px; align-items: center; padding: 7px 12px;
  border-bottom: 1px solid var(--guide); }
/* The timeline: a slider on top of strips that show each server's state over time. */
.tape { flex: 1 1 240px; display: grid; grid-template-columns: minmax(60px, 1fr) auto;
  gap: 0 10px; align-items: center; }
.strips { grid-area: 1 / 1; height: 26px; background: var(--panel); border-radius: 3px; }
.strips svg { display: block; width: 100%; height: 26px; }
.tape input { grid-area: 1 / 1; width: 100%; margin: 0; padding: 0; border: 0; background: none;
  height: 26px;
  appearance: none; -webkit-appearance: none; cursor: pointer; }
.tape input::-webkit-slider-thumb { -webkit-appearance: none; width: 3px; height: 30px;
  background: var(--ink); }
.tape input::-moz-range-thumb { width: 3px; height: 30px; background: var(--ink); border: 0;
  border-radius: 0; }
.tape input::-moz-range-track { background: none; }
.tape output { white-space: nowrap; font-variant-numeric: tabular-nums; }
/* A group of checkboxes: when playback pauses, or what the diagram shows. */
.stops { display: flex; flex-wrap: wrap; gap: 2px 10px; color: var(--quiet); font-size: 12px; }
.stops label { display: flex; gap: 4px; align-items: center; }
.stops input { margin: 0; }
#free main { display: grid; grid-template-columns: 240px minmax(400px, 1fr) minmax(400px, 1.05fr);
  min-height: 0; }
#side .buttons { margin: 6px 0; }
#side { overflow: auto; padding: 10px 14px; border-right: 1px solid var(--guide); }
/* A labelled drop-down list in the sidebar. */
.pick { display: grid; grid-template-columns: 44px 1fr; align-items: center; margin-bottom: 6px;
  color: var(--quiet); }
.pick select { color: var(--ink); min-width: 0; }
.narration .now { border-left: 3px solid var(--hue0); background: var(--panel);
  margin: 0 -8px 8px; padding: 6px 8px; }
.goal { border: 1px solid var(--guide); border-radius: 6px; padding: 8px 10px; margin: 6px 0; }
.goal button { margin-right: 6px; }
.return { width: 100%; padding: 10px; font-size: 15px; font-weight: bold; }
.hint { color: var(--quiet); }
.reached { color: var(--good); font-weight: bold; }
/* A full-width button, such as one that returns to an abandoned branch of the run. */
.branch { display: block; width: 100%; text-align: left; margin-bottom: 4px; overflow: hidden;
  text-overflow: ellipsis; white-space: nowrap; }
.invariants { margin: 0; padding: 0; list-style: none; }
.invariants .good span { color: var(--good); }
.invariants .wrong { color: var(--trouble); font-weight: bold; }
#middle { display: grid; grid-template-rows: minmax(0, 1fr) auto; min-width: 0;
  background: var(--panel); }
#stage { position: relative; overflow: hidden; min-height: 340px; }
#ask { display: flex; flex-wrap: wrap; gap: 5px; align-items: center; padding: 8px 12px; }
#ask input { flex: 1 1 90px; min-width: 80px; max-width: 150px; }
#submit-targets { flex: 0 1 auto; }
.seed { width: 4.5em; }
/* A button that submits the value to one server. */
#ask .asker { min-width: 32px; }
.notice { margin: 0; color: var(--trouble); font-weight: bold; }
/* The button for a message that a story has set aside to deliver later. */
.kept { border-style: dashed; }
.empty { padding: 20px; }
.violation { border: 2px solid var(--trouble); border-radius: 6px; padding: 8px 10px;
  margin: 0 0 10px; }
.violation p:first-child { color: var(--trouble); }
.violation .branch { white-space: normal; font-size: 12px; }
.menu { position: absolute; z-index: 5; width: 246px; overflow: auto;
  background: var(--background); border: 1px solid var(--quiet);
  border-radius: 8px; box-shadow: 0 6px 20px #0004; padding: 4px; }
.menu button { display: flex; justify-content: space-between; gap: 8px; width: 100%; border: 0;
  text-align: left; overflow: hidden; }
.menu button span { overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
.menu button:hover, .menu button:focus { background: var(--panel); }
kbd { font: inherit; color: var(--quiet); }
#run { display: grid; grid-template-rows: auto minmax(0, 1fr); min-width: 0; min-height: 0;
  border-left: 1px solid var(--guide); }
#diagram { overflow: auto; position: relative; }
#diagram svg { display: block; }
/* The diagram's column headers and its legend stay in view. */
#heads { position: sticky; top: 0; z-index: 1; background: var(--background); }
#legend { position: sticky; bottom: 0; background: var(--background); }
#rows .row { fill: transparent; cursor: pointer; }
/* Here and in the terminal, "now" marks the current event and "lit" the highlighted one. */
#rows .row.now { fill: var(--hue0); opacity: 0.1; }
#rows .row.lit { fill: var(--ink); opacity: 0.1; }
#rows [role=listbox]:focus-visible { outline-offset: -3px; }
#rows [role=listbox]:focus-visible .row.lit { opacity: 0.2; }
#rows .row.violated { stroke: var(--trouble); stroke-width: 2px; }
.line.violated { box-shadow: inset 3px 0 var(--trouble); }
#run details { padding: 5px 10px; border-bottom: 1px solid var(--guide); }
summary { cursor: pointer; color: var(--quiet); }
#top details[open] { display: flex; flex-wrap: wrap; gap: 6px 12px; align-items: center; }
#lines { border-top: 1px solid var(--guide); display: grid;
  grid-template-rows: auto minmax(0, 1fr); padding: 6px 12px; min-width: 0; }
#lines [aria-pressed=true] { background: var(--strong); color: var(--onStrong); }
.lines { overflow: auto; font: 12px/1.45 'DejaVu Sans Mono', Menlo, Consolas, monospace;
  margin-top: 4px; }
.line { white-space: pre; cursor: pointer; padding: 0 4px; }
.line.now { background: var(--panel); font-weight: bold; }
.line.lit { background: var(--guide); }
.line.trouble { color: var(--trouble); }
dialog { width: min(760px, 94vw); max-height: 90vh; border: 1px solid var(--quiet);
  border-radius: 10px;
  background: var(--background); color: var(--ink); }
dialog::backdrop { background: #0006; }
dialog h2 { font-size: 15px; color: var(--ink); margin: 0 0 8px; }
dialog textarea { width: 100%; font: 12px/1.4 'DejaVu Sans Mono', monospace; }
dialog button { margin: 6px 6px 0 0; }
th { text-align: left; padding-right: 16px; white-space: nowrap; vertical-align: top; }
@media (max-width: 1100px) {
  #free main { grid-template-columns: 240px minmax(0, 1fr); }
  #run { grid-column: 1 / -1; border-left: 0; border-top: 1px solid var(--guide); }
  #diagram { max-height: 60vh; }
  #free { height: auto; grid-template-rows: auto auto 220px; }
  #stage { height: 560px; }
}
@media (max-width: 700px) {
  .book-link span { display: none; }
  .book-link b { text-transform: capitalize; }
  #free main { display: flex; flex-direction: column; }
  #side, #narration-panel { display: contents; }
  #side > *, #narration-panel > * { margin: 6px 12px; }
  #pick { order: -3; }
  .narration, .goal, .violation, .return { order: -2; }
  .return { width: auto; }
  #middle { order: -1; }
  #side { border-right: 0; border-top: 1px solid var(--guide); }
  #stage { height: 520px; }
  button, select { min-height: 34px; }
}
`);

/** Forced colours (high contrast) remove backgrounds and shadows, so these marks replace them. */
const FORCED_COLOURS_STYLE = pxToRem(`
@media (forced-colors: active) {
  [aria-pressed=true], .line.lit { forced-color-adjust: none; background: Highlight !important; }
  [aria-pressed=true], [aria-pressed=true] *, .line.lit { color: HighlightText !important; }
  button.strong, .at-fault { border: 3px solid; }
  .line.violated { border-left: 3px solid; }
  :is(.steps, .lesson-dots, .tour-progress) i { border: 1px solid; }
  :is(.steps, .lesson-dots, .tour-progress) :is(.done, .here) { background: CanvasText; }
  .tape input::-webkit-slider-thumb { forced-color-adjust: none; background: CanvasText; }
  .tape input::-moz-range-thumb { forced-color-adjust: none; background: CanvasText; }
  /* The system chooses the colours. */
  [data-key$=theme] { display: none; }
}
`);
