/** Tests the live log's frame and the enlarged diagrams in the built site, for `site.long.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Route } from 'playwright-core';
import { openPage } from '../../support/browser.ts';
import { findLayoutFaults, PHONES } from '../../support/clipped-text.ts';
import { key } from '../../support/playground-page.ts';
import type { Open, UrlOf } from './navigation-checks.ts';

const SIDEWAYS = { width: 667, height: 375 };
const PICTURE = '.embed img[src$="live-log-light.svg"]';

export function testFrames(open: Open, fileUrl: UrlOf): void {
  test('the live log is a picture until its page runs, and without a script', async (t) => {
    const page = await open(t, 'about:blank');
    const request = new Promise<Route>((resolve) => page.route(/playground\.html/, resolve));
    await page.goto(fileUrl('index.html'), { waitUntil: 'domcontentloaded' });
    const route = await request;
    assert.deepEqual(
      [await page.isVisible(PICTURE), await page.isVisible('iframe')],
      [true, false],
    );
    await route.continue();
    await page.waitForSelector(PICTURE, { state: 'hidden' });
    assert.ok(await page.frameLocator('iframe').locator('.sentence').isVisible());

    const plain = await openPage(t, { javaScriptEnabled: false });
    await plain.goto(fileUrl('index.html'));
    assert.ok(await plain.isVisible(PICTURE));
  });

  test('a link from the frame opens a page with a title and a way to the book', async (t) => {
    const page = await open(t, fileUrl('index.html'), PHONES[1]);
    const frame = page.frameLocator('iframe');
    await frame.locator(key('live-more')).click();
    await frame.getByRole('menuitem', { name: 'Share' }).click();
    const url = await frame.locator('dialog textarea').inputValue();
    assert.match(url, /playground\.html#live=v1/);
    // Release 3.0 shared the frame's own URL.
    await page.goto(url.replace('#', '?embedded#'));
    await page.waitForSelector('.sentence');
    assert.match(await page.title(), /live/);
    assert.deepEqual(await findLayoutFaults(page.locator('body'), { inView: 'h1' }), []);
    await page.getByRole('link', { name: 'Book' }).click();
    await page.waitForURL(fileUrl('index.html'));
  });

  test('on a phone, the run of chapter 13 waits until its grid is in view', async (t) => {
    const page = await openPage(t, { viewport: PHONES[1] });
    await page.goto(fileUrl('src/docs/tutorial/new-leader.html'));
    await page.waitForSelector('.embed.ready');
    const frame = page.frameLocator('iframe');
    const placesOfMessage = await frame
      .locator('.pill')
      .first()
      .evaluate(async (pill) => {
        const places = new Set<string>();
        for (let count = 0; count < 20; count += 1) {
          await new Promise(requestAnimationFrame);
          places.add(pill.style.transform);
        }
        return places.size;
      });
    assert.equal(placesOfMessage, 1);
    await page.locator('.embed').evaluate((element) => element.scrollIntoView());
    await frame.locator('.log-grid b:text("yuzu")').first().waitFor();
  });

  test('on a phone, upright or sideways, the servers, the grid and the controls are in view', async (t) => {
    const page = await open(t, 'about:blank');
    for (const viewport of [...PHONES, SIDEWAYS]) {
      await page.setViewportSize(viewport);
      for (const script of ['leader-dies', 'without-step-down']) {
        await page.goto('about:blank');
        await page.goto(fileUrl(`index.html#live=${script}`));
        await page.waitForSelector('.embed.ready');
        const where = `${script} at ${viewport.width} px`;
        const { y, height } = (await page.locator('iframe').boundingBox()) ?? assert.fail();
        assert.ok(y >= 0 && y + height <= viewport.height + 1, where);
        const hidden = await page
          .frameLocator('iframe')
          .locator('body')
          .evaluate((body) => {
            const parts = '#stage .server, tr:not(.unused) .cell, .sentence, .fates, #steps button';
            return [...body.querySelectorAll(parts)]
              .filter((part) => {
                const box = part.getBoundingClientRect();
                const room = part.closest('#page > *')?.getBoundingClientRect() ?? box;
                const excess = [
                  room.top - box.top,
                  box.bottom - Math.min(room.bottom, innerHeight),
                  box.right - innerWidth,
                ];
                return part.checkVisibility() && Math.max(...excess) > 1;
              })
              .map(({ textContent }) => textContent);
          });
        assert.deepEqual(hidden, [], where);
      }
    }
  });

  test('a click enlarges a diagram, and Escape returns to the text', async (t) => {
    const page = await open(t, fileUrl('src/docs/tutorial/three-servers.html'));
    for (const viewport of [SIDEWAYS, PHONES[0]]) {
      await page.setViewportSize(viewport);
      const image = page.locator('.diagram img:visible').first();
      await image.click();
      const [small, large] = [
        await image.boundingBox(),
        await page.locator('dialog img').boundingBox(),
      ];
      assert.ok(small && large && large.width > 1.4 * small.width);
      await page.keyboard.press('Escape');
      await page.waitForSelector('dialog img', { state: 'detached' });
    }
  });
}
