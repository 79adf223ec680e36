/** Times the `apply` of a node on a table of 100,000 entries, in one object and in buckets. */

import { bucketOf, table } from '../../../test/examples/buckets.ts';
import { JsonMachine } from '../../library/layers/json-machine.ts';
import { defineMachine, encodeCommand } from '../../library/layers/machine-definition.ts';
import { MachineWarnings } from '../../library/node-machine-warnings.ts';

const entries: Record<string, number> = {};
const buckets: Record<number, Record<string, number>> = {};
for (let index = 0; index < 100_000; index += 1) {
  const key = `key${index}`;
  entries[key] = index;
  buckets[bucketOf(key)] = Object.assign(buckets[bucketOf(key)] ?? {}, { [key]: index });
}
const flat = {
  initial: entries,
  apply: (state: object, [key, value]: [string, number]) => ({ state: { ...state, [key]: value } }),
};

for (const [name, options, commands] of [
  ['in buckets', { ...table, initial: buckets }, 2_000],
  ['in one object', flat, 20],
] as const) {
  const definition = defineMachine(options);
  const warnings = new MachineWarnings(console.warn);
  const machine = new JsonMachine({ ...definition, onApplied: (step) => warnings.checkStep(step) });
  const before = process.cpuUsage();
  for (let index = 1; index <= commands; index += 1) {
    machine.apply(encodeCommand([`key${index}`, -1], 1), index);
  }
  const { user, system } = process.cpuUsage(before);
  const eachMs = (user + system) / 1_000 / commands;
  console.log(`${name}: ${eachMs.toFixed(1)} ms of CPU time for a command`);
}
