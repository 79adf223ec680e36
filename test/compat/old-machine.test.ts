/** Tests that a state machine with the method names of version 1.3 still runs in a store. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StoreReplica } from '../../src/beyond/store/replicas.ts';
import type { StateMachine } from '../../src/beyond/store/state-machine.ts';
import '../../src/exports/legacy/hook-aliases.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';

test('a store validates commands with the `whyNoCommand` of an old state machine', () => {
  const applied: string[] = [];
  const machine = {
    whyNoCommand: (line: string) => (line === 'inc' ? null : 'only inc'),
    apply: (line: string) => String(applied.push(line)),
    snapshot: () => [],
    digest: '00000000',
  };
  class OldReplica extends StoreReplica {
    protected override createMachine(): StateMachine {
      return machine as unknown as StateMachine;
    }
  }
  const { replica } = new ReplicaHarness(OldReplica, ['A']);
  replica.start();
  for (const line of ['dec', 'inc']) replica.submit(line);
  assert.deepEqual(applied, ['inc']);
});
