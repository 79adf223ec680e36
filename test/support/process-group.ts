/** Starts processes that end with this one, together with their children, however this one ends. */
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { signalGroup } from '../../src/io/processes/process-groups.ts';
import { reapAfterExit } from '../../src/io/processes/reaper.ts';
import { IS_WINDOWS } from './platform.ts';

const leaders = new Set<ChildProcess>();

/** Like `spawn`, but the child leads a process group, which does not outlive this process. */
export function spawnGroup(
  command: string,
  args: readonly string[],
  options: SpawnOptions,
): ChildProcess {
  // Windows has no groups. It ends a child with its parent, unless the child is detached.
  const child = spawn(command, args, { ...options, detached: !IS_WINDOWS });
  if (child.pid === undefined) return child;
  leaders.add(child);
  reapAfterExit(child, 'group');
  child.once('close', () => leaders.delete(child));
  return child;
}

/** Returns the children of `spawnGroup` whose output is still open. */
export function groupLeaders(): ChildProcess[] {
  return [...leaders];
}

/** Sends a signal to a child of `spawnGroup`, and to its children. */
export function signalChild(child: ChildProcess, signal: NodeJS.Signals): void {
  if (child.pid === undefined || signalGroup(child.pid, signal)) return;
  child.kill(signal); // the group is gone, or this is Windows
}
