/** Finds the child processes that the code under test starts, so that a test can kill them. */
import type { ChildProcess } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import type { TestContext } from 'node:test';

/** The start of the argument with which esbuild runs its process. */
export const ESBUILD_FLAG = '--service';

/** Until the test ends, calls `onSpawn` with each new child whose argument starts with `flag`. */
export function watchChildren(
  t: TestContext,
  flag: string,
  onSpawn: (child: ChildProcess) => void,
): void {
  const listener = (message: unknown) => {
    const child = (message as { process: ChildProcess }).process;
    child.once('spawn', () => {
      if (child.spawnargs.some((argument) => argument.startsWith(flag))) onSpawn(child);
    });
  };
  subscribe('child_process', listener);
  t.after(() => unsubscribe('child_process', listener));
  // Once esbuild's process is killed, nothing keeps the test's process alive until the build fails.
  // In a real page server, the listening socket does.
  const keepAlive = setInterval(() => {}, 60_000);
  t.after(() => clearInterval(keepAlive));
}

/** Kills a child, and waits until it has exited. */
export async function kill(child: ChildProcess | undefined): Promise<void> {
  if (child === undefined) throw new Error('the process to kill has not been started');
  child.ref(); // esbuild's process would not keep this one alive
  child.kill('SIGKILL');
  await once(child, 'exit');
}
