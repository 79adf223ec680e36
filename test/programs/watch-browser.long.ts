/** Tests the live diagram page in a real browser: new rows, auto-scrolling and reconnecting. */
import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import type { Page } from 'playwright-core';
import { livePageOf, NO_RUN } from '../../src/learn/diagram/page.ts';
import { LiveServer } from '../../src/programs/watch/live-server.ts';
import { closeBrowser, openBrowser, skip } from '../support/browser.ts';
import { simulatedEvents } from '../support/drawn-runs.ts';
import { HandMadeRun, id, runWithTwoValues, update } from '../support/hand-made-run.ts';
import { Show } from '../support/live-show.ts';

const MARKUP = '<img src=x onerror="document.title=1"><b>&amp;</b>';

suite('The live page in a browser', { skip }, () => {
  before(openBrowser);
  after(closeBrowser);

  test('keeps its overview, filters and row numbers while rows are added', async (t) => {
    const events = simulatedEvents(3, 30);
    const show = await Show.open(t);
    await show.take(events.slice(0, 200));
    assert.ok((await show.page.locator('#top rect[fill]').count()) > 3);
    assert.ok((await show.page.locator('#legend text').count()) > 3);
    await show.page.uncheck('#shown input[value="phase 1"]');
    await show.page.selectOption('#column', 'number');
    await show.take(events.slice(200, 300));
    assert.equal(await show.page.locator('#rows .arrow[data-kind="phase 1"]:visible').count(), 0);
    assert.ok((await show.page.locator('#rows .arrow[data-kind="phase 2"]:visible').count()) > 3);
    const numbers = await show.page.locator('#rows .time').allTextContents();
    assert.deepEqual(
      numbers,
      numbers.map((_, index) => `${index + 1}`),
    );
  });

  test('shows what it is waiting for, and contacts only its own server', async (t) => {
    const show = await Show.open(t);
    assert.equal(await show.page.title(), 'Waiting for the first event');
    show.server.show(livePageOf(NO_RUN, 'waiting for b.ndjson'));
    await show.has('#news:not(:empty)');
    assert.equal(await show.text('#news'), 'waiting for b.ndjson');
    await show.page.keyboard.press('j');
    await show.take(new HandMadeRun().startAll().events);
    assert.equal(await show.page.title(), 'Space-time diagram of A, B, C');
    assert.ok(show.asked.every((url) => url.startsWith(show.server.address)));
  });

  test('scrolls to new rows, unless the reader has scrolled up', async (t) => {
    const events = simulatedEvents(3, 60);
    const show = await Show.open(t);
    await show.take(events.slice(0, 300));
    assert.ok(await show.isAtEnd());
    await show.take(events.slice(300, 400));
    assert.ok(await show.isAtEnd());
    assert.match(await show.text('#where'), new RegExp(`^row ${show.rows} `));
    assert.ok(await show.page.locator('#newest').isHidden());

    await show.page.evaluate('window.scrollTo(0, 200)');
    await show.page.locator('#newest').waitFor();
    await show.take(events.slice(400, 500));
    assert.equal(await show.page.evaluate('scrollY'), 200);
    await show.page.locator('#newest').press('Enter');
    assert.ok(await show.isAtEnd());
    await show.take(events.slice(500, 600));
    assert.ok(await show.isAtEnd());
  });

  test('keeps the scroll position when earlier rows are removed', async (t) => {
    const events = simulatedEvents(3, 60);
    const show = await Show.open(t, 600);
    await show.take(events.slice(0, 590));
    const places = `[...document.querySelectorAll('#rows text:not(:empty)')]
      .map((it) => [it.lastChild.textContent, Math.round(it.getBoundingClientRect().top)])
      .filter(([text, top]) => top > 100 && top < 500 && text.length > 5)`;
    await show.page.evaluate(`window.scrollTo(0, document.documentElement.scrollHeight * 0.75)`);
    await show.page.locator('#newest').waitFor();
    const seen = await show.page.evaluate<[string, number][]>(places);
    assert.ok(seen.length > 3);
    await show.take(events.slice(590, 640));
    const now = await show.page.evaluate<[string, number][]>(places);
    assert.ok(now.filter((place) => seen.some((it) => `${it}` === `${place}`)).length > 3);
    assert.match(await show.text('#notice'), /^This is the latest part of the run: \d+ rows/);
  });

  test('shows violations, and jumps to them with a key', async (t) => {
    const { events } = runWithTwoValues();
    const show = await Show.open(t);
    await show.take(events.slice(0, -1));
    assert.ok(await show.page.locator('#violations').isHidden());
    await show.take(events.slice(-1));
    assert.equal(await show.text('#wrong'), 'An invariant is violated');
    await show.page.keyboard.press('n');
    assert.match(await show.text('#violation'), /^2\. Stability: /);
    assert.ok(await show.page.locator('text=VIOLATES 2: Stability').first().isVisible());
  });

  test('selects the row in the URL fragment, and keeps the selection', async (t) => {
    const events = simulatedEvents(3, 60);
    const show = await Show.open(t, undefined, '#5');
    await show.take(events.slice(0, 300));
    assert.match(await show.text('#where'), /^row 5 /);
    await show.page.keyboard.press('j');
    await show.take(events.slice(300, 400));
    assert.match(await show.text('#where'), /^row 6 /);
    assert.equal(await show.page.evaluate('location.hash'), '#6');
  });

  test('renders HTML in a value as plain text', async (t) => {
    const run = new HandMadeRun().startAll();
    run.ask('A', update(MARKUP)).round(id(2, 'A'), update(MARKUP));
    const show = await Show.open(t);
    await show.take(run.events, MARKUP);
    assert.equal(await show.page.locator('img, b').count(), 0);
    assert.equal(await show.text('#news'), MARKUP);
    assert.ok((await show.page.locator('#rows').textContent())?.includes(MARKUP.slice(0, 20)));
  });

  test('works in more tabs than the browser limit of six connections', async (t) => {
    const show = await Show.open(t);
    await show.take(new HandMadeRun().startAll().events, 'one');
    const pages = [show.page];
    for (let count = 1; count < 8; count += 1) {
      await setVisibility(pages.at(-1) as Page, 'hidden');
      const opened = show.page.waitForEvent('popup');
      await show.page.evaluate('window.open(location.href) !== null');
      const page = await opened;
      pages.push(page);
      await page.locator('#news:text-is("one")').waitFor({ state: 'attached' });
    }
    await show.take([], 'two');
    await setVisibility(show.page, 'visible');
    await show.has('#news:text-is("two")');
  });

  test('reports that its server is gone, and reconnects when it is back', async (t) => {
    const show = await Show.open(t);
    await show.take(new HandMadeRun().startAll().events, 'one');
    const port = Number(new URL(show.server.address).port);
    await show.server.close();
    await show.has('#connection:not(:empty)');
    assert.match(await show.text('#connection'), /^The server does not answer: trying again/);
    const again = await LiveServer.open(port);
    t.after(() => again.close());
    again.show(livePageOf(NO_RUN, 'two'));
    await show.has('#news:text-is("two")');
    assert.equal(await show.text('#connection'), '');
    assert.equal(await show.text('#bad'), '');
    again.show(livePageOf(NO_RUN, 'two', 'c.ndjson:7 is not JSON: …'));
    await show.has('#bad:text-is("c.ndjson:7 is not JSON: …")');
    await again.end('It ended: a.ndjson:1 is not JSON.');
    await show.has('#connection:not(:empty)');
    assert.equal(await show.text('#connection'), 'It ended: a.ndjson:1 is not JSON.');
    show.errors.splice(0); // the browser logs the failed connections
  });
});

/** Fakes a tab's visibility, because a headless browser treats all pages as visible. */
async function setVisibility(page: Page, value: 'visible' | 'hidden'): Promise<void> {
  const set = `Object.defineProperty(document, 'visibilityState', { value, configurable: true })`;
  const tell = `document.dispatchEvent(new Event('visibilitychange'))`;
  await page.evaluate(`{ const value = '${value}'; ${set}; ${tell}; }`);
}
