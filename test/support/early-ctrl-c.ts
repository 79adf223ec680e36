/**
 * Imitates a Ctrl-C that comes while a child process is still loading. A terminal signals the child
 * and its parent in no fixed order. Each export is a `wrapper` for `startInTerminal`.
 */

/** Conditions that hold only in one child. The demo gives its client `--cluster` first. */
const IS_SERVER_A = `process.argv[2] === 'A'`;
const IS_CLIENT = `process.argv[2] === '--cluster'`;

/** The child dies of SIGINT before its parent gets the signal. */
export const SERVER_FIRST = childFirst(IS_SERVER_A);
export const CLIENT_FIRST = childFirst(IS_CLIENT);

/** For contrast, the child dies of SIGKILL, which no Ctrl-C sends. */
export const SERVER_KILLED = childKilled(IS_SERVER_A);
export const CLIENT_KILLED = childKilled(IS_CLIENT);

/** The parent handles SIGINT, and only then server A exits with 0, as a running server does. */
export const PARENT_FIRST = wrapperThatPreloads(`
  import { subscribe } from 'node:diagnostics_channel';
  if (${IS_SERVER_A}) {
    process.kill(process.ppid, 'SIGINT');
    await new Promise(() => process.stdin.on('end', () => process.exit(0)).resume());
  }
  subscribe('child_process', ({ process: child }) => {
    process.once('SIGINT', () => child.spawnargs.includes('A') && child.stdin.end());
  });
`);

/** Sends SIGINT to the child for which `condition` holds, and after its exit to the parent. */
function childFirst(condition: string): string[] {
  return wrapperThatPreloads(`
    import { subscribe } from 'node:diagnostics_channel';
    if (${condition}) process.kill(process.pid, 'SIGINT');
    subscribe('child_process', ({ process: child }) => {
      child.on('close', (_, signal) => signal === 'SIGINT' && process.kill(process.pid, 'SIGINT'));
    });
  `);
}

function childKilled(condition: string): string[] {
  return wrapperThatPreloads(`if (${condition}) process.kill(process.pid, 'SIGKILL');`);
}

/** Returns a command prefix that runs `code` first in a Node program, and in all its children. */
function wrapperThatPreloads(code: string): string[] {
  return ['env', `NODE_OPTIONS=--import=data:text/javascript,${encodeURIComponent(code)}`];
}
