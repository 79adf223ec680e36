/**
 * Tests the "Invent it" page, which leads from a plain vote to Paxos, with mouse, keyboard and
 * touch.
 */
import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import type { Page } from 'playwright-core';
import { closeBrowser, openBrowser, skip } from '../support/browser.ts';
import {
  count,
  findAccessibilityViolations,
  key,
  openPlayground,
} from '../support/playground-page.ts';

const PHONE = { viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true };
const REDUCED_MOTION = { reducedMotion: 'reduce' } as const;

const readVerdict = (page: Page) => page.innerText('#invent-verdict h3');

/** Presses the main button until the schedule ends, and returns the number of presses. */
async function playToEnd(page: Page): Promise<number> {
  for (let presses = 0; presses < 20; presses += 1) {
    if ((await page.innerText(key('invent-press'))) === 'Change an answer') return presses;
    await page.click(key('invent-press'));
  }
  throw new Error('the counterexample did not end within 20 presses');
}

suite('Invent it in a browser', { skip }, () => {
  before(openBrowser);
  after(closeBrowser);

  test('opens for a new reader, and hints lead to Paxos and to the lessons', async (t) => {
    const { page } = await openPlayground(t, { ...REDUCED_MOTION, hash: '' });
    assert.equal(await readVerdict(page), '✗ “plum” is chosen, and then “pear”');
    assert.equal(await playToEnd(page), 4);
    assert.equal(await count(page, '.ask.blamed'), 1);

    let changes = 0;
    while ((await count(page, '.paxos')) === 0) {
      assert.ok(changes < 5);
      await page.waitForSelector('#invent-verdict .bad, .paxos');
      if ((await count(page, '.paxos')) > 0) break;
      while ((await count(page, key('hint'))) > 0) await page.click(key('hint'));
      const explanation = await page.innerText('#invent-verdict .why');
      const [, suggestedAnswer = ''] = /Try “(.*)”\.$/.exec(explanation) ?? [];
      await page.click(`.ask.blamed >> nth=0 >> button:text-is("${suggestedAnswer}")`);
      changes += 1;
    }
    assert.equal(await page.evaluate('location.hash'), '#invent=promise,promise,majority,highest');
    assert.equal(await count(page, '#invent-trials .good'), 5);
    assert.match(await page.innerText('.paxos'), /in the book: “Why a chosen value stays chosen”/);
    await page.click(key('invent-press'));
    await page.waitForSelector('#lesson-text h2');
    await page.click(key('press'));

    // A reader who has started the lessons returns to them.
    await page.goto((await page.evaluate('location.href.split("#")[0]')) as string);
    await page.waitForSelector('#lesson-text h2');
  });

  test('is skipped for a reader who did lessons in an earlier release', async (t) => {
    const initScript =
      "localStorage.setItem('paxos-lessons-done', 'first-round a-quorum-is-enough')";
    const prepare = (page: Page) => void page.addInitScript(initScript);
    const { page } = await openPlayground(t, { ...REDUCED_MOTION, hash: '', prepare });
    await page.waitForSelector('#lesson-text h2');
    assert.match((await page.evaluate('location.hash')) as string, /^#lesson=two-at-once/);
  });

  test('highlights the faulty answer at the step where it causes the failure', async (t) => {
    const hash = '#invent=promise,unless,majority,highest';
    const { page } = await openPlayground(t, { ...REDUCED_MOTION, hash });
    await page.waitForSelector('#invent-verdict .bad');
    for (let press = 1; press <= 4; press += 1) await page.keyboard.press('ArrowRight');
    assert.equal(await page.innerText(key('invent-press')), 'Deliver the old “plum” to C ▶');
    assert.equal(await count(page, '.ask.blamed'), 0);
    await page.keyboard.press('ArrowRight');
    assert.equal(await page.getAttribute('.ask.blamed', 'data-decision'), 'accept');
    await page.keyboard.press('ArrowLeft');
    assert.equal(await count(page, '.ask.blamed'), 0);
    await playToEnd(page);
    await page.click(key('invent-press'));
    assert.equal(await page.evaluate('document.activeElement.dataset.key'), 'accept unless');
  });

  test('fits on a phone, and works by touch', async (t) => {
    const { page } = await openPlayground(t, { ...PHONE, ...REDUCED_MOTION, hash: '#invent' });
    assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 390);
    await page.tap(key('invent-press'));
    await page.tap(key('quorum majority'));
    assert.match(await page.evaluate('location.hash'), /^#invent=yes,always,majority,own$/);
    const button = await page.locator(key('invent-press')).boundingBox();
    assert.ok(button !== null && button.y + button.height <= PHONE.viewport.height);
  });

  for (const [width, height] of [
    [844, 390],
    [667, 375],
    [667, 331], // with the browser's own bar
  ] as const) {
    test(`shows whole cards and the message on ${width}×${height} pixels`, async (t) => {
      const viewport = { width, height };
      const hash = '#invent=yes,always,majority,accepted';
      const { page } = await openPlayground(t, { ...PHONE, ...REDUCED_MOTION, viewport, hash });
      await page.waitForSelector('#invent-stage .letter');
      const findClippedElements = () =>
        page.evaluate(`[...document.querySelectorAll(
        '#invent-stage :is(.server, .server .headline b, .server .instance > span, .letter)',
      )].filter((element) => {
        const { top, bottom } = element.getBoundingClientRect();
        const stage = document.querySelector('#invent-stage').getBoundingClientRect();
        const isCut = element.scrollWidth > element.clientWidth + 1 ||
          element.scrollHeight > element.clientHeight + 1;
        return isCut || top < stage.top || bottom > stage.bottom;
      }).map((element) => element.textContent)`);
      assert.deepEqual(await findClippedElements(), []);
      assert.equal(await count(page, '#invent-stage .server'), 3);
      // The text is longest at the end, which leaves the least space for the stage.
      await playToEnd(page);
      while ((await count(page, key('hint'))) > 0) await page.click(key('hint'));
      assert.deepEqual(await findClippedElements(), []);
    });
  }

  test('explains an invalid URL fragment, and falls back to the plain vote', async (t) => {
    const { page } = await openPlayground(t, { ...REDUCED_MOTION, hash: '#invent=yes,<b>' });
    assert.match(
      await page.innerText('#invent-verdict .said'),
      /^This URL does not name a protocol/,
    );
    assert.equal(await page.evaluate('location.hash'), '#invent=yes,always,one,own');
  });

  test('passes the accessibility checks at the start, on a failure and at the end', async (t) => {
    for (const colorScheme of ['light', 'dark'] as const) {
      for (const [hash, readySelector] of [
        ['#invent', '#invent-verdict .bad'],
        ['#invent=yes,first,majority,own', '#invent-verdict .bad'],
        ['#invent=promise,promise,majority,highest', '.paxos'],
      ] as const) {
        const { page } = await openPlayground(t, { ...REDUCED_MOTION, hash, colorScheme });
        await page.waitForSelector(readySelector);
        if (readySelector !== '.paxos' && hash !== '#invent') await playToEnd(page);
        assert.deepEqual(await findAccessibilityViolations(page), [], `${hash} ${colorScheme}`);
      }
    }
  });
});
