/** Tests the calls of a node. `machine-changes.test.ts` covers machines that differ or change. */
import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { MAX_WINDOW_MS } from '../../src/heartbeat-strategy.ts';
import type { Machine, NodeError } from '../../src/library/exports/index.ts';
import { assertFails, COUNTER, PATIENT, prepareNodes, statusOf } from '../support/nodes.ts';
import { client, prepareCluster } from '../support/processes.ts';

test('overlapping commands at three nodes take effect once, and are durable', async (t) => {
  const { startThree } = await prepareNodes(t);
  const nodes = await startThree(COUNTER);
  const calls = nodes.flatMap((node) => Array.from({ length: 50 }, () => node.propose(1, PATIENT)));
  const sums = (await Promise.all(calls)).toSorted((a, b) => a - b);
  assert.deepEqual(
    sums,
    Array.from({ length: 150 }, (_, index) => index + 1),
  );
  for (const node of nodes) assert.equal(await node.read(PATIENT), 150);
  await Promise.all(nodes.map((node) => node.close()));
  assert.deepEqual(await Promise.all(nodes.map((node) => node.stopped)), [null, null, null]);
  const [, , restarted] = await startThree(COUNTER);
  assert.equal(await restarted.read(PATIENT), 150);
});

test('every node gets its commands through while the others stay busy', async (t) => {
  const nodes = await (await prepareNodes(t)).startThree(COUNTER);
  const counts = [0, 0, 0];
  const callers = nodes.map(async (node, index) => {
    for (; Math.min(...counts) < 20; counts[index] = (counts[index] ?? 0) + 1) {
      await node.propose(1, PATIENT);
    }
  });
  await Promise.all(callers);
  const [a = 0, b = 0, c = 0] = counts;
  assert.equal(await nodes[0].read(PATIENT), a + b + c);
});

test('a retry after a time-out or an abort takes effect once, at any node', async (t) => {
  const { start, withFloor } = await prepareNodes(t);
  const machine: Machine<string, string, string> = {
    initial: '',
    apply: (text, more) => ({ state: text + more, result: more.repeat(1_000) }),
  };
  const a = await start('A', machine, { leaseMs: MAX_WINDOW_MS });
  // The first attempt of a retry may have been sent by another node.
  await assertFails(
    a.propose('x', { timeoutMs: 20, requestId: '0123456789abcdef-1-1' }),
    'OUTCOME_UNKNOWN',
    /no vote until B and C/,
  );
  const b = await start('B', machine, { leaseMs: MAX_WINDOW_MS });
  await a.read(PATIENT);
  const requestId = withFloor('0123456789abcdef-1-1');
  assert.equal(await a.propose('x', { ...PATIENT, requestId }), 'x'.repeat(1_000));
  const controller = new AbortController();
  await statusOf(a, ({ hasQuorum }) => hasQuorum);
  const call = a.propose('y', { ...PATIENT, signal: controller.signal });
  setImmediate(() => controller.abort('enough')); // after the send, and before any answer
  const aborted = await assertFails(call, 'OUTCOME_UNKNOWN', /aborted/);
  assert.equal(aborted.cause, 'enough');
  let hasYielded = false;
  setImmediate(() => (hasYielded = true));
  await assertFails(a.propose('z', { signal: controller.signal }), 'UNAVAILABLE', /not sent/);
  assert.ok(hasYielded, 'a retry loop with an aborted signal would block the event loop');

  for (const node of [b, a]) {
    const retry = (command: string, requestId?: string) =>
      node.propose(command, { ...PATIENT, requestId });
    assert.equal(await retry('x', requestId), 'x'.repeat(1_000));
    assert.equal(await retry('y', aborted.requestId), 'y'.repeat(1_000));
  }
  assert.equal(await a.read(PATIENT), 'xy');

  // A result of five million characters displaces the earlier ones.
  for (const command of ['z'.repeat(5_000), 'z']) await a.propose(command, PATIENT);
  const late = a.propose('x', { ...PATIENT, requestId });
  await assertFails(late, 'RESULT_LOST');
});

test('a command that waits for a quorum can be retried with its requestId', async (t) => {
  const { start, startThree } = await prepareNodes(t);
  const [a, ...others] = await startThree(COUNTER);
  await a.read(PATIENT);
  await Promise.all(others.map((node) => node.close()));
  await statusOf(a, ({ hasQuorum }) => !hasQuorum);
  const call = a.propose(1, { timeoutMs: 20 });
  const { requestId } = await assertFails(call, 'OUTCOME_UNKNOWN', /no quorum/);
  await assertFails(a.read({ timeoutMs: 1 }), 'UNAVAILABLE', /no quorum/);
  await start('B', COUNTER);
  assert.equal(await a.propose(1, { ...PATIENT, requestId }), 1);
});

test('a node keeps each change of its status for a listener that is busy', async (t) => {
  const { start } = await prepareNodes(t, 'AB');
  const a = await start('A', COUNTER);
  const told: boolean[] = [];
  a.subscribeToStatus(async ({ isVoting }) => {
    told.push(isVoting);
    await a.stopped;
  });
  await start('B', COUNTER);
  await statusOf(a, ({ hasQuorum }) => hasQuorum);
  await a.close();
  // The busy listener rejoins the queue before the second of these calls is queued.
  await statusOf(a, () => true);
  await statusOf(a, () => true);
  assert.deepEqual(told.slice(0, 2), [false, true]);
});

test('an equal new state raises the revision, and the same state does not', async (t) => {
  const apply = (state: object, copies: boolean) => ({
    state: copies ? { ...state } : state,
    result: null,
  });
  const node = await (await prepareNodes(t, 'A')).start('A', { initial: {}, apply });
  for (const copies of [false, true]) {
    await node.propose(copies, PATIENT);
    assert.equal(node.readStale().revision > 0, copies);
  }
});

test('a node rejects any mutation, whether the check finds it or the frozen state throws', async (t) => {
  const mutations: Record<string, (list: unknown[]) => unknown> = {
    push: (list) => list.push(1),
    pop: (list) => list.pop(),
    shift: (list) => list.shift(),
    unshift: (list) => list.unshift(1),
    splice: (list) => list.splice(0, 1),
    sort: (list) => list.sort(),
    truncate: (list) => Object.assign(list, { length: 0 }),
    define: (list) => Object.defineProperty(list, 'new', { value: 1 }),
    redefine: (list) => Object.defineProperty(list, 0, { value: 1 }),
    inherit: (list) => Object.setPrototypeOf(list, null),
    pushAfterClone: (list) => list.push(structuredClone(list)),
  };
  const apply = (state: unknown, name: string) => mutations[name]?.(state as []) as never;
  const node = await (await prepareNodes(t, 'A')).start('A', { initial: ['x', 'a'], apply });
  for (const name of Object.keys(mutations)) {
    const why = /must return a changed copy$|is not extensible$/;
    await assertFails(node.propose(name, PATIENT), 'APPLY_FAILED', why);
  }
});

test('nodes work in a program that has added a property to Object.prototype', async (t) => {
  Reflect.set(Object.prototype, 'helper', () => {});
  t.after(() => Reflect.deleteProperty(Object.prototype, 'helper'));
  const [a] = await (await prepareNodes(t)).startThree(COUNTER);
  assert.equal(await a.propose(1, PATIENT), 1);
});

test('calls that time out in a burst advise fewer calls, and say which were not sent', async (t) => {
  const machine: Machine<number, string, null> = {
    initial: 0,
    apply: (count) => ({ state: count + 1, result: null }),
  };
  const node = await (await prepareNodes(t, 'A')).start('A', machine, { leaseMs: MAX_WINDOW_MS });
  await node.read(PATIENT);
  const text = 'x'.repeat(30_000);
  const calls = Array.from({ length: 200 }, () => node.propose(text, { timeoutMs: 1 }));
  const errors = (await Promise.allSettled(calls)).flatMap((call) =>
    call.status === 'rejected' ? [call.reason as NodeError] : [],
  );
  const unsent = errors.filter(({ code }) => code === 'UNAVAILABLE');
  assert.ok(unsent.length > 0, 'every command was sent');
  assert.match(unsent[0]?.message ?? '', /not sent.*fewer calls/);
  assert.ok((await node.read(PATIENT)) <= calls.length - unsent.length, 'one has taken effect');
});

test('any number of calls add one listener to their signal, and remove it', async (t) => {
  const node = await (await prepareNodes(t)).start('A', COUNTER);
  const controller = new AbortController();
  const { signal } = controller;
  const calls = Array.from({ length: 20 }, () => node.propose(1, { ...PATIENT, signal }));
  await assertFails(node.read({ timeoutMs: 1, signal }), 'UNAVAILABLE');
  assert.equal(getEventListeners(signal, 'abort').length, 1);
  controller.abort();
  await Promise.all(calls.map((call) => assertFails(call, 'UNAVAILABLE', /aborted/)));
  assert.equal(getEventListeners(signal, 'abort').length, 0);
});

test('a retry gets OUTCOME_UNKNOWN only if another retry can help', async (t) => {
  const { start, withFloor } = await prepareNodes(t, 'A');
  const node = await start('A', COUNTER);
  await node.read(PATIENT);
  const retry = (number: number) =>
    node.propose(1, { ...PATIENT, requestId: withFloor(`0123456789abcdef-1-${number}`) });
  assert.deepEqual(await Promise.all([retry(1), retry(1)]), [1, 1]);
  assert.equal(await retry(2), 2); // replaces the first request in the client table
  await assertFails(retry(1), 'REQUEST_EXPIRED', /no longer remember/);
  await node.close();
  await assertFails(retry(2), 'STOPPED', /closed/);
});

test('an apply that fails leaves the state as it was, and the node running', async (t) => {
  const soldOut = new RangeError('sold out');
  const behaviours: Record<string, (state: { seats: number[] }) => unknown> = {
    throws: () => {
      throw soldOut;
    },
    mutates: (state) => state.seats.push(1),
    rewrites: (state) => ({ state: Object.assign(state, { seats: state.seats }) }),
    typo: (state) => Reflect.get(state, 'saets').length,
    async: async () => Promise.reject(soldOut),
    bare: (state) => state,
    date: (state) => ({ state: { ...state, seats: [1] }, result: new Date(0) }),
    huge: () => ({ state: Array(17).fill(Array(1_000).fill('x'.repeat(1_000))), result: 1 }),
    nothing: (state) => ({ state }),
  };
  const apply = (state: never, name: string) => behaviours[name]?.(state) as never;
  const node = await (await prepareNodes(t, 'A')).start('A', {
    initial: { seats: [] },
    apply,
  } as never);
  const fails = (name: string, message: RegExp) =>
    assertFails(node.propose(name, PATIENT), 'APPLY_FAILED', message);
  assert.equal((await fails('throws', /sold out/)).cause, soldOut);
  await fails('mutates', /mutates state\.seats\.0/);
  await fails('rewrites', /mutates state\./);
  await fails('typo', /\(reading 'length'\)$/);
  await fails('async', /must not be async$/);
  await fails('bare', /must return \{ state, result \}$/);
  await fails('date', /result is an instance of Date, which JSON cannot hold$/);
  await fails('huge', /would exceed/);
  assert.equal(await node.propose('nothing', PATIENT), undefined);
  assert.deepEqual(await node.read(PATIENT), { seats: [] });
});

test('an invalid command or option is refused, and changes nothing', async (t) => {
  const { start } = await prepareNodes(t, 'A');
  for (const [machine, message] of [
    [undefined, /machine must be like/],
    [{ ...COUNTER, initial: new Set() }, /machine\.initial is an instance of Set/],
    [{ ...COUNTER, version: 1.5 }, /machine\.version/],
    [{ ...COUNTER, verison: 2 }, /machine\.verison" is unknown/],
  ] as const) {
    await assertFails(start('A', machine as never), 'INVALID_OPTIONS', message);
  }
  const node = await start('A', COUNTER);
  await assertFails(node.propose(Number.NaN), 'INVALID_COMMAND', /command is NaN/);
  await assertFails(node.propose('x'.repeat(40_000) as never), 'INVALID_COMMAND', /too large/);
  const signal = { addEventListener() {} };
  for (const options of [{ timeoutMs: 0 }, { requestId: 'mine' }, { timeout: 5 }, { signal }]) {
    const name = new RegExp(Object.keys(options).join());
    await assertFails(node.propose(1, options as never), 'INVALID_OPTIONS', name);
  }
  assert.equal(await node.read(PATIENT), 0);
});

test('close lets open calls finish, and refuses later ones', async (t) => {
  const node = await (await prepareNodes(t, 'A')).start('A', COUNTER);
  await node.read(PATIENT);
  const open = node.propose(1, PATIENT).catch(({ code }) => code);
  const closing = node.close();
  await assertFails(node.propose(1), 'STOPPED', /closed/);
  await closing;
  // A stalled machine may use up the time that `close` allows.
  assert.ok([1, 'OUTCOME_UNKNOWN'].includes(await open), 'the open call has ended otherwise');
  await assertFails(node.read(), 'STOPPED', /closed/);
});

test('a node takes no command from the command-line client', async (t) => {
  const cluster = await prepareCluster(t, { uids: ['A'] });
  const { start } = await prepareNodes(t, '');
  const node = await start('A', COUNTER, {
    cluster: { A: `127.0.0.1:${cluster.server('A').port}` },
  });
  await client(cluster, 'A', '1 5', '--no-wait');
  const { code, stderr } = await client(cluster, 'A', '1 5');
  assert.notEqual(code, 0);
  assert.match(stderr, /only from its own program/);
  assert.equal(await node.read(PATIENT), 0);
});
