/** Outage runs find a cluster that does not recover. `outage.long.ts` tries every kind. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PrepareOrAccept } from '../../../src/messages.ts';
import { type Outage, runOutage } from '../../../src/simulator/experiments/outage.ts';
import { PlainReplica } from '../../../src/simulator/world/replicas.ts';

const SMALL: Outage = {
  seed: 1,
  uids: ['A', 'B', 'C'],
  saveMs: 50,
  workload: { clients: 4, keys: null, isMixed: false },
  cause: 'no network',
  lastsMs: 3_000,
};

test('an outage simulation reports the disk-bound write throughput and the recovery time', () => {
  const recovery = runOutage(SMALL, { leases: true });
  assert.ok('capacity' in recovery, JSON.stringify(recovery));
  // A master needs one save for each write, and a little time for the network and its lease.
  assert.ok(recovery.capacity > 18 && recovery.capacity <= 20, `${recovery.capacity} a second`);
  assert.ok(recovery.resumedMs > 0 && recovery.drainedMs > SMALL.lastsMs / 2);
});

test('an outage simulation fails if servers never retransmit a lost message', () => {
  class AsksOnce extends PlainReplica {
    readonly #sent = new WeakSet<object>();

    protected override sendToPeers(message: PrepareOrAccept): void {
      if (!this.#sent.has(message)) super.sendToPeers(message);
      this.#sent.add(message);
    }
  }
  const result = runOutage(SMALL, {}, AsksOnce);
  assert.match('failure' in result ? result.failure : '', /^no write was confirmed within 5 s/);
});

test('an outage simulation fails if servers recover but are too slow to clear the backlog', () => {
  class StaysSlow extends PlainReplica {
    #last: object | null = null;
    #hasRepeated = false;

    protected override sendToPeers(message: PrepareOrAccept): void {
      this.#hasRepeated ||= message === this.#last;
      this.#last = message;
      if (this.#hasRepeated) for (let saves = 0; saves < 3; saves += 1) this.save();
      super.sendToPeers(message);
    }
  }
  const result = runOutage(SMALL, {}, StaysSlow);
  assert.match('failure' in result ? result.failure : '', /^the backlog was not cleared/);
});
