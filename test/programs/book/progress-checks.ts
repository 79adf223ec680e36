/** Tests of what the built site remembers between two sittings, for `site.long.ts`. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { sitePathOf } from '../../../src/learn/playground/site-paths.ts';
import { CHAPTERS } from '../../support/book.ts';
import { findAccessibilityViolations } from '../../support/playground-page.ts';
import type { Open, UrlOf } from './navigation-checks.ts';

const TUTORIAL = 'src/docs/tutorial';

export function testProgress(open: Open, fileUrl: UrlOf): void {
  test('the front page marks finished chapters, and continues where the reader was', async (t) => {
    const page = await open(t, fileUrl(`${TUTORIAL}/algorithm.html`));
    const finished = page.locator('#book-navigation a:has(.finished)');
    await page.locator('a[rel=next]').scrollIntoViewIfNeeded();
    await finished.waitFor();
    const place = fileUrl(`${TUTORIAL}/applying.html#step-down`);
    const lookUp = fileUrl(`${TUTORIAL}/algorithm.html#rules`);
    for (const url of [place, lookUp]) {
      await page.goto(url);
      await page.waitForSelector(`a.reached[href="${new URL(url).hash}"]`);
    }
    await page.goto(fileUrl('index.html'));
    assert.equal(await finished.getAttribute('href'), `${TUTORIAL}/algorithm.html`);
    assert.deepEqual(await findAccessibilityViolations(page), []);
    await page.getByRole('link', { name: 'Continue reading' }).click();
    await page.waitForURL(place);
  });

  test('the front page continues at the subsection that the reader has reached', async (t) => {
    const chapter = CHAPTERS.find((path) => {
      const html = path.startsWith(TUTORIAL) && readFileSync(new URL(fileUrl(sitePathOf(path))));
      return String(html).includes('<h3 id=') && !String(html).includes('<iframe');
    });
    const page = await open(t, fileUrl(sitePathOf(chapter ?? assert.fail('no subsection'))));
    const place: string = await page.evaluate(`new Promise((resolve) => {
      const heading = document.querySelector('article h3');
      addEventListener('scroll', () => resolve(location.href + '#' + heading.id));
      heading.scrollIntoView();
    })`);
    await page.goto(fileUrl('index.html'));
    assert.equal(await page.evaluate(`document.querySelector('.bookmark').href`), place);
  });

  test('the front page continues at a place that is no longer in its chapter', async (t) => {
    const page = await open(t, fileUrl('index.html'));
    for (const [stored, current] of [
      ['clients.html', 'store.html'],
      ['clients.html#a-read-is-never-stale', 'store.html'],
      ['questions.html#reading', 'questions.html#reading'],
    ]) {
      await page.evaluate(`localStorage['paxos-book-place'] = '${TUTORIAL}/${stored}'`);
      await page.reload();
      assert.equal(await page.getAttribute('.bookmark', 'href'), `${TUTORIAL}/${current}`);
    }
  });

  test('"Invent it" keeps its step, and gets its tick only once it is played', async (t) => {
    const chapter = fileUrl(`${TUTORIAL}/invent-it.html`);
    const page = await open(t, `${chapter}#sixth-attempt`); // a bookmark of 2.0
    await page.frameLocator('iframe').locator('#steps .main').click();
    await page.waitForURL(/#invent=tour\/(?!start)/);
    const { hash } = new URL(page.url());
    await page.locator('a[rel=next]').scrollIntoViewIfNeeded();
    await page.goto(fileUrl('index.html'));
    assert.equal(await page.getAttribute('.bookmark', 'href'), `${TUTORIAL}/invent-it.html`);
    assert.equal(await page.locator('.finished').count(), 0);
    await page.click('.bookmark');
    await page.waitForURL(chapter + hash);
    await page.keyboard.press('/');
    await page.fill('#book-query', '"Two customers want the last seat"');
    await page.click('#book-results a[href*=invent-it]');
    await page.waitForURL((url) => url.search !== '' && url.hash === hash);
    await page.evaluate(`location.hash = 'invent=tour/end'`);
    await page.waitForSelector('#book-navigation [aria-current] .finished');
  });

  test('without storage, the front page offers the first chapter', async (t) => {
    const page = await open(t, fileUrl(`${TUTORIAL}/algorithm.html`));
    await page.addInitScript(`Object.defineProperty(window, 'localStorage', {
      get() { throw new Error('denied'); } })`);
    await page.goto(fileUrl('index.html'));
    await page.getByRole('link', { name: 'Start reading: 1.' }).click();
    await page.waitForURL(/three-servers/);
  });
}

export function testSavedAnswers(open: Open, fileUrl: UrlOf): void {
  test('a reload keeps the reader’s own problem, and each exercise’s own answer', async (t) => {
    const page = await open(t, fileUrl(`${TUTORIAL}/test-yourself.html`));
    await page.locator('#disks-1').getByRole('button', { name: 'Impossible' }).click();
    await page.fill('.own-problem textarea', '2.A x\n2.A x\nnone');
    await page.reload();
    await page.waitForSelector('.own-problem .heading:has-text("Surely")');
    const answered = page.locator('.game:is([data-state=passed], [data-state=failed])');
    assert.equal(await answered.count(), 1);
    assert.equal(await page.getAttribute('#disks-1 .game', 'data-state'), 'passed');
  });

  test('a reloaded game replays its stored answers, as far as they still fit', async (t) => {
    const page = await open(t, fileUrl(`${TUTORIAL}/new-leader.html`));
    const game = page.locator('[data-game=three-servers] > .game');
    for (const name of ['A answers', 'pear', 'no-op', 'lime', 'at once']) {
      await game.getByRole('button', { name }).click();
    }
    await page.reload();
    assert.equal(await game.getAttribute('data-state'), 'passed');
    // Version 1.7 stored the answers like this, one on each line.
    const stored = `localStorage['paxos-book-game-three-servers']`;
    assert.match(await page.evaluate(stored), /^A answers.*\n.*pear.*\n.*no-op.*\n.*lime/);
    await page.evaluate(`${stored} = ${stored}.replace('lime', 'lemon')`);
    await page.reload();
    await game.getByRole('button', { name: 'lime' }).waitFor();
  });
}
