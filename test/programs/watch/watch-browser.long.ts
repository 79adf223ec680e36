/** Tests the live diagram page in a real browser: new rows, auto-scrolling and reconnecting. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import type { Page } from 'playwright-core';
import { LiveDiagram } from '../../../src/programs/watch/live-diagram.ts';
import { LiveServer } from '../../../src/programs/watch/live-server.ts';
import { NO_RUN, renderLivePage } from '../../../src/trace/diagram/page.ts';
import { closeBrowser, openBrowser, openPage, skip } from '../../support/browser.ts';
import { simulatedEvents } from '../../support/diagram-inputs.ts';
import { LivePageFixture } from '../../support/live-page.ts';
import { temporaryDirectory } from '../../support/processes.ts';
import { id, runWithTwoValues, TraceBuilder, update } from '../../support/trace-builder.ts';
import { toNdjson } from '../../support/trace-files.ts';

const MARKUP = '<img src=x onerror="document.title=1"><b>&amp;</b>';

suite('The live page in a browser', { skip }, () => {
  before(openBrowser);
  after(closeBrowser);

  test('keeps its overview, filters and row numbers while rows are added', async (t) => {
    const events = simulatedEvents(3, 30);
    const live = await LivePageFixture.open(t);
    await live.addEvents(events.slice(0, 200));
    assert.ok((await live.page.locator('#top rect[fill]').count()) > 3);
    assert.ok((await live.page.locator('#legend text').count()) > 3);
    await live.page.uncheck('#filters input[value="phase 1"]');
    await live.page.selectOption('#column', 'number');
    await live.addEvents(events.slice(200, 300));
    assert.equal(await live.page.locator('#rows .arrow[data-kind="phase 1"]:visible').count(), 0);
    assert.ok((await live.page.locator('#rows .arrow[data-kind="phase 2"]:visible').count()) > 3);
    const numbers = await live.page.locator('#rows .time').allTextContents();
    assert.deepEqual(
      numbers,
      numbers.map((_, index) => `${index + 1}`),
    );
  });

  test('shows a waiting notice before any event, and contacts only its server', async (t) => {
    const live = await LivePageFixture.open(t);
    assert.equal(await live.page.title(), 'Waiting for the first event');
    live.server.show(renderLivePage(NO_RUN, 'waiting for b.ndjson'));
    await live.waitForSelector('#notes:not(:empty)');
    assert.equal(await live.text('#notes'), 'waiting for b.ndjson');
    await live.page.keyboard.press('j');
    await live.addEvents(new TraceBuilder().startAll().events);
    assert.equal(await live.page.title(), 'Space-time diagram of A, B, C');
    assert.ok(live.requestedUrls.every((url) => url.startsWith(new URL(live.server.url).origin)));
  });

  test('scrolls to new rows, unless the reader has scrolled up', async (t) => {
    const events = simulatedEvents(3, 60);
    const live = await LivePageFixture.open(t);
    await live.addEvents(events.slice(0, 300));
    assert.ok(await live.isAtEnd());
    await live.addEvents(events.slice(300, 400));
    assert.ok(await live.isAtEnd());
    assert.match(await live.text('#current-row'), new RegExp(`^row ${live.rows} `));
    assert.ok(await live.page.locator('#newest').isHidden());

    await live.page.evaluate('window.scrollTo(0, 200)');
    await live.page.locator('#newest').waitFor();
    await live.addEvents(events.slice(400, 500));
    assert.equal(await live.page.evaluate('scrollY'), 200);
    await live.page.locator('#newest').press('Enter');
    assert.ok(await live.isAtEnd());
    await live.addEvents(events.slice(500, 600));
    assert.ok(await live.isAtEnd());
  });

  test('keeps the scroll position when earlier rows are removed', async (t) => {
    const events = simulatedEvents(3, 60);
    const live = await LivePageFixture.open(t, 600);
    await live.addEvents(events.slice(0, 590));
    await live.page.selectOption('#column', 'number');
    // Only the topmost row must stay in place, because the remaining rows are laid out again.
    const number = Math.round(0.75 * live.rows);
    const label = live.page.locator(`#rows .time:text-is("${number}")`);
    const topOfRow = async () => Math.round((await label.boundingBox())?.y ?? Number.NaN);
    const headersEnd = `document.getElementById('lane-headers').getBoundingClientRect().bottom`;
    await live.page.evaluate(`scrollBy(0, ${await topOfRow()} - ${headersEnd} + 5)`);
    await live.page.locator('#newest').waitFor();
    const topBefore = await topOfRow();
    await live.addEvents(events.slice(590, 640));
    assert.equal(await live.page.locator('#rows .time').count(), live.rows, 'rows are missing');
    assert.equal(await topOfRow(), topBefore);
    assert.match(await live.text('#notice'), /^This is the latest part of the run: \d+ rows/);
  });

  test('shows violations, and jumps to them with a key', async (t) => {
    const { events } = runWithTwoValues();
    const live = await LivePageFixture.open(t);
    await live.addEvents(events.slice(0, -1));
    assert.ok(await live.page.locator('#violations').isHidden());
    await live.addEvents(events.slice(-1));
    assert.equal(await live.text('#violation-heading'), 'An invariant is violated');
    await live.page.keyboard.press('n');
    assert.match(await live.text('#violation'), /^2\. Stability: /);
    assert.ok(await live.page.locator('text=VIOLATES 2: Stability').first().isVisible());
  });

  test('selects the row in the URL fragment, and keeps the selection', async (t) => {
    const events = simulatedEvents(3, 60);
    const live = await LivePageFixture.open(t, undefined, '#5');
    await live.addEvents(events.slice(0, 300));
    assert.match(await live.text('#current-row'), /^row 5 /);
    await live.page.keyboard.press('j');
    await live.addEvents(events.slice(300, 400));
    assert.match(await live.text('#current-row'), /^row 6 /);
    assert.equal(await live.page.evaluate('location.hash'), '#6');
  });

  test('follows the newest row again after Esc, or after "to the newest row"', async (t) => {
    const events = simulatedEvents(3, 60);
    const live = await LivePageFixture.open(t);
    await live.addEvents(events.slice(0, 300));
    await live.page.keyboard.press('k');
    await live.page.keyboard.press('Escape');
    await live.addEvents(events.slice(300, 400));
    assert.match(await live.text('#current-row'), new RegExp(`^row ${live.rows} `));
    await live.page.mouse.click(300, 400); // without scrolling away from the end
    const readView = async () => [
      await live.text('#current-row'),
      await live.page.evaluate('scrollY'),
    ];
    const view = await readView();
    await live.addEvents(events.slice(400, 500));
    assert.deepEqual(await readView(), view, 'a click stops the following');
    await live.page.click('#newest');
    await live.addEvents(events.slice(500, 600));
    assert.match(await live.text('#current-row'), new RegExp(`^row ${live.rows} `));
  });

  test('stops waiting for the first event once a server has written one', async (t) => {
    const path = join(temporaryDirectory(t), 'all.ndjson');
    const diagram = await LiveDiagram.open([path], 0, () => {});
    const following = diagram.follow();
    t.after(async () => {
      diagram.close();
      await following;
    });
    const page = await openPage(t);
    await page.goto(diagram.url);
    await page.waitForSelector('#notes:has-text("waiting for the first event")');
    const { events } = new TraceBuilder().startAll();
    writeFileSync(path, toNdjson(events));
    await page.waitForSelector('.server');
    assert.equal(await page.textContent('#notes'), '');
  });

  test('renders HTML in a value as plain text', async (t) => {
    const run = new TraceBuilder().startAll();
    run.request('A', update(MARKUP)).round(id(2, 'A'), update(MARKUP));
    const live = await LivePageFixture.open(t);
    await live.addEvents(run.events, MARKUP);
    assert.equal(await live.page.locator('img, b').count(), 0);
    assert.equal(await live.text('#notes'), MARKUP);
    assert.ok((await live.page.locator('#rows').textContent())?.includes(MARKUP.slice(0, 20)));
  });

  test('works in more tabs than the browser limit of six connections', async (t) => {
    const live = await LivePageFixture.open(t);
    await live.addEvents(new TraceBuilder().startAll().events, 'one');
    const pages = [live.page];
    for (let count = 1; count < 8; count += 1) {
      await setVisibility(pages.at(-1) as Page, 'hidden');
      const opened = live.page.waitForEvent('popup');
      await live.page.evaluate('window.open(location.href) !== null');
      const page = await opened;
      pages.push(page);
      await page.locator('#notes:text-is("one")').waitFor({ state: 'attached' });
    }
    await live.addEvents([], 'two');
    await setVisibility(live.page, 'visible');
    await live.waitForSelector('#notes:text-is("two")');
  });

  test('reports that its server is gone, and that a new one has another URL', async (t) => {
    const live = await LivePageFixture.open(t);
    await live.addEvents(new TraceBuilder().startAll().events, 'one');
    const port = Number(new URL(live.server.url).port);
    await live.server.close();
    await live.waitForSelector('#connection:not(:empty)');
    assert.match(await live.text('#connection'), /^The server does not answer: trying again/);
    const restarted = await LiveServer.open(port);
    t.after(() => restarted.close());
    restarted.show(renderLivePage(NO_RUN, 'two'));
    await live.waitForSelector('#connection:has-text("open the URL that it has printed")');
    await live.page.goto(restarted.url);
    await live.waitForSelector('#notes:text-is("two")');
    assert.equal(await live.text('#connection'), '');
    assert.equal(await live.text('#errors'), '');
    restarted.show(renderLivePage(NO_RUN, 'two', 'c.ndjson:7 is not JSON: …'));
    await live.waitForSelector('#errors:text-is("c.ndjson:7 is not JSON: …")');
    await restarted.end('It ended: a.ndjson:1 is not JSON.');
    await live.waitForSelector('#connection:not(:empty)');
    assert.equal(await live.text('#connection'), 'It ended: a.ndjson:1 is not JSON.');
    live.errors.splice(0); // the browser logs the failed connections
  });
});

/** Fakes a tab's visibility, because a headless browser treats all pages as visible. */
async function setVisibility(page: Page, value: 'visible' | 'hidden'): Promise<void> {
  const set = `Object.defineProperty(document, 'visibilityState', { value, configurable: true })`;
  const notify = `document.dispatchEvent(new Event('visibilitychange'))`;
  await page.evaluate(`{ const value = '${value}'; ${set}; ${notify}; }`);
}
