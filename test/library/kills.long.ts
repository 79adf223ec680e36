/** Kills three real processes again and again, and checks every answer that they printed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { prepareNodes } from '../support/nodes.ts';
import { LONG_TEST_TIMEOUT_MS, type Program, startProgram } from '../support/processes.ts';

interface Answer {
  readonly type: 'write' | 'read' | 'told';
  readonly revision?: number;
  readonly sum: number;
  readonly start: number;
  readonly end: number;
  readonly isOnce?: boolean;
  readonly applyCount?: number;
}

/** Enough commands for the log to drop its first link, with at most two in each link. */
const COMMANDS_TO_COMPACT = 4_200;

function linesOf({ stdout }: Program): Answer[] {
  const lines = stdout.split('\n').slice(0, -1);
  return lines.map((line) => JSON.parse(line));
}

const answersOf = (program: Program) => linesOf(program).filter(({ type }) => type !== 'told');
const toldBy = (program: Program) => linesOf(program).filter(({ type }) => type === 'told');

/** Waits until a program has printed `count` more answers. */
function answers(program: Program, count: number): Promise<void> {
  return new Promise((resolve, reject) => {
    let left = count;
    program.onText((text) => {
      left -= text.match(/"end"/g)?.length ?? 0;
      if (left <= 0) resolve();
    });
    void program.exited.then(({ stderr }) => reject(new Error(`a node has exited: ${stderr}`)));
  });
}

test('with repeated kill -9, no result or change is lost, repeated or stale', {
  timeout: LONG_TEST_TIMEOUT_MS,
}, async (t) => {
  const { cluster, stateDirectory } = await prepareNodes(t);
  const programs: Record<string, Program[]> = { A: [], B: [], C: [] };
  const start = (uid: string, commands = Number.POSITIVE_INFINITY) => {
    const args = [uid, JSON.stringify(cluster), stateDirectory, `${commands}`];
    const program = startProgram(t, 'test/support/counting-node.ts', args);
    programs[uid]?.push(program);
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
  const all = Object.values(programs).flat().flatMap(answersOf);
  const writes = all.filter(({ type }) => type === 'write');
  assert.deepEqual(
    writes.filter(({ isOnce }) => !isOnce),
    [],
    'these commands follow one of their process that was lost or repeated',
  );
  assert.equal(new Set(writes.map(({ sum }) => sum)).size, writes.length, 'a sum is repeated');
  assertLinearizable(all);

  // Each subscriber must be told of a last command, although no further link follows it.
  const listeners = [start('A', 0), start('B', 0)];
  const last = start('C', 1);
  await answers(last, 1);
  const finalSum = answersOf(last)[0]?.sum ?? Number.NaN;
  await Promise.all([...listeners, last].map((program) => toldOf(program, finalSum)));
  assertToldInOrder(Object.values(programs));
});

/** Waits until a program's subscriber has been told of this sum. */
function toldOf(program: Program, sum: number): Promise<void> {
  return new Promise((resolve) => {
    const check = () => toldBy(program).at(-1)?.sum === sum && resolve();
    program.onText(check);
    check();
  });
}

/** Asserts that no node goes back, also across its restarts, and that all agree on revisions. */
function assertToldInOrder(nodes: readonly Program[][]): void {
  const revisions = new Map<number, number>();
  for (const processes of nodes) {
    let latest = { sum: 0, revision: 0 };
    for (const told of processes.map(toldBy)) {
      for (const [index, { sum, revision = Number.NaN }] of told.entries()) {
        // Only a process's first call may repeat the state that the previous one was told.
        const step = index === 0 ? 0 : 1;
        const isLater = sum >= latest.sum + step && revision >= latest.revision + step;
        assert.ok(isLater, `sum ${sum} at ${revision} follows ${JSON.stringify(latest)}`);
        assert.equal(revision, revisions.get(sum) ?? revision, `sum ${sum} has two revisions`);
        revisions.set(sum, revision);
        latest = { sum, revision };
      }
    }
  }
}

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
