/** Tests the types of the library. `tsc` checks this file, and fails if a machine does not fit. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Frozen, type Machine, type ReplicatedNode, startNode } from 'multi-paxos-example';
import { simulateMachine } from 'multi-paxos-example/testing';
import { PATIENT, prepareNodes } from '../support/nodes.ts';

type Id = string & { readonly brand: 'id' };
type Cents = number & { readonly brand: 'cents' };
type Json = null | boolean | number | string | Json[] | { [key: string]: Json };
type Tree = { children: Tree[]; span: [from: number, to: number] };
type Job = { tags: string[] };
type Door = { is: 'open' } | { is: 'locked'; by: string[] };

test('startNode infers results of several types, and simulateMachine takes them', async (t) => {
  const { cluster, stateDirectory } = await prepareNodes(t, 'A');
  const node = await startNode({
    uid: 'A',
    cluster,
    stateDirectory,
    machine: {
      initial: { left: 3 },
      apply(state, wanted: number) {
        if (wanted < 1) return { state, result: null };
        if (wanted > state.left) return { state, result: { isSold: false, why: 'too few' } };
        return { state: { left: state.left - wanted }, result: { isSold: true } };
      },
    },
  });
  const result = await node.propose(4, PATIENT).finally(node.close);
  assert.equal(result?.why satisfies string | undefined, 'too few');
  // @ts-expect-error a sale has no reason
  result?.why satisfies string;
  // @ts-expect-error the command is a number
  await assert.rejects(node.propose('4'));

  const apply = (left: number, wanted: number) =>
    wanted > left ? { state: left, result: 'too few' } : { state: left - wanted, result: wanted };
  const options = { command: () => 1, invariant: () => false };
  assert.throws(() => simulateMachine({ initial: 3, apply }, options), /invariant/);
});

test('a machine may return a part of its state as the result', () => {
  const queue: Machine<Job[], 'take', Job | null> = {
    initial: [{ tags: [] }],
    apply: (jobs) => ({ state: jobs.slice(1), result: jobs[0] ?? null }),
  };
  assert.deepEqual(queue.apply(queue.initial, 'take', 1).result, { tags: [] });
});

test('a state may hold branded primitives', () => {
  const account: Machine<{ owner: Id | null; sum: Cents }, Id, [Id | null, Cents]> = {
    initial: { owner: null, sum: 0 as Cents },
    apply: ({ owner, sum }, id) => ({ state: { owner: id, sum }, result: [owner, sum] }),
  };
  assert.equal(account.apply(account.initial, 'a' as Id, 1).state.owner?.toUpperCase(), 'A');
});

test('a state may have a recursive type', () => {
  const store: Machine<Record<string, Json>, { key: string; value: Json }, Json> = {
    initial: {},
    apply: (state, { key, value }) => ({
      state: { ...state, [key]: value },
      result: state[key] ?? null,
    }),
  };
  assert.deepEqual(store.apply({}, { key: 'k', value: [1] }, 1).state, { k: [1] });
});

test('a state may be a union, and a node takes the state that it has returned', () => {
  const door: Machine<Door, string, string[]> = {
    initial: { is: 'open' },
    apply(state, name) {
      const by = state.is === 'locked' ? state.by : [];
      return { state: { is: 'locked', by: [...by, name] }, result: by };
    },
  };
  const slot: Machine<Job | null, Frozen<Job>, Job | null> = {
    initial: null,
    apply: (previous, job) => ({ state: job, result: previous }),
  };
  assert.equal(door.apply(door.initial, 'plum', 1).state.is, 'locked');
  assert.deepEqual(slot.apply(null, { tags: [] }, 1).state, { tags: [] });
});

test('Frozen forbids a change at any depth, and keeps tuples', () => {
  const tree: Frozen<Tree> = { children: [], span: [0, 1] };
  assert.equal(tree.span.length satisfies 2, 2);
  // @ts-expect-error the array is read-only
  tree.children[0]?.children.pop();
  // @ts-expect-error so is the tuple
  tree.span[0] = 0;
});

test('a mock can implement ReplicatedNode with four members', async () => {
  const fake: ReplicatedNode<number, number, number> = {
    propose: async (by) => by,
    read: async () => 0,
    close: async () => {},
    stopped: Promise.resolve(null),
  };
  fake satisfies Pick<Awaited<ReturnType<typeof startNode<number, number, number>>>, 'propose'>;
  assert.equal(await fake.propose(1), 1);
});
