/** Tests the lessons in a browser: mouse, keyboard, touch, and accessibility (axe-core). */
import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import type { Page } from 'playwright-core';
import { LESSON_FOLLOW_UPS } from '../../../src/learn/playground/lesson-follow-ups.ts';
import { closeBrowser, openBrowser, skip } from '../../support/browser.ts';
import {
  copyStoryFromPage,
  findAccessibilityViolations,
  key,
  openPlayground,
} from '../../support/playground-page.ts';

const LESSON_COUNT = Object.keys(LESSON_FOLLOW_UPS).length;
const PHONE = { viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true };
const LAPTOP = { viewport: { width: 1280, height: 720 } };
/** The time limit for animating one message and showing the next. */
const MAX_ANIMATION_MS = 500;

async function readHeading(page: Page): Promise<string> {
  return page.innerText('#lesson-text h2');
}

/** Records the expression `expression` in `window.animations` for each animation from now on. */
async function recordAnimations(page: Page, expression: string): Promise<void> {
  await page.evaluate(`{
    const { animate } = Element.prototype;
    window.animations = [];
    Element.prototype.animate = function (frames, options) {
      window.animations.push(${expression});
      return animate.call(this, frames, options);
    };
  }`);
}

suite('The lessons in a browser', { skip }, () => {
  before(openBrowser);
  after(closeBrowser);

  test('open from their URL, and can each be stepped through up to their exercise', async (t) => {
    const { page } = await openPlayground(t, { hash: '#lessons', reducedMotion: 'reduce' });
    assert.equal(await readHeading(page), 'Three servers, one value');
    assert.match(await page.innerText(key('press')), /^Deliver the “prepare”/);
    const seen = new Set<string>();
    for (let press = 0; press < 150; press += 1) {
      seen.add(await page.evaluate('location.hash'));
      const isOver = (await page.innerText(key('press'))).startsWith('Try the exercise');
      if (isOver && !(await page.isVisible(key('skip-exercise')))) break;
      await page.click(key(isOver ? 'skip-exercise' : 'press'));
    }
    const lessons = new Set([...seen].map((url) => url.split(':')[0]));
    assert.equal(lessons.size, LESSON_COUNT);
    await page.click(key('press'));
    await page.waitForSelector(key('submit A'));
    assert.equal(
      await page.locator('.lesson-dots .done, .lesson-dots .here').count(),
      LESSON_COUNT,
    );
  });

  test('accept a quiz answer from the keyboard, and then show the solution', async (t) => {
    const { page } = await openPlayground(t, { hash: '#lesson=orphan:4', reducedMotion: 'reduce' });
    await page.keyboard.press('1');
    assert.equal(await page.getAttribute(key('answer 1'), 'aria-pressed'), 'true');
    await page.keyboard.press('ArrowRight');
    assert.match(await page.innerText('.verdict'), /^✗ Not quite\. .*“orphan”/s);
    await page.keyboard.press('ArrowLeft');
    await page.keyboard.press('2');
    await page.focus(key('press'));
    await page.keyboard.press('Enter');
    assert.match(await page.innerText('.verdict'), /^✓ You were right\./);
    assert.equal(await page.evaluate('document.activeElement.dataset.key'), 'press');
  });

  test('do not say "quorum" before the first lesson has explained it', async (t) => {
    const options = { hash: '#lesson=first-round:1', reducedMotion: 'reduce' } as const;
    const { page } = await openPlayground(t, options);
    assert.match(await page.innerText('#lesson-stage'), /promised 2\.A: A B$/m);
    await page.click(key('press'));
    assert.match(await page.innerText('#lesson-text'), /called a quorum/);
    await page.click(key('press'));
    assert.match(await page.innerText('#lesson-stage'), /accepted “hello”: A B, a quorum$/m);
  });

  test('fit a phone: cluster view above the text, with the button visible', async (t) => {
    const { page } = await openPlayground(t, { ...PHONE, hash: '#lesson=orphan:4' });
    const topOf = async (selector: string) => (await page.locator(selector).boundingBox())?.y ?? 0;
    const top = await topOf('#lesson-stage');
    assert.ok((await topOf('#lesson-text')) > top);
    const button = await page.locator(key('press')).boundingBox();
    assert.ok(button !== null && button.y + button.height <= PHONE.viewport.height);
    assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 390);
    await page.tap(key('answer 2'));
    await page.tap(key('press'));
    await page.waitForSelector('.verdict.right');
    assert.equal(await topOf('#lesson-stage'), top, 'the picture stays where it is');
  });

  test('show both choices of the first quiz question on a phone without scrolling', async (t) => {
    const { page } = await openPlayground(t, { ...PHONE, hash: '#lesson=first-round:1' });
    const answer = await page.locator(key('answer 2')).boundingBox();
    const footer = await page.locator('#lesson-steps').boundingBox();
    assert.ok(answer !== null && footer !== null && answer.y + answer.height <= footer.y);
  });

  test('animate a message in under half a second, and miss no key press', async (t) => {
    const { page } = await openPlayground(t, { hash: '#lessons', reducedMotion: 'no-preference' });
    await recordAnimations(page, 'options.duration');
    await page.click(key('press'));
    await page.waitForSelector('text=B makes a promise');
    const animations = (await page.evaluate('window.animations')) as number[];
    assert.equal(animations.length, 2);
    assert.ok(animations[0] !== undefined && animations[1] !== undefined);
    assert.ok(animations[0] + animations[1] < MAX_ANIMATION_MS, `${animations}`);
    for (let press = 0; press < 4; press += 1) await page.keyboard.press('ArrowRight');
    await page.waitForSelector('text=All three know it');
  });

  test('stay on their last page after a double press on the last step', async (t) => {
    const { page } = await openPlayground(t, { hash: '#lesson=a-master:5' });
    await page.evaluate(
      `for (const _ of [1, 2, 3]) document.querySelector('${key('press')}').click()`,
    );
    await page.waitForURL(({ hash }) => hash !== '#lesson=a-master:5');
    assert.equal(await readHeading(page), 'Half the messages');
  });

  test('let the reader navigate away during an animation', async (t) => {
    const hash = '#lesson=orphan:4';
    const navigations = {
      '#lesson=orphan:4': `document.querySelector('[data-key=lesson-back]').click()`,
      '#lesson=a-master:0': `location.hash = '#lesson=a-master'`,
      '#run=': `document.querySelector('[data-key=other-view]').click()`,
    };
    for (const [url, script] of Object.entries(navigations)) {
      const { page } = await openPlayground(t, { hash, reducedMotion: 'no-preference' });
      // Do both in one event-loop turn, then wait until the animation would have ended.
      await page.evaluate(`document.querySelector('[data-key=press]').click(); ${script}`);
      const waitScript = `new Promise((done) => setTimeout(done, ${MAX_ANIMATION_MS}))`;
      await page.evaluate(waitScript);
      assert.equal(new URL(page.url()).hash.replace(/(?<=#run=).*/, ''), url);
    }
  });

  test('show no animation if the reader prefers reduced motion', async (t) => {
    const { page } = await openPlayground(t, { hash: '#lessons', reducedMotion: 'reduce' });
    await page.click(key('press'));
    const running =
      'document.getAnimations().filter(({ playState }) => playState === "running").length';
    assert.equal(await page.evaluate(running), 0);
  });

  test('never overlap servers or messages, on a laptop or a phone', async (t) => {
    for (const options of [LAPTOP, PHONE]) {
      const { page } = await openPlayground(t, {
        ...options,
        hash: '#lessons',
        reducedMotion: 'reduce',
      });
      for (let press = 0; press < 60; press += 1) {
        const overlaps = await page.evaluate(`(() => {
          const things = '#lesson-stage :is(.server, .next-message, .violation-banner)';
          const boxes = [...document.querySelectorAll(things)].map((element) => {
            return { element, box: element.getBoundingClientRect() };
          });
          return boxes.flatMap(({ element, box }, index) => boxes.slice(index + 1)
            .filter(({ box: other }) => box.left < other.right && other.left < box.right &&
              box.top < other.bottom && other.top < box.bottom)
            .map((other) => element.textContent + ' / ' + other.element.textContent));
        })()`);
        assert.deepEqual(overlaps, [], await page.evaluate('location.hash'));
        if (await page.isVisible(key('skip-exercise'))) await page.click(key('skip-exercise'));
        else await page.keyboard.press('ArrowRight');
      }
    }
  });

  test('pass the accessibility checks in light and dark mode', async (t) => {
    for (const colorScheme of ['light', 'dark'] as const) {
      for (const hash of ['#lesson=orphan:4', '#lesson=a-forgotten-promise:6']) {
        const { page } = await openPlayground(t, { hash, colorScheme, reducedMotion: 'reduce' });
        assert.deepEqual(await findAccessibilityViolations(page), [], `${hash} ${colorScheme}`);
      }
    }
  });

  test('switch to free play and the expert view at the current step', async (t) => {
    const { page } = await openPlayground(t, { hash: '#lesson=orphan:4' });
    await page.click(key('other-view'));
    await page.waitForSelector('.chip.promise.next');
    await page.click(key('other-view'));
    await page.waitForSelector('#stage .chip.promise');
    assert.match(
      await copyStoryFromPage(page),
      /^# story format 2\n[\s\S]*crash A[\s\S]*deliver C->B prepare/,
    );
    await page.click(key('lessons'));
    await page.waitForSelector('body[data-mode=lessons]');
    assert.equal(await readHeading(page), 'A is dead. What becomes of its value?');
  });

  test('animate every message of a step, unless a second click skips the animation', async (t) => {
    const hash = '#lesson=first-round:4';
    const { page } = await openPlayground(t, { hash, reducedMotion: 'no-preference' });
    await recordAnimations(page, 'this.textContent');
    await page.click(key('press'));
    await page.waitForSelector('text=All three know it');
    const animations = (await page.evaluate('window.animations')) as string[];
    for (const kind of ['A → C  prepare', 'C → B  accepted']) {
      assert.ok(
        animations.some((text) => text.startsWith(kind)),
        `${kind}: ${animations}`,
      );
    }
    await page.evaluate('window.animations = []');
    await page.keyboard.press('ArrowLeft');
    await page.evaluate(`{
      const press = () => document.querySelector('[data-key=press]').click();
      press();
      press();
    }`);
    await page.waitForSelector('text=All three know it');
    assert.ok(Number(await page.evaluate('window.animations.length')) < 4);
  });

  test("resume where the reader left off, and support the browser's Back button", async (t) => {
    const { page } = await openPlayground(t, { hash: '#lesson=orphan:2', reducedMotion: 'reduce' });
    await page.keyboard.press('PageDown');
    await page.selectOption(key('lesson'), '6');
    assert.equal(await page.evaluate('location.hash'), '#lesson=the-next-value:0');
    await page.goBack();
    await page.waitForSelector('text=C knows nothing of this');
    await page.goto(String(await page.evaluate("location.href.split('#')[0]")));
    await page.reload();
    await page.waitForSelector('text=C knows nothing of this');
  });

  test('show a notice and the first lesson if the URL names an unknown one', async (t) => {
    for (const name of ['gone:7', 'orphan:x', '<b>']) {
      const { page } = await openPlayground(t, { hash: `#lesson=${name}` });
      assert.match(
        await page.innerText('#lesson-text .notice'),
        /^There is no lesson ".*", so the first/,
      );
      assert.equal(await readHeading(page), 'Three servers, one value');
      await page.click(key('press'));
      await page.waitForSelector('#lesson-text .notice', { state: 'detached' });
    }
  });
});

suite('The exercises in a browser', { skip }, () => {
  before(openBrowser);
  after(closeBrowser);

  test('can be solved by clicking in the cluster view, and survive a reload', async (t) => {
    const hash = '#exercise=broken-word';
    const { page } = await openPlayground(t, { hash, reducedMotion: 'reduce' });
    const deliver = async (name: string) => {
      await page.click(key(`message ${name} 1st`));
      await page.click(key('press'));
    };
    await page.click(key('submit A'));
    await deliver('A->C prepare');
    await deliver('C->A promise');
    await page.click(key('submit B'));
    await deliver('B->C prepare');
    assert.match(await page.innerText('.verdict'), /^C promises B to ignore all ids below 2\.B/);
    await page.reload();
    await page.waitForSelector(key('message C->B promise 1st'));
    await page.click(key('server C'));
    await page.click(key('server C'));
    await deliver('A->C accept');
    await deliver('C->B promise');
    await deliver('B->C accept');
    assert.match(await page.innerText('.verdict.right'), /You broke Paxos in 10 moves/);
    assert.deepEqual(await findAccessibilityViolations(page), []);

    await page.click(key('share-violation'));
    const url = await page.inputValue(key('address'));
    const fragment = url.slice(url.indexOf('#'));
    const { page: other } = await openPlayground(t, { hash: fragment, reducedMotion: 'reduce' });
    assert.equal(await readHeading(other), 'I broke Paxos in 10 moves');
    for (let press = 0; press < 10; press += 1) await other.keyboard.press('ArrowRight');
    assert.match(
      await other.innerText('.violation-banner'),
      /^✗ “Agreement” is violated: .*“apple”.*“pear”/,
    );
  });

  test('finish a delivery before they drop a message, and keep the focus', async (t) => {
    const { page } = await openPlayground(t, { hash: '#play', reducedMotion: 'no-preference' });
    assert.equal(await page.inputValue(key('lesson')), 'Free play');
    await page.click(key('submit A'));
    await page.focus(key('message A->B prepare 1st'));
    await page.evaluate(`for (const key of ['ArrowRight', 'x']) {
      document.dispatchEvent(new KeyboardEvent('keydown', { key }));
    }`);
    assert.equal(await page.locator(key('message B->A promise 1st')).count(), 1);
    assert.equal(await page.locator(key('message A->C prepare 1st')).count(), 0);
    assert.equal(await page.evaluate('document.activeElement.dataset.key'), 'press');
  });

  test('let the user select every message on a phone', async (t) => {
    const hash = '#exercise=broken-word';
    const { page } = await openPlayground(t, { ...PHONE, hash, reducedMotion: 'reduce' });
    for (const name of ['submit A', 'press', 'press', 'submit B']) await page.tap(key(name));
    assert.equal(await page.locator('.in-flight .chip').count(), 7);
    await page.tap(key('list B->C prepare 1st'));
    assert.match(await page.innerText('.next-message'), /^B → C +prepare/);
    assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 390);
    assert.deepEqual(await findAccessibilityViolations(page), []);
  });

  test('offer a URL to share on a phone, and warn if it works only locally', async (t) => {
    const { page } = await openPlayground(t, { ...PHONE, hash: '#exercise=refused' });
    await page.tap(key('share-lesson'));
    assert.match(await page.inputValue(key('address')), /^file:.*#exercise=refused$/);
    assert.match(await page.innerText('dialog'), /This URL works only on this machine/);
    assert.deepEqual(await findAccessibilityViolations(page), []);
    await page.keyboard.press('ArrowRight');
    await page.tap(key('close-share'));
    assert.ok(await page.isDisabled(key('lesson-back')), 'the key must not reach the page');
  });

  test('play the solution on request, and then open the next lesson', async (t) => {
    const hash = '#exercise=first-value';
    const { page } = await openPlayground(t, { hash, reducedMotion: 'reduce' });
    // One value, two hints, the request for the solution, and its eight moves.
    for (let press = 0; press < 12; press += 1) await page.keyboard.press('PageDown');
    assert.match(await page.innerText(key('press')), /^Next lesson/);
    await page.keyboard.press('PageDown');
    await page.waitForSelector('text=C has crashed. Does it matter?');
  });

  test('restore the current run after a page reload in the expert view', async (t) => {
    const { page } = await openPlayground(t, { hash: '#goal=refused' });
    await page.click(key('submit A'));
    const story = await copyStoryFromPage(page);
    await page.reload();
    await page.waitForSelector('#stage .chip.prepare');
    assert.equal(await copyStoryFromPage(page), story);
    assert.equal(await page.inputValue(key('goals')), 'refused');
  });

  test('label the submit buttons on a phone, and do not move the main button', async (t) => {
    const { page } = await openPlayground(t, { ...PHONE, hash: '#exercise=orphan' });
    assert.ok(await page.isVisible('text="Give “apple” to"'));
    const before = await page.locator(key('press')).boundingBox();
    await page.tap(key('submit A'));
    await page.waitForSelector(key('drop'));
    assert.ok(await page.isVisible('text="Give “pear” to"'));
    assert.deepEqual(await page.locator(key('press')).boundingBox(), before);
  });

  test('work with the keyboard, and report when the goal is unreachable', async (t) => {
    const { page } = await openPlayground(t, { hash: '#exercise=without-one' });
    await page.focus(key('submit A'));
    await page.keyboard.press('Enter');
    await page.focus(key('message A->E prepare 1st'));
    await page.keyboard.press('Enter');
    await page.keyboard.press('ArrowRight');
    await page.waitForSelector('text=/^✗ E has received a message/');
    await page.keyboard.press('ArrowLeft');
    await page.waitForSelector('.verdict.wrong', { state: 'detached' });
    await page.focus(key('connection AB'));
    await page.keyboard.press('Enter');
    assert.equal(await page.locator('.connection.cut').count(), 1);
  });
});
