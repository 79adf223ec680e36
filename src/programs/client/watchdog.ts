/**
 * Kills a supervised command if the client dies. No handler runs after SIGKILL, so a shell waits
 * for the operating system to close the client's end of a pipe.
 */
import { spawn } from 'node:child_process';
import type { Writable } from 'node:stream';

/** Does the job of `groupsOfTree` for the shell. `groups` is a list such as `-12 -34 `. */
const GROUPS_OF_TREE_AWK = `
  { parent[$1] = $2; group[$1] = "-" $3 " " }
  END {
    do {
      before = groups
      for (id in parent)
        if (parent[id] in group && index(groups, group[parent[id]]) && !index(groups, group[id]))
          groups = groups group[id]
    } while (groups != before)
    printf "%s", groups
  }`;

/**
 * Reads lists of process groups until its input closes. Then it suspends the last list, searches
 * for more groups as `ProcessGroups.suspend` does, and kills them all.
 *
 * Each run of `ps` gets a timer of `$1` seconds, which kills the groups found so far. The timer is
 * a subshell with a copy of `$groups`, so each round replaces it. To `kill`, the id 0 means the
 * caller's own group: that ends the watchdog, its timer, and a `ps` that hangs.
 */
const WATCHDOG_SCRIPT = `
  groups=
  while IFS= read -r line; do groups=$line; done
  [ -n "$groups" ] || exit
  while
    kill -s STOP -- $groups
    [ -z "$!" ] || kill "$!"
    { sleep "$1"; kill -s KILL -- $groups 0; } &
    tree=$(ps -A -o pid= -o ppid= -o pgid= | awk -v groups="$groups" '${GROUPS_OF_TREE_AWK}')
    [ -n "$tree" ] && [ "$tree" != "$groups" ]
  do groups=$tree; done
  kill -s KILL -- $groups 0`;

export class Watchdog {
  readonly #pipe: Writable;

  /** `searchMs` limits each run of `ps`. The watchdog runs it again after each new group. */
  constructor(searchMs: number) {
    const shell = spawn('sh', ['-c', WATCHDOG_SCRIPT, 'watchdog', `${searchMs / 1_000}`], {
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
    });
    shell.once('error', () => {}); // without `sh` the command fails too, and reports it
    this.#pipe = shell.stdin.on('error', () => {}); // the shell has exited
  }

  /** Sets the process groups to kill. Calls `onSent` once the client may safely die. */
  watch(groups: Iterable<number>, onSent?: () => void): void {
    this.#pipe.write(`${[...groups].map((group) => `-${group} `).join('')}\n`, onSent);
  }

  /** Makes the watchdog exit without killing anything. */
  dismiss(): void {
    this.#pipe.end('\n');
  }
}
