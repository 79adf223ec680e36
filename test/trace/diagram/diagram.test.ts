/** Tests how the space-time diagram is built from the events of a run, without a browser. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import type { Uid } from '../../../src/composable-paxos.ts';
import { TraceStream } from '../../../src/io/trace-files/read-traces.ts';
import type { PeerMessage } from '../../../src/messages.ts';
import { extractTimeRange } from '../../../src/programs/diagram/time-range.ts';
import { buildDiagram, type Diagram, type Row } from '../../../src/trace/diagram/diagram.ts';
import { renderDiagramPage } from '../../../src/trace/diagram/page.ts';
import { literalPalette, MAX_HUES, THEMES } from '../../../src/trace/diagram/palette.ts';
import {
  defaultWindow,
  describeRowRange,
  MAX_DIAGRAM_ROWS,
  renderSvg,
} from '../../../src/trace/diagram/picture.ts';
import { fitLabel, fitLine, formatLabel, wrapToWidth } from '../../../src/trace/diagram/text.ts';
import { measureText } from '../../../src/trace/diagram/text-width.ts';
import type { TraceEvent } from '../../../src/trace/events.ts';
import { contrast, minPairwiseColourDistance } from '../../support/colour-vision.ts';
import { eventsOfStory, simulatedEvents } from '../../support/diagram-inputs.ts';
import { quickOrLong } from '../../support/extent.ts';
import { run, temporaryDirectory } from '../../support/processes.ts';
import { id, TraceBuilder, update } from '../../support/trace-builder.ts';
import { splitByServer, writeFiles } from '../../support/trace-files.ts';
import { assertIsCompleteSvg } from './picture-checks.ts';

const X = update('x');
const HOSTILE_TEXT = '</text></script><script>alert(1)</script>&"\'\u001b[2J\u202e\uffff';

function prepare(number: number): PeerMessage {
  return { type: 'prepare', instanceNumber: 1, proposalId: id(number, 'A') };
}

/** Returns a run in which A and B have started. */
function twoServers(): TraceBuilder {
  return new TraceBuilder(['A', 'B']).startAll();
}

/** Returns a run with a violation: A advances by a link that was never chosen. */
function runWithViolation(): TraceBuilder {
  const wrong = { event: 'advance', instanceNumber: 9, link: X, chain: null } as const;
  return twoServers().record('A', { ...wrong, digest: '00000000' });
}

/** Formats the arrows compactly: `A2>B4 prepare arrived` goes from row 2 of A to row 4 of B. */
function formatArrows({ arrows }: Diagram): string[] {
  return arrows.map(({ from, fromRow, to, toRow, type, end }) => {
    return `${from ?? 'client'}${fromRow}>${to}${toRow} ${type} ${end}`;
  });
}

function formatCaptions({ phrases }: Row): string {
  return phrases.map(({ words }) => formatLabel(words, 40)).join('; ');
}

test('the SVG diagram can have one to nine servers', () => {
  for (const servers of quickOrLong([1, 2], [1, 2, 9])) {
    assertIsCompleteSvg(renderSvg(buildDiagram(simulatedEvents(servers, 5)), THEMES.light));
  }
});

suite('An arrow in a diagram', () => {
  const message = (number: number) => ({ seq: 1, message: prepare(number) });
  const sent = (number: number, ...to: Uid[]) =>
    ({ event: 'send', to, ...message(number) }) as const;
  const received = (number: number) =>
    ({ event: 'receive', from: 'A', ...message(number) }) as const;
  const syncRequest = { type: 'sync_request', instanceNumber: 1, digest: '01234567' } as const;

  const cases: readonly [what: string, act: (run: TraceBuilder) => void, arrows: string[]][] = [
    [
      'leads from the send event of a datagram to each of its receive events',
      (run) =>
        run
          .record('A', sent(2, 'B', 'C'))
          .record('C', received(2))
          .record('B', received(2))
          .record('B', received(2)),
      ['A4>C5 prepare arrived', 'A4>B6 prepare arrived', 'A4>B7 prepare arrived'],
    ],
    [
      'starts at the latest matching send if its sender has restarted',
      (run) => {
        run
          .record('A', sent(2, 'B'))
          .record('B', received(2))
          .record('A', { event: 'stop' })
          .start('A');
        run.record('A', sent(3, 'B')).record('B', received(3)).record('B', received(9));
      },
      ['A4>B5 prepare arrived', 'A8>B9 prepare arrived', 'A10>B10 prepare cut'],
    ],
    [
      'ends at a cross in a later row if the datagram is lost',
      (run) => {
        run.record('A', sent(2, 'B')).record('B', { event: 'stop' });
        run.record('A', { event: 'lost', to: ['B'], seq: 1, why: 'nobody listens' });
      },
      ['A4>B5 prepare lost'],
    ],
    [
      'is drawn as lost if its receiver is down, and as a stub if delivery is unknown',
      (run) => run.record('B', { event: 'stop' }).record('A', sent(2, 'B', 'C')),
      ['A5>B5 prepare lost', 'A5>C5 prepare unknown'],
    ],
    [
      'is drawn for each retransmission, even if only one recipient gets them',
      (run) => {
        for (const seq of [1, 2, 3, 4]) run.record('A', { ...sent(2, 'B', 'C'), seq });
        for (const seq of [1, 2, 3, 4]) run.record('B', { ...received(2), seq });
      },
      [
        ...['A4>B8', 'A5>B9', 'A6>B10', 'A7>B11'].map((places) => `${places} prepare arrived`),
        ...['A4>C4', 'A5>C5', 'A6>C6', 'A7>C7'].map((places) => `${places} prepare unknown`),
      ],
    ],
    [
      'is drawn for a client request, although clients record no send event',
      (run) =>
        run.record('A', { ...received(2), from: null, message: { type: 'propose', value: 'x' } }),
      ['client4>A4 propose arrived'],
    ],
    [
      'is omitted for sync requests between servers at the same instance',
      (run) => {
        run.record('A', { ...sent(2, 'B'), message: syncRequest });
        run.record('B', { ...received(2), message: syncRequest });
      },
      [],
    ],
  ];
  for (const [title, act, arrows] of cases) {
    test(title, () => {
      const run = new TraceBuilder().startAll();
      act(run);
      assert.deepEqual(formatArrows(buildDiagram(run.events)), arrows);
    });
  }
});

suite('The diagram of part of a run', () => {
  /** Writes the events to a trace file, and returns the part between these times. */
  function partOf(t: TestContext, events: readonly TraceEvent[], fromMs: number, toMs: number) {
    return extractTimeRange(new TraceStream(writeFiles(t, events)), fromMs, toMs);
  }

  test('has the same rows as that time range has in the diagram of the whole run', (t) => {
    const events = simulatedEvents(3, 30);
    const fromMs = 12_000;
    const toMs = 20_000;
    const formatRows = ({ rows }: Diagram) =>
      rows
        .filter(({ atMs }) => atMs >= fromMs && atMs <= toMs)
        .map((row) => `${row.uid} ${row.atMs.toFixed(3)} ${formatCaptions(row)}`);
    const whole = buildDiagram(events);
    const piece = partOf(t, events, fromMs, toMs);
    assert.ok(piece.events.length < events.length / 2);
    const drawn = buildDiagram(piece.events, piece.options);
    assert.ok(formatRows(whole).length > 20);
    assert.deepEqual(formatRows(drawn), formatRows(whole));
    assert.deepEqual([drawn.uids, piece.droppedViolations], [whole.uids, []]);
  });

  test('reports the violations that occurred before that part', (t) => {
    const { events } = runWithViolation();
    const later = events.map((event) => ({ ...event, at: event.at + 60_000 }));
    const part = partOf(t, [...events, ...later], 59_000, 70_000);
    assert.deepEqual([part.droppedViolations.length, part.events.length], [1, later.length]);
  });
});

suite('A row in a diagram', () => {
  test('is marked if an invariant is violated there', () => {
    const diagram = buildDiagram(runWithViolation().events);
    const [violated] = diagram.violations;
    assert.match(formatCaptions(diagram.rows[(violated?.row ?? 0) - 1] as Row), /VIOLATES \d+: /);
    assert.match(renderDiagramPage(diagram), /An invariant is violated/);
  });

  test('shows a crashed server as killed, starting at the first datagram that it misses', () => {
    const { events } = twoServers()
      .record('A', { event: 'send', to: ['B'], seq: 1, message: prepare(2) })
      .record('A', { event: 'stop' })
      .start('B');
    const diagram = buildDiagram(events);
    const roles = diagram.stretches.flatMap(({ uid, condition }) => (uid === 'B' ? condition : []));
    assert.deepEqual(roles, ['idle', 'down', 'idle']);
    assert.match(formatCaptions(diagram.rows[3] as Row), /^KILLED/);
    assert.deepEqual(formatArrows(diagram), ['A3>B3 prepare lost']);
  });
});

suite('Untrusted text in a diagram', () => {
  const message = { type: 'propose', value: HOSTILE_TEXT } as const;
  const refused = {
    event: 'update',
    what: 'refused',
    value: HOSTILE_TEXT,
    id: null,
    waiting: 0,
  } as const;
  const run = twoServers().record('A', { event: 'receive', from: null, seq: 1, message });
  const diagram = buildDiagram(run.record('A', { ...refused, why: HOSTILE_TEXT }).events);

  test('is escaped in the SVG', () => {
    const svg = renderSvg(diagram, THEMES.light);
    assert.doesNotMatch(svg, /<script|\p{Cc}(?<!\n)|\u202e|\uffff|<\/text><\//u);
    assert.match(svg, /&lt;\/text&gt;/);
    assert.equal(svg.match(/<text/g)?.length, svg.match(/<\/text>/g)?.length);
  });

  test('is escaped in the HTML page', () => {
    const page = renderDiagramPage(diagram);
    assert.equal(page.match(/<script/g)?.length, 2);
    assert.equal(page.match(/<\/script>/g)?.length, 2);
    assert.doesNotMatch(page, /alert\(1\)<\/script|\p{Cc}(?<!\n)|\u202e/u);
  });

  test('is wrapped or truncated to the available width', () => {
    const style = { sizePx: 12, isBold: false };
    for (const value of ['w'.repeat(32_000), '漢'.repeat(500), 'a b '.repeat(500), HOSTILE_TEXT]) {
      const lines = fitLabel({ before: 'accepts #1 ', value }, 120, style);
      assert.ok(lines.length <= 4);
      for (const line of lines) assert.ok(measureText(line, style) <= 120, line);
      assert.ok(measureText(fitLine({ value, after: '?' }, 76, style), style) <= 76);
    }
    assert.deepEqual(wrapToWidth('one two', 1_000, style), ['one two']);
  });
});

suite('A diagram page', () => {
  const page = renderDiagramPage(buildDiagram(eventsOfStory('09-cut-off-master')));

  test('refers to no external resource', () => {
    assert.doesNotMatch(page, /https?:|\bsrc=|@import|url\((?!#)|href="(?!#|data:,")/);
    assert.match(page, /default-src 'none'/);
  });

  test("follows the browser's colour scheme, unless a theme is given", () => {
    assert.match(page, /prefers-color-scheme: dark/);
    assert.match(page, new RegExp(`--background: ${THEMES.light.background}`));
    assert.match(page, new RegExp(`--background: ${THEMES.dark.background}`));
    const dark = renderDiagramPage(buildDiagram(eventsOfStory('01-first-round')), 'dark');
    assert.doesNotMatch(dark, /prefers-color-scheme|--background: #ffffff/);
  });
});

suite('A large diagram', () => {
  const rows = Array.from({ length: 5_000 }, (_, index): Row => {
    const defaults = { silenceMs: 0, repeats: 0, late: null, phrases: [], asked: null };
    return { number: index + 1, uid: 'A', turn: index + 1, atMs: index, ...defaults };
  });
  const diagram: Diagram = { ...buildDiagram(twoServers().events), rows };

  test('is limited to 2,000 rows, with a notice', () => {
    const window = defaultWindow(diagram);
    assert.deepEqual(window, { from: 1, to: MAX_DIAGRAM_ROWS });
    assert.equal(describeRowRange(diagram, window), 'rows 1 to 2000 of 5000');
    assert.equal(describeRowRange(diagram, { from: 1, to: 5_000 }), null);
    assert.match(renderSvg(diagram, THEMES.light), />rows 1 to 2000 of 5000</);
  });

  test('shows a range of rows that includes the invariant violation by default', () => {
    const violation = { invariant: 1, sentence: 's', event: null, why: 'w' };
    for (const row of [1, 1_500, 3_000, 5_000]) {
      const { from, to } = defaultWindow({ ...diagram, violations: [{ row, violation }] });
      assert.ok(from >= 1 && to <= 5_000 && to - from === MAX_DIAGRAM_ROWS - 1);
      assert.ok(from <= row && row <= to);
    }
  });
});

suite('The server colours of a diagram', () => {
  test('are given to every server or, in a large cluster, to the most active proposers', () => {
    assert.deepEqual(buildDiagram(simulatedEvents(3, 5)).hued, ['A', 'B', 'C']);
    const { uids, hued, arrows } = buildDiagram(simulatedEvents(9, 5));
    const owned = (uid: Uid) => arrows.filter(({ owner }) => owner === uid).length;
    const others = uids.filter((uid) => !hued.includes(uid));
    assert.ok(hued.length > 0 && hued.length <= MAX_HUES);
    assert.ok(Math.min(...hued.map(owned)) > 0);
    assert.ok(Math.min(...hued.map(owned)) >= Math.max(...others.map(owned)));
  });

  for (const theme of ['light', 'dark'] as const) {
    const { hues, background, ink, quiet, trouble } = THEMES[theme];

    test(`are distinguishable with every type of colour blindness (${theme} theme)`, () => {
      assert.equal(hues.length, MAX_HUES);
      assert.ok(minPairwiseColourDistance(hues) >= 40);
    });

    test(`have enough contrast with the ${theme} background, as does the text`, () => {
      for (const hue of hues) assert.ok(contrast(hue, background) >= 3, hue);
      for (const text of [ink, quiet, trouble]) assert.ok(contrast(text, background) >= 4.5, text);
      const { onHue } = literalPalette(THEMES[theme]);
      for (const [index, hue] of hues.entries()) assert.ok(contrast(hue, onHue(index)) >= 3, hue);
    });
  }
});

suite('npm run diagram', () => {
  test('writes HTML or SVG, for a whole run or a range of rows', async (t) => {
    const directory = temporaryDirectory(t);
    const files = writeFiles(t, ...splitByServer(simulatedEvents(3, 5)));
    const draw = (...args: readonly string[]) =>
      run('src/programs/diagram/diagram.ts', ...files, ...args);
    const page = join(directory, 'run.html');
    const picture = join(directory, 'run.svg');
    const whole = await draw('-o', page);
    assert.deepEqual([whole.code, whole.stderr], [0, '']);
    assert.match(whole.stdout, /^the diagram is in .*run\.html: all \d+ rows\n$/);
    assert.match(readFileSync(page, 'utf8'), /^<!doctype html>/);

    const part = ['--from', '10', '--to', '4s', '--theme', 'dark'];
    const { code, stdout } = await draw(...part, '-o', picture);
    assert.equal(code, 0);
    assert.match(stdout, /run\.svg: rows 10 to \d+ of \d+\n$/);
    assert.ok(readFileSync(picture, 'utf8').includes(THEMES.dark.background));
  });
});
