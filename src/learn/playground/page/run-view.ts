/// <reference lib="dom" />
/**
 * Renders the history of a simulated run as the expert view's space-time diagram, and as
 * the servers' terminal lines.
 *
 * Each turn has one row in the diagram, and elements with the same `data-turn` are highlighted
 * together. The row and the lines of the current turn have the CSS class `now`.
 */

import { buildDiagram } from '../../../trace/diagram/diagram.ts';
import { ARROW_KINDS, filterDiagram } from '../../../trace/diagram/filter.ts';
import { type Layout, layOut } from '../../../trace/diagram/layout.ts';
import { drawLegend } from '../../../trace/diagram/legend-and-overview.ts';
import { drawLaneHeaders, drawPatterns, drawRows } from '../../../trace/diagram/svg.ts';
import { formatLabel } from '../../../trace/diagram/text.ts';
import { contradictedEvents } from '../contradiction.ts';
import { turnKey } from '../labels.ts';
import { colouredServers, PALETTE } from '../stage/hues.ts';
import { button, checkbox } from '../ui/controls.ts';
import { h, replaceContentIfChanged, svgElement, svgFromMarkup } from '../ui/dom.ts';
import { sizeOf } from '../ui/lengths.ts';
import type { Controller } from './controller.ts';

/** Only the end of a long run is shown. These are the limits for lines, rows and events. */
const MAX_LINES = 300;
const MAX_ROWS = 300;
/** The row limit until the user asks for more. It is low because drawing rows is slow. */
const DEFAULT_MAX_ROWS = 60;
const MAX_EVENTS = 4_000;
/** The maximum length of each caption in a row's label for screen readers. */
const MAX_CAPTION_COLUMNS = 40;

/** The CSS class of highlighted elements. */
const HIGHLIGHT_CLASS = 'lit';

/** The diagram is this much narrower than its container, to avoid a horizontal scroll bar. */
const DIAGRAM_SLACK_PX = 2;

function serverNames({ playground }: Controller): readonly string[] {
  return playground.session.stage?.uids ?? [];
}

/** Returns the turn of the harm or the latest violation, and the earlier turn that it contradicts. */
function findViolatingTurns({ playground: { session } }: Controller): string[] {
  const violation = session.harm ?? session.violations.at(-1);
  return violation ? contradictedEvents(violation, session.events).map(turnKey) : [];
}

/** Jumps to the end of a turn. `turn` is what `turnKey` returns for the turn's events. */
export function goToTurn(app: Controller, turn: string): void {
  const { session, lesson } = app.playground;
  const last = session.allEvents.findLastIndex((event) => turnKey(event) === turn);
  const position = last < 0 || lesson !== null ? null : session.positionOfEvent(last);
  if (position !== null) app.act((playground) => playground.seek(() => session.goTo(position)));
}

/** Renders the diagram and its filters into `container`. */
export function renderDiagram(app: Controller, container: HTMLElement): void {
  const props = { role: 'group', 'aria-label': 'space-time diagram', translate: 'no' };
  replaceContentIfChanged(container, [], () => [
    h('details', h('summary', 'What the diagram shows'), h('div.filters')),
    h('div', { id: 'diagram', ...props }),
  ]);
  const [filters, diagram] = container.querySelectorAll<HTMLElement>('.filters, #diagram');
  if (filters === undefined || diagram === undefined) return;
  const { diagramFilter, showsMoreRows, playground } = app;
  replaceContentIfChanged(filters, [diagramFilter, serverNames(app).join()], () =>
    optionsView(app),
  );
  const widthPx = Math.floor(sizeOf(diagram).width) - DIAGRAM_SLACK_PX;
  replaceContentIfChanged(
    diagram,
    [playground.session.moment, widthPx, diagramFilter, showsMoreRows],
    () => diagramView(app, widthPx),
    () => scrollToRow(diagram, diagram.querySelector('.row.now')),
  );
}

/** Renders the terminal lines, with one tab per server, into `container`. */
export function renderTerminal(app: Controller, container: HTMLElement): void {
  const onkeydown = (event: KeyboardEvent) => handleListKey(app, event.target as Element, event);
  const props = { role: 'listbox', 'aria-label': 'terminal lines', tabindex: 0, onkeydown };
  replaceContentIfChanged(container, [], () => [
    h('div.buttons'),
    h('div', { id: 'log', ...props }),
  ]);
  const [tabs, log] = container.children;
  if (tabs === undefined || log === undefined) return;
  replaceContentIfChanged(tabs, [app.terminalServer, serverNames(app).join()], () => tabsView(app));
  replaceContentIfChanged(
    log,
    [app.playground.session.moment, app.terminalServer],
    () => linesView(app),
    () => log.scrollTo(0, log.scrollHeight),
  );
}

/** Renders the checkboxes that filter the diagram. */
function optionsView(app: Controller): Node[] {
  const { kinds, servers } = app.diagramFilter;
  const toggled = <T>(set: ReadonlySet<T>, item: T): ReadonlySet<T> => {
    const others = [...set].filter((other) => other !== item);
    return new Set(set.has(item) ? others : [...others, item]);
  };
  const uids = serverNames(app);
  return [
    h('span', 'show'),
    ...ARROW_KINDS.map((kind) =>
      checkbox(`show ${kind}`, kind, !kinds.has(kind), () =>
        app.update({ diagramFilter: { kinds: toggled(kinds, kind), servers } }),
      ),
    ),
    ...(uids.length < 2 ? [] : uids).map((uid) =>
      checkbox(`show ${uid}`, uid, !servers.has(uid), () =>
        app.update({ diagramFilter: { kinds, servers: toggled(servers, uid) } }),
      ),
    ),
  ];
}

/** Renders the diagram for an available width of `availableWidthPx`. */
function diagramView(app: Controller, availableWidthPx: number): Node[] {
  const { stage, violations, wasMasterAfterEvent } = app.playground.session;
  const eventCount = app.playground.session.events.length;
  if (stage === null || eventCount === 0) return [];
  const events = app.playground.session.events.slice(-MAX_EVENTS);
  const visibleViolations = violations.filter(
    ({ event }) => event !== null && events.includes(event),
  );
  const { uids } = stage;
  const options = {
    uids,
    traced: uids, // the simulator has the trace of every server
    violations: visibleViolations,
    beliefs: wasMasterAfterEvent,
    hued: colouredServers(uids),
  };
  const unfiltered = buildDiagram(events, options);
  const diagram = filterDiagram(unfiltered, app.diagramFilter);
  const rowCount = diagram.rows.length;
  const maxRows = app.showsMoreRows ? MAX_ROWS : DEFAULT_MAX_ROWS;
  const layout = layOut(
    diagram,
    { from: Math.max(1, rowCount - maxRows + 1), to: rowCount },
    availableWidthPx,
  );
  const width = Math.ceil(layout.width);
  const laneHeaders = drawLaneHeaders(layout, PALETTE);
  const rows = drawRows(layout, PALETTE);
  const legend = drawLegend(layout, PALETTE);
  const svg = svgFromMarkup('rows', width, Math.ceil(rows.height), rows.svg);
  svg.append(rowTargetsView(app, layout, width));
  const isTruncated = events.length < eventCount || layout.rows.length < rowCount;
  const patterns = drawPatterns(diagram, PALETTE);
  const moreButton = app.showsMoreRows
    ? null
    : button('Show more rows', 'draw-more', () => app.update({ showsMoreRows: true }));
  return [
    ...(isTruncated ? [h('p.quiet', 'Only the end of this long run is drawn. ', moreButton)] : []),
    svgFromMarkup('heads', width, Math.ceil(laneHeaders.height), `${patterns}${laneHeaders.svg}`),
    svg,
    svgFromMarkup('legend', width, Math.ceil(legend.height), legend.svg),
  ];
}

/** Renders transparent rectangles over the diagram's rows, as targets for hovering and clicking. */
function rowTargetsView(app: Controller, { rows }: Layout, width: number): SVGElement {
  const latest = app.playground.session.events.at(-1);
  const violatingTurns = findViolatingTurns(app);
  const rowTurns = rows.map(({ row }) => (row.turn === null ? '' : `${row.uid} ${row.turn}`));
  // The latest turn has no row if it has nothing to show, or was merged into a similar row.
  const latestHasRow = latest !== undefined && rowTurns.includes(turnKey(latest));
  const currentTurn = latestHasRow ? turnKey(latest) : rowTurns.at(-1);
  const targets = rows.map(({ row, top, bottom }, index) => {
    const turn = rowTurns[index] ?? '';
    const isCurrent = turn === currentTurn;
    const tooltip = row.late === null ? null : svgElement('title', row.late);
    return svgElement(
      'rect',
      {
        id: `row-${row.number}`,
        class: `row${isCurrent ? ' now' : ''}${violatingTurns.includes(turn) ? ' violated' : ''}`,
        role: 'option',
        'aria-selected': isCurrent ? 'true' : 'false',
        'aria-label': [
          row.uid,
          ...row.phrases.map(({ words }) => formatLabel(words, MAX_CAPTION_COLUMNS)),
        ].join(' '),
        x: 0,
        y: top,
        width,
        height: bottom - top,
        'data-turn': turn,
        onclick: () => goToTurn(app, turn),
      },
      tooltip,
    );
  });
  const list = svgElement('g', {
    role: 'listbox',
    tabindex: 0,
    'data-key': 'rows',
    'aria-label': 'rows',
  });
  list.append(...targets);
  list.addEventListener('keydown', (event) => handleListKey(app, list, event));
  return list;
}

/** Scrolls a row into view. Unlike `scrollIntoView`, this moves only the diagram. */
function scrollToRow(diagram: Element, element: Element | null): void {
  if (element === null) return;
  const row = element.getBoundingClientRect();
  const { top, bottom } = diagram.getBoundingClientRect();
  const headerHeight = diagram.querySelector('#heads')?.clientHeight ?? 0;
  const legendHeight = diagram.querySelector('#legend')?.clientHeight ?? 0;
  const below = row.bottom - (bottom - legendHeight);
  const above = row.top - (top + headerHeight);
  if (below > 0) diagram.scrollTop += below;
  else if (above < 0) diagram.scrollTop += above;
}

/** Renders the tabs that filter the terminal lines by server. */
function tabsView(app: Controller): Node[] {
  const tab = (label: string, uid: string | null) =>
    button(label, `lines ${label}`, () => app.update({ terminalServer: uid }), {
      'aria-pressed': app.terminalServer === uid ? 'true' : 'false',
    });
  return [tab('all', null), ...serverNames(app).map((uid) => tab(uid, uid))];
}

/** Renders the terminal lines, as the servers print them. */
function linesView(app: Controller): Node[] {
  const last = app.playground.session.events.at(-1);
  const violatingTurns = findViolatingTurns(app);
  const isShown = (server: string | undefined) =>
    app.terminalServer === null || server === undefined || server === app.terminalServer;
  const lines = app.playground.session.lines
    .filter(({ stamp }) => isShown(stamp?.server))
    .slice(-MAX_LINES);
  return lines.map(({ text, stamp }, index) => {
    const turn = stamp === null ? '' : turnKey(stamp);
    const isCurrent = last !== undefined && turn === turnKey(last);
    const reportsFailure = text.includes('✗');
    const classes = ['line'];
    if (isCurrent) classes.push('now');
    if (reportsFailure) classes.push('trouble');
    if (violatingTurns.includes(turn)) classes.push('violated');
    return h(
      'div',
      {
        id: `line-${index}`,
        class: classes.join(' '),
        role: 'option',
        'aria-selected': isCurrent ? 'true' : 'false',
        'data-turn': turn,
        onclick: () => goToTurn(app, turn),
      },
      text,
    );
  });
}

/** Handles keys in a list: the arrow keys select a line or row, and Enter jumps to its turn. */
function handleListKey(app: Controller, list: Element, event: KeyboardEvent): void {
  const step = { ArrowUp: -1, ArrowDown: 1 }[event.key] ?? 0;
  if (step === 0 && event.key !== 'Enter') return;
  event.preventDefault();
  const items = [...list.querySelectorAll('[role=option]')];
  const active = items.findIndex(({ id }) => id === list.getAttribute('aria-activedescendant'));
  if (step === 0) {
    const turn = items[active]?.getAttribute('data-turn');
    if (turn != null) goToTurn(app, turn);
    return;
  }
  const from = active < 0 ? items.length - (step > 0 ? 1 : 0) : active;
  const item = items[Math.max(0, Math.min(items.length - 1, from + step))];
  if (item === undefined) return;
  list.setAttribute('aria-activedescendant', item.id);
  const diagram = item.closest('#diagram');
  if (diagram === null) item.scrollIntoView({ block: 'nearest' });
  else scrollToRow(diagram, item);
  highlightTurn(item);
}

/** Highlights all lines, rows, messages and servers that belong to the same turn as `target`. */
export function highlightTurn(target: EventTarget | null): void {
  for (const element of document.querySelectorAll(`.${HIGHLIGHT_CLASS}`))
    element.classList.remove(HIGHLIGHT_CLASS);
  const turn =
    target instanceof Element ? target.closest('[data-turn]')?.getAttribute('data-turn') : null;
  if (turn == null || turn === '') return;
  for (const element of document.querySelectorAll(`[data-turn="${CSS.escape(turn)}"]`)) {
    element.classList.add(HIGHLIGHT_CLASS);
  }
  const server = document.querySelector(`[data-server="${CSS.escape(turn.split(' ')[0] ?? '')}"]`);
  server?.classList.add(HIGHLIGHT_CLASS);
}
