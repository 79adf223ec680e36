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

/** Opens the page from a file, like a saved copy. Any error or console output fails the test. */
export async function openPlayground(
  t: TestContext,
  { hash = '#free', prepare = () => {}, ...options }: PageOptions = {},
): Promise<{ readonly page: Page; readonly text: string }> {
  await buildPageOnce();
  const page = await openPage(t, options);
  const errors: string[] = [];
  page.on('pageerror', ({ message }) => errors.push(message));
  page.on('console', (message) => errors.push(message.text()));
  t.after(() => assert.deepEqual(errors, []));
  await prepare(page);
  await page.goto(`${pathToFileURL(PAGE_FILE)}${hash}`);
  await page.waitForSelector('.invariants, #lesson-text h2, #invent-verdict h3');
  // Expand all `<details>` elements, so that tests can reach their contents.
  await page.evaluate('for (const fold of document.querySelectorAll("details")) fold.open = true');
  return { page, text: readFileSync(PAGE_FILE, 'utf8') };
}

/** Returns the CSS selector of the control with this `data-key`. */
export function key(name: string): string {
  return `[data-key="${name}"]`;
}

export function count(page: Page, selector: string): Promise<number> {
  return page.locator(selector).count();
}

/** Gives each time slice of a replay the same number of commands, whatever the machine's speed. */
export async function fakeReplayClock(page: Page): Promise<void> {
  await page.evaluate('{ let nowMs = 0; performance.now = () => (nowMs += 0.1); } null');
}

/** Waits until no replay is running. An undo can start one, and so can a command after it. */
export function waitForReplay(page: Page): Promise<void> {
  return page.locator('#notice', { hasText: 'replaying:' }).waitFor({ state: 'detached' });
}

/**
 * Records an element's texts, which may disappear before a test can read them. Returns a function
 * that reads those shown since its last call, one on each line.
 */
export async function recordTexts(page: Page, selector: string): Promise<() => Promise<string>> {
  const recording = await page.evaluateHandle((selector) => {
    const texts: string[] = [];
    // Unlike a MutationObserver, a timer sees nothing while the page is frozen.
    setInterval(() => {
      const text = document.querySelector(selector)?.textContent;
      if (text) texts.push(text);
    });
    return texts;
  }, selector);
  return () => recording.evaluate((texts) => texts.splice(0).join('\n'));
}

/** Returns the current run as story text, from the page's copy dialog. */
export async function copyStoryFromPage(page: Page): Promise<string> {
  await page.click(key('copy'));
  const story = await page.inputValue('dialog textarea');
  await page.click(key('close'));
  return story;
}

/** Sets the dialog's text at once, like a paste. Typing a long text would be slow. */
export async function fillStoryDialog(page: Page, story: string): Promise<void> {
  const text = page.locator('dialog textarea');
  await text.evaluate((element, value) => {
    (element as unknown as { value: string }).value = value;
  }, story);
  await text.dispatchEvent('input');
}

/** Pastes a story, and plays it. */
export async function pasteAndPlayStory(page: Page, story: string): Promise<void> {
  await page.click(key('paste'));
  await fillStoryDialog(page, story);
  await page.click(key('play-it'));
}

/** Returns the accessibility violations that axe-core finds on the page. */
export async function findAccessibilityViolations(page: Page): Promise<readonly string[]> {
  await page.evaluate(axe.source);
  const script = `axe.run().then(({ violations }) => violations.flatMap(({ id, nodes }) =>
    nodes.map(({ html }) => id + ': ' + html.slice(0, 120))))`;
  return page.evaluate(script);
}
