/** Walks the lessons, their exercises and the first chapters on a phone, for `site.long.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Page } from 'playwright-core';
import { GOALS } from '../../../src/learn/playground/goals.ts';
import { LESSON_FOLLOW_UPS } from '../../../src/learn/playground/lesson-follow-ups.ts';
import { openPage } from '../../support/browser.ts';
import { findLayoutFaults, PHONES, PROMPTS } from '../../support/clipped-text.ts';
import { count, goTo, key } from '../../support/playground-page.ts';
import { sample } from '../../support/seeds.ts';
import { TOUCH } from '../../support/touch.ts';
import type { UrlOf } from './navigation-checks.ts';

const TUTORIAL = 'src/docs/tutorial';
const TAPPED_EXERCISES = 4;

/** Taps the middle of an element where it is. Unlike `page.tap`, this does not scroll to it. */
async function tap(page: Page, selector: string): Promise<void> {
  const { x, y, width, height } = (await page.locator(selector).boundingBox()) ?? assert.fail();
  await page.touchscreen.tap(x + width / 2, y + height / 2);
}

/** Plays a goal's solution by touch. Calls `check` after each move. */
async function solveByTouch(page: Page, name: string, check: () => Promise<void>): Promise<void> {
  for (const command of GOALS.find((goal) => goal.name === name)?.solution ?? assert.fail()) {
    const [verb, target = '', type] = command.split(' ');
    if (verb === 'submit') await tap(page, key(`submit ${target}`));
    else if (verb === 'crash') await tap(page, key(`server ${target}`));
    else {
      const label = `${target.replace('->', ' → ')} ${type} `;
      // A triangle lies on its connection, which a tap must not cut.
      const shown = `:is(.message-marker, .chip)[title^="${label}"]`;
      if ((await page.locator(shown).count()) > 0) await tap(page, `${shown} >> nth=0`);
      else {
        await tap(page, '.tray .more');
        // Not over the big button, or the next tap would be the second of a double tap.
        await page.tap(`.menu button:has-text("${label}")`, { position: { x: 10, y: 10 } });
      }
      assert.equal(await count(page, `.chip.next[title^="${label}"]`), 1, `${name}: ${command}`);
      await tap(page, key(verb === 'drop' ? 'drop' : 'press'));
    }
    await check();
  }
  await page.waitForSelector('.verdict.right');
}

export function testPhones(fileUrl: UrlOf): void {
  for (const viewport of sample(PHONES, 2)) {
    const size = `${viewport.width}×${viewport.height}`;
    test(`at ${size}, no text is clipped, and each task and question is in view`, async (t) => {
      const page = await openPage(t, { viewport, ...TOUCH, reducedMotion: 'reduce' });
      const faults: string[] = [];
      const check = async (...[root, walk]: Parameters<typeof findLayoutFaults>) => {
        const where = page.url().replace(/^.*\//, '').slice(0, 50);
        faults.push(...(await findLayoutFaults(root, walk)).map((fault) => `${where} ${fault}`));
      };

      await page.goto(fileUrl('playground.html#play'));
      await page.waitForSelector('.server');
      const body = page.locator('body');
      for (const [index, [slug, { goal }]] of Object.entries(LESSON_FOLLOW_UPS).entries()) {
        await goTo(page, `lesson=${slug}`);
        await check(body, { next: key('press'), until: '^Try', inView: `${PROMPTS}, .server` });
        await goTo(page, `exercise=${goal}`);
        await check(body, { inView: PROMPTS });
        if (index >= TAPPED_EXERCISES) continue;
        const news = '.verdict.right, #text:not(:has(.right, .your-move)) .last-move, .your-move';
        await solveByTouch(page, goal, () =>
          check(body, { inView: `${news}, #text:not(:has(.right)) .task, .server, .tray > *` }),
        );
      }

      await page.goto(fileUrl(`${TUTORIAL}/invent-it.html#invent=tour/start`));
      const tour = page.frameLocator('iframe');
      await tour.locator('#steps .main').waitFor();
      const frame = await page.locator('iframe').boundingBox();
      assert.ok(frame !== null && frame.y + frame.height <= viewport.height + 1);
      // Try each answer that has not failed yet, before the big button shows the right one.
      const next = ':is(.options button:not(.failed), #steps .main)';
      const walk = { next, until: '^Next chapter', maxPresses: 200, inView: PROMPTS };
      await check(tour.locator('body'), walk);
      assert.match(await tour.locator('#steps .main').innerText(), /^Next chapter/);

      await page.goto(fileUrl(`${TUTORIAL}/acceptor.html`));
      for (const box of await page.locator('figure.break-it').all()) {
        await box.scrollIntoViewIfNeeded();
        await box.locator('.server >> nth=0').waitFor();
        await check(box, { next: '.primary:not(.switch)', maxPresses: 8 });
        await box.getByRole('button', { name: 'Break it' }).press('Enter');
        await box.getByRole('button', { name: 'Undo' }).waitFor();
        await check(box, { next: '.primary:not(.switch)' });
      }
      assert.deepEqual(faults, []);
    });
  }
}
