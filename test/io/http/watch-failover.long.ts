/** Tests watching over HTTP against three server processes that are killed in turn. */
import { test } from 'node:test';
import { assertWatchSurvivesFailover } from '../../support/http-cluster.ts';

test('a watcher misses no change while servers are killed, the master first', (t) => {
  return assertWatchSurvivesFailover(t, true);
});
