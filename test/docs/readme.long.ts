/** Checks that the terminal lines shown in the book are lines that servers really print. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listFiles } from '../../src/io/cli/list-files.ts';
import { run as simulate } from '../../src/simulator/run.ts';
import { generateSchedule } from '../../src/simulator/schedules/schedule.ts';
import { PlainReplica } from '../../src/simulator/world/replicas.ts';
import { World } from '../../src/simulator/world/world.ts';
import { ConsoleLines } from '../../src/trace/console.ts';
import type { TraceEvent } from '../../src/trace/events.ts';
import { NO_COLOURS } from '../../src/trace/line.ts';
import { Greetings } from '../examples/greetings.ts';
import { NoShouting } from '../examples/no-shouting.ts';
import { Tally } from '../examples/tally.ts';
import { BREAK_IT_LISTINGS, LISTINGS, readBookFile } from '../support/book.ts';
import { STORY_NAMES } from '../support/diagram-inputs.ts';
import { projectUrl } from '../support/project.ts';

const TERMINAL_LINE = /^[0-9]{2}:[0-9]{2}\.[0-9]{3} [A-Z] /;
/** The lines of the textbook log's server, which `log-server.long.ts` checks. */
const LOG_SERVER_LINE = /^\S+ [A-Z] (?:role|log|adopt|no-op|[←→][A-Z] {4,}\w+) /;

/** Normalizes a terminal line by masking times, values, server names and numbers. */
function normalizeLine(line: string): string {
  return line
    .replace(/^[0-9:.]+ /, '')
    .replaceAll(/"[^"]*"/g, 'VALUE')
    .replaceAll(/\b[A-Z]{1,3}\b/g, 'UID')
    .replaceAll(/[0-9]+/g, '0')
    .replaceAll(/ +/g, ' ');
}

/** Returns the lines that a terminal would show for the events of `run`. */
function terminalLinesOf(run: (trace: (event: TraceEvent) => void) => void): string[] {
  const lines: string[] = [];
  const write = (line: string) => lines.push(line);
  const uids = ['A', 'B', 'C'];
  const console = new ConsoleLines({ uids, verbose: true, paint: NO_COLOURS, write });
  run((event) => console.show(event));
  console.endTurn();
  return lines;
}

/** Simulates a server with the example layers of the book. */
function runOwnLayers(trace: (event: TraceEvent) => void): void {
  const onViolation = (_: number, why: string) => assert.fail(why);
  const replicaClass = Greetings(Tally(NoShouting(PlainReplica)));
  const world = new World({ uids: ['A', 'B'], seed: 1, replicaClass, trace, wrong: onViolation });
  for (const machine of world.machines.values()) machine.start();
  for (const value of ['HELLO', 'hello']) world.submit('A', value);
  world.runUntil(6_000);
}

test('every line of server output shown in the book matches a line that servers print', () => {
  const breakNames = listFiles(projectUrl('test/stories/breaks'), '.txt').map(
    (name) => `breaks/${name}`,
  );
  const stories = [...STORY_NAMES.map((name) => `${name}.txt`), ...breakNames].flatMap((name) =>
    readBookFile(`test/stories/${name}`).split('\n'),
  );
  const knownLines = new Set([...stories, ...terminalLinesOf(runOwnLayers)].map(normalizeLine));
  for (let seed = 1; seed <= 20; seed += 1) {
    for (const leases of [true, false]) {
      const run = terminalLinesOf((trace) =>
        simulate(generateSchedule(seed, 3, 60, null), { leases }, trace),
      );
      for (const line of run) knownLines.add(normalizeLine(line));
    }
  }
  // Output after a deliberate source change is checked by `broken-by-hand.long.ts` instead.
  const unchanged = LISTINGS.filter((listing) => !BREAK_IT_LISTINGS.includes(listing));
  const shown = unchanged.flatMap(({ text }) => text.split('\n'));
  const unknown = shown.filter((line) => {
    const isOfReplica = TERMINAL_LINE.test(line) && !LOG_SERVER_LINE.test(line);
    return isOfReplica && !knownLines.has(normalizeLine(line));
  });
  assert.deepEqual(unknown, []);
});
