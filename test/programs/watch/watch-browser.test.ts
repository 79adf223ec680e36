/** A smoke test of the live diagram page. `watch-browser.long.ts` has the full tests. */
import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import type { Page } from 'playwright-core';
import { buildDiagram } from '../../../src/trace/diagram/diagram.ts';
import { renderDiagramPage } from '../../../src/trace/diagram/page.ts';
import {
  assertTextLayout,
  closeBrowser,
  loadHtml,
  openBrowser,
  openPage,
  skip,
} from '../../support/browser.ts';
import { eventsOfStory } from '../../support/diagram-inputs.ts';
import { LivePageFixture } from '../../support/live-page.ts';

suite('The live page in a browser', { skip }, () => {
  before(openBrowser);
  after(closeBrowser);

  test('shows the same as the static diagram of the run', async (t) => {
    const events = eventsOfStory('02-duel');
    const live = await LivePageFixture.open(t);
    for (let from = 0; from < events.length; from += 20) {
      await live.addEvents(events.slice(from, from + 20));
    }
    const diagram = buildDiagram(events);
    await live.page.evaluate('window.scrollTo(0, 0)');
    await assertTextLayout(live.page, diagram);

    const staticPage = await openPage(t);
    await loadHtml(t, staticPage, renderDiagramPage(diagram));
    const textsOf = (page: Page) =>
      page.locator('#rows text, #lane-headers text').allTextContents();
    const expected = await textsOf(staticPage);
    assert.match(expected.join(), /apple/);
    assert.deepEqual(await textsOf(live.page), expected);
  });
});
