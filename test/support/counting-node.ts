/**
 * A node that takes numbers from a counter until it is killed, and prints each answer with the
 * times of its call, and each state that its subscriber is told. Arguments: its name, the cluster
 * as JSON, the state directory, and the number of its commands.
 */
import { writeSync } from 'node:fs';
import { startNode } from '../../src/library/exports/index.ts';

const [uid = '', cluster = '', stateDirectory = '', limit = 'Infinity'] = process.argv.slice(2);
/** The sum before each applied command. It is a set, because a node may call `apply` repeatedly. */
const applied = new Set<number>();
const node = await startNode({
  uid,
  cluster: JSON.parse(cluster),
  stateDirectory,
  onWarning: () => {},
  machine: {
    // `runs` counts the commands of each process, so that a repeated command shows.
    initial: { sum: 0, runs: {} as Record<string, number> },
    apply: ({ sum, runs }, run: string) => {
      applied.add(sum);
      const count = (runs[run] ?? 0) + 1;
      const state = { sum: sum + 1, runs: { ...runs, [run]: count } };
      return { state, result: { sum: state.sum, count } };
    },
  },
});

const run = `${uid}${process.pid}`;
const options = { timeoutMs: Number.POSITIVE_INFINITY };
/** Reads a clock that all processes of a machine share. */
const now = () => Number(process.hrtime.bigint() / 1_000n);
const print = (answer: object) => writeSync(1, `${JSON.stringify(answer)}\n`);
node.subscribe(({ state, revision }) => print({ type: 'told', sum: state.sum, revision }));
for (let sent = 1; sent <= Number(limit); sent += 1) {
  const start = now();
  const { sum, count } = await node.propose(run, options);
  print({
    type: 'write',
    sum,
    start,
    end: now(),
    isOnce: count === sent,
    applyCount: applied.size,
  });
  if (sent % 4 !== 0) continue;
  const readStart = now();
  print({ type: 'read', sum: (await node.read(options)).sum, start: readStart, end: now() });
}
