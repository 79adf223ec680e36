/** One visit to the replay of a failure. */
import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import { record } from '../../../src/learn/conformance/replay/recording.ts';
import { buildReplayPage } from '../../../src/programs/conform/replay-file.ts';
import { closeBrowser, loadHtml, openBrowser, openPage, skip } from '../../support/browser.ts';
import { findAccessibilityViolations, key } from '../../support/playground-page.ts';
import { findFailure, plainServer } from './servers.ts';

const MARKUP = '</script><i>x</i>';

suite('The replay of a failure in a browser', { skip }, () => {
  before(openBrowser);
  after(closeBrowser);

  test('opens at the mistake, steps back to its clues, and plays up to it again', async (t) => {
    const program = plainServer(
      ['entry && compare(entry.proposalId, proposalId) === 0', 'entry'],
      ['save: {}', `save: { note: '${MARKUP}' }`],
    );
    const { verdict } = (await findFailure(program)) ?? assert.fail('it passes');
    const page = await openPage(t);
    await loadHtml(t, page, await buildReplayPage(record('8', verdict)));
    const firstSlot = async () => {
      const cells = await page.locator('tbody td:first-of-type').allInnerTexts();
      return cells.map((text) => text.split(/\s/)[0]);
    };
    assert.match(await page.innerText('.mistake[data-reached] h2'), /^A leftover/);
    assert.deepEqual(await firstSlot(), ['pear', 'pear', 'plum', 'pear']);
    assert.match(await page.innerText('[data-kind=conflict]'), /plum\s+2\.A/);
    assert.ok((await page.innerText('.raw')).includes(MARKUP));
    assert.deepEqual(await findAccessibilityViolations(page), []);

    await page.click(key('clue-0'));
    assert.deepEqual(await firstSlot(), ['plum', '', 'plum', 'open']);
    assert.deepEqual(await page.locator('.pill').allInnerTexts(), ['#1 plum', '✓ #1']);
    assert.equal(await page.locator('.mistake[data-reached]').count(), 0);

    await page.click(key('end'));
    await page.keyboard.press('ArrowLeft');
    await page.click(key('play'));
    await page.waitForSelector('.mistake[data-reached]');
    assert.equal(await page.innerText(key('play')), 'Replay');
  });
});
