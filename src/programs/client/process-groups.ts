/**
 * The process groups of a command. It begins with one, but a descendant such as `timeout` or
 * `setsid` moves into a group of its own. Only its parent links it to the command, so it must be
 * found before a signal ends that parent.
 */
import { performance } from 'node:perf_hooks';
import { groupsOfTree, signalGroup } from '../common/process-tree.ts';

export class ProcessGroups {
  /** The command's own group. */
  readonly #first: number;
  readonly #onChange: (groups: readonly number[]) => void;
  /** The known groups. A parent's group comes before those of its children. */
  known: readonly number[];
  /** Whether the latest search has failed, because `ps` is missing or was too slow. */
  isIncomplete = false;

  constructor(first: number, onChange: (groups: readonly number[]) => void) {
    this.#first = first;
    this.#onChange = onChange;
    this.known = [first];
  }

  /** Adds the groups of all descendants, within `timeoutMs`. Returns whether any was new. */
  search(timeoutMs: number): boolean {
    const tree = groupsOfTree(this.known, timeoutMs);
    this.isIncomplete = tree === null;
    return this.#update(tree ?? this.known);
  }

  /**
   * Sends SIGSTOP to all groups that it can find within `timeoutMs`. A suspended process does no
   * more work, and cannot start a child that the search would miss.
   */
  suspend(timeoutMs: number): void {
    const endMs = performance.now() + timeoutMs;
    for (;;) {
      const suspended = this.known.filter((group) => signalGroup(group, 'SIGSTOP'));
      const leftMs = endMs - performance.now();
      if (suspended.length === 0 || leftMs <= 0 || !this.search(leftMs)) return;
    }
  }

  /** Undoes `suspend`. Children come first, or a shell with job control would see them stopped. */
  resume(): void {
    for (const group of this.known.toReversed()) signalGroup(group, 'SIGCONT');
  }

  /** Forgets the groups that have ended, because the system may give their ids to others. */
  prune(): void {
    this.#update(this.known.filter((group) => group === this.#first || signalGroup(group, 0)));
  }

  /** Takes a list that only adds groups, or only removes them. Returns whether it differs. */
  #update(groups: readonly number[]): boolean {
    if (groups.length === this.known.length) return false;
    this.known = groups;
    this.#onChange(groups);
    return true;
  }
}
