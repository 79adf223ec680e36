/** Tests of the built site's redirects, sidebar, search and print layout, for `site.long.ts`. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { Page } from 'playwright-core';
import { textOf } from '../../../src/programs/book/render/html.ts';
import type { Redirects } from '../../../src/programs/book/site-data.ts';
import { findAccessibilityViolations } from '../../support/playground-page.ts';
import { PROJECT } from '../../support/project.ts';
import { releasesWith } from '../../support/release-names.ts';

export type Open = (t: TestContext, url: string, viewport?: Viewport) => Promise<Page>;
type Viewport = { width: number; height: number };
/** Returns the URL of a path in the site. */
export type UrlOf = (path: string) => string;

const TUTORIAL = 'src/docs/tutorial';
/** Every page of the sites that these releases build, and every anchor in their text. */
const RELEASED_URLS = releasesWith('book-urls.txt').flatMap((release) =>
  readFileSync(join(PROJECT, 'test/earlier', release, 'book-urls.txt'), 'utf8')
    .trim()
    .split('\n'),
);

const DELETED_SOURCES = ['source.html#test/examples/numbers.ts'];

/** Follows the redirects of a built page, as its script does. */
function resolveRedirects(url: URL): URL {
  const [, json] = / data-redirects="([^"]*)"/.exec(readFileSync(url, 'utf8')) ?? [];
  if (json === undefined) return url;
  const { page, anchors } = JSON.parse(textOf(json)) as Redirects;
  return new URL(new Map(anchors).get(url.hash.slice(1)) ?? (page ?? '') + url.hash, url);
}

export function testRedirects(open: Open, fileUrl: UrlOf): void {
  test('every page and anchor of the released book leads to its place', async (t) => {
    const isAlive = (path: string) => {
      if (!existsSync(new URL(fileUrl(path)))) return false;
      const url = resolveRedirects(new URL(fileUrl(path)));
      const html = existsSync(url) ? readFileSync(url, 'utf8') : '';
      return html.includes(url.hash === '' ? '<body' : ` id="${url.hash.slice(1)}"`);
    };
    const moved = RELEASED_URLS.filter((path) => !isAlive(path));
    assert.deepEqual(
      moved.filter((path) => !path.startsWith('source.html#')),
      [],
    );
    // The page's script finds a moved file or folder by its name, and a deleted file's folder.
    const page = await open(t, 'about:blank');
    for (const path of moved) {
      await page.goto('about:blank'); // a new fragment alone would not load the page again
      await page.goto(fileUrl(path));
      const target: string = await page.evaluate(`document.querySelector(':target')?.id ?? ''`);
      const expected = DELETED_SOURCES.includes(path) ? dirname(path) : path;
      assert.equal(basename(target), basename(expected), `${path} leads to "${target}"`);
    }
  });

  test('old URLs redirect, and a link to a collapsed answer opens it', async (t) => {
    const page = await open(t, fileUrl('source.html#src/earlier-folder/sync-strategy.ts:3'));
    await page.waitForSelector('#book-file:text-is("src/sync-strategy.ts")');
    await assertRedirects(page, fileUrl);
  });
}

export async function assertRedirects(page: Page, urlOf: UrlOf): Promise<void> {
  const redirects = [
    ['index.html#stays', `${TUTORIAL}/algorithm.html#stays`],
    ['src/beyond/store/README.html', `${TUTORIAL}/store.html`],
    ['src/learn/simulation/README.html?from=mail#explorer', `${TUTORIAL}/break-it.html#explorer`],
    ['src/README.html', 'src/README.html'],
    ['src/README.html#q%2Damnesia', `${TUTORIAL}/chain.html#q-amnesia`],
  ] as const;
  for (const [from, to] of redirects) {
    await page.goto(urlOf(from), { waitUntil: 'commit' });
    await page.waitForURL(urlOf(to));
  }
  await page.waitForSelector('details#q-amnesia[open]');
}

export function testNavigation(open: Open, fileUrl: UrlOf): void {
  test('the current chapter is visible beside the code pane, and on a phone', async (t) => {
    const page = await open(t, fileUrl(`${TUTORIAL}/epaxos.html`));
    await page.waitForSelector('#book-pane');
    const link = await page.waitForSelector('#book-navigation [aria-current]');
    assert.match(await link.innerText(), /^\d+\.\s+EPaxos$/);
    const box = await link.boundingBox();
    assert.ok(box !== null && box.y > 0 && box.y < 850, 'the sidebar has scrolled to the chapter');
    await page.setViewportSize({ width: 390, height: 844 });
    await page.getByRole('button', { name: /^Chapters: Part III.* \d+\. EPaxos$/ }).click();
    assert.deepEqual(await findAccessibilityViolations(page), []);
  });

  test('the search ranks part I first for a basic term, however it is typed', async (t) => {
    const page = await open(t, fileUrl('index.html'));
    await page.keyboard.press('/');
    const queries = ['What is a quorum?', '"proposal ids"', 'receivePrepare()', 'leases', 'master'];
    for (const query of [...queries, 'catch up', 'acceptor’s', 'instance']) {
      await page.fill('#book-query', query);
      await page.waitForSelector('#book-search-status:has-text(" result")');
      assert.match(await page.innerText('#book-results small'), /^Part I ·/, query);
    }
  });

  test('on paper, the text is light, has its answers, and is not covered or cut', async (t) => {
    const page = await open(t, fileUrl(`${TUTORIAL}/chain.html`));
    await page.getByRole('button', { name: 'Dark theme' }).click();
    const readState = () =>
      page.evaluate(`[
      document.documentElement.dataset.theme, document.getElementById('q-amnesia').open]`);
    await page.evaluate(`dispatchEvent(new Event('beforeprint'))`);
    await page.emulateMedia({ media: 'print' });
    await page.setViewportSize({ width: 680, height: 994 }); // A4 without its margins
    assert.deepEqual(await readState(), ['light', true]);
    const faulty = await page.evaluate(`[...document.querySelectorAll('body *')]
      .filter((element) => element.checkVisibility())
      .filter((element) => getComputedStyle(element).position === 'fixed' ||
        element.getBoundingClientRect().right > innerWidth ||
        (element.matches('pre, .scrolls') && element.scrollWidth > element.clientWidth))
      .map(({ outerHTML }) => outerHTML.slice(0, 80))`);
    assert.deepEqual(faulty, []);
    await page.evaluate(`dispatchEvent(new Event('afterprint'))`);
    assert.deepEqual(await readState(), ['dark', false]);
  });
}
