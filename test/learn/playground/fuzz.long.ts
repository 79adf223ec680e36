/** Fuzzes the playground with random clicks: nothing may fail, and the story must replay. */
import assert from 'node:assert/strict';
import { after, before, suite, type TestContext, test } from 'node:test';
import type { Page } from 'playwright-core';
import { executeStory } from '../../../src/simulator/stories/story.ts';
import { Random } from '../../../src/simulator/world/random.ts';
import { closeBrowser, openBrowser, skip } from '../../support/browser.ts';
import {
  copyStoryFromPage,
  count,
  key,
  openPlayground,
  pasteAndPlayStory,
  waitForReplay,
} from '../../support/playground-page.ts';
import { sample } from '../../support/seeds.ts';

const CLICKS = 150;
/** Controls that are not clicked, because they restart the run, cover the page or autoplay. */
const EXCLUDED_CONTROLS =
  /^(?:copy|paste|share|keys|play|speed|servers|leases|rules|stories|goals|text|lessons)$/;

async function clickRandomControl(page: Page, random: Random): Promise<void> {
  const script = `[...document.querySelectorAll('[data-key]')]
    .filter((element) => element.matches('button:not(:disabled), .connection'))
    .map((element) => element.dataset.key)`;
  const names = ((await page.evaluate(script)) as string[]).filter(
    (control) => !EXCLUDED_CONTROLS.test(control),
  );
  const name = random.pick(names);
  await page.locator(key(name)).first().dispatchEvent('click');
  await waitForReplay(page);
  assert.equal(await count(page, 'dialog'), 0);
}

function readLogLines(page: Page): Promise<string[]> {
  return page.locator('#log .line').allInnerTexts();
}

async function fuzzAndReplay(t: TestContext, servers: string, kind: string, seed: number) {
  const random = new Random(seed, 'clicks');
  const { page } = await openPlayground(t);
  await page.selectOption(key('servers'), servers);
  await page.selectOption(key('leases'), kind);
  for (let click = 0; click < CLICKS; click += 1) await clickRandomControl(page, random);
  assert.equal(await count(page, '.violation'), 0);

  const story = await copyStoryFromPage(page);
  const replay = executeStory(story);
  assert.equal(replay.text, story);
  assert.deepEqual(replay.violations, []);
  await page.click(key('lines all servers'));
  const lines = await readLogLines(page);
  await pasteAndPlayStory(page, story);
  await page.waitForSelector('dialog', { state: 'detached' });
  assert.deepEqual(await readLogLines(page), lines);
}

suite('Random clicks in the playground cause no error, and can be replayed', { skip }, () => {
  before(openBrowser);
  after(closeBrowser);

  for (const [servers, kind] of [
    ['3', 'plain'],
    ['3', 'leases'],
    ['5', 'leases'],
    ['9', 'plain'],
  ] as const) {
    for (const seed of sample([1, 2], 2)) {
      test(`with ${servers} servers in mode "${kind}" (seed ${seed})`, (t) =>
        fuzzAndReplay(t, servers, kind, seed));
    }
  }
});
