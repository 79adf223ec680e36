/** Tests that failover to a new master always takes less time than a client's timeout. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LEASE_WINDOW_MS } from '../../../src/master-strategy.ts';
import { TIMEOUT_MS } from '../../../src/programs/client/options.ts';
import {
  MASTER_LOSSES,
  type MasterLoss,
  measureFailoverMs,
} from '../../../src/simulator/experiments/lost-master.ts';
import { quickSample } from '../../support/extent.ts';

const SEEDS = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10];

/** The number of consecutive lease windows that the other servers may have to wait. */
const WINDOWS: Readonly<Record<MasterLoss, number>> = {
  'it is stopped in good order': 0,
  'it is killed': 1,
  'it is killed when half of its renewal is sent': 2,
  'it reaches one server, and hears none': 2,
  'it is connected to one server only': 3,
};

/** How the test titles describe each loss. */
const DESCRIPTIONS: Readonly<Record<MasterLoss, string>> = {
  'it is stopped in good order': 'shuts down gracefully',
  'it is killed': 'is killed',
  'it is killed when half of its renewal is sent': 'is killed while broadcasting a lease renewal',
  'it reaches one server, and hears none': 'can send to only one peer, and receives nothing',
  'it is connected to one server only': 'is connected to only one peer',
};

for (const loss of MASTER_LOSSES) {
  test(`failover ends before a client times out if the master ${DESCRIPTIONS[loss]}`, () => {
    for (const servers of loss.includes('only') ? [4, 5] : [3, 4, 5]) {
      const longestMs = Math.max(
        ...quickSample(SEEDS, 5).map((seed) => measureFailoverMs(loss, servers, seed)),
      );
      const limitMs = WINDOWS[loss] * LEASE_WINDOW_MS + 2_000;
      assert.ok(longestMs < limitMs, `${servers} servers: ${longestMs}`);
      const advice = 'raise TIMEOUT_MS in src/programs/client/options.ts';
      assert.ok(longestMs < TIMEOUT_MS, `${advice}: a failover took ${Math.ceil(longestMs)} ms`);
    }
  });
}

test('in a three-server cluster, a master that reaches only one peer stays master', () => {
  assert.equal(
    measureFailoverMs('it is connected to one server only', 3, 1),
    Number.POSITIVE_INFINITY,
  );
});
