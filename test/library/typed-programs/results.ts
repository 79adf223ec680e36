/**
 * Programs that depend on the inferred type of a result, one in each function. They are only
 * type-checked.
 */
import { type Frozen, type Machine, type RunningNode, startNode } from 'multi-paxos-example';
import { simulateMachine } from 'multi-paxos-example/testing';
import { type Job, options, place, queue } from './inputs.js';

export async function severalResults() {
  const node = await startNode({
    ...place,
    machine: {
      initial: { left: 3 },
      apply(state, wanted: number) {
        if (wanted < 1) return { state, result: null };
        if (wanted > state.left) return { state, result: { isSold: false, why: 'too few' } };
        return { state: { left: state.left - wanted }, result: { isSold: true } };
      },
    },
  });
  const why: string | undefined = (await node.propose(1))?.why;
  const sale = await node.propose(1);
  // @ts-expect-error a sale has no reason
  const always: string = sale === null ? '' : sale.why;
  return { why, always };
}

export async function textOrNumber() {
  const machine = {
    initial: 3,
    apply: (left: number, n: number) =>
      n > left ? { state: left, result: 'too few' } : { state: left - n, result: n },
  };
  const node = await startNode({ ...place, machine });
  const result: string | number = await node.propose(1);
  // @ts-expect-error the result may be a number
  const text: string = await node.propose(1);
  simulateMachine(machine, { command: () => 1 });
  return { result, text };
}

export async function fourTypeArguments() {
  const node = await startNode<number, number, unknown, { result: number }>(options);
  const sum: number = await node.propose(1);
  return { sum };
}

export function resultFromTheState() {
  const machine: Machine<Job[], 'take', Job | null> = {
    initial: [],
    apply: (jobs) => ({ state: jobs.slice(1), result: jobs[0] ?? null }),
  };
  startNode<Job[], 'take', Job | null>({
    ...place,
    machine: { initial: [], apply: (jobs) => ({ state: jobs, result: jobs[0] ?? null }) },
  });
  return { machine };
}

export async function directResultReassigned() {
  let { result } = queue.apply([], 'take', 1);
  result = await (await startNode({ ...place, machine: queue })).propose('take');
  return { result };
}

export async function brandedAndRecursive() {
  type Id = string & { readonly brand: 'id' };
  type Json = null | boolean | number | string | Json[] | { [key: string]: Json };
  const machine: Machine<{ owner: Id; data: Record<string, Json> }, Json, Json> = {
    initial: { owner: 'a' as Id, data: {} },
    apply: ({ owner, data }, value) => ({
      state: { owner, data: { ...data, [owner.trim()]: value } },
      result: data[owner] ?? null,
    }),
  };
  const result: Frozen<Json> = await (await startNode({ ...place, machine })).propose([1]);
  return { machine, result };
}

export async function nullableStateFrozen() {
  const slot: Machine<Job | null, Frozen<Job>, Job | null> = {
    initial: null,
    apply: (previous, job) => ({ state: job, result: previous }),
  };
  slot.apply(await (await startNode({ ...place, machine: slot })).read(), { tags: [] }, 1);
}

export function nullableStateReassigned() {
  const slot: Machine<Job | null, Frozen<Job>, null> = {
    initial: null,
    apply(state, job) {
      state ??= job;
      return { state, result: null };
    },
  };
  return { slot };
}

export async function nullableStateReplayed(slot: Machine<Job | null, Job, boolean>) {
  let { state } = slot.apply(null, { tags: [] }, 1);
  state = await (await startNode({ ...place, machine: slot })).read();
  return { state };
}

export async function newMembers() {
  const node = await startNode(options);
  node.subscribe(({ state, revision }) => state + revision);
  const same: RunningNode<number, number, number> = node;
  return { same };
}

export function newMembersByReturnType(
  node: Awaited<ReturnType<typeof startNode<number, number, number>>>,
) {
  const sum: number = node.readStale().state;
  return { sum };
}

export async function wholeStepAsFourthTypeArgument() {
  const node = await startNode<number, number, unknown, { state: number; result: number }>(options);
  const sum: number = await node.propose(1);
  return { sum };
}

export function severalGenericResults<T>(item: T) {
  const apply = (state: number, n: number) =>
    n > 0 ? { state, result: item } : { state, result: 'none' };
  return startNode({ ...place, machine: { initial: 0, apply } });
}

export async function severalGenericResultsCompared<T>(item: T) {
  const node = await severalGenericResults(item);
  return [await node.propose(1)].includes('none');
}

export async function genericApplyWithSeveralResults<
  F extends () => { state: number; result: string } | { state: number; result: number },
>(apply: F) {
  const node = await startNode({ ...place, machine: { initial: 0, apply } });
  return [await node.propose(1)].concat('none', 2);
}

export async function genericFunctionWithItsOwnCommand(): Promise<number> {
  const apply = <T>(all: readonly T[], n: number) => ({ state: all.slice(n), result: all.length });
  const node = await startNode({ ...place, machine: { initial: [] as string[], apply } });
  // @ts-expect-error the command is a number
  node.propose('1');
  return node.propose(1);
}
