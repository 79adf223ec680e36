/** Tests of the stories and "Break it" boxes in the built site, for `site.long.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Locator } from 'playwright-core';
import { sitePathOf } from '../../../src/learn/playground/site-paths.ts';
import { LINE_COLUMNS } from '../../../src/trace/line.ts';
import { BREAK_IT_LISTINGS } from '../../support/book.ts';
import { openFontSettings } from '../../support/browser.ts';
import { PHONES } from '../../support/clipped-text.ts';
import { sample } from '../../support/seeds.ts';
import type { Open, UrlOf } from './navigation-checks.ts';
import { SAMPLE_PAGE } from './project-copy.ts';

const TUTORIAL = 'src/docs/tutorial';
const LAPTOP = { width: 1_366, height: 650 };
const PHONE = { width: 390, height: 750 };
/** Matches an invariant's number, a link id or digest, an interval, a timestamp, or a cut word. */
const TERMINAL_TALK = /violates \d|\b[0-9a-f]{8}\b|\[\d+\.\.|\d\d:\d\d\.\d|…(?:"|$)/;

interface View {
  readonly lines: string[];
  readonly wrapped: string[];
  readonly index: number;
  readonly verdict: string;
  /** The words in the picture, without its legend. */
  readonly picture: string;
  readonly isHarmMarked: boolean;
  readonly cutLabels: string[];
  readonly situationColour: string;
}

/** A box after a press, at its fork, one step earlier, and where its verdict holds. */
type Tour = Record<'pressed' | 'fork' | 'stepped' | 'end', View>;

/** A function that presses "Break it" or "Undo", and resolves once the box has reacted. */
const PRESS = `(box) => new Promise((resolve) => {
  const observer = new MutationObserver(() => setTimeout(resolve));
  observer.observe(box.querySelector('.run'), { childList: true });
  box.querySelector('.switch').click();
})`;

/** Operates each box. It runs in the browser, because a round trip for each press would be slow. */
const TOUR_BOXES = `(async () => {
  const view = (box) => {
    const rows = [...box.querySelectorAll('.run .line')];
    const picture = box.querySelector('.log-grid') ?? box.querySelector('.stage').shadowRoot;
    const wraps = (row) => {
      const range = new Range();
      range.selectNodeContents(row);
      return range.getClientRects().length > 1;
    };
    return {
      lines: rows.map((row) => row.textContent),
      wrapped: rows.filter(wraps).map((row) => row.textContent),
      index: rows.findIndex((row) => row.matches('.selected')),
      verdict: box.querySelector('.verdict').textContent,
      picture: [...picture.querySelectorAll('tbody, .chosen-strip, .scene')]
        .map((part) => part.textContent).join(),
      isHarmMarked: picture.querySelector('.harmed .notes, .repeat, [data-kind=conflict]') !== null,
      cutLabels: [...picture.querySelectorAll('.headline b, .instance > :has(.client-value)')]
        .filter((e) => e.scrollWidth > e.clientWidth).map((e) => e.textContent),
      situationColour: getComputedStyle(box.querySelector('.situation')).color,
    };
  };
  const tour = async (box) => {
    await (${PRESS})(box);
    const [back, step, jump] = box.querySelectorAll('.action:not(.switch)');
    const pressed = view(box);
    if (!jump.hidden && jump.textContent === 'Rewind') jump.click();
    const fork = view(box);
    back.click();
    const stepped = view(box);
    step.click();
    if (!jump.hidden) jump.click();
    return { pressed, fork, stepped, end: view(box) };
  };
  const tours = [];
  for (const box of document.querySelectorAll('.break-it')) {
    tours.push({ broken: await tour(box), correct: await tour(box) });
  }
  return tours;
})()`;

/** Presses each box's button at the window's lower edge, and returns the verdicts out of view. */
const FIND_HIDDEN_VERDICTS = `(async () => {
  const hidden = [];
  for (const box of document.querySelectorAll('.break-it')) {
    const [controls, verdict] = box.querySelectorAll('.controls, .controls + .verdict');
    controls.scrollIntoView({ block: 'end' });
    await (${PRESS})(box);
    const headerPx = document.querySelector('#book-header').offsetHeight;
    const isInView = controls.getBoundingClientRect().top >= headerPx &&
      Math.floor(verdict.getBoundingClientRect().bottom) <= innerHeight;
    if (!isInView) hidden.push(verdict.textContent);
    await (${PRESS})(box);
  }
  return hidden;
})()`;

/** Presses each box's button, and returns the texts that are not inside their card or cell. */
const FIND_OVERFLOWS = `(async () => {
  const texts = [];
  const bottomOf = (e) => e.getBoundingClientRect().bottom;
  for (const box of document.querySelectorAll('.break-it')) {
    await (${PRESS})(box);
    const picture = box.querySelector('.log-grid') ?? box.querySelector('.stage').shadowRoot;
    for (const part of picture.querySelectorAll('.instance, .harmed .notes, .cell > *')) {
      const isInside = bottomOf(part) < bottomOf(part.closest('.server, .cell')) - 1;
      if (!isInside) texts.push(part.textContent);
    }
    await (${PRESS})(box);
  }
  return texts;
})()`;

function assertTour({ pressed, fork, stepped, end }: Tour, isBroken: boolean): void {
  const { verdict, lines, index } = fork;
  assert.match(verdict, isBroken ? /^✗/ : /^✓/);
  assert.notEqual(fork.picture, '', verdict);
  assert.deepEqual(pressed, isBroken ? end : fork);
  assert.equal(stepped.index, index - 1, verdict);
  assert.deepEqual([...fork.cutLabels, ...end.cutLabels], [], verdict);
  assert.notEqual(stepped.situationColour, fork.situationColour, verdict);
  const distance = end.index - index;
  const when = ['at this step', 'one step later'][distance] ?? `${distance} steps later`;
  if (isBroken) {
    assert.ok(verdict.includes(`, ${when}:`), `${verdict} holds ${when}`);
    assert.match(end.verdict, /at this step/);
  } else assert.equal(end.index, lines.length - 1, verdict);
  assert.deepEqual([stepped.isHarmMarked, end.isHarmMarked], [false, isBroken], verdict);
  assert.deepEqual(
    [verdict, ...lines].filter((text) => TERMINAL_TALK.test(text)),
    [],
  );
  // A terminal also wraps the text of a long error.
  assert.deepEqual(
    fork.wrapped.filter(({ length }) => length <= LINE_COLUMNS),
    [],
  );
}

async function load(figure: Locator): Promise<Locator> {
  await figure.scrollIntoViewIfNeeded();
  await figure.locator('.selected:visible').waitFor();
  return figure;
}

export function testFigures(open: Open, fileUrl: UrlOf): void {
  test('each box pictures its harm and its fork, with the verdict on the screen', async (t) => {
    const page = await open(t, 'about:blank');
    const desktop = page.viewportSize() ?? assert.fail();
    const chapters = [...new Set(BREAK_IT_LISTINGS.map(({ chapter }) => chapter))];
    const resized = sample(chapters, 6); // a new window size is slow
    for (const chapter of sample(chapters, 6)) {
      await t.test(chapter, async () => {
        await page.setViewportSize(desktop);
        await page.goto(fileUrl(sitePathOf(chapter)));
        const tours: Record<'correct' | 'broken', Tour>[] = await page.evaluate(TOUR_BOXES);
        assert.equal(
          tours.length,
          BREAK_IT_LISTINGS.filter((one) => one.chapter === chapter).length,
        );
        for (const { correct, broken } of tours) {
          assertTour(correct, false);
          assertTour(broken, true);
          const [ours, theirs] = [correct, broken].map(({ fork }) => fork.lines[fork.index]);
          assert.notEqual(ours, theirs);
          for (const { picture } of [broken.pressed, broken.fork]) {
            assert.notEqual(
              picture,
              correct.fork.picture,
              `the picture stays the same at: ${ours}`,
            );
          }
        }
        for (const viewport of resized.includes(chapter) ? [LAPTOP, PHONE] : []) {
          await page.setViewportSize(viewport);
          assert.deepEqual(await page.evaluate(FIND_HIDDEN_VERDICTS), [], `${viewport.width} px`);
        }
        const shownTwice = await page.evaluate(`[...document.querySelectorAll('.story')]
          .map(({ dataset }) => dataset.story)
          .filter((story) => document.querySelector('.break-it[data-story="' + story + '"]'))`);
        assert.deepEqual(shownTwice, [], 'a box plays the same story: make this one a fallback');
      });
    }
  });

  test('a box opens unbroken, and shows a promise that refuses a former leader', async (t) => {
    const page = await open(t, fileUrl(`${TUTORIAL}/new-leader.html`));
    const box = await load(page.locator('#one-promise ~ .break-it'));
    assert.equal(await box.locator('.selected').getAttribute('data-topic'), 'nack');
  });

  test('the title of a box is its rule, and the keyboard unfolds its call stack', async (t) => {
    const page = await open(t, fileUrl(`${SAMPLE_PAGE}#exercise`));
    const box = await load(page.locator('#exercise'));
    assert.equal(await box.locator('figcaption > strong').innerText(), 'Keep your promise');
    assert.match(await box.locator('figcaption > small').innerText(), /^Break it: in receiveAcc/);
    await box.getByText('Call stack').waitFor();
    assert.equal(await box.locator('.frames').isVisible(), false);
    await box.getByText('Call stack').press('Enter');
    await box.getByRole('button', { name: 'Acceptor.receiveAccept' }).waitFor();
  });
}

export function testRepeats(open: Open, fileUrl: UrlOf): void {
  test('a value that is chosen again is marked on the strip, and at a server', async (t) => {
    const { chapter } = BREAK_IT_LISTINGS.find(({ text }) => text.includes('comes-back')) ?? {};
    const page = await open(t, fileUrl(sitePathOf(chapter ?? assert.fail())));
    const box = await load(page.locator('.break-it[data-story*=comes-back]'));
    await box.getByRole('button', { name: 'Break it' }).click();
    assert.equal(await box.locator('.repeat').textContent(), '#3old✗ repeats #1');
    assert.equal(await box.locator('.harmed').count(), 1);
    assert.match(await box.locator('.run .violation').innerText(), /#3 .*"old" is CHOSEN/);
  });

  test('a request that is applied again is marked, with its original and result', async (t) => {
    const page = await open(t, fileUrl(`${TUTORIAL}/store.html`));
    const box = await load(page.locator('.break-it'));
    await box.getByRole('button', { name: 'Break it' }).click();
    assert.match((await box.locator('.harmed .notes').textContent()) ?? '', /twice, and got "3"$/);
    const strip = await box.locator('.chosen-strip ol').textContent();
    assert.match(strip ?? '', /^#1add visits 1.*#3add visits 1✗ repeats #1/);
  });
}

export function testFigureLayout(open: Open, fileUrl: UrlOf): void {
  test('on a phone, Step stays in place below a grid, and no listing is cut', async (t) => {
    const page = await open(t, fileUrl(`${TUTORIAL}/applying.html`), PHONE);
    for (const figure of await page.locator('figure[data-story]').all()) await load(figure);
    const faults = await page.evaluate(`[
      ...[...document.querySelectorAll('.player')].filter((player) => {
        const tops = [...player.querySelectorAll('.run .output')].map((row) => {
          row.click();
          return player.querySelector('.controls').offsetTop;
        });
        return new Set(tops).size !== 1;
      }),
      ...[...document.querySelectorAll('pre, .log-grid')]
        .filter((e) => e.scrollWidth > e.clientWidth),
    ].map((e) => e.closest('figure').textContent.slice(0, 60))`);
    assert.deepEqual(faults, []);
  });

  test('on a phone, each harm stays inside its card, and a wrong cell has a cross', async (t) => {
    const page = await open(t, 'about:blank', PHONE);
    for (const chapter of ['members', 'epaxos', 'locks', 'new-leader']) {
      await page.goto(fileUrl(`${TUTORIAL}/${chapter}.html`));
      assert.deepEqual(await page.evaluate(FIND_OVERFLOWS), [], chapter);
    }
    const marks = await page.evaluate(`(async () => {
      const box = document.querySelector('.break-it');
      await (${PRESS})(box);
      return [...box.querySelectorAll('[data-kind=conflict], [data-kind=conflict] > b + b')]
        .map((part) => getComputedStyle(part, '::before').content);
    })()`);
    assert.deepEqual(marks, ['"✗"', '"and "']);
  });

  test('with a large font, the stage and the verdict fit below the header', async (t) => {
    const page = await open(t, 'about:blank');
    await (await openFontSettings(page))(24);
    await page.goto(fileUrl(`${TUTORIAL}/failover.html`));
    const box = await load(page.locator('.break-it').first());
    await box.locator('.switch').press('Enter');
    await box.locator('.verdict[data-state=failed]').waitFor();
    const [header, stage, verdict] = await Promise.all(
      [page.locator('#book-header'), box.locator('.stage'), box.locator('.verdict')].map((one) =>
        one.boundingBox(),
      ),
    );
    assert.ok(header && stage && verdict);
    assert.ok(stage.y >= header.height, `the stage starts at ${stage.y} px`);
    assert.ok(Math.floor(verdict.y + verdict.height) <= (page.viewportSize()?.height ?? 0));
  });
}

export function testFirstScreens(open: Open, fileUrl: UrlOf): void {
  test('the first screen has the live log on the front page, and a round in chapter 1', async (t) => {
    const page = await open(t, 'about:blank');
    const round = 'img[src$="round-light.svg"]';
    for (const [path, selector] of [
      ['index.html', 'iframe.live-log'],
      [`${TUTORIAL}/three-servers.html`, round],
    ] as const) {
      await page.goto(fileUrl(path));
      for (const viewport of [LAPTOP, PHONE]) {
        await page.setViewportSize(viewport);
        const { x, y, width, height } =
          (await page.locator(selector).first().boundingBox()) ?? assert.fail(selector);
        // The line on how to get the code may push the picture's lower part out of view.
        const bottom = y + (selector === round ? height / 4 : height);
        const isInView = x >= 0 && x + width <= viewport.width && bottom <= viewport.height;
        assert.ok(isInView, `${path} at ${viewport.width} px: ${selector} is at ${y} px`);
      }
    }
  });

  test('"Invent it" starts on the first screen, and cuts off no text', async (t) => {
    const page = await open(t, fileUrl(`${TUTORIAL}/invent-it.html`));
    const steps = page.frameLocator('iframe').locator('#steps:has(.main:visible)');
    for (const viewport of [{ width: 1_440, height: 900 }, PHONE]) {
      await page.setViewportSize(viewport);
      // A resize replaces the button, so find and measure it in one call.
      const bottom = await steps.evaluate(
        (footer) => footer.querySelector('.main')?.getBoundingClientRect().bottom,
      );
      const frame = await page.locator('iframe').boundingBox();
      assert.ok(frame && bottom && frame.y + bottom < viewport.height, `at ${viewport.width} px`);
    }
  });

  test('the pseudocode of chapter 3 wraps on a phone', async (t) => {
    const page = await open(t, fileUrl(`${TUTORIAL}/algorithm.html`), PHONES[0]);
    const listing = page.locator('pre', { hasText: 'each acceptor keeps on disk' });
    assert.ok(await listing.evaluate((pre) => pre.scrollWidth <= pre.clientWidth));
  });
}
