/**
 * Ends child processes that outlive this process. A handler could not do that: it runs neither
 * after SIGKILL nor during an endless loop. So a shell, the reaper, waits for this process to end.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import type { Writable } from 'node:stream';

/**
 * Reads lists of process ids until its input closes. A negative id is a process group, which gets
 * SIGTERM. After the time of a graceful shutdown, kills the last list and its descendants.
 */
const REAPER_SCRIPT = `
  while read -r line; do ids=$line; done
  [ -n "$ids" ] || exit
  trees() { for id; do echo "$id"; trees $(pgrep -P "\${id#-}"); done; }
  ids=$(trees $ids)
  for id in $ids; do [ "$id" -gt 0 ] || kill -s TERM -- "$id"; done
  sleep 3; kill -s KILL -- $ids`;

const ids = new Set<number>();
let reaper: Writable | undefined;

/** Ensures that a new child, or the process group that it leads, ends soon after this process. */
export function reapAfterExit(child: ChildProcess, scope: 'process' | 'group' = 'process'): void {
  // Windows ends a child with its parent, unless the child is detached.
  if (child.pid === undefined || process.platform === 'win32') return;
  const id = scope === 'group' ? -child.pid : child.pid;
  ids.add(id);
  tellReaper();
  child.once('close', () => {
    ids.delete(id);
    tellReaper();
  });
}

function tellReaper(): void {
  reaper ??= startReaper();
  reaper.write(`${[...ids].join(' ')}\n`);
}

function startReaper(): Writable {
  const shell = spawn('/bin/sh', ['-c', REAPER_SCRIPT], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  // The program also works without a reaper.
  shell.on('error', () => {}).unref();
  return shell.stdin.on('error', () => {});
}
