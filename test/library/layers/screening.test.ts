/** Tests that the master's verdict on a command holds at every node, and after a restart. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import type { Machine } from '../../../src/library/exports/index.ts';
import { JsonMachine } from '../../../src/library/layers/json-machine.ts';
import { defineMachine, encodeCommand } from '../../../src/library/layers/machine-definition.ts';
import { Screening } from '../../../src/library/layers/screening.ts';
import { formatGroup, writeIdOf } from '../../../src/store/groups.ts';
import { assertFails, COUNTER, PATIENT, prepareNodes } from '../../support/nodes.ts';

/** Gives a random id to a `random` order, and to any order that follows `trap`. */
const ORDERS: Machine<string[], string, string> = {
  initial: [],
  apply(ids, order) {
    const id = order.startsWith('random') || ids.at(-1) === 'trap' ? randomUUID() : order;
    return { state: [...ids, id], result: id };
  },
};

test('a command with a random id fails at any node, and a restart changes nothing', async (t) => {
  const { startThree } = await prepareNodes(t);
  const nodes = await startThree(ORDERS);
  for (const node of nodes) {
    await assertFails(node.propose('random', PATIENT), 'APPLY_FAILED', /not deterministic: state/);
    await node.propose('plum', PATIENT);
  }
  await Promise.all(nodes.map((node) => node.close()));
  for (const node of await startThree(ORDERS)) {
    assert.deepEqual(await node.read(PATIENT), ['plum', 'plum', 'plum']);
  }
});

test('a command fails if apply reads the clock through a variable', async (t) => {
  const { now } = Date;
  const machine = { initial: 0, apply: () => ({ state: now(), result: null }) };
  const node = await (await prepareNodes(t, 'A')).start('A', machine);
  for (let count = 0; count < 20; count += 1) {
    await assertFails(node.propose(null, PATIENT), 'APPLY_FAILED', /a clock/);
  }
});

test('a command is judged on the state that the earlier ones in its link leave', async (t) => {
  const node = await (await prepareNodes(t, 'A')).start('A', ORDERS);
  const calls = ['plum', 'random', 'trap', 'pear'].map((order) =>
    node.propose(order, PATIENT).catch(({ code }) => code),
  );
  assert.deepEqual(await Promise.all(calls), ['plum', 'APPLY_FAILED', 'trap', 'APPLY_FAILED']);
});

test('Screening judges a batch without the writes that will not take effect', () => {
  const [group, duplicate] = ['0123456789abc000-1-1', 'aaaaaaaaaaaaaaaa-1-1'];
  const batchOf = (mark: string) => [
    { id: 'A-1', request: group, update: formatGroup([`1${mark} "trap"`, `1${mark} "plum"`]) },
    { id: 'A-2', request: writeIdOf(group, 0), update: `1${mark} "trap"` },
    { id: 'A-3', request: duplicate, update: '1! "trap"' },
    { id: 'A-4', request: 'bbbbbbbbbbbbbbbb-1-1', update: `1${mark} "pear"` },
  ];
  const machine = {
    initial: '',
    apply: (last: string, order: string) => ({
      state: order,
      result: last === 'trap' && order === 'pear' ? randomUUID() : null,
    }),
  };
  class Master {
    environment = { clock: { now: () => 0 }, messenger: {} };
    machineState = '';
    proposed: unknown;
    takesEffect = ({ request = '' }) => request !== duplicate;
    nextLink() {
      return { id: 'A-5', batch: batchOf('!') };
    }
    lead() {
      this.proposed = this.nextLink();
    }
  }
  const master = new (Screening(Master as never, defineMachine(machine)) as typeof Master)();
  master.lead();
  assert.deepEqual(master.proposed, { id: 'A-5', batch: batchOf('') });
});

test('a master judges slow commands over several turns, and none of them twice', () => {
  const batchOf = (mark: string) =>
    [...'abc'].map((name, n) => ({
      id: `A-${n}`,
      request: `${name.repeat(16)}-1-1`,
      update: `1${mark} "${name}"`,
    }));
  const timers: (() => void)[] = [];
  const turns: string[] = [];
  let nowMs = 0;
  const machine = {
    initial: '',
    apply(state: string, name: string) {
      nowMs += 20;
      turns.push(`${turns.pop()}${name}`);
      return { state: state + name, result: null };
    },
  };
  class Master {
    environment = {
      clock: { now: () => nowMs, after: (_ms: number, fire: () => void) => void timers.push(fire) },
      messenger: {},
    };
    machineState = '';
    proposed: unknown;
    takesEffect = () => true;
    nextLink() {
      return { id: 'A-3', batch: batchOf('!') };
    }
    lead() {
      this.proposed = this.nextLink();
    }
    pursue() {
      turns.push('');
      this.lead();
    }
  }
  const master = new (Screening(Master as never, defineMachine(machine)) as typeof Master)();
  master.pursue();
  assert.equal(master.proposed, null);
  for (const fire of timers) fire();
  master.pursue(); // as after an election
  assert.deepEqual(master.proposed, { id: 'A-3', batch: batchOf('') });
  master.machineState = 'other';
  master.pursue();
  assert.deepEqual(turns, ['aabb', 'cc', '', 'aabb']);
});

test('a burst of commands fails at every node, although the reasons fit in no link', async (t) => {
  const nodes = await (await prepareNodes(t)).startThree(ORDERS);
  const calls = nodes.flatMap((node) =>
    Array.from({ length: 500 }, () =>
      assertFails(node.propose('random', PATIENT), 'APPLY_FAILED', /not deterministic/),
    ),
  );
  await Promise.all(calls);
  assert.deepEqual(await nodes[0].read(PATIENT), []);
});

test('a retry of a rejected command fails as well, even if apply would now pass', async (t) => {
  let count: number | null = 0;
  const apply = () => ({ state: count === null ? 1 : count++, result: null });
  const machine = { initial: 0, apply };
  const { start, withFloor } = await prepareNodes(t, 'A');
  const node = await start('A', machine);
  await node.read(PATIENT);
  const options = { ...PATIENT, requestId: withFloor('0123456789abcdef-1-1') };
  await assertFails(node.propose(null, options), 'APPLY_FAILED', /outer variable/);
  await node.close();
  count = null;
  const restarted = await start('A', machine);
  await assertFails(restarted.propose(null, options), 'APPLY_FAILED', /outer variable/);
  assert.equal(await restarted.read(PATIENT), 0);
});

test('a node applies a command that copies what is frozen', async (t) => {
  const apply = (state: { sum: number }, by: number) => {
    const next = Object.isFrozen(state) ? { ...state } : state;
    next.sum += by;
    return { state: next, result: next.sum };
  };
  const node = await (await prepareNodes(t, 'A')).start('A', { initial: { sum: 0 }, apply });
  assert.equal(await node.propose(5, PATIENT), 5);
});

test('a fault of initial fails commands only until the state has changed', async (t) => {
  const apply = (rows: readonly (readonly number[])[]) => ({ state: [...rows, [1]], result: null });
  const [copied, shared] = [[[0], [0]], Array(2).fill([0])];
  const { start } = await prepareNodes(t, 'A');
  const faulty = await start('A', { initial: shared, apply });
  await assertFails(faulty.propose(null, PATIENT), 'APPLY_FAILED', /machine\.initial\.0, which is/);
  await faulty.close();
  for (const initial of [copied, shared]) {
    const node = await start('A', { initial, apply });
    await node.propose(null, PATIENT);
    await node.close();
  }
});

test('a command without a prototype is not sent', async (t) => {
  const node = await (await prepareNodes(t, 'A')).start('A', COUNTER);
  await assertFails(node.propose(Object.create(null)), 'INVALID_COMMAND', /no ordinary prototype/);
});

test('a stored command keeps its effect, although a dry run would reject it', () => {
  const apply = (_: unknown, job: object) => ({ state: [job, job, Object.create(null)] });
  for (const lacksDryRun of [false, true]) {
    const machine = new JsonMachine(defineMachine({ initial: null, apply }));
    machine.apply(encodeCommand({ id: 1 }, 1, lacksDryRun), 1);
    assert.deepEqual(machine.state, [{ id: 1 }, { id: 1 }, {}]);
  }
});

test('a stored rejection fails without a call of apply, with or without a reason', () => {
  const machine = new JsonMachine(defineMachine({ initial: 0, apply: () => ({ state: 1 }) }));
  for (const [line, message] of [
    ['1 !"apply mutates state"', /^apply mutates state$/],
    ['1 !', /not deterministic, mutates/],
  ] as const) {
    machine.apply(line, 2);
    assert.match((machine.latest.applied as { error: Error }).error.message, message);
  }
  assert.equal(machine.state, 0);
});
