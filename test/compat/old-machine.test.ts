/** Tests that a state machine with the method names of version 1.3 still runs in a store. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KeyValue } from '../../src/beyond/store/key-value.ts';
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

test('a subclass of KeyValue can override `whyNoCommand`, and call it through super', () => {
  class ReadOnlyColor extends KeyValue {
    whyNoCommand(line: string): string | null {
      // @ts-expect-error: only the package has the types of the old names
      return line.includes('color') ? 'color is read-only' : super.whyNoCommand(line);
    }
  }
  class OldReplica extends StoreReplica {
    protected override createMachine(): StateMachine {
      return new ReadOnlyColor();
    }
  }
  const { replica, decisions } = new ReplicaHarness(OldReplica, ['A']);
  replica.start();
  for (const line of ['set color red', 'set size 1']) replica.submit(line);
  assert.match(JSON.stringify(decisions), /color is read-only.*"answers":\["ok"\]/);
});
