/** Generates the sequence of states that a small store saves while it applies commands. */
import { SmallStoreReplica } from '../../src/simulator/world/replicas.ts';
import type { ServerState } from '../../src/state.ts';
import { ReplicaHarness } from './replica-harness.ts';

/** Returns the state after each command. Each shares its unchanged parts with the previous one. */
export function generateStoreStates(commands: number): ServerState[] {
  const harness = new ReplicaHarness(SmallStoreReplica, ['A']);
  harness.replica.start();
  const states: ServerState[] = [];
  for (let number = 1; number <= commands; number += 1) {
    const client = (number % 50).toString(16).padStart(16, '0');
    const requestId = `${client}-1-${number}`;
    const value = number % 3 === 0 ? `add visits ${number}` : `set key${number % 5} "ä ${number}"`;
    harness.replica.receiveFromClient('', { type: 'request', requestId, value });
    harness.wait(1_000);
    if (harness.saved !== null && harness.saved !== states.at(-1)) states.push(harness.saved);
  }
  return states;
}
