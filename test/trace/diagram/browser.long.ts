/** Fuzzes the diagram page in a browser, with random runs and random key presses. */
import assert from 'node:assert/strict';
import { after, before, suite, type TestContext, test } from 'node:test';
import type { Page } from 'playwright-core';
import { run } from '../../../src/simulator/run.ts';
import { generateSchedule } from '../../../src/simulator/schedules/schedule.ts';
import { Random } from '../../../src/simulator/world/random.ts';
import { buildDiagram } from '../../../src/trace/diagram/diagram.ts';
import { renderDiagramPage } from '../../../src/trace/diagram/page.ts';
import type { TraceEvent } from '../../../src/trace/events.ts';
import {
  assertTextLayout,
  closeBrowser,
  loadHtml,
  openBrowser,
  openPage,
  skip,
} from '../../support/browser.ts';
import { seeds } from '../../support/seeds.ts';

const DIAGRAMS = 4;
const KEYS = ['j', 'k', 'n', 'p', 'x', 'ArrowDown', 'ArrowUp', 'Home', 'End', 'Escape', 'Tab'];
const KEYS_IN_A_ROW = 50;

suite('A random diagram in a browser', { skip }, () => {
  before(openBrowser);
  after(closeBrowser);

  test('keeps labels in their lanes, and survives random keys', async (t) => {
    const page = await openPage(t);
    const errors: string[] = [];
    page.on('pageerror', (error) => errors.push(error.message));
    for (const seed of seeds(DIAGRAMS)) {
      try {
        await checkLayoutAndPressKeys(t, page, seed);
      } catch (error) {
        throw new Error(`seed ${seed}`, { cause: error });
      }
      assert.deepEqual(errors, [], `seed ${seed}`);
    }
  });
});

async function checkLayoutAndPressKeys(t: TestContext, page: Page, seed: number): Promise<void> {
  const random = new Random(seed, 'browser');
  const diagram = buildDiagram(randomEvents(random, seed));
  await loadHtml(t, page, renderDiagramPage(diagram));
  await assertTextLayout(page, diagram); // before scrolling moves text under the headers
  for (let count = 0; count < KEYS_IN_A_ROW; count += 1) {
    await page.keyboard.press(random.pick(KEYS));
  }
}

/** Returns the first events of a run with random faults and one to nine servers. */
function randomEvents(random: Random, seed: number): readonly TraceEvent[] {
  const events: TraceEvent[] = [];
  const servers = 1 + random.below(9);
  const leases = random.chance(0.5);
  const maxEvents = 1 + random.below(400);
  run(generateSchedule(seed, servers, 10, null), { leases }, (event) => events.push(event));
  return events.slice(0, maxEvents);
}
