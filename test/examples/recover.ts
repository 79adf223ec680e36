/** Backs up a node's state, and begins a new cluster from the backup. */
import { readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { type NodeOptions, startNode } from 'multi-paxos-example';

export async function exportState<State, Command, Result>(
  options: NodeOptions<State, Command, Result>,
  file: string,
) {
  const survivor = await startNode({ ...options, rejoin: false });
  const backup = survivor.readStale();
  await survivor.close();
  if (backup.revision === 0) throw new Error('no saved change: check uid and stateDirectory');
  // Never over an earlier backup, and only for its owner to read.
  writeFileSync(file, JSON.stringify(backup), { flag: 'wx', mode: 0o600 });
}

/** Returns the options of the cluster that follows the one that ran with `options`. */
export function optionsAfterRecovery<State, Command, Result>(
  options: NodeOptions<State, Command, Result>,
  file: string,
): NodeOptions<State, Command, Result> {
  const { state } = JSON.parse(readFileSync(file, 'utf8'));
  const { machine, stateDirectory } = options;
  return {
    ...options,
    rejoin: false,
    stateDirectory: `${resolve(stateDirectory)}-next`,
    machine: { ...machine, name: `${machine.name ?? 'cluster'}-next`, initial: state as State },
  };
}
