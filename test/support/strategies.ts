/** Runs the alternative strategies in the simulator. */
import assert from 'node:assert/strict';
import { addRemainingLayers, STRATEGIES } from '../../src/learn/strategies/replicas.ts';
import type { Variant } from '../../src/simulator/run.ts';
import { MasterReplica } from '../../src/simulator/world/replicas.ts';
import { runSeeds } from './run-seeds.ts';

/** Runs random faults on three and five servers, and asserts that all invariants hold. */
export function simulateStrategy(name: string, leases: boolean, seeds: number): void {
  const ActiveReplica = STRATEGIES[name];
  assert.ok(ActiveReplica !== undefined, name);
  const variant: Variant = {
    leases,
    broken: (correctClass) => addRemainingLayers(ActiveReplica, correctClass === MasterReplica),
  };
  const layersSeen = new Set<string>();
  const serverCount = (seed: number) => (seed % 2 === 1 ? 3 : 5);
  runSeeds(variant, serverCount, { seeds }, () => (event) => {
    if (event.event === 'start') for (const layer of event.layers) layersSeen.add(layer);
  });
  assert.ok(layersSeen.has(ActiveReplica.name));
}
