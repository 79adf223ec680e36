/** Tests that EPaxos compacts large commands before they exhaust the memory. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Uid } from '../../src/composable-paxos.ts';
import type { Environment } from '../../src/environment.ts';
import { LeaderlessReplica } from '../../src/epaxos/replicas.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';

const MEMORY_BYTES = 16_000_000;
const VALUE = 'x'.repeat(30_000);

class SmallMemoryReplica extends LeaderlessReplica {
  constructor(uid: Uid, uids: readonly Uid[], environment: Environment) {
    super(uid, uids, { ...environment, memoryBytes: MEMORY_BYTES });
  }
}

test('an EPaxos server keeps its state below the memory limit with large commands', () => {
  const server = new ReplicaHarness(SmallMemoryReplica, ['A']);
  server.replica.start();
  let maxStateLength = 0;
  for (let number = 0; number < 400; number += 1) {
    server.replica.submit(`set k ${number}${VALUE}`);
    server.wait(5);
    if (number % 20 === 0) {
      maxStateLength = Math.max(maxStateLength, JSON.stringify(server.saved).length);
    }
  }
  assert.ok(maxStateLength < MEMORY_BYTES / 2, `${maxStateLength} bytes`);
});
