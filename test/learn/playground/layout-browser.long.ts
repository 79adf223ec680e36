/** Tests that the playground cuts off no text, on phones and laptops. */
import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import { compressText } from '../../../src/learn/playground/compression.ts';
import { THREE_SERVERS } from '../../../src/learn/playground/goals.ts';
import { closeBrowser, openBrowser, skip } from '../../support/browser.ts';
import { findClippedText, SCREENS } from '../../support/clipped-text.ts';
import { key, openPlayground } from '../../support/playground-page.ts';

const DUEL = `${THREE_SERVERS}\nsubmit A x\nsubmit B y\ndeliver A->C prepare\ndeliver B->C prepare`;

suite('The layout of the playground', { skip }, () => {
  before(openBrowser);
  after(closeBrowser);

  test('shows whole cards, messages and legends, and the sentence on a move', async (t) => {
    const { page } = await openPlayground(t, { reducedMotion: 'reduce' });
    const views = [
      ['play', '#lesson-steps .submit-buttons', 'press', '.last-move'],
      [`story=${await compressText(DUEL)}`, '#stage .chip', 'step', null],
      ['lesson=first-round', '#lesson-steps .steps', 'press', '#lesson-text .verdict'],
    ] as const;
    for (const viewport of SCREENS) {
      await page.setViewportSize(viewport);
      for (const [fragment, loaded, next, explanation] of views) {
        await page.evaluate(`location.hash = '${fragment}'`);
        await page.waitForSelector(`body[data-mode=${next === 'step' ? 'free' : 'lessons'}]`);
        await page.waitForSelector(loaded, { state: 'attached' });
        const faults = await findClippedText(page, { next: key(next), presses: 4, explanation });
        assert.deepEqual(faults, [], `${fragment} at ${viewport.width}×${viewport.height}`);
      }
    }
  });
});
