/** Tests details of the space-time diagram: labels, arrow routing, filters, size and colours. */

import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { HOLDER_WINDOW_MS, LEASE_WINDOW_MS } from '../../../src/master-strategy.ts';
import { executeStory } from '../../../src/simulator/stories/story.ts';
import { buildDiagram, type Diagram } from '../../../src/trace/diagram/diagram.ts';
import { arrowKindOf, filterDiagram } from '../../../src/trace/diagram/filter.ts';
import { formatRunTime } from '../../../src/trace/diagram/layout.ts';
import { drawOverview } from '../../../src/trace/diagram/legend-and-overview.ts';
import { renderDiagramPage } from '../../../src/trace/diagram/page.ts';
import { literalPalette, THEMES } from '../../../src/trace/diagram/palette.ts';
import { renderSvg } from '../../../src/trace/diagram/picture.ts';
import {
  NOT_STARTED_VIEW,
  type ServerView,
  viewAfterEvent,
} from '../../../src/trace/diagram/server-view.ts';
import { formatLabel } from '../../../src/trace/diagram/text.ts';
import { contrast, minColourDistance } from '../../support/colour-vision.ts';
import { eventsOfStory, simulatedEvents } from '../../support/diagram-inputs.ts';
import { id, TraceBuilder, update } from '../../support/trace-builder.ts';
import { assertArrowsAvoidLabels, layOutAll } from './picture-checks.ts';

function captionsOf({ rows }: Diagram): string[] {
  return rows.flatMap(({ phrases }) => phrases.map(({ words }) => formatLabel(words, 40)));
}

/**
 * A story with two masters: C is cut off, and a broken rule makes it assume a lease that it has
 * only requested.
 */
const TWO_MASTERS = [
  'cluster A B C with leases',
  'break lease-from-attempt',
  'start A B C',
  'deliver all',
  'wait 600',
  'deliver all',
  'cut C',
  ...[LEASE_WINDOW_MS + 600, 1_000, 1_000].flatMap((ms) => [`wait ${ms}`, 'deliver all']),
].join('\n');

suite('A diagram', () => {
  test('shows a server as master if it still acts as one after its lease expired', () => {
    const { events, beliefs, violations } = executeStory(TWO_MASTERS);
    assert.ok(violations.some(({ invariant }) => invariant === 8));
    const fromTrace = buildDiagram(events, { violations });
    const withBeliefs = buildDiagram(events, { violations, beliefs });
    assert.ok(captionsOf(fromTrace).includes('lease over: NO LONGER MASTER'));
    assert.ok(!captionsOf(withBeliefs).includes('lease over: NO LONGER MASTER'));
    assert.ok(captionsOf(withBeliefs).includes('lease over, but still acts as MASTER'));
    const row = withBeliefs.violations[0]?.row ?? 0;
    const masters = withBeliefs.stretches.filter(
      ({ condition, fromRow, toRow }) => condition === 'master' && fromRow <= row && row < toRow,
    );
    assert.equal(masters.length, 2);
  });

  test('routes no arrow through its send or receive label, even in narrow lanes', () => {
    let bentArrows = 0;
    for (const events of [eventsOfStory('02-duel'), simulatedEvents(5, 4), simulatedEvents(9, 3)]) {
      const diagram = buildDiagram(events);
      assertArrowsAvoidLabels(diagram);
      bentArrows += layOutAll(diagram).arrows.filter(({ bends }) => bends.length > 0).length;
    }
    assert.ok(bentArrows > 50);
  });

  test('has an overview strip whose time axis covers exactly the displayed events', () => {
    const events = simulatedEvents(3, 8);
    const middle = events.slice(events.length / 2);
    const past = { startMs: events[0]?.at ?? 0, standings: new Map(), chosenUpTo: 0 };
    const piece = buildDiagram(middle, { past, uids: ['A', 'B', 'C'] });
    assert.ok(piece.endMs > piece.durationMs && piece.durationMs > 1_000);
    const layout = layOutAll(piece);
    const { svg } = drawOverview(layout, literalPalette(THEMES.light));
    const numbersIn = (pattern: RegExp) =>
      [...svg.matchAll(pattern)].map(([, number]) => Number(number));
    const xPositions = numbersIn(/(?:\bx="|translate\(|<path d="M)([0-9.-]+)(?![0-9.-]* -)/g);
    assert.ok(xPositions.length > 10);
    for (const x of xPositions) assert.ok(x >= 62 && x <= layout.width - 24, `${x}`);
    const ticksMs = numbersIn(/>([0-9.]+) s</g).map((seconds) => seconds * 1_000);
    assert.ok(ticksMs.length >= 2);
    const startMs = piece.endMs - piece.durationMs;
    for (const ms of ticksMs) assert.ok(ms >= startMs && ms <= piece.endMs, `${ms}`);
  });

  test('keeps its row numbers when message kinds or servers are hidden', () => {
    const diagram = buildDiagram(eventsOfStory('02-duel'));
    const filtered = filterDiagram(diagram, {
      kinds: new Set(['phase 1']),
      servers: new Set(['C']),
    });
    assert.ok(filtered.arrows.length > 0);
    for (const { type, from, to } of filtered.arrows) {
      assert.ok(arrowKindOf(type) !== 'phase 1' && from !== 'C' && to !== 'C');
    }
    const { rows, lanes } = layOutAll(filtered);
    assert.equal(lanes.length, 2);
    for (const { row } of rows) assert.equal(row, diagram.rows[row.number - 1]);
  });

  test('keeps leaderless messages between servers when client messages are hidden', () => {
    const diagram = buildDiagram(eventsOfStory('70-one-round-trip-anywhere'));
    const filtered = filterDiagram(diagram, { kinds: new Set(['clients']), servers: new Set() });
    const between = diagram.arrows.filter(({ from, to }) => from !== null && to !== null);
    assert.deepEqual(filtered.arrows, between);
    const { arrows } = filterDiagram(diagram, { kinds: new Set(['phase 1']), servers: new Set() });
    assert.ok(arrows.every(({ type }) => type !== 'pre_accept' && type !== 'pre_accepted'));
  });

  test('fits nine servers into 1,400 pixels', () => {
    assert.ok(layOutAll(buildDiagram(simulatedEvents(9, 4))).width <= 1_400);
  });

  test('formats times beyond an hour as h:mm:ss, and widens the time column', () => {
    const { events } = new TraceBuilder().startAll().wait(3_723_004).record('A', { event: 'stop' });
    const diagram = buildDiagram(events);
    const late = formatRunTime(diagram, diagram.durationMs);
    assert.match(late, /^1:02:03\.0/);
    assert.match(renderSvg(diagram, THEMES.light), new RegExp(`>${late}<`));
    assert.ok(layOutAll(diagram).timesTo > 60);
    assert.match(renderSvg(diagram, THEMES.light), />62 min of silence</);
  });

  test("keeps its times monotonic if the servers' clocks differ, and warns about it", () => {
    const run = new TraceBuilder(['A', 'B'])
      .startAll()
      .wait(7_200_000)
      .record('A', { event: 'stop' });
    const last = { ...run.last, at: 500, server: 'B' };
    const diagram = buildDiagram([...run.events, last]);
    const times = diagram.rows.map(({ atMs }) => atMs);
    assert.ok(times.every((ms, index) => ms >= (times[index - 1] ?? 0)));
    assert.ok(diagram.clocksDifferMs > 7_000_000);
    assert.match(renderDiagramPage(diagram), /Clocks of these servers differ by 1:59:59/);
    const shortRun = { ...diagram, endMs: 9_000, clocksDifferMs: 1_500 };
    assert.match(renderDiagramPage(shortRun), /differ by 1500 ms or more/);
    const late = { ...last, at: run.last.at - 500 };
    assert.equal(buildDiagram([...run.events, late]).clocksDifferMs, 0);
    assert.doesNotMatch(
      renderDiagramPage(buildDiagram(run.events)),
      /Clocks of these servers differ/,
    );
  });

  test('shows the round, promises, queue and lease in the status panel of a server', () => {
    const page = renderDiagramPage(
      buildDiagram(eventsOfStory('11-lease-granted-renewed-handed-back')),
    );
    for (const text of ['"round":"2.', '1 promised', '"queue":"empty"']) {
      assert.ok(page.includes(text), text);
    }
    assert.ok(Number(/"leaseUntil":(\d+)/.exec(page)?.[1]) >= HOLDER_WINDOW_MS);
  });

  test('uses light-theme colours that are distinguishable from text and from grey', () => {
    const { hues, ink, quiet, down, paleDown, background } = THEMES.light;
    const [, , plum = '', brown = ''] = hues;
    assert.ok(minColourDistance(plum, ink) >= 29);
    assert.ok(minColourDistance(down, paleDown) >= 20 && minColourDistance(down, quiet) >= 25);
    assert.ok(minColourDistance(brown, down) >= 20 && minColourDistance(brown, quiet) >= 20);
    assert.ok(contrast(brown, background) >= 3);
  });
});

test('the displayed state of a server is updated for each kind of event', () => {
  const ballot = id(2, 'A');
  const x = update('x');
  const noRound = { round: null, promises: 0, leads: false };
  const emptyAcceptor = { promisedId: null, acceptedId: null, acceptedValue: null };
  const lease = { event: 'lease', instanceNumber: 2, lastsMs: 9_000 } as const;
  const counted = { instanceNumber: 1, proposalId: ballot, servers: 3 } as const;
  const steps: readonly [(run: TraceBuilder) => TraceBuilder, Partial<ServerView>][] = [
    [(run) => run.start('A'), { condition: 'idle', ...noRound, ...emptyAcceptor }],
    [(run) => run.request('A', x), { condition: 'idle', waiting: 1 }],
    [
      (run) => run.prepare('A', ballot),
      { condition: 'candidate', ...noRound, round: ballot, ...emptyAcceptor, promisedId: ballot },
    ],
    [
      (run) => run.record('A', { event: 'count', of: 'promise', count: 2, ...counted }),
      { promises: 2 },
    ],
    [(run) => run.lead('A', ballot), { promises: 2, leads: true }],
    [
      (run) => run.vote('A', ballot, x),
      { promisedId: ballot, acceptedId: ballot, acceptedValue: x },
    ],
    [
      (run) => run.record('A', { event: 'count', of: 'accepted', count: 1, ...counted }),
      { promises: 2 },
    ],
    [
      (run) => run.learn('A', ballot, x),
      { condition: 'idle', instanceNumber: 2, ...noRound, ...emptyAcceptor },
    ],
    [
      (run) => run.record('A', { ...lease, what: 'ours', holder: 'A' }),
      { condition: 'master', leaseUntilMs: 9_015 },
    ],
    [(run) => run.record('A', { ...lease, what: 'theirs', holder: 'B' }), { leaseUntilMs: null }],
    [(run) => run.record('A', { event: 'stop' }), { condition: 'down', holder: null, waiting: 0 }],
  ];
  const run = new TraceBuilder();
  let standing = NOT_STARTED_VIEW;
  for (const [act, expected] of steps) {
    for (const event of act(run).events.splice(0)) standing = viewAfterEvent(standing, event);
    assert.deepEqual({ ...standing, ...expected }, standing);
  }
});
