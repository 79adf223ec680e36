/** Runs the examples of the library page. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { type NodeError, type NodeOptions, startNode } from '../../src/library/exports/index.ts';
import { bucketOf, table } from '../examples/buckets.ts';
import { chat, printMessages } from '../examples/chat.ts';
import { jobs, runJobs } from '../examples/jobs.ts';
import { exportState, optionsAfterRecovery } from '../examples/recover.ts';
import { PATIENT, prepareNodes } from '../support/nodes.ts';
import { run, temporaryDirectory } from '../support/processes.ts';

type JobNode = Parameters<typeof runJobs>[0];

/** Resolves with the fencing token of the first of these nodes that is master. */
function tokenOf(nodes: readonly Pick<JobNode, 'subscribeToStatus'>[]): Promise<number> {
  return new Promise((resolve) => {
    for (const node of nodes) {
      node.subscribeToStatus(({ isMaster, masterSince }) => isMaster && resolve(masterSince ?? 0));
    }
  });
}

test('the chat prints each message once, and is recovered from one node, twice', async (t) => {
  const { cluster, start } = await prepareNodes(t);
  const stateDirectory = join(temporaryDirectory(t), 'state');
  const [a, b] = [await start('A', chat, { stateDirectory }), await start('B', chat)];
  const printed: string[] = [];
  const hasPrinted = new Promise<void>((resolve) => {
    printMessages(a, (text) => printed.push(text) === 2 && resolve());
  });
  for (const text of ['one', 'two']) await b.propose(text, PATIENT);
  await hasPrinted;
  assert.deepEqual(printed, ['one', 'two']);
  let token = await tokenOf([a, b]);
  await Promise.all([a.close(), b.close()]);

  const rescue = await run('src/programs/rescue/rescue.ts', stateDirectory, '--export');
  assert.equal(rescue.code, 1);
  assert.match(rescue.stderr, /node of startNode.*readStale/);
  const file = join(temporaryDirectory(t), 'backup.json');
  const options = { cluster, stateDirectory, machine: chat, onWarning: () => {} };
  await assert.rejects(exportState({ ...options, uid: 'C' }, file), /no saved change/);
  let latest: NodeOptions<string[], string, null> = { ...options, uid: 'A', rejoin: true };
  const messages = ['one', 'two'];
  for (const text of ['three', 'four']) {
    await exportState(latest, `${file}.${text}`);
    await assert.rejects(exportState(latest, `${file}.${text}`), /EEXIST/);
    latest = optionsAfterRecovery(latest, `${file}.${text}`);
    const nodes = await Promise.all([...'ACB'].map((uid) => startNode({ ...latest, uid })));
    try {
      await nodes[0]?.propose(text, PATIENT);
      messages.push(text);
      assert.deepEqual(await nodes[1]?.read(PATIENT), messages);
      const oldToken = token;
      token = await tokenOf(nodes);
      assert.ok(token > oldToken, 'the new cluster repeats no fencing token');
    } finally {
      await Promise.all(nodes.map((node) => node.close()));
    }
  }
});

test('the scheduler runs each job once, before and after a change of master', async (t) => {
  const nodes = await (await prepareNodes(t)).startThree(jobs);
  const done: string[] = [];
  let onRun = (_runner: (typeof nodes)[0]) => {};
  for (const node of nodes) runJobs(node, (job) => done.push(job) && onRun(node));
  const runAll = (node: (typeof nodes)[0], ...names: string[]) =>
    new Promise<typeof node>((resolve, reject) => {
      const count = done.length + names.length;
      onRun = (runner) => done.length === count && resolve(runner);
      for (const job of names) node.propose({ type: 'add', job }, PATIENT).catch(reject);
    });
  const master = await runAll(nodes[0], 'a', 'b', 'c');
  await master.close();
  await runAll(nodes[master === nodes[0] ? 1 : 0], 'd', 'e');
  assert.deepEqual(done.toSorted(), [...'abcde']);
});

/** Runs the jobs at these nodes. Resolves with their `stop` functions once a claim is open. */
function runUntilClaim(nodes: readonly JobNode[], run: (job: string) => void) {
  return new Promise<(() => Promise<void>)[]>((resolve) => {
    const stops = nodes.map((node) => {
      const propose: JobNode['propose'] = (...args) => {
        resolve(stops);
        return node.propose(...args);
      };
      return runJobs({ ...node, propose }, run);
    });
  });
}

test('the scheduler loses no job and causes no warning in an orderly restart', async (t) => {
  const { start, startThree } = await prepareNodes(t);
  const warnings: string[] = [];
  const onWarning = ({ code }: NodeError) => warnings.push(code);
  const nodes = await Promise.all([...'ABC'].map((uid) => start(uid, jobs, { onWarning })));
  for (const job of 'abcde') await nodes[0]?.propose({ type: 'add', job }, PATIENT);
  const done: string[] = [];
  const stops = await runUntilClaim(nodes, (job) => done.push(job));
  await Promise.all(stops.map((stop) => stop()));
  const doneAtStop = done.toSorted();
  assert.equal(doneAtStop[0], 'a');
  await Promise.all(nodes.map((node) => node.close()));
  const [restarted] = await startThree(jobs);
  assert.deepEqual([...doneAtStop, ...(await restarted.read(PATIENT))], [...'abcde']);
  assert.ok(!warnings.includes('INVALID_OPTIONS'), 'a listener has failed');
});

test("without a quorum, the scheduler's stop waits until the node is closed", async (t) => {
  const node = await (await prepareNodes(t)).start('A', jobs);
  const cutOffMaster: JobNode = {
    ...node,
    status: () => ({ ...node.status(), master: 'A', isMaster: true, hasQuorum: true }),
    readStale: () => ({ state: ['a'], revision: 1 }),
  };
  const events: string[] = [];
  const [stop] = await runUntilClaim([cutOffMaster], (job) => events.push(job));
  const stopping = stop?.().then(() => events.push('stopped'));
  await assert.rejects(node.read({ timeoutMs: 1 }));
  events.push('closing');
  await Promise.all([node.close(), stopping]);
  assert.deepEqual(events, ['closing', 'stopped']);
});

test('the table in buckets replaces only the bucket of a key', () => {
  const before = table.apply(table.initial, ['plum', 1], 1).state;
  const after = table.apply(before, ['pear', 2], 1).state;
  assert.deepEqual(after[bucketOf('pear')], { pear: 2 });
  assert.equal(after[bucketOf('plum')], before[bucketOf('plum')]);
});
