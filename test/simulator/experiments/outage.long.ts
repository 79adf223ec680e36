/** Every kind of cluster recovers from an outage while its load continues. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Outage, runOutage } from '../../../src/simulator/experiments/outage.ts';
import { describeKind, type Kind } from '../../../src/store/modes.ts';
import { run } from '../../support/processes.ts';

const KINDS: readonly (readonly [Kind, Outage['cause']])[] = [
  [{}, 'no network'],
  [{ leases: true }, 'a majority down'],
  [{ store: true }, 'no network'],
  [{ store: true, leases: true }, 'a majority cut off'],
  [{ members: true }, 'a majority down'],
  [{ leaderless: true }, 'no network'],
  [{ leaderless: true }, 'a majority down'],
  [{ leaderless: true, thrifty: true }, 'a majority cut off'],
];

for (const [kind, cause] of KINDS) {
  test(`a loaded cluster recovers from a 10 s outage (${cause}): ${describeKind(kind)}`, (t) => {
    const keys = kind.store === true || kind.leaderless === true ? 10 : null;
    const workload = { clients: 64, keys, isMixed: true };
    const outage = { seed: 1, uids: [...'ABCDE'], saveMs: 50, workload, cause, lastsMs: 10_000 };
    const result = runOutage(outage, kind);
    t.diagnostic(JSON.stringify(result));
    assert.equal('failure' in result ? result.failure : null, null);
  });
}

test('simulate --outage prints the recovery times of a seed', async () => {
  const { code, stdout } = await run(
    'src/programs/simulate/simulate.ts',
    '--outage',
    '--seed',
    '1',
  );
  assert.equal(code, 0);
  assert.match(stdout, /^ {2}capacity \d+\/s; first write after [\d.]+ s, backlog gone after/m);
  assert.match(stdout, /^1 seed, no failure/m);
});

test('simulate --outage exits with an error if --seconds is given too', async () => {
  const { code, stderr } = await run(
    'src/programs/simulate/simulate.ts',
    '--outage',
    '--seconds',
    '5',
  );
  assert.equal(code, 2);
  assert.match(stderr, /^error: --outage cannot be combined with --seconds/);
});
