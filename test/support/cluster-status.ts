import type { Program } from './processes.ts';

const MAX_ATTEMPTS = 30;

/**
 * Types a `status` command at the cluster's prompt, and returns its output, which must end with
 * `lastLine`. Repeats the command while A does not answer, because A gets only a second.
 */
export async function statusWithA(cluster: Program, command: string, lastLine: RegExp) {
  for (let attempt = 1; ; attempt += 1) {
    const start = cluster.stdout.length;
    cluster.type(`${command}\n`);
    const { input } = await cluster.waitUntil(`${lastLine}`, () =>
      lastLine.exec(cluster.stdout.slice(start)),
    );
    if (!input.includes('A  does not answer') || attempt === MAX_ATTEMPTS) return input;
  }
}
