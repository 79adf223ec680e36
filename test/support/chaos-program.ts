/** Runs `npm run chaos` as a program, for tests that damage its files. */
import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { removeTree } from '../../src/io/cli/remove-tree.ts';
import { LOOPBACK } from '../../src/io/processes/free-port.ts';
import { drawPlan, type PlannedFault } from '../tools/chaos/plan.ts';
import { type Program, startProgram, TEST_TIMEOUT_MS } from './processes.ts';

export const CHAOS = 'test/tools/chaos/chaos.ts';
export const UIDS = ['A', 'B', 'C'];

export function startChaos(t: TestContext, ...args: readonly string[]): Program {
  return startProgram(t, CHAOS, ['-v', ...args]);
}

/** Starts a chaos run, and waits until its server is down for long enough to damage its files. */
export async function startChaosUntilKill(t: TestContext) {
  const isLongKill = ({ action, forMs }: PlannedFault) => action.do === 'crash' && forMs > 2_000;
  const seed = findSeed(['A'], 12, isLongKill);
  const chaos = startChaos(t, '--servers', '1', '--seconds', '12', '--seed', `${seed}`);
  const directory = await waitForChaosDirectory(t, chaos);
  await chaos.waitForOutput(/ A is down/);
  return { chaos, directory, seed };
}

/** Returns the working directory of a chaos run, and removes it when the test ends. */
export async function waitForChaosDirectory(t: TestContext, chaos: Program): Promise<string> {
  const [, directory = ''] = await chaos.waitForOutput(/all files are in (.*)\n/);
  t.after(() => removeTree(directory));
  return directory;
}

/** Returns the first seed whose plan starts with a fault that satisfies `predicate`. */
function findSeed(
  uids: readonly string[],
  seconds: number,
  predicate: (fault: PlannedFault) => boolean,
): number {
  for (let seed = 1; seed < 10_000; seed += 1) {
    const [first] = drawPlan(seed, uids, seconds * 1_000, null).faults;
    if (first !== undefined && predicate(first)) return seed;
  }
  throw new Error('no seed below 10,000 has a plan that starts with the wanted fault');
}

/** Asserts that `signal`, sent while a server is paused, ends the run with `code` and cleans up. */
export async function assertStopsOnSignal(
  t: TestContext,
  signal: NodeJS.Signals,
  code: number,
): Promise<void> {
  const seed = findSeed(UIDS, 20, ({ action, forMs }) => action.do === 'pause' && forMs > 3_000);
  const chaos = startChaos(t, '--seconds', '20', '--seed', `${seed}`);
  await chaos.waitForOutput(/ pause [ABC]/);
  chaos.signal(signal);
  const exit = await chaos.end();
  assert.deepEqual([exit.code, exit.stderr], [code, '']);
  await assertNothingIsLeft(exit.stdout);
}

/**
 * Asserts that no file or server remains. It probes the ports, which even a paused server holds.
 */
export async function assertNothingIsLeft(stdout: string): Promise<void> {
  const directory = /all files are in (.*)/.exec(stdout)?.[1] ?? '';
  assert.match(directory, /paxos-chaos-/);
  assert.ok(!existsSync(directory));
  const ports = [...stdout.matchAll(/listens on 127\.0\.0\.1:([0-9]+)/g)];
  assert.equal(ports.length, UIDS.length);
  for (const [, port] of ports) await waitUntilPortIsFree(Number(port));
}

/** Waits until `port` can be bound. The OS needs a moment to clean up a killed process. */
async function waitUntilPortIsFree(port: number): Promise<void> {
  const deadlineMs = performance.now() + TEST_TIMEOUT_MS;
  for (;;) {
    const socket = createSocket('udp4');
    try {
      const bound = once(socket, 'listening');
      socket.bind({ port, address: LOOPBACK, exclusive: true });
      await bound;
      return;
    } catch (error) {
      if (performance.now() > deadlineMs) throw error;
      await sleep(20);
    } finally {
      socket.close();
    }
  }
}
