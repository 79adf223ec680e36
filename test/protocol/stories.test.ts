/** Tests that every story prints what it records, and the limits of the stories' commands. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { executeStory, StoryInterpreter } from '../../src/simulator/stories/story.ts';
import { testUpToDate } from '../tools/rewrite/derived-file.ts';
import { listStories } from '../tools/rewrite/stories.ts';
import { findStoriesWithoutTheirBug } from '../tools/rewrite/story-bugs.ts';

testUpToDate(listStories());

test('every story that is written for a bug shows it if the bug is put back', () => {
  const problems = findStoriesWithoutTheirBug();
  assert.ok(problems.length === 0, problems.join('\n'));
});

test('story commands need no empty line between them', () => {
  const apart = 'cluster A B\n\nstart A B\n\n# B hears A.\ndeliver all\n';
  const together = apart.replaceAll('\n\n', '\n');
  assert.equal(executeStory(together).text, executeStory(apart).text);
  assert.equal(executeStory(executeStory(together).text).text, executeStory(apart).text);
});

/** Returns a story interpreter whose cluster has two messages in flight. */
function interpreterWith(kind = ''): StoryInterpreter {
  const interpreter = new StoryInterpreter();
  for (const command of [`cluster A B C${kind}`, 'start A B C', 'deliver all', 'submit A x']) {
    interpreter.execute(command);
  }
  return interpreter;
}

test('a story rejects a wait or a disk latency of more than an hour', () => {
  const runLongWait = () => executeStory('cluster A B C\n\nstart A B C\n\nwait 9999999999999\n');
  assert.throws(runLongWait, /^Error: line 5: cannot wait \S+ ms: the limit is 3600000 ms /);
  const interpreter = interpreterWith();
  const nowMs = interpreter.world?.nowMs ?? 0;
  assert.throws(() => interpreter.execute('wait 3600000.1'), /the limit is 3600000 ms/);
  assert.throws(() => interpreter.execute('save takes 3600001 at A'), /^Error: a save cannot take/);
  assert.equal(interpreter.world?.nowMs, nowMs);
  interpreter.execute('drop all');
  for (const uid of 'ABC') interpreter.execute(`stop ${uid}`);
  interpreter.execute('wait 3600000');
  assert.equal(interpreter.world?.nowMs, nowMs + 3_600_000);
});

test('a story pauses simulated time with a notice if too many datagrams are in flight', () => {
  const interpreter = interpreterWith(' with leases');
  const [line] = interpreter.execute('wait 3600000').slice(-1);
  assert.match(line?.text ?? '', /^\(20[0-9]{2} datagrams are in flight: no time passes until/);
  const nowMs = interpreter.world?.nowMs;
  interpreter.execute('wait 1000');
  assert.equal(interpreter.world?.nowMs, nowMs);
  assert.equal(interpreter.waitForTimer()?.command, 'wait 1');
  assert.equal(interpreter.world?.nowMs, nowMs);
  interpreter.execute('drop all');
  interpreter.execute('wait 1000');
  assert.equal(interpreter.world?.nowMs, (nowMs ?? 0) + 1_000);
});

test('waitForTimer waits for a distant timer in steps of at most an hour', () => {
  const interpreter = interpreterWith(' with leases');
  for (const uid of 'ABC') interpreter.execute(`save takes 3600000 at ${uid}`);
  for (let time = 0; time < 5; time += 1) {
    const { command = '' } = interpreter.waitForTimer() ?? {};
    const [, ms] = /^wait ([0-9]+)$/.exec(command) ?? [];
    assert.ok(Number(ms) >= 1 && Number(ms) <= 3_600_000, command);
  }
});

test('`repeat` and `keep` in a story fail beyond 1,000 datagrams in flight or held back', () => {
  for (const command of ['repeat all', 'keep all']) {
    const interpreter = interpreterWith();
    const inFlightCount = () => interpreter.world?.inFlight.length ?? 0;
    const expectedError =
      /^Error: too many copies: at most 1000 datagrams may be in flight or stashed$/;
    assert.throws(() => {
      for (let time = 0; time < 1_000; time += 1) interpreter.execute(command);
    }, expectedError);
    const counts = [inFlightCount(), interpreter.stashed.length];
    assert.ok(Math.max(...counts) > 500 && Math.max(...counts) <= 1_000, `${counts}`);
    interpreter.execute('drop all');
    interpreter.execute('bring back all');
    assert.equal(inFlightCount(), counts[1]);
  }
});
