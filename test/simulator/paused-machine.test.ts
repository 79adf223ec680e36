/** Tests reads at a master whose virtual machine was paused, in every kind of cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LEASE_WINDOW_MS } from '../../src/master-strategy.ts';
import { run, type Variant } from '../../src/simulator/run.ts';
import type { Action, Schedule } from '../../src/simulator/schedules/actions.ts';
import { generateSchedule } from '../../src/simulator/schedules/schedule.ts';
import { describeKind } from '../../src/store/modes.ts';

const UIDS = ['A', 'B', 'C'];
const PAUSE_AT_MS = 3_000;
/** Long enough for the others to elect a master, and to confirm a write. */
const PAUSE_MS = 2 * LEASE_WINDOW_MS;
const WAKE_AT_MS = PAUSE_AT_MS + PAUSE_MS;

function scheduleOf(actions: readonly Action[]): Schedule {
  const schedule = generateSchedule(1, UIDS.length, 60, []);
  return { ...schedule, actions, endMs: schedule.probeMs };
}

function findFirstMaster(variant: Variant): string {
  let master: string | undefined;
  run({ ...scheduleOf([]), probeMs: PAUSE_AT_MS, endMs: PAUSE_AT_MS }, variant, (event) => {
    if (event.event === 'lease' && event.what === 'ours') master ??= event.server;
  });
  return master ?? assert.fail('no master');
}

/** Writes "old", pauses the master, writes "new", and returns what a read at that master gets. */
function readAfterPause(variant: Variant): string | null | undefined {
  const uid = findFirstMaster(variant);
  const peer = UIDS.find((other) => other !== uid) ?? uid;
  const ask = (atMs: number, server: string, value: string | null): Action => ({
    atMs,
    do: 'ask',
    client: 'c1',
    key: 'k',
    question: value === null ? { type: 'read', isLocal: false } : { type: 'request', value },
    options: { server, timeoutMs: PAUSE_MS, mayMove: true },
  });
  const links = UIDS.map((other) => [other, uid] as const);
  const schedule = scheduleOf([
    ask(PAUSE_AT_MS - 1_000, uid, 'old'),
    // Both clocks stand still, and the master hears of nothing until the read has arrived.
    { atMs: PAUSE_AT_MS, do: 'sleep', uid, forMs: PAUSE_MS },
    { atMs: PAUSE_AT_MS, do: 'cut', links, forMs: PAUSE_MS + 100 },
    ask(PAUSE_AT_MS + 1.5 * LEASE_WINDOW_MS, peer, 'new'),
    { atMs: WAKE_AT_MS - 1, do: 'set clock', uid, byMs: -PAUSE_MS },
    ask(WAKE_AT_MS, uid, null),
  ]);
  const { violation, history } = run(schedule, variant);
  assert.equal(violation, null);
  return history.find(({ op }) => op === 'read')?.value;
}

for (const heartbeats of [false, true]) {
  for (const kind of [{}, { store: true }, { members: true }, { members: true, store: true }]) {
    const variant = { leases: true, heartbeats, ...kind };
    test(`a read after a pause is stale only with lease reads: ${describeKind(variant)}`, () => {
      assert.equal(readAfterPause(variant), 'new');
      assert.equal(readAfterPause({ ...variant, leaseReads: true }), 'old');
    });
  }
}
