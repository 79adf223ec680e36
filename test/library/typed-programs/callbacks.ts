/**
 * Programs that pass `startNode` or a machine through other functions, one in each
 * function. They are only type-checked.
 */
import { type Frozen, type Machine, type ReplicatedNode, startNode } from 'multi-paxos-example';
import { type Job, options, place, queue } from './inputs.js';

export async function callbackOfMap() {
  const [node] = await Promise.all([options, options].map(startNode));
  if (node === undefined) return null;
  const sums: number[] = [await node.read(), await node.propose(1)];
  return { sums };
}

export async function callbackOfThen() {
  const node = await Promise.resolve({ ...place, machine: queue }).then(startNode);
  const job: Frozen<Job> | null = await node.propose('take');
  return { job };
}

export function genericSpreadMachine() {
  const renamed = async <S, C, R>(machine: Machine<S, C, R>): Promise<ReplicatedNode<S, C, R>> => {
    const node = await startNode({ ...place, machine: { ...machine, name: 'second' } });
    return node;
  };
  return { renamed };
}

export function genericWrappedApply() {
  async function logged<S, C, R>(machine: Machine<S, C, R>): Promise<ReplicatedNode<S, C, R>> {
    const apply = (...all: Parameters<typeof machine.apply>) => machine.apply(...all);
    const node = await startNode({ ...place, machine: { initial: machine.initial, apply } });
    return node;
  }
  return { logged };
}

export function genericInlineWrapper<S, C, R>(
  machine: Machine<S, C, R>,
): Promise<ReplicatedNode<S, C, R>> {
  return startNode({
    ...place,
    machine: { ...machine, apply: (state, one, version) => machine.apply(state, one, version) },
  });
}
