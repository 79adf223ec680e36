/**
 * Imitates a Ctrl-C that comes while server A is still loading. A terminal signals the server and
 * its parent in no fixed order. Each wrapper here is a command that forces one order.
 */

/** Server A dies of SIGINT, and its parent gets SIGINT only when it has seen that exit. */
export const SERVER_FIRST = wrapperThatPreloads(`
  import { subscribe } from 'node:diagnostics_channel';
  if (process.argv[2] === 'A') process.kill(process.pid, 'SIGINT');
  subscribe('child_process', ({ process: child }) => {
    child.on('close', (_, signal) => signal === 'SIGINT' && process.kill(process.pid, 'SIGINT'));
  });
`);

/** The parent handles SIGINT, and only then server A exits with 0, as a running server does. */
export const PARENT_FIRST = wrapperThatPreloads(`
  import { subscribe } from 'node:diagnostics_channel';
  if (process.argv[2] === 'A') {
    process.kill(process.ppid, 'SIGINT');
    await new Promise(() => process.stdin.on('end', () => process.exit(0)).resume());
  }
  subscribe('child_process', ({ process: child }) => {
    process.once('SIGINT', () => child.spawnargs.includes('A') && child.stdin.end());
  });
`);

/** Returns a command prefix that runs `code` first in a Node program, and in all its children. */
function wrapperThatPreloads(code: string): string[] {
  return ['env', `NODE_OPTIONS=--import=data:text/javascript,${encodeURIComponent(code)}`];
}
