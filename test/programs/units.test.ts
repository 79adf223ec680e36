/** Tests that the refusal of a duration or a size names its unit. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StoryInterpreter } from '../../src/simulator/stories/story.ts';
import { quickSample } from '../support/extent.ts';
import { run } from '../support/processes.ts';

const CASES = [
  ['client.ts', 'A --status --timeout 5s', 'milliseconds'],
  ['client.ts', 'A --hold job --for 5s -- true', 'milliseconds'],
  ['server.ts', 'A --heartbeats --lease 5', 'milliseconds'],
  ['server.ts', 'A --trace a.ndjson --trace-limit 1GB', 'megabytes'],
  ['src/programs/conform/conform.ts', '--timeout 5s x', 'seconds'],
  ['src/programs/simulate/simulate.ts', '--for 5m', 'seconds'],
  ['src/programs/simulate/simulate.ts', '--seconds 5m', 'seconds'],
  ['test/tools/bench/bench.ts', '--store --delay 5s', 'milliseconds'],
  ['test/tools/bench/bench.ts', '--store --seconds 5m', 'seconds'],
  ['test/tools/bench/bench.ts', '--turns --value-length 1k', 'characters'],
  ['test/tools/chaos/chaos.ts', '--seconds 5m', 'seconds'],
] as const;

for (const [program, args, unit] of quickSample(CASES, 2)) {
  test(`${program} refuses ${args}, and asks for ${unit}`, async () => {
    const { code, stderr } = await run(program, ...args.split(' '));
    assert.equal(code, 2);
    assert.match(stderr, new RegExp(`must be a whole number of ${unit} from `));
  });
}

test('a story refuses a duration with a unit, and asks for milliseconds', () => {
  for (const [command, example] of [
    ['wait 5s', 'wait 1000'],
    ['save takes 2s at A', 'save takes 2000 at A'],
    ['set clock A by 1h', 'set clock A by -5000'],
  ] as const) {
    assert.throws(() => new StoryInterpreter().execute(command), {
      message: `"${command}" is not a story command: write it like "${example}", in milliseconds`,
    });
  }
});
