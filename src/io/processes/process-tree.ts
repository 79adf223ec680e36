/** Kills a process and all its descendants, on systems that have process groups. */
import { spawnSync } from 'node:child_process';

const PS_TIMEOUT_MS = 10_000;

/**
 * Sends SIGKILL to the process group of `leader`, and to the groups of its descendants: a wrapper
 * such as `timeout` moves into a group of its own. Without `ps`, it kills only the first group.
 */
export function killProcessTree(leader: number): void {
  // Suspend the group first. Killing it would reparent its children before `ps` has listed them,
  // and letting it run would allow a server to finish a disk write.
  if (!signalGroup(leader, 'SIGSTOP')) return;
  for (const group of groupsOfTree([leader], PS_TIMEOUT_MS) ?? [leader]) {
    signalGroup(group, 'SIGKILL');
  }
}

/**
 * Returns the process groups `roots`, followed by the groups of all descendants of their members.
 * Returns null if `ps` is missing, fails, or takes longer than `timeoutMs`.
 */
export function groupsOfTree(roots: readonly number[], timeoutMs: number): number[] | null {
  const { status, stdout } = spawnSync('ps', ['-A', '-o', 'pid=', '-o', 'ppid=', '-o', 'pgid='], {
    timeout: Math.ceil(timeoutMs),
    killSignal: 'SIGKILL',
  });
  if (status !== 0) return null;
  const processes = [...String(stdout).matchAll(/(\d+) +(\d+) +(\d+)/g)].map((match) => {
    return { pid: Number(match[1]), parent: Number(match[2]), group: Number(match[3]) };
  });
  const groupOf = new Map(processes.map(({ pid, group }) => [pid, group]));
  const groups = new Set(roots);
  // This loop also visits the groups that it adds.
  for (const parentGroup of groups) {
    for (const { parent, group } of processes) {
      if (groupOf.get(parent) === parentGroup) groups.add(group);
    }
  }
  return [...groups];
}

/** Sends `signal` to a process group. Returns false if all its processes have already ended. */
export function signalGroup(group: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(-group, signal);
  } catch {
    return false;
  }
}
