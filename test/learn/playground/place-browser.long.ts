/** Tests that the playground's URL holds what the reader has built. */
import assert from 'node:assert/strict';
import { after, before, suite, type TestContext, test } from 'node:test';
import type { Page } from 'playwright-core';
import { closeBrowser, openBrowser, skip } from '../../support/browser.ts';
import { key, openPlayground } from '../../support/playground-page.ts';

const open = async (t: TestContext, hash: string) =>
  (await openPlayground(t, { hash, reducedMotion: 'reduce' })).page;
const readHash = (page: Page) => page.evaluate<string>('location.hash');

/** Returns the visible text and stage. The expert view's list of branches is not kept. */
function readSituation(page: Page): Promise<string> {
  return page.evaluate(`[...document.querySelectorAll(
    '#lesson-text, #lesson-stage, #lesson-steps, #stage, #log, .goal, .narration, #notice',
  )].filter((part) => part.checkVisibility()).map((part) => part.textContent).join('\\n')`);
}

async function clickAll(page: Page, names: readonly string[]): Promise<void> {
  for (const name of names) await page.locator(key(name)).dispatchEvent('click');
}

/** Asserts that a fresh profile, a reload, and Back from another view all show the situation. */
async function assertKept(t: TestContext, page: Page): Promise<void> {
  const situation = await readSituation(page);
  const hash = await readHash(page);
  const assertShownIn = async (shown: Page, how: string) => {
    await shown.waitForSelector('.server:visible');
    assert.equal(await readSituation(shown), situation, how);
  };
  await assertShownIn(await open(t, hash), 'in a fresh profile');
  await page.reload();
  await assertShownIn(page, 'after a reload');
  await page.evaluate(`location.hash = 'invent'`);
  await page.waitForSelector('#invent .drawing');
  await page.evaluate('history.back()');
  await assertShownIn(page, 'after Back');
  assert.equal(await readHash(page), hash);
}

suite('The URL of the playground', { skip }, () => {
  before(openBrowser);
  after(closeBrowser);

  test('holds the moves of free play, and each is undone in one step', async (t) => {
    const page = await open(t, '#play');
    await clickAll(page, ['submit A', 'server B', 'server B']);
    await assertKept(t, page);
    await clickAll(page, ['lesson-back', 'lesson-back', 'lesson-back']);
    assert.equal(await readHash(page), '#play');
  });

  test('holds who has solved an exercise, and in how many moves', async (t) => {
    const page = await open(t, '#exercise=two-values');
    while (!(await page.isVisible('.verdict.right'))) await page.keyboard.press('ArrowRight');
    assert.match(await page.innerText('.verdict.right'), /This solution broke Paxos/);
    await assertKept(t, page);
  });

  test('holds the goal, the story and the position of the expert view', async (t) => {
    const page = await open(t, '#free');
    await page.selectOption(key('goals'), 'refused');
    assert.equal(await readHash(page), '#goal=refused');
    await clickAll(page, ['hint', 'submit A', 'deliver-all', 'back']);
    await assertKept(t, page);
    await page.selectOption(key('stories'), '02-duel');
    assert.match(await readHash(page), /^#at=02-duel:\d+$/);
    await clickAll(page, ['next-paragraph', 'submit C']);
    await assertKept(t, page);
  });

  test('leads Back from a new cluster to the run before it', async (t) => {
    const page = await open(t, '#free');
    await clickAll(page, ['submit A']);
    await page.waitForURL(/#run=/);
    const hash = await readHash(page);
    await page.selectOption(key('servers'), '5');
    await page.waitForURL((url) => url.hash !== hash);
    await page.evaluate('history.back()');
    await page.waitForURL((url) => url.hash === hash);
  });

  test('does not replace the saved place in the tour until the reader acts', async (t) => {
    const page = await open(t, '#invent=tour/promise');
    assert.equal(await page.evaluate(`localStorage.getItem('paxos-invent-tour')`), null);
    await clickAll(page, ['invent-press']);
    await page.waitForFunction(`localStorage.getItem('paxos-invent-tour') !== null`);
  });

  test('leads Back from the expert view to free play, and Forward again', async (t) => {
    const page = await open(t, '#play');
    await clickAll(page, ['submit A', 'press']);
    const freePlay = await readSituation(page);
    await clickAll(page, ['other-view']);
    await page.waitForSelector('#stage .chip');
    await clickAll(page, ['step']);
    const expertView = await readSituation(page);
    await page.evaluate('history.back()');
    await page.waitForSelector('#lesson-stage .server');
    assert.equal(await readSituation(page), freePlay);
    await page.evaluate('history.forward()');
    await page.waitForSelector('#stage .chip');
    assert.equal(await readSituation(page), expertView);
  });
});
