/**
 * The process groups of a command. It begins with one, but a descendant such as `timeout` or
 * `setsid` moves into a group of its own. Only its parent links it to the command, so it must be
 * found before a signal ends that parent.
 */
import { performance } from 'node:perf_hooks';
import { groupsOfTree, signalGroup } from '../../io/processes/process-tree.ts';

/** How long `resume` repeats SIGCONT. */
const REPEAT_RESUME_MS = 2_000;

export class ProcessGroups {
  /** The command's own group. */
  readonly #first: number;
  readonly #onChange: (groups: readonly number[]) => void;
  /** The known groups. A parent's group comes before those of its children. */
  known: readonly number[];
  /** Whether `suspend` was called, and `resume` has not been since. */
  isSuspended = false;
  #resumeUntilMs = 0;

  constructor(first: number, onChange: (groups: readonly number[]) => void) {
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
