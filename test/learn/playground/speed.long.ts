/**
 * Performance tests of the playground: stepping back in a long run, and responsiveness.
 * They compare CPU times, because the machine's load can change during a test.
 */
import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import type { Page } from 'playwright-core';
import { StoryInterpreter } from '../../../src/simulator/stories/story.ts';
import { Random } from '../../../src/simulator/world/random.ts';
import { closeBrowser, openBrowser, skip } from '../../support/browser.ts';
import {
  fakeReplayClock,
  key,
  openPlayground,
  pasteAndPlayStory,
  recordTexts,
} from '../../support/playground-page.ts';

/** Generates a story with this many commands, which deliver messages and submit values. */
function longStory(commands: number): string {
  const interpreter = new StoryInterpreter();
  const script = ['cluster A B C', 'start A B C', 'deliver all'];
  for (const command of script) interpreter.execute(command);
  const random = new Random('long');
  while (script.length < commands) {
    const [first] = interpreter.world?.inFlight ?? [];
    const command =
      first === undefined
        ? `submit ${random.pick(['A', 'B', 'C'])} v`
        : `deliver ${first.from}->${first.to} ${first.message.type} 1st`;
    interpreter.execute(command);
    script.push(command);
  }
  return script.join('\n\n');
}

/** Measures the CPU time that the page spends on `action`, in milliseconds. */
async function measureCpuMs(page: Page, action: () => Promise<unknown>): Promise<number> {
  const client = await page.context().newCDPSession(page);
  await client.send('Performance.enable', { timeDomain: 'threadTicks' });
  const readCpuSeconds = async () => {
    const { metrics } = await client.send('Performance.getMetrics');
    return metrics.find(({ name }) => name === 'TaskDuration')?.value ?? 0;
  };
  const start = await readCpuSeconds();
  await action();
  await page.evaluate('new Promise((drawn) => requestAnimationFrame(() => setTimeout(drawn)))');
  const costMs = 1_000 * ((await readCpuSeconds()) - start);
  await client.detach();
  return costMs;
}

/** Plays a story to its end, and returns the CPU time that this took. */
function measurePlayMs(page: Page, story: string): Promise<number> {
  return measureCpuMs(page, async () => {
    await pasteAndPlayStory(page, story);
    await page.waitForSelector('dialog[open]', { state: 'detached' });
  });
}

suite('Playground performance', { skip }, () => {
  before(openBrowser);
  after(closeBrowser);

  test('stepping back once is much faster than replaying the whole run', async (t) => {
    const { page } = await openPlayground(t);
    const playMs = await measurePlayMs(page, longStory(500));
    const stepCostsMs: number[] = [];
    for (let step = 0; step < 8; step += 1) {
      stepCostsMs.push(await measureCpuMs(page, () => page.keyboard.press('ArrowLeft')));
    }
    const medianMs = stepCostsMs.toSorted((a, b) => a - b)[3] ?? 0;
    // Redrawing the whole diagram would cost two fifths or more.
    assert.ok(medianMs < playMs / 3, `${stepCostsMs.map(Math.round)} ms; to play it ${playMs} ms`);
  });

  test('the page stays responsive after an undo in a story of 4,000 commands', async (t) => {
    const { page } = await openPlayground(t);
    await fakeReplayClock(page);
    const playMs = await measurePlayMs(page, longStory(4_000));
    await page.keyboard.press('u');
    const readNotices = await recordTexts(page, '#notice');
    await page.click(key('submit B'));
    await page.waitForSelector('.branch');
    assert.match(await readNotices(), /^replaying: /m);

    const before = await page.innerText('output');
    const undoMs = await measureCpuMs(page, async () => {
      await page.keyboard.press('u');
      await page.locator('output', { hasNotText: before }).waitFor();
    });
    assert.doesNotMatch(await readNotices(), /^replaying: /m, 'the earlier run is cached');
    assert.ok(undoMs < playMs / 4, `${undoMs} ms; to play it ${playMs} ms`);

    await pasteAndPlayStory(
      page,
      'cluster A B C with leases\n\nstart A B C\n\ndeliver all\n\nwait 3600000',
    );
    await page.waitForSelector('dialog[open]', { state: 'detached' });
    // The page is frozen during a command, so `wait` must stop after a few thousand datagrams.
    assert.match(await page.innerText('.line >> nth=-1'), /\(\d{1,4} datagrams are in flight/);
  });
});
