/** Tests the built site for readers without a mouse or default settings, for `site.long.ts`. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import type { Page } from 'playwright-core';
import { assertMarkIsVisible, openFontSettings, openPage } from '../../support/browser.ts';
import { sample, weeklyTest } from '../../support/seeds.ts';
import type { Open, UrlOf } from './navigation-checks.ts';
import { CORE_LINES, GUARD, RECEIVE_ACCEPT, SAMPLE_PAGE } from './project-copy.ts';

const TUTORIAL = 'src/docs/tutorial';
const MIN_LABEL_PX = 9;
const LARGE_FONT_PX = 24;
/** The width of the text on a phone of 320 px, with the default font. */
const MIN_TEXT_EM = 18;

/** Returns the start of each element that matches `selector`, and meets a `condition` on `e`. */
function findElements(page: Page, selector: string, condition: string): Promise<string[]> {
  return page.evaluate(`[...document.querySelectorAll(${JSON.stringify(selector)})]
    .filter((e) => ${condition}).map(({ outerHTML }) => outerHTML.slice(0, 100))`);
}

/**
 * Returns the size of the smallest label of each visible diagram, as it is drawn. The picture that
 * stands in for a frame while it loads is no diagram to read.
 */
async function measureLabels(page: Page): Promise<{ src: string; px: number }[]> {
  const images: { src: string; clientWidth: number }[] = await page.evaluate(`
    [...document.querySelectorAll('article img[src$=".svg"]:not(.fallback *)')]
      .filter((image) => image.checkVisibility())
      .map(({ src, clientWidth }) => ({ src, clientWidth }))`);
  return images.map(({ src, clientWidth }) => {
    const svg = readFileSync(new URL(src), 'utf8');
    const sizes = [...svg.matchAll(/font-size\W+([\d.]+)/g)].map(([, size]) => Number(size));
    const scale = clientWidth / Number(/viewBox="0 0 (\S+)/.exec(svg)?.[1]);
    return { src, px: scale * Math.min(...sizes) };
  });
}

/** Finds the figures and listings that some readers cannot read, and names them by their fault. */
async function findUnreadable(page: Page): Promise<string[]> {
  const labels = await measureLabels(page);
  const found = labels.filter(({ px }) => !(px >= MIN_LABEL_PX)).map(({ src }) => `tiny: ${src}`);
  for (const [fault, selector, condition] of [
    ['cut off', '.scrolls:has(img[src*="pictures/"])', 'e.scrollWidth > e.clientWidth'],
    ['unread', '.quotation:not(details *) > pre', '!e.checkVisibility()'],
    ['unnamed', '.quotation[data-file$=".ts"]', '!e.querySelector("figcaption b")'],
    [
      'translated',
      'pre, code, .row, .line, .stage, .log-grid, [data-show], .files dt',
      'e.translate',
    ],
  ] as const) {
    const elements = await findElements(page, selector, condition);
    found.push(...elements.map((html) => `${fault}: ${html}`));
  }
  return found;
}

async function assertRoomForLargeFont(page: Page, width: number): Promise<void> {
  const where = `${page.url()} at ${width} px`;
  const [pageWidth, textWidth]: [number, number] = await page.evaluate(
    `[document.documentElement.scrollWidth, document.querySelector('article').clientWidth]`,
  );
  const cutOff = await findElements(
    page,
    '.listing .action',
    'e.getBoundingClientRect().right > e.closest(".listing").getBoundingClientRect().right',
  );
  assert.deepEqual([pageWidth, cutOff], [width, []], where);
  assert.ok(textWidth >= LARGE_FONT_PX * MIN_TEXT_EM, `${where}: ${textWidth} px of text`);
}

export function testAllPages(open: Open, fileUrl: UrlOf): void {
  weeklyTest('the pages can be read beside the pane, and with a large font', async (t) => {
    const page = await open(t, fileUrl('index.html'));
    const setFontSize = await openFontSettings(page);
    const urls: string[] = await page.evaluate(
      `[...document.querySelectorAll('#book-navigation a:not(ul ul a)')].map(({ href }) => href)`,
    );
    assert.ok(urls.length > 10);
    for (const url of sample(urls, 3)) {
      await setFontSize(16);
      await page.goto(url);
      await page.evaluate(`document.documentElement.classList.add('pane-open')`);
      assert.deepEqual(await findUnreadable(page), [], url);
      await setFontSize(LARGE_FONT_PX);
      for (const width of [1_700, 480, 1_440]) {
        await page.setViewportSize({ width, height: 900 });
        await assertRoomForLargeFont(page, width);
      }
    }
  });
}

export function testKeyboard(open: Open, fileUrl: UrlOf): void {
  for (const width of [1_440, 390]) {
    test(`Enter leads into the pane, and Escape or Tab back, at ${width} px`, async (t) => {
      const page = await open(t, fileUrl(`${SAMPLE_PAGE}#story`), { width, height: 900 });
      for (const [control, line, key] of [
        ['#story .frames > button:first-of-type', GUARD, 'Escape'],
        ['#accept a', RECEIVE_ACCEPT, 'Tab'],
      ] as const) {
        await page.press(control, 'Enter');
        assert.equal(await page.textContent('#book-code .row:focus'), CORE_LINES[line]);
        await page.keyboard.press(key);
        await page.waitForSelector(`${control}:focus`);
        assert.equal(await page.isVisible('#book-pane'), width === 1_440);
      }
    });
  }

  test('a screen reader gets the quoted code, each step, and the verdict of a break', async (t) => {
    const page = await open(t, fileUrl(`${SAMPLE_PAGE}#story`));
    assert.match(await page.locator('#accept').ariaSnapshot(), /code: .*receiveAccept\(/);
    await page.waitForSelector('#story .selected');
    await page.press('#story .controls .primary', 'Enter');
    assert.match(await page.innerText('#story [role=status]'), /^B →A nack 2\.A #1 \S/);
    assert.match(await page.innerText('#story [aria-current]:visible'), /B →A/);
    // These steps leave the excerpt, and so hide the line that has the focus.
    await page.focus('#story button.line');
    for (const _ of [1, 2, 3]) await page.keyboard.press('ArrowLeft');
    assert.equal(await page.locator('#story :focus').isVisible(), true);

    await page.press('#exercise .switch', 'Enter');
    await page.waitForSelector('#exercise [role=status]:has-text("✗")');
    assert.match(await page.locator('#exercise').ariaSnapshot(), /deletion: .*if \(/);
  });

  test('Tab to an answer of the game scrolls its grid into view, too', async (t) => {
    const page = await open(t, fileUrl(`${TUTORIAL}/new-leader.html`), { width: 900, height: 700 });
    await page.waitForSelector('.game');
    await page.locator('#book-header > .skip').press('Enter');
    while (!(await page.isVisible('.game :focus'))) await page.keyboard.press('Tab');
    const grid = await page.locator('.game .log-grid').first().boundingBox();
    assert.ok(grid !== null && grid.y > 0, `the grid starts at ${grid?.y} px`);
  });

  test('the list of chapters closes when the focus leaves it', async (t) => {
    const page = await open(t, fileUrl(SAMPLE_PAGE), { width: 390, height: 844 });
    await page.press('#book-menu', 'Enter');
    await page.locator('#book-navigation summary').last().press('Tab');
    assert.equal(await page.isVisible('#book-navigation'), false);
  });

  test('the keys of an input method do not operate the search', async (t) => {
    const page = await open(t, fileUrl('index.html'));
    await page.keyboard.press('/');
    await page.keyboard.type('xyloph');
    await page.waitForSelector('#book-results a');
    const handledKeys = await page.evaluate(`['Enter', 'ArrowDown', 'Escape']
      .flatMap((key) => [{ key, isComposing: true }, { key, keyCode: 229 }])
      .filter((init) => !document.getElementById('book-query').dispatchEvent(
        new KeyboardEvent('keydown', { ...init, bubbles: true, cancelable: true })))`);
    assert.deepEqual(handledKeys, []);
  });
}

export function testSettings(open: Open, fileUrl: UrlOf): void {
  test('with forced colours, whatever is selected is still marked', async (t) => {
    const page = await open(t, fileUrl(`${SAMPLE_PAGE}#story`));
    await page.getByRole('button', { name: 'Dark theme' }).click();
    await page.emulateMedia({ forcedColors: 'active', colorScheme: 'light' });
    await page.waitForSelector('html[data-theme=light]');
    await page.click('#story .controls .primary');
    await assertMarkIsVisible(page, '#book-code .row', '.marked');
    await assertMarkIsVisible(page, '#story pre .line', '.selected');
    await assertMarkIsVisible(page, '#story .frames > button', '[aria-pressed=true]');
    await assertMarkIsVisible(page, '#story .server', '.current');
    await assertMarkIsVisible(page, '#story', '.active');
    await assertMarkIsVisible(page, '#book-navigation a', '[aria-current=page]');

    await page.goto(fileUrl(`${TUTORIAL}/new-leader.html`));
    await page.locator('.game .answer').first().click();
    await assertMarkIsVisible(page, '.game th', '.current');
    await assertMarkIsVisible(page, '.game .cell', '[data-kind=chosen]');
  });

  test('without JavaScript, text and diagrams replace the games and stages', async (t) => {
    const page = await openPage(t, { javaScriptEnabled: false });
    for (const [path, replacement] of [
      [`${TUTORIAL}/invent-it.html`, '.fallback .listing'],
      [`${TUTORIAL}/new-leader.html`, '.in-text'],
      [`${TUTORIAL}/acceptor.html`, '.diagram img'],
      ['source.html', 'noscript p'],
      ['playground.html', 'noscript p'],
    ] as const) {
      await page.goto(fileUrl(path));
      assert.equal(await page.locator(replacement).first().isVisible(), true, path);
      assert.equal(await page.locator(':is(iframe, header button):visible').count(), 0, path);
    }
  });

  test('a page that Back restores takes the theme that was chosen since', async (t) => {
    for (const path of ['playground.html#lessons', SAMPLE_PAGE]) {
      const page = await open(t, fileUrl(path));
      await page.waitForSelector('html[data-theme=light]');
      // Playwright turns off the cache from which the browser restores pages.
      await page.evaluate(`localStorage.setItem('paxos-book-theme', 'dark');
        dispatchEvent(new PageTransitionEvent('pageshow', { persisted: true }))`);
      assert.equal(await page.getAttribute('html', 'data-theme'), 'dark', path);
    }
  });
}

/** Replays in Chromium the events that Firefox and Safari send differently. */
export function testOtherBrowsers(open: Open, fileUrl: UrlOf): void {
  test("Firefox's Enter on a link leads into the pane, but a mouse click does not", async (t) => {
    const page = await open(t, fileUrl(`${SAMPLE_PAGE}#accept`));
    await page.click('#accept a');
    await page.waitForSelector(`#book-code .row[data-number="${RECEIVE_ACCEPT + 1}"]`);
    assert.equal(await page.isVisible('#accept a:focus'), true);
    await page.evaluate(`document.activeElement.dispatchEvent(
      new PointerEvent('click', { bubbles: true, cancelable: true, detail: 1, pointerType: '' }))`);
    assert.equal(await page.textContent('#book-code .row:focus'), CORE_LINES[RECEIVE_ACCEPT]);
  });

  test("the arrow keys step through a run after Safari's click on a button", async (t) => {
    const page = await open(t, fileUrl(`${SAMPLE_PAGE}#story`));
    // Safari gives the focus to the closest element that has a `tabindex`, if there is one.
    await page.evaluate(`addEventListener('mousedown', (event) => {
      event.preventDefault();
      document.activeElement.blur();
      event.target.closest('[tabindex]')?.focus();
    })`);
    const selectedLine = page.locator('#story [aria-current]:visible');
    for (const button of ['.frames > button', '.controls .primary']) {
      await page.click(`#story ${button}`);
      const line = await selectedLine.innerText();
      await page.keyboard.press('ArrowLeft');
      assert.notEqual(await selectedLine.innerText(), line, button);
    }
  });
}
