/**
 * The process groups of a command. It begins with one, but a descendant such as `timeout` or
 * `setsid` moves into a group of its own. Only its parent links it to the command, so it must be
 * found before a signal ends that parent.
 */
import { spawnSync } from 'node:child_process';
import { performance } from 'node:perf_hooks';

/** How long `resume` repeats SIGCONT. */
const REPEAT_RESUME_MS = 2_000;
/** How long `killProcessTree` searches for groups. */
const SEARCH_TIMEOUT_MS = 10_000;

export class ProcessGroups {
  /** The command's own group. */
  readonly #first: number;
  readonly #onChange: (groups: readonly number[]) => void;
  /** The known groups. A parent's group comes before those of its children. */
  known: readonly number[];
  /** Whether `suspend` was called, and `resume` has not been since. */
  isSuspended = false;
  #resumeUntilMs = 0;

  constructor(first: number, onChange: (groups: readonly number[]) => void = () => {}) {
    this.#first = first;
    this.#onChange = onChange;
    this.known = [first];
  }

  /** Adds the groups of all descendants. Returns false if `ps` fails or exceeds `timeoutMs`. */
  search(timeoutMs: number): boolean {
    const tree = groupsOfTree(this.known, timeoutMs);
    if (tree !== null) this.#update(tree);
    return tree !== null;
  }

  /**
   * Sends SIGSTOP to all groups that it can find within `timeoutMs`. A suspended process does no
   * more work, and cannot start a child that the search would miss. Returns false if the groups
   * could not be listed even once.
   */
  suspend(timeoutMs: number): boolean {
    this.isSuspended = true;
    const endMs = performance.now() + timeoutMs;
    for (let isListed = false; ; isListed = true) {
      const before = this.known;
      if (before.filter((group) => signalGroup(group, 'SIGSTOP')).length === 0) return true;
      const leftMs = endMs - performance.now();
      if (leftMs <= 0 || !this.search(leftMs)) return isListed;
      if (this.known === before) return true;
    }
  }

  /**
   * Undoes `suspend`. Children come first, or a shell with job control would see them stopped.
   * `script` still notices, and then stops itself, so later calls repeat the signal for a while.
   */
  resume(): void {
    if (this.isSuspended) this.#resumeUntilMs = performance.now() + REPEAT_RESUME_MS;
    this.isSuspended = false;
    if (performance.now() >= this.#resumeUntilMs) return;
    for (const group of this.known.toReversed()) signalGroup(group, 'SIGCONT');
  }

  /** Forgets the groups that have ended, because the system may give their ids to others. */
  prune(): void {
    this.#update(this.known.filter((group) => group === this.#first || signalGroup(group, 0)));
  }

  /** Takes a list that only adds groups, or only removes them. */
  #update(groups: readonly number[]): void {
    if (groups.length === this.known.length) return;
    this.known = groups;
    this.#onChange(groups);
  }
}

/**
 * Sends SIGKILL to the process group of `leader`, and to the groups of its descendants. Without
 * `ps`, it kills only the first group.
 */
export function killProcessTree(leader: number): void {
  const groups = new ProcessGroups(leader);
  // Suspend them first. Killing a group would reparent its children before `ps` has listed them,
  // and letting it run would allow a server to finish a disk write.
  groups.suspend(SEARCH_TIMEOUT_MS);
  for (const group of groups.known) signalGroup(group, 'SIGKILL');
}

/**
 * Returns the process groups `roots`, followed by the groups of all descendants of their members.
 * Returns null if `ps` is missing, fails, or takes longer than `timeoutMs`.
 */
function groupsOfTree(roots: readonly number[], timeoutMs: number): number[] | null {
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
