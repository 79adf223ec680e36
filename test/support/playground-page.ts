/** Helpers that open and operate the playground page in browser tests. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { pathToFileURL } from 'node:url';
import axe from 'axe-core';
import type { Page } from 'playwright-core';
import { buildPlayground } from '../../src/programs/book/build-playground.ts';
import { openPage } from './browser.ts';
import { BUNDLES } from './processes.ts';

const PAGE_FILE = join(BUNDLES, 'playground.html');

/** Builds the page, unless a test of this run, in any process, has done so. */
async function buildPageOnce(): Promise<void> {
  if (existsSync(PAGE_FILE)) return;
  const draft = `${PAGE_FILE}.${process.pid}`;
  writeFileSync(draft, await buildPlayground());
  renameSync(draft, PAGE_FILE);
}

export interface PageOptions extends NonNullable<Parameters<typeof openPage>[1]> {
  readonly hash?: string;
  /** Prepares the page before it is loaded. If it returns a promise, that is awaited first. */
  readonly prepare?: (page: Page) => unknown;
}

/** Opens the page from a file, without animations. Any error or console output fails the test. */
export async function openPlayground(
  t: TestContext,
  { hash = '#free', prepare = () => {}, ...options }: PageOptions = {},
): Promise<{ readonly page: Page; readonly text: string }> {
  await buildPageOnce();
  const page = await openPage(t, { reducedMotion: 'reduce', ...options });
  const errors: string[] = [];
  page.on('pageerror', ({ message }) => errors.push(message));
  page.on('console', (message) => errors.push(message.text()));
  t.after(() => assert.deepEqual(errors, []));
  await prepare(page);
  await page.goto(`${pathToFileURL(PAGE_FILE)}${hash}`);
  await page.waitForSelector('#steps .main');
  return { page, text: readFileSync(PAGE_FILE, 'utf8') };
}

/** Returns the CSS selector of the control with this `data-key`. */
export function key(name: string): string {
  return `[data-key="${name}"]`;
}

export function count(page: Page, selector: string): Promise<number> {
  return page.locator(selector).count();
}

/** Opens another fragment in the same page, and waits until the page has drawn it. */
export function goTo(page: Page, fragment: string): Promise<void> {
  return page.evaluate(
    (fragment) =>
      new Promise<void>((resolve) => {
        const observer = new MutationObserver(() => {
          // Slow work draws its progress first.
          if (/^playing: /.test(document.querySelector('.notice')?.textContent ?? '')) return;
          observer.disconnect();
          resolve();
        });
        observer.observe(document.getElementById('text') as Node, { childList: true });
        location.hash = fragment;
      }),
    fragment,
  );
}

/** Returns the accessibility violations that axe-core finds on the page. */
export async function findAccessibilityViolations(page: Page): Promise<readonly string[]> {
  await page.evaluate(axe.source);
  const script = `axe.run().then(({ violations }) => violations.flatMap(({ id, nodes }) =>
    nodes.map(({ html }) => id + ': ' + html.slice(0, 120))))`;
  return page.evaluate(script);
}
