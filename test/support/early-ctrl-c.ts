/**
 * Imitates a Ctrl-C that comes while a child process is still loading. A terminal signals the child
 * and its parent in no fixed order. Each wrapper here is a command that forces one order.
 */

export const SERVER_FIRST = childFirst(`process.argv[2] === 'A'`);
export const CLIENT_FIRST = childFirst(`process.argv[2] === '--cluster'`);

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

/** Returns a command prefix that runs `code` first in a Node program, and in all its children. */
function wrapperThatPreloads(code: string): string[] {
  return ['env', `NODE_OPTIONS=--import=data:text/javascript,${encodeURIComponent(code)}`];
}
