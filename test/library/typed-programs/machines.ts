/**
 * Programs that declare a machine in many ways, one in each function. They are only
 * type-checked.
 */
// biome-ignore-all lint/suspicious/noExplicitAny: users' programs have `any`

import {
  type Frozen,
  type Machine,
  type NodeOptions,
  type ReplicatedNode,
  startNode,
} from 'multi-paxos-example';
import { simulateMachine } from 'multi-paxos-example/testing';
import { type Job, options, place, queue } from './inputs.js';

export async function inlineMachine() {
  const node = await startNode({
    ...place,
    machine: { initial: 0, apply: (sum, by: number) => ({ state: sum + by, result: sum }) },
  });
  const sum: number = await node.propose(1);
  // @ts-expect-error the result is a number
  const text: string = await node.propose(1);
  // @ts-expect-error the command is a number
  node.propose('1');
  return { sum, text };
}

export async function threeTypeArguments() {
  const node = await startNode<string[], string, 'ok' | 'full'>({
    ...place,
    machine: {
      initial: [],
      apply: (all, one) => ({ state: [...all, one], result: all.length > 2 ? 'full' : 'ok' }),
    },
  });
  const result: 'ok' | 'full' = await node.propose('a');
  // @ts-expect-error the result is a number
  startNode<number, number, string>(options);
  return { result };
}

export async function genericWrapper() {
  function start<S, C, R>(machine: Machine<S, C, R>): Promise<ReplicatedNode<S, C, R>> {
    return startNode({ ...place, machine });
  }
  async function once<S, C, R>(all: NodeOptions<S, C, R>, command: C): Promise<Frozen<R>> {
    const node = await startNode(all);
    return node.propose(command);
  }
  const node = await start({
    initial: 0,
    apply: (sum, by: number) => ({ state: sum + by, result: 'ok' }),
  });
  const text: string = await node.propose(1);
  return { once, text };
}

export function genericDecorator() {
  const logged = <S, C, R>(machine: Machine<S, C, R>): Machine<S, C, R> => ({
    ...machine,
    apply: (state, command, version) => machine.apply(state, command, version),
  });
  return { logged };
}

export function genericInlineMachine() {
  async function echo<T>(value: T): Promise<Frozen<T>> {
    const node = await startNode({
      ...place,
      machine: { initial: 0, apply: (count, item: T) => ({ state: count + 1, result: item }) },
    });
    return node.propose(value);
  }
  async function reducer<S, C>(
    initial: S,
    next: (state: any, command: C) => any,
    command: C,
  ): Promise<boolean> {
    const node = await startNode({
      ...place,
      machine: { initial, apply: (state, one: C) => ({ state: next(state, one), result: true }) },
    });
    return node.propose(command);
  }
  async function constant<S>(initial: S): Promise<number> {
    const node = await startNode({
      ...place,
      machine: { initial, apply: (state, n: number) => ({ state, result: n }) },
    });
    return node.propose(1);
  }
  return { echo, reducer, constant };
}

export async function untypedMachine(machine: any, all: Parameters<typeof startNode>[0]) {
  const loose: ReplicatedNode<number, number, number> = await startNode({ ...place, machine });
  const node = await startNode({
    ...place,
    machine: {
      initial: 0,
      apply: (sum, text: string) => ({ state: sum, result: JSON.parse(text) }),
    },
  });
  const sum: number = await node.read();
  const nodes: Awaited<ReturnType<typeof startNode>>[] = [
    await startNode(all),
    await startNode(options),
    node,
  ];
  return { loose, sum, nodes };
}

export async function declaredMachine() {
  const node = await startNode({ ...place, machine: queue });
  const nodes: ReplicatedNode<Job[], 'take', Job | null>[] = [node];
  // @ts-expect-error the result is frozen
  (await node.propose('take'))?.tags.pop();
  simulateMachine(queue, { command: () => 'take', invariant: (jobs) => jobs.length < 9 });
  return { nodes };
}

export async function literalResults() {
  const machine: Machine<number, number, { is: 'sold'; at: [number, number] } | 'no'> = {
    initial: 1,
    apply: (left, n) =>
      n > left
        ? { state: left, result: 'no' }
        : { state: left - n, result: { is: 'sold', at: [n, n] } },
  };
  const node: ReplicatedNode<number, number, 'ok'> = await startNode({
    ...place,
    machine: { initial: 0, apply: (sum, by) => ({ state: sum + by, result: 'ok' }) },
  });
  return { machine, node };
}

export async function widenedResults() {
  const node = await startNode({
    ...place,
    machine: {
      initial: 0,
      apply: (sum, by: number) => ({ state: sum + by, result: { isDone: true, why: 'ok' } }),
    },
  });
  let result = await node.propose(1);
  result = { isDone: false, why: 'other' };
  const texts = await startNode({
    ...place,
    machine: {
      initial: 0,
      apply: (sum, by: number) => ({ state: sum, result: by > 0 ? 'up' : 'down' }),
    },
  });
  let text = await texts.propose(1);
  text = 'other';
  const none = await startNode({
    ...place,
    machine: {
      initial: [] as string[],
      apply: (all, one: string) => ({ state: [...all, one], result: undefined }),
    },
  });
  const nothing: undefined = await none.propose('a');
  return { result, text, nothing };
}

export async function unionStateInline() {
  type Door = { is: 'open' } | { is: 'shut' };
  const node = await startNode({
    ...place,
    machine: {
      initial: { door: { is: 'open' } as Door, at: [0, 0] as [number, number] },
      apply: (state, n: number) => ({
        state: { door: { is: 'shut' }, at: [n, n] } as const,
        result: state.door.is,
      }),
    },
  });
  const was: 'open' | 'shut' = await node.propose(1);
  return { was };
}

export async function classAndSatisfies() {
  class Counter implements Machine<number, number, number[]> {
    initial = 0;
    apply(sum: number, by: number) {
      return { state: sum + by, result: [sum] };
    }
  }
  const machine = {
    initial: 0,
    apply: (sum, by) => ({ state: sum + by, result: [sum] }),
  } satisfies Machine<number, number, number[]>;
  const sums: number[] = machine.apply(0, 1).result;
  const more: readonly number[] = await (
    await startNode({ ...place, machine: new Counter() })
  ).propose(1);
  return { sums, more };
}

type ResultOf<M> = M extends Machine<infer _S, infer _C, infer R> ? R : never;

export function extractedTypes(taken: ResultOf<typeof queue>) {
  const job: Job | null = taken;
  const command: Parameters<typeof queue.apply>[1] = 'take';
  const same: NodeOptions<number, number, number> = {} as Parameters<
    typeof startNode<number, number, number>
  >[0];
  const start: <S, C, R>(all: NodeOptions<S, C, R>) => Promise<ReplicatedNode<S, C, R>> = startNode;
  return { job, command, same, start };
}

export function mistakes() {
  const wrongResult: Machine<number, number, Job> = {
    initial: 0,
    // @ts-expect-error the result must be a job
    apply: (state) => ({ state, result: 'no' }),
  };
  const mutates: Machine<Job, string, number> = {
    initial: { tags: [] },
    // @ts-expect-error the state is frozen
    apply: (state, tag) => ({ state, result: state.tags.push(tag) }),
  };
  const tooNarrow: Machine<number, 'a' | 'b', null> = {
    initial: 0,
    // @ts-expect-error apply must take every command
    apply: (state, _command: 'a') => ({ state, result: null }),
  };
  startNode({
    ...place,
    // @ts-expect-error the state must be a number
    machine: { initial: 0, apply: (_sum, by: number) => ({ state: 'no', result: by }) },
  });
  // @ts-expect-error the state is missing
  startNode({ ...place, machine: { initial: 0, apply: (_sum, by: number) => ({ result: by }) } });
  const annotated: Machine<Job, string, number> = {
    initial: { tags: [] },
    // @ts-expect-error the state is frozen
    apply: (state: Job, tag: string) => ({ state, result: state.tags.push(tag) }),
  };
  // @ts-expect-error the option is unknown
  startNode({ ...options, lease: 300 });
  // @ts-expect-error the result is a job or null
  const text: string = queue.apply([], 'take', 1).result;
  return { wrongResult, mutates, tooNarrow, annotated, text };
}

export async function mockAsReplicatedNode() {
  let node: ReplicatedNode<number, number, number> = await startNode(options);
  node = {
    propose: async (by) => by,
    read: async () => 0,
    close: async () => {},
    stopped: Promise.resolve(null),
  };
  return { node };
}

export function wrapperInPlaceOfStartNode() {
  const patient = <S, C, R>(all: NodeOptions<S, C, R>) => startNode({ ...all, leaseMs: 5000 });
  const run = (start = startNode) => start(options);
  return run(patient);
}

export function machineOfTheParameter(
  all: Parameters<typeof startNode<number, number, string>>[0],
) {
  const text: string = all.machine.apply(0, 1, 1).result;
  // @ts-expect-error the result is a string
  const sum: number = all.machine.apply(0, 1, 1).result;
  return { text, sum };
}

export async function genericRegister<S>(initial: S) {
  const node = await startNode({
    ...place,
    machine: { initial, apply: (state, next: Frozen<S>) => ({ state: next, result: state }) },
  });
  return node satisfies ReplicatedNode<S, Frozen<S>, Frozen<S>>;
}

export async function constrainedState<S extends { count: number }>(initial: S) {
  const node = await startNode({
    ...place,
    machine: { initial, apply: (old, count: number) => ({ state: { ...old, count }, result: 1 }) },
  });
  const results = [await node.propose(1)];
  results.push(2);
}

export async function genericStep<O extends { state: number; result: string }>(
  apply: (state: number, command: number) => O,
) {
  const node = await startNode({ ...place, machine: { initial: 0, apply } });
  return [await node.propose(1)].includes('done');
}

export async function genericApply<F extends Machine<number, number, string>['apply']>(apply: F) {
  const node = await startNode({ ...place, machine: { initial: 0, apply } });
  return [await node.propose(1)].includes('done');
}

export async function genericFieldsBesideTheResult<X>(fields: X) {
  const node = await startNode({
    ...place,
    machine: { initial: 0, apply: (state, n: number) => ({ ...fields, state, result: n }) },
  });
  return [await node.propose(1)].includes(2);
}

export function genericFunctionAsApply(): Promise<ReplicatedNode<string[], string, number>> {
  const apply = <T>(all: readonly T[], one: T) => ({ state: [...all, one], result: all.length });
  return startNode({ ...place, machine: { initial: [] as string[], apply } });
}

export function genericFactory<T>(
  create: <Item>() => Machine<Item[], Item, Item | null>,
): Promise<ReplicatedNode<T[], T, T | null>> {
  return startNode({ ...place, machine: create() });
}

export function commandWithoutAType() {
  return startNode({
    ...place,
    machine: {
      initial: { a: 0, b: 0 },
      apply: (state, key) => ({ state, result: key === 'a' || key === 'b' ? state[key] : 0 }),
    },
  });
}

export function restParameters(
  machine: Machine<number, unknown, string>,
): Promise<ReplicatedNode<number, unknown, string>> {
  return startNode({ ...place, machine: { ...machine, apply: (...all) => machine.apply(...all) } });
}

export function genericMachineOfTheParameter<S, C, R>(
  all: Parameters<typeof startNode<S, C, R>>[0],
  state: Frozen<S>,
  command: C,
) {
  all.machine.apply(state, command, 1);
}
