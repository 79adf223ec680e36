/** One visit to the live log, on a phone. */
import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import { assertNoOverlap, closeBrowser, openBrowser, skip } from '../../../support/browser.ts';
import { findLayoutFaults, LAPTOP, PHONES } from '../../../support/clipped-text.ts';
import {
  findAccessibilityViolations,
  key,
  openPlayground,
} from '../../../support/playground-page.ts';

suite('The live log in a browser', { skip }, () => {
  before(openBrowser);
  after(closeBrowser);

  test('moves by itself, explains a no-op, takes moves, and survives a reload', async (t) => {
    const { page } = await openPlayground(t, {
      hash: '#live',
      viewport: PHONES[1],
      reducedMotion: 'no-preference',
    });
    const press = (name: string) => page.getByRole('menuitem', { name }).click();
    await page.waitForSelector('.log-grid b:text("kiwi")');

    // With reduced motion, a button goes to its point at once.
    await page.emulateMedia({ reducedMotion: 'reduce' });
    await page.click(key('leader-dies'));
    assert.match(await page.innerText('.sentence'), /^B fills slot 8 with a no-op/);
    assert.deepEqual(
      await page
        .locator('tbody td.current')
        .allInnerTexts()
        .then((texts) => texts.map((text) => text.split(/\s/)[0])),
      ['yuzu', 'no-op', 'gap', 'open', 'nothing'],
    );
    const inView = '.sentence, .detail, #steps button';
    assert.deepEqual(await findLayoutFaults(page.locator('#page'), { inView }), []);
    assert.deepEqual(await findAccessibilityViolations(page), []);

    await page.click('.pill[title^="B → C accept"]');
    assert.match(await page.innerText('.fields'), /2\.B.*please accept a no-op/s);
    await press('Drop accept #8');
    await page.press(key('server A'), 'Enter');
    await press('Restart it');
    await page.press(key('connection AB'), 'Enter');
    await page.keyboard.press('ArrowRight');
    await page.waitForURL(/drop:B:C:accept:8\/\d+:restart:A\/\d+:cut:A:B/);
    const readScreen = () =>
      Promise.all(['#aside', '#text', '.clock'].map((part) => page.innerText(part)));
    const screen = await readScreen();
    await page.reload();
    await page.waitForSelector('.sentence');
    assert.deepEqual(await readScreen(), screen);

    // A lecturer talks about this frame, so no label may cover another.
    await page.setViewportSize(LAPTOP);
    await page.click(key('duel'));
    const labels = await page.$$eval('.pill span', (spans) =>
      spans.map((span) => ({ ...span.getBoundingClientRect().toJSON(), text: span.textContent })),
    );
    assert.equal(labels.length, 4);
    assertNoOverlap(labels);
    await page.setViewportSize(PHONES[1]);

    await page.click(key('live-rules'));
    await press('Step down');
    assert.match(await page.innerText('.sentence'), /disagree about slot 1/);
    assert.match(await page.innerText('.detail'), /old leader’s commit index/);
    assert.deepEqual(await findLayoutFaults(page.locator('#page'), { inView }), []);
    await page.evaluate(`location.hash = 'live=v2'`);
    await page.waitForSelector('.notice:text("newer release")');
  });
});
