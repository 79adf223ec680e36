/**
 * Renders a diagram as one self-contained HTML page: the picture, and a panel with every server's
 * state at the row under the cursor. The page follows the browser's light or dark colour scheme. It
 * makes no network requests, except that a live page subscribes to updates from its server.
 *
 * A *live* page follows a running cluster, and shows only its latest rows.
 */
import type { Uid } from '../../composable-paxos.ts';
import { invariantName } from '../checker/invariants/all.ts';
import type { Violation } from '../checker/invariants/checker.ts';
import {
  formatViolationHeadline,
  formatViolationLocation,
  otherCausesOf,
} from '../checker/violation.ts';
import { formatId } from '../text-providers.ts';
import { isFault } from './captions.ts';
import { buildDiagram, type Diagram, type Row } from './diagram.ts';
import { ARROW_KINDS } from './filter.ts';
import {
  formatRunTime,
  formatTimeOfDay,
  type Layout,
  LONG_RUN_MS,
  layOut,
  type PlacedRow,
} from './layout.ts';
import { drawLegend, drawOverview } from './legend-and-overview.ts';
import type { LatestPart } from './live-run.ts';
import { LIVE_SCRIPT } from './live-script.ts';
import { PAGE_SCRIPT, type PageData } from './page-script.ts';
import { pageStyle } from './page-style.ts';
import { cssVariablePalette, declareVariables, THEMES, type ThemeName } from './palette.ts';
import {
  defaultWindow,
  describeRowRange,
  formatDiagramTitle,
  MAX_DIAGRAM_ROWS,
} from './picture.ts';
import { NOT_STARTED_VIEW, type ServerView } from './server-view.ts';
import { drawLaneHeaders, drawLayers, drawPatterns, px, type SvgPart } from './svg.ts';
import { escapeXml, FONT_FAMILY, formatLabel } from './text.ts';

const PALETTE = cssVariablePalette();
/** A longer value is cut off in the panel. */
const VALUE_COLUMNS = 200;

/** The messages that a page shows beside its picture. Each may be empty. */
interface PageMessages {
  readonly notes?: string;
  /** Why some traces are excluded. */
  readonly errors?: string;
  /** A notice that the picture shows only part of the run. */
  readonly notice: string;
  /** On a live page, the number of older rows that are no longer shown. Null on a static page. */
  readonly rowsBefore: number | null;
}

/** Renders a static page. If `theme` is null, it follows the browser's colour scheme. */
export function renderDiagramPage(
  diagram: Diagram,
  theme: ThemeName | null = null,
  window = defaultWindow(diagram),
): string {
  const range = describeRowRange(diagram, window);
  const advice = 'to draw other rows of a trace, use npm run diagram with --from and --to';
  const limit = `The default limit is ${MAX_DIAGRAM_ROWS} rows; ${advice}`;
  const notice = `The picture shows ${range}. ${limit}.`;
  return renderDocument(layOut(diagram, window), theme, {
    notice: range === null ? '' : notice,
    rowsBefore: null,
  });
}

/** The Content Security Policy: a page can load nothing, whatever a trace contains. */
const STATIC_POLICY =
  "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; img-src data:";
/** The policy of a live page, which may also connect to its own server. */
export const LIVE_POLICY = `${STATIC_POLICY}; connect-src 'self'`;

/** An empty run, shown until the first event arrives. */
export const NO_RUN: LatestPart = { diagram: buildDiagram([]), rowsBefore: 0, earlier: [] };

/**
 * Renders the current state of a live page, which updates itself once it is open. `notes` holds
 * general notes, and `errors` explains why traces are excluded.
 */
export function renderLivePage(latest: LatestPart, notes = '', errors = ''): string {
  const { diagram, rowsBefore, earlier } = latest;
  const layout = layOut(diagram, { from: 1, to: diagram.rows.length });
  const omitted = `${rowsBefore} rows came earlier, and are only in the traces`;
  return renderDocument(layout, null, {
    notes: [notes, ...earlier.map(describeEarlierViolation)]
      .filter((text) => text !== '')
      .join('\n'),
    errors,
    notice: rowsBefore === 0 ? '' : `This is the latest part of the run: ${omitted}.`,
    rowsBefore,
  });
}

function describeEarlierViolation(violation: Violation): string {
  const where = formatViolationLocation(violation);
  const headline = formatViolationHeadline(violation.invariant);
  return `Before the rows shown, ${headline}. At ${where}: ${violation.why}.`;
}

function renderDocument(layout: Layout, theme: ThemeName | null, messages: PageMessages): string {
  const isLive = messages.rowsBefore !== null;
  const rowsBefore = messages.rowsBefore ?? 0;
  const dataJson = toScriptSafeJson({ ...buildPageData(layout), before: rowsBefore });
  return `${[
    '<!doctype html>',
    '<html lang="en">',
    '<head>',
    '<meta charset="utf-8">',
    `<meta http-equiv="Content-Security-Policy" content="${isLive ? LIVE_POLICY : STATIC_POLICY}">`,
    '<meta name="viewport" content="width=device-width">',
    '<link rel="icon" href="data:,">',
    `<title>${escapeXml(pageTitle(layout.diagram))}</title>`,
    `<style>${renderColourVariables(theme)}${pageStyle(Math.ceil(layout.width))}</style>`,
    '</head>',
    '<body>',
    '<main>',
    drawPicture(layout, rowsBefore),
    `<aside><div id="panel">\n${renderPanel(layout, messages)}\n</div></aside>`,
    '</main>',
    `<script type="application/json" id="data">${dataJson}</script>`,
    `<script type="module">${PAGE_SCRIPT}${isLive ? LIVE_SCRIPT : ''}</script>`,
    '</body>',
    '</html>',
  ].join('\n')}\n`;
}

function pageTitle(diagram: Diagram): string {
  return diagram.uids.length === 0 ? 'Waiting for the first event' : formatDiagramTitle(diagram);
}

/** Returns the CSS colour variables. If `theme` is null, they follow the browser's scheme. */
function renderColourVariables(theme: ThemeName | null): string {
  const colours = (name: ThemeName) =>
    `:root { color-scheme: ${name}; ${declareVariables(THEMES[name])} }`;
  if (theme !== null) return colours(theme);
  return `${colours('light')}\n@media (prefers-color-scheme: dark) { ${colours('dark')} }`;
}

function drawPicture(layout: Layout, rowsBefore: number): string {
  const { width, diagram, height } = layout;
  const overview = drawOverview(layout, PALETTE);
  const top = { ...overview, svg: drawPatterns(diagram, PALETTE) + overview.svg };
  // One SVG group per drawing layer, so that a live update to one does not shift the elements of
  // the others.
  const { lanes, arrows, rows, violated } = drawLayers(layout, PALETTE, rowsBefore);
  const layers = [lanes, arrows, rows, violated].map((layer) => `<g>\n${layer.join('\n')}\n</g>`);
  const cursor = '<rect id="cursor" width="100%" visibility="hidden"/>';
  const picture = { svg: [...layers, cursor].join('\n'), height };
  return wrapPictureParts(
    svgElement('top', width, top),
    svgElement('lane-headers', width, drawLaneHeaders(layout, PALETTE)),
    svgElement('rows', width, picture),
  );
}

/** Wraps each part of the picture in a container that scrolls horizontally if needed. */
function wrapPictureParts(top: string, laneHeaders: string, rows: string): string {
  return [
    '<div id="picture">',
    `<div class="scroll-x">${top}</div>`,
    `<div class="scroll-x lane-headers">${laneHeaders}</div>`,
    '<div class="scroll-x rows" tabindex="0" role="group" aria-label="rows">',
    rows,
    '</div>',
    '</div>',
  ].join('\n');
}

function svgElement(id: string, width: number, part: SvgPart): string {
  return (
    `<svg id="${id}" width="${px(width)}" height="${px(part.height)}" ` +
    `font-family="${FONT_FAMILY}">\n${part.svg}\n</svg>`
  );
}

/** The width of the legend in the side panel. */
const LEGEND_PX = 290;

/**
 * Renders the side panel. Every element is always present, and empty ones are hidden. Elements
 * marked `data-no-patch` are filled by the script and left alone by live updates.
 */
function renderPanel(layout: Layout, { notes = '', errors = '', notice }: PageMessages): string {
  const { diagram } = layout;
  const { uids, hued, violations, clocksDifferMs } = diagram;
  const skewNotice =
    `Clocks of these servers differ by ${formatWithUnit(diagram, clocksDifferMs)} or more. ` +
    'The diagram uses the clock that is ahead.';
  const subject =
    violations.length === 1 ? 'An invariant is' : `${violations.length} invariants are`;
  const hidden = violations.length === 0 ? ' hidden' : '';
  const heading = violations.length === 0 ? '' : subject;
  const cards = uids.map((uid) => renderServerCard(uid, hued.indexOf(uid)));
  return `<h1>${escapeXml(pageTitle(diagram))}</h1>
<button type="button" id="collapse" aria-expanded="true" data-no-patch>collapse</button>
<p id="connection" role="status" data-no-patch></p>
<p id="errors" role="status">${escapeLines(errors)}</p>
<p id="current-row" aria-live="polite" data-no-patch></p>
<p id="jumps"><button type="button" data-jump="chosen">next chosen value <kbd>c</kbd></button>
<button type="button" data-jump="fault">next fault <kbd>f</kbd></button>
<button type="button" data-jump="instance">next instance <kbd>i</kbd></button>
<a id="newest" href="#newest" hidden data-no-patch>to the newest row</a></p>
<p id="jump-status" role="status" data-no-patch></p>
<div id="details">
<p id="notes" role="status">${escapeLines(notes)}</p>
<p class="notice">${clocksDifferMs > 0 ? skewNotice : ''}</p>
<p class="notice" id="notice">${escapeXml(notice)}</p>
<div id="violations"${hidden}><p id="violation-heading">${heading} violated</p>
<button type="button" data-jump="1">next <kbd>n</kbd></button>
<button type="button" data-jump="-1">previous <kbd>p</kbd></button>
<p id="violation"></p></div>
<div id="servers">${cards.join('')}</div>
${svgElement('legend', LEGEND_PX, drawLegend({ ...layout, width: LEGEND_PX }, PALETTE))}
<p class="help"><kbd>j</kbd> / <kbd>k</kbd>: next / previous row. Hover over a row to inspect it, \
click to pin it, <kbd>Esc</kbd> to unpin.</p>
${renderColumnSelector(diagram)}
<p id="filters">${renderFilterCheckboxes(uids)}</p>
</div>`;
}

function escapeLines(text: string): string {
  return text.split('\n').map(escapeXml).join('\n');
}

/** Renders the selector for the left column. A simulated run offers no time of day. */
function renderColumnSelector({ startMs }: Pick<Diagram, 'startMs'>): string {
  const options = [
    '<option value="elapsed">time since the first event</option>',
    formatTimeOfDay(startMs) === '' ? '' : '<option value="clock">time of day (UTC)</option>',
    '<option value="number">number</option>',
  ];
  return `<p><label>label rows with <select id="column">${options.join('')}</select></label></p>`;
}

/** Renders the checkboxes that show or hide kinds of arrows and servers. */
function renderFilterCheckboxes(uids: readonly Uid[]): string {
  return `show ${[...ARROW_KINDS, ...uids].map(renderCheckbox).join(' ')}`;
}

/** Renders the checkbox for one kind of arrow or one server. */
function renderCheckbox(name: string): string {
  const value = escapeXml(name);
  return `<label><input type="checkbox" value="${value}" checked>${value}</label>`;
}

/** The fields of a server's card. The script fills each from the `ServerStateData` of that name. */
const FIELDS = ['instance', 'round', 'promised', 'accepted', 'value', 'queue', 'lease'] as const;

/** Renders a server's card in the panel, with empty fields for the script to fill. */
function renderServerCard(uid: Uid, index: number): string {
  const colours = `background: var(--hue${index}); color: var(--onHue${index})`;
  const rows = FIELDS.map((field) => `<dt>${field}</dt><dd data-field="${field}"></dd>`);
  return (
    `<section class="server" data-server="${escapeXml(uid)}"><h2>` +
    `<span class="tag" style="${colours}">${escapeXml(uid.slice(0, 2))}</span>` +
    `<span data-field="belief"></span></h2><dl>${rows.join('')}</dl></section>`
  );
}

/** Returns the data for the page's script, which displays all of it as plain text. */
export function buildPageData({ diagram, rows, lanes }: Layout): Omit<PageData, 'before'> {
  const lastRow = rows.at(-1)?.row.number ?? 0;
  const { uids, standings } = diagram;
  const initialStates = uids.map((uid) => ({ row: 0, uid, standing: NOT_STARTED_VIEW }));
  const firstRow = rows[0]?.row.number ?? 0;
  const states = [...initialStates, ...standings];
  const latestBefore = new Map<Uid, object>();
  for (const state of states) if (state.row < firstRow) latestBefore.set(state.uid, state);
  const isSimulated = formatTimeOfDay(diagram.startMs) === '';
  return {
    rows: rows.map((placed) => buildRowData(placed, diagram, lanes)),
    standings: states
      .filter((state) => state.row >= firstRow || state === latestBefore.get(state.uid))
      .filter(({ row }) => row <= lastRow)
      .map(({ row, uid, standing }) => ({ row, server: uid, ...formatCardFields(standing) })),
    violations: diagram.violations.map(({ row, violation }) => {
      const { invariant, sentence, why } = violation;
      const details = [why, ...(isSimulated ? [] : otherCausesOf(violation))].join('; ');
      const words = `${invariant}. ${invariantName(invariant)}: ${sentence}. Here ${details}.`;
      return { row, words };
    }),
  };
}

function buildRowData(
  { row, top, bottom, time }: PlacedRow,
  diagram: Diagram,
  lanes: Layout['lanes'],
) {
  const { number, uid, atMs, phrases } = row;
  const timestampMs = diagram.startMs + atMs;
  const { x = 0, wordsFrom = 0, wordsTo = 0 } = lanes.find((lane) => lane.uid === uid) ?? {};
  return {
    number,
    server: uid,
    time: formatWithUnit(diagram, atMs),
    short: time,
    at: timestampMs,
    clock: formatTimeOfDay(timestampMs),
    top,
    bottom,
    left: Math.min(x, wordsFrom),
    right: Math.max(x, wordsTo),
    words: describeRow(row),
    marks: [
      ...(phrases.some(({ icon }) => icon === 'star') ? ['chosen'] : []),
      ...(phrases.some(isFault) ? ['fault'] : []),
    ],
  };
}

/** Joins all texts of a row: the client's request, the captions, and a note on a late message. */
function describeRow({ asked, phrases, late }: Row): string {
  const texts = phrases.map(({ words }) => formatLabel(words, VALUE_COLUMNS));
  if (asked !== null) texts.unshift(`is asked ${formatLabel(asked, VALUE_COLUMNS)}`);
  if (late !== null) texts.push(late);
  return texts.join('; ');
}

/** Formats a server's state for its card. */
function formatCardFields(view: ServerView) {
  const { round, promises, leads, waiting, leaseUntilMs } = view;
  const { instanceNumber, promisedId, acceptedId, acceptedValue, chain } = view;
  const { currentValue } = chain;
  const accepted =
    acceptedId === null || acceptedValue === null
      ? 'nothing'
      : formatLabel({ before: `${formatId(acceptedId)} `, value: acceptedValue }, VALUE_COLUMNS);
  return {
    belief: describeRole(view),
    instance: `#${instanceNumber} is open`,
    number: instanceNumber,
    round:
      round === null
        ? 'none'
        : `${formatId(round)}: ${leads ? 'leading' : 'preparing'}, ${promises} promised`,
    queue: waiting === 0 ? 'empty' : `${waiting} waiting`,
    leaseUntil: leaseUntilMs,
    promised: promisedId === null ? 'nothing' : formatId(promisedId),
    accepted,
    value: currentValue === null ? 'none yet' : formatLabel({ value: currentValue }, VALUE_COLUMNS),
  };
}

function describeRole(view: ServerView): string {
  const { condition, holder, round, leads } = view;
  if (condition === 'absent') return 'nothing known yet';
  if (condition === 'down') return 'down';
  const roundText = round === null ? '' : `${leads ? 'leads' : 'prepares'} ${formatId(round)}`;
  if (condition === 'master') return roundText === '' ? 'is master' : `is master, ${roundText}`;
  if (roundText !== '') return roundText;
  return holder === null ? 'idle' : `considers ${holder} the master`;
}

/** Serializes JSON that is safe inside a `<script>` element. */
function toScriptSafeJson(value: unknown): string {
  return JSON.stringify(value).replaceAll('<', '\\u003c');
}

/** Formats a time with its unit. (The time column omits the unit, which is in its heading.) */
function formatWithUnit(diagram: Diagram, ms: number): string {
  const text = formatRunTime(diagram, ms);
  return diagram.endMs < LONG_RUN_MS ? `${text} ms` : text;
}
