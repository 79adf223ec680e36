/** Tests the diagram page in a real browser: text layout, navigation, filters and load time. */
import assert from 'node:assert/strict';
import { after, before, suite, type TestContext, test } from 'node:test';
import type { Page } from 'playwright-core';
import { buildDiagram, type Diagram } from '../../../src/trace/diagram/diagram.ts';
import { layOut } from '../../../src/trace/diagram/layout.ts';
import { renderDiagramPage } from '../../../src/trace/diagram/page.ts';
import { THEMES } from '../../../src/trace/diagram/palette.ts';
import { MAX_DIAGRAM_ROWS, renderSvg } from '../../../src/trace/diagram/picture.ts';
import type { TraceEvent } from '../../../src/trace/events.ts';
import {
  assertTextLayout,
  closeBrowser,
  loadHtml,
  measureTextBoxes,
  openBrowser,
  openPage,
  refuseHistoryChanges,
  skip,
  WIDE_VIEWPORT,
} from '../../support/browser.ts';
import { eventsOfStory, STORY_NAMES, simulatedEvents } from '../../support/diagram-inputs.ts';
import { sample } from '../../support/seeds.ts';
import { TraceBuilder, UIDS } from '../../support/trace-builder.ts';

/** The limit for a large page's load time relative to a tiny page's. Measured: less than 2. */
const MAX_LOAD_TIME_RATIO = 10;

/**
 * Opens the diagram of a run or story from a file. Fails the test on any error or console output.
 */
async function openDiagram(
  t: TestContext,
  run: Diagram | string,
  { hash = '', ...options }: { hash?: string } & Parameters<typeof openPage>[1] = {},
): Promise<Page> {
  const page = await openPage(t, options);
  const errors: string[] = [];
  page.on('pageerror', (error) => errors.push(error.message));
  page.on('console', (message) => errors.push(message.text()));
  t.after(() => assert.deepEqual(errors, []));
  const diagram = typeof run === 'string' ? buildDiagram(eventsOfStory(run)) : run;
  await loadHtml(t, page, renderDiagramPage(diagram), hash);
  return page;
}

/**
 * Polls `condition` in the page. Playwright's own waiting uses `eval`, which the page's CSP
 * forbids.
 */
async function waitInPage(page: Page, condition: string): Promise<void> {
  await page.evaluate(`new Promise((done) => {
    const look = () => (${condition} ? done() : requestAnimationFrame(look));
    look();
  })`);
}

async function press(page: Page, ...keys: readonly string[]): Promise<void> {
  for (const key of keys) await page.keyboard.press(key);
}

/** Asserts that the side panel shows this row number, or matches this pattern. */
async function assertCursorAt(page: Page, where: number | RegExp, message?: string): Promise<void> {
  const pattern = typeof where === 'number' ? new RegExp(`^row ${where} `) : where;
  assert.match(await page.locator('#current-row').innerText(), pattern, message);
}

/** Returns the URL fragment. Asks the page itself, because `page.url()` is updated with a delay. */
function readFragment(page: Page): Promise<string> {
  return page.evaluate('location.hash');
}

/** Returns the position to click in order to select this row. */
function rowPosition(diagram: Diagram, rowNumber: number, x = 300) {
  const { rows } = layOut(diagram, { from: 1, to: diagram.rows.length });
  return { x, y: rows[rowNumber - 1]?.y ?? assert.fail() };
}

async function assertCursorIsVisible(page: Page, bottom = WIDE_VIEWPORT.height): Promise<void> {
  const box = await page.locator('#cursor').boundingBox();
  assert.ok(box !== null && box.y > 0 && box.y + box.height < bottom);
}

/** Returns a run in which A receives these values from a client, and does nothing. */
function runWithRequests(...values: readonly string[]): TraceBuilder {
  const run = new TraceBuilder().startAll();
  for (const value of values) {
    run.record('A', { event: 'receive', from: null, seq: 1, message: { type: 'propose', value } });
  }
  return run;
}

/** Returns a run in which every server refuses values in unusual scripts and of extreme length. */
function withUnusualValues(): readonly TraceEvent[] {
  const scripts = ['漢字かな交じり文'.repeat(9), 'שלום עולם'];
  const joined = ['👩‍👩‍👧‍👦🎉🎉🎉', 'é́́́́', '﷽﷽﷽'];
  const { events } = runWithRequests(...scripts, ...joined, 'W'.repeat(900), '   ');
  return events.flatMap((event): readonly TraceEvent[] => {
    if (event.event !== 'receive' || event.message.type !== 'propose') return [event];
    const { value } = event.message;
    const refused = { event: 'update', what: 'refused', value, id: null, waiting: 0 } as const;
    return UIDS.flatMap((server) => [
      { ...event, server },
      { at: event.at, turn: event.turn, server, ...refused, why: 'there is no master' },
    ]);
  });
}

suite('A diagram in a browser', { skip }, () => {
  before(openBrowser);
  after(closeBrowser);

  test('keeps every label inside its lane, and no labels overlap', async (t) => {
    const page = await openPage(t);
    const stories = sample(STORY_NAMES, 4).map(eventsOfStory);
    const clusters = sample([1, 2, 3, 4, 5, 6, 7, 8, 9], 2).map((servers) =>
      simulatedEvents(servers, 4),
    );
    for (const events of [...stories, ...clusters, withUnusualValues()]) {
      const diagram = buildDiagram(events);
      await loadHtml(t, page, renderDiagramPage(diagram));
      await assertTextLayout(page, diagram);
    }
  });

  test('is well-formed XML as a standalone SVG', async (t) => {
    const page = await openPage(t);
    for (const events of [eventsOfStory('02-duel'), withUnusualValues(), simulatedEvents(5, 3)]) {
      const svg = renderSvg(buildDiagram(events), THEMES.light);
      const parse = `new DOMParser().parseFromString(${JSON.stringify(svg)}, 'image/svg+xml')`;
      const hasParseError = await page.evaluate(`${parse}.querySelector('parsererror') !== null`);
      assert.equal(hasParseError, false);
    }
  });

  test('moves its cursor with j and k, and shows the state of every server', async (t) => {
    const page = await openDiagram(t, '04-crash-after-accept');
    await assertCursorAt(page, /^row 1 · 0 ms · A: starts$/);
    await press(page, 'j', 'j', 'j', 'j');
    await assertCursorAt(page, /^row 5 · 0 ms · B: promises 2\.A in #1$/);
    assert.equal(await readFragment(page), '#5');
    await press(page, 'k');
    await assertCursorAt(page, /^row 4 · 0 ms · A: is asked "fragile"\?; prepares 2\.A in #1$/);
    await press(page, 'j', 'j');
    const cards = await page.locator('.server').allInnerTexts();
    for (const [index, pattern] of [
      /leads 2\.A.*#1 is open.*2\.A.*2\.A "fragile".*none yet/s,
      /idle.*promised\s+2\.A.*accepted\s+nothing/s,
      /idle.*promised\s+nothing/s,
    ].entries()) {
      assert.match(cards[index] ?? '', pattern);
    }
  });

  test('moves its cursor with the mouse, and highlights the arrows of its row', async (t) => {
    const diagram = buildDiagram(eventsOfStory('02-duel'));
    const page = await openDiagram(t, diagram);
    const position = rowPosition(diagram, 7);
    await page.hover('#rows', { position });
    await assertCursorAt(page, 7);
    const touched = diagram.arrows.filter(({ fromRow, toRow }) => fromRow === 7 || toRow === 7);
    assert.equal(await page.locator('.arrow.highlighted').count(), touched.length);
    assert.equal(await readFragment(page), '');
    await page.click('#rows', { position });
    assert.equal(await readFragment(page), '#7');
  });

  test('pins the cursor on a click, and unpins the cursor on Escape', async (t) => {
    const diagram = buildDiagram(eventsOfStory('09-cut-off-master'));
    const page = await openDiagram(t, diagram);
    await page.click('#rows', { position: rowPosition(diagram, 5) });
    await page.hover('#rows', { position: rowPosition(diagram, 10) });
    await assertCursorAt(page, 5);
    await press(page, 'Escape');
    await page.hover('#rows', { position: rowPosition(diagram, 10, 310) });
    await assertCursorAt(page, 10);
    await page.mouse.wheel(0, 400);
    await page.waitForSelector('#current-row >> text=/^row (?:[2-9][0-9]|1[1-9]) /');
  });

  test('opens at the row in its URL fragment, and scrolls to it', async (t) => {
    const page = await openDiagram(t, '09-cut-off-master', { hash: '#40' });
    await assertCursorAt(page, 40);
    await assertCursorIsVisible(page);
    await page.evaluate("location.hash = '#2'");
    await waitInPage(page, "document.getElementById('current-row').innerText.startsWith('row 2 ')");
  });

  test('opens at its first row if its URL fragment is not a valid row', async (t) => {
    for (const hash of ['#1.5', '#0', '#-3', '#9999', '#row', '#%20', '#']) {
      const page = await openDiagram(t, '02-duel', { hash });
      await assertCursorAt(page, 1, hash);
      await press(page, 'j');
      await assertCursorAt(page, 2, hash);
    }
  });

  test("shows a client's value beside its row, truncated only if it is too long", async (t) => {
    const long = 'w'.repeat(150);
    const page = await openDiagram(
      t,
      buildDiagram(runWithRequests('without a master', long).events),
    );
    const requestLabels = (await measureTextBoxes(page)).filter(({ lane }) => lane === 'client');
    assert.equal(requestLabels[0]?.text, '"without a master"?');
    assert.match(requestLabels[1]?.text ?? '', /^"w+…"\?$/);
    const tips = await page.locator('[data-lane="client"] title').allTextContents();
    assert.deepEqual(tips, [`"${long}"?`]);
    await press(page, 'j', 'j', 'j');
    await assertCursorAt(page, /^row 4 · 3 ms · A: is asked "without a master"\?$/);
  });

  test('jumps to violations, by key and by button', async (t) => {
    const events = simulatedEvents(3, 8);
    const violations = [0.3, 0.6].map((part, index) => {
      const event = events[Math.floor(events.length * part)] ?? null;
      return { invariant: index + 1, sentence: 'so it must be', event, why: '<b>it is not</b>' };
    });
    const diagram = buildDiagram(events, { violations });
    const [first = 0, second = 0] = diagram.violations.map(({ row }) => row);
    const page = await openDiagram(t, diagram);
    await assertCursorAt(page, first);
    const violationText = await page.locator('#violation').innerText();
    assert.match(violationText, /1\. Agreement: .*<b>it is not<\/b>/);
    await assertCursorIsVisible(page);
    await page.click('[data-jump="1"]');
    assert.equal(await readFragment(page), `#${second}`);
    await press(page, 'p');
    assert.equal(await readFragment(page), `#${first}`);
    await press(page, 'n');
    assert.equal(await readFragment(page), `#${second}`);
    await assertCursorAt(await openDiagram(t, diagram, { hash: '#2' }), 2);
  });

  test('jumps to the next chosen value and instance, by key and by button', async (t) => {
    const page = await openDiagram(t, '14-retransmission');
    await press(page, 'c');
    await assertCursorAt(page, /#1 CHOSEN/);
    await page.click('[data-jump="chosen"]');
    await assertCursorAt(page, /#2 CHOSEN/);
    await press(page, 'c');
    await assertCursorAt(page, /#1 CHOSEN/);
    const first = await readFragment(page);
    await press(page, 'i');
    assert.notEqual(await readFragment(page), first);
  });

  test('jumps to the next fault, and shows its caption on a phone', async (t) => {
    const run = new TraceBuilder().startAll().record('C', { event: 'fail', why: 'disk full' });
    const viewport = { width: 360, height: 640 };
    const page = await openDiagram(t, buildDiagram(run.events), { viewport });
    await page.click('[data-jump="fault"]');
    await assertCursorAt(page, /C: FAILS/);
    const box = await page.locator('#rows text', { hasText: 'FAILS' }).boundingBox();
    assert.ok(box !== null && box.x >= 0 && box.x + box.width <= viewport.width);
  });

  test('takes a stop for a fault, and says so if there is no fault', async (t) => {
    const run = new TraceBuilder().startAll();
    const page = await openDiagram(t, buildDiagram(run.events));
    await page.click('[data-jump="fault"]');
    assert.equal(await page.innerText('#jump-status'), 'The picture shows no fault.');
    await loadHtml(
      t,
      page,
      renderDiagramPage(buildDiagram(run.record('B', { event: 'stop' }).events)),
    );
    await page.click('[data-jump="fault"]');
    await assertCursorAt(page, /B: shuts down cleanly/);
  });

  test('shows the whole card of each of three or five servers at 1280×800', async (t) => {
    for (const story of ['02-duel', '82-two-wrong-of-five']) {
      const page = await openDiagram(t, story, {
        hash: '#12',
        viewport: { width: 1_280, height: 800 },
      });
      const cut = await page.evaluate(() =>
        [...document.querySelectorAll('.server')].flatMap((card) => {
          const { left, bottom } = card.getBoundingClientRect();
          return card.contains(document.elementFromPoint(left + 20, bottom - 3))
            ? []
            : card.textContent;
        }),
      );
      assert.deepEqual(cut, [], story);
    }
  });

  test('hides the arrow types and servers that are unchecked in its filters', async (t) => {
    const page = await openDiagram(t, '02-duel');
    const countVisibleArrows = () => page.locator('#rows .arrow:visible').count();
    const all = await countVisibleArrows();
    await page.uncheck('#filters input[value="phase 1"]');
    const fewer = await countVisibleArrows();
    assert.ok(fewer < all);
    await page.uncheck('#filters input[value="C"]');
    assert.ok((await countVisibleArrows()) < fewer);
    assert.equal(await page.locator('#rows [data-uid="C"]:visible').count(), 0);
    for (const value of ['phase 1', 'C']) await page.check(`#filters input[value="${value}"]`);
    assert.equal(await countVisibleArrows(), all);
  });

  test('can label its rows by elapsed time, row number, or time of day', async (t) => {
    const times = (page: Page) => page.locator('#rows .time:not(:empty)').allTextContents();
    const simulated = await openDiagram(t, '02-duel');
    const choices = ['time since the first event', 'number'];
    assert.deepEqual(await simulated.locator('#column option').allTextContents(), choices);
    const before = await times(simulated);
    await simulated.selectOption('#column', 'number');
    const numbers = await times(simulated);
    assert.deepEqual(numbers.slice(0, 3), ['1', '2', '3']);
    assert.equal(numbers.length, await simulated.locator('#rows circle[data-uid]').count());
    await simulated.selectOption('#column', 'time since the first event');
    assert.deepEqual(await times(simulated), before);

    const atNoon = Date.UTC(2026, 0, 1, 12);
    const real = eventsOfStory('02-duel').map((event) => ({ ...event, at: event.at + atNoon }));
    const diagram = buildDiagram(real);
    const page = await openDiagram(t, diagram);
    await page.selectOption('#column', 'time of day (UTC)');
    assert.equal((await times(page))[0], '12:00:00.000');
    await assertTextLayout(page, diagram);
  });

  test('shows its lanes on a phone, with the side panel collapsed', async (t) => {
    const viewport = { width: 390, height: 844 };
    const page = await openDiagram(t, '02-duel', { viewport });
    const panel = await page.locator('aside').boundingBox();
    assert.ok(panel !== null && panel.height < viewport.height / 4);
    for (const lane of [0, 1]) {
      const head = await page.locator('#lane-headers rect').nth(lane).boundingBox();
      assert.ok(head !== null && head.x > 0 && head.x + head.width < viewport.width);
    }
    await page.click('#collapse');
    assert.equal(await page.locator('.server:visible').count(), 3);

    // The rows scroll horizontally together with their headers; the page itself does not.
    const widthOfPage = 'document.documentElement.scrollWidth';
    assert.ok(Number(await page.evaluate(widthOfPage)) <= viewport.width);
    const leftEdges = `['lane-headers', 'rows'].map((id) => document.getElementById(id)
      .getBoundingClientRect().left)`;
    await page.evaluate(`document.querySelector('.scroll-x.rows').scrollLeft = 100`);
    await waitInPage(page, `document.querySelector('.scroll-x.lane-headers').scrollLeft === 100`);
    assert.deepEqual(await page.evaluate(leftEdges), [-100, -100]);
  });

  test('moves its cursor with the arrow keys after Tab has reached the rows', async (t) => {
    const page = await openDiagram(t, '02-duel');
    await page.focus('.scroll-x.rows');
    await press(page, 'ArrowDown', 'ArrowDown', 'ArrowUp', 'ArrowDown');
    await assertCursorAt(page, 3);
    assert.equal(await readFragment(page), '#3');
    await page.focus('#column'); // this control uses the arrow keys itself
    await press(page, 'ArrowDown');
    await assertCursorAt(page, 3);
  });

  test('moves its cursor without an error if the browser refuses to change the URL', async (t) => {
    const page = await openDiagram(t, '02-duel');
    await refuseHistoryChanges(page);
    await press(page, 'j', 'j');
    await assertCursorAt(page, 3);
  });

  test('requests no other resources', async (t) => {
    const page = await openDiagram(t, buildDiagram(withUnusualValues()));
    const requests: string[] = [];
    page.on('request', (request) => requests.push(request.url()));
    await page.reload();
    await press(page, 'j', 'j', 'k', 'n', 'p', 'x');
    const others = requests.filter((url) => !url.endsWith('diagram.html') && url !== 'data:,');
    assert.deepEqual(others, []);
  });

  test("follows the browser's light or dark colour scheme", async (t) => {
    for (const colorScheme of ['light', 'dark'] as const) {
      const page = await openDiagram(t, '02-duel', { colorScheme });
      const colour = (selector: string, property: string) =>
        page.evaluate(`getComputedStyle(document.querySelector('${selector}')).${property}`);
      const { background, hues } = THEMES[colorScheme];
      assert.equal(await colour('html', 'backgroundColor'), rgb(background));
      assert.equal(await colour('#lane-headers rect', 'fill'), rgb(hues[0] ?? ''));
    }
  });

  test('keeps its panel in view on a small screen', async (t) => {
    const page = await openDiagram(t, '02-duel', { viewport: { width: 900, height: 700 } });
    await press(page, ...'j'.repeat(30));
    const panel = await page.locator('aside').boundingBox();
    assert.ok(panel !== null && panel.y + panel.height <= 701);
    await assertCursorIsVisible(page, panel.y);
  });

  test('renders the maximum number of rows within 10 times the time of a small page', async (t) => {
    const large = buildDiagram(simulatedEvents(9, 90));
    const small = buildDiagram(eventsOfStory('01-first-round'));
    assert.ok(large.rows.length > MAX_DIAGRAM_ROWS, `${large.rows.length} rows`);
    const largeMs = await measureFirstPaintMs(t, renderDiagramPage(large));
    const smallMs = await measureFirstPaintMs(t, renderDiagramPage(small));
    t.diagnostic(`first drawn after ${Math.round(largeMs)} ms, a small one ${Math.round(smallMs)}`);
    assert.ok(largeMs < MAX_LOAD_TIME_RATIO * smallMs);
  });
});

/** The time until a page is first painted, the best of three. */
async function measureFirstPaintMs(t: TestContext, html: string): Promise<number> {
  const times: number[] = [];
  for (let count = 0; count < 3; count += 1) {
    const page = await openPage(t);
    await loadHtml(t, page, html);
    times.push(
      await page.evaluate(`new Promise((seen) => new PerformanceObserver((list) => {
        seen(list.getEntries()[0].startTime);
      }).observe({ type: 'paint', buffered: true }))`),
    );
  }
  return Math.min(...times);
}

function rgb(colour: string): string {
  const channels = [1, 3, 5].map((start) => Number.parseInt(colour.slice(start, start + 2), 16));
  return `rgb(${channels.join(', ')})`;
}
