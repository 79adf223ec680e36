/** Kills three real processes again and again, and checks every answer that they printed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { prepareNodes } from '../support/nodes.ts';
import { LONG_TEST_TIMEOUT_MS, type Program, startProgram } from '../support/processes.ts';

interface Answer {
  readonly type: 'write' | 'read';
  readonly sum: number;
  readonly start: number;
  readonly end: number;
  readonly isOnce?: boolean;
  readonly applyCount?: number;
}

/** Enough commands for the log to drop its first link, with at most two in each link. */
const COMMANDS_TO_COMPACT = 4_200;

function answersOf({ stdout }: Program): Answer[] {
  const lines = stdout.split('\n').slice(0, -1);
  return lines.map((line) => JSON.parse(line));
}

/** Waits until a program has printed `count` more answers. */
function answers(program: Program, count: number): Promise<void> {
  return new Promise((resolve, reject) => {
    let left = count;
    program.onText((text) => {
      left -= text.split('\n').length - 1;
      if (left <= 0) resolve();
    });
    void program.exited.then(({ stderr }) => reject(new Error(`a node has exited: ${stderr}`)));
  });
}

test('with repeated kill -9, no result is lost, repeated or stale', {
  timeout: LONG_TEST_TIMEOUT_MS,
}, async (t) => {
  const { cluster, stateDirectory } = await prepareNodes(t);
  const programs: Program[] = [];
  const start = (uid: string) => {
    const args = [uid, JSON.stringify(cluster), stateDirectory];
    const program = startProgram(t, 'test/support/counting-node.ts', args);
    programs.push(program);
    return program;
  };
  const nodes = { A: start('A'), B: start('B'), C: start('C') };
  const kill = async (...uids: (keyof typeof nodes)[]) => {
    for (const uid of uids) nodes[uid].signal('SIGKILL');
    for (const uid of uids) await nodes[uid].exited;
  };
  const allAnswer = () => Promise.all(Object.values(nodes).map((node) => answers(node, 30)));

  await allAnswer();
  for (const victims of ['A', 'B', 'C', 'AB', 'BC', 'ABC', 'C', 'B', 'A']) {
    const uids = [...victims] as (keyof typeof nodes)[];
    await kill(...uids);
    if (uids.length === 1) await answers(victims === 'A' ? nodes.B : nodes.A, 30);
    for (const uid of uids) nodes[uid] = start(uid);
    await allAnswer();
  }
  await kill('C');
  await Promise.all([nodes.A, nodes.B].map((node) => answers(node, COMMANDS_TO_COMPACT / 2)));
  nodes.C = start('C');
  await allAnswer();
  await kill('A', 'B', 'C');

  const [first] = answersOf(nodes.C);
  assert.ok((first?.applyCount ?? Number.NaN) < (first?.sum ?? 0), 'C has used no snapshot');
  const all = programs.flatMap(answersOf);
  const writes = all.filter(({ type }) => type === 'write');
  assert.deepEqual(
    writes.filter(({ isOnce }) => !isOnce),
    [],
    'these commands follow one of their process that was lost or repeated',
  );
  assert.equal(new Set(writes.map(({ sum }) => sum)).size, writes.length, 'a sum is repeated');
  assertLinearizable(all);
});

/** Asserts that each call saw every call that had ended before it started. */
function assertLinearizable(all: readonly Answer[]): void {
  const byEnd = all.toSorted((a, b) => b.end - a.end);
  let seen = 0;
  for (const answer of all.toSorted((a, b) => a.start - b.start)) {
    while ((byEnd.at(-1)?.end ?? Number.NaN) < answer.start) {
      seen = Math.max(seen, byEnd.pop()?.sum ?? 0);
    }
    const least = answer.type === 'write' ? seen + 1 : seen;
    assert.ok(answer.sum >= least, `${JSON.stringify(answer)} is stale: expected ${least}`);
  }
}
