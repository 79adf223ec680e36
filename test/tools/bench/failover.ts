/** Measures the time from `kill -9` of a leader until another server confirms a write. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Failure } from '../../../src/io/cli/failure.ts';
import { MAX_SILENCE_MS } from './client.ts';
import { findLeader, type Member, pollServers } from './members.ts';

const ATTEMPT_INTERVAL_MS = 25;
/** The time that a restarted server gets to settle before the next kill. */
const SETTLE_MS = 1_000;
/** Each kill waits a random part of this time, which spans whole heartbeat intervals. */
const MAX_EXTRA_WAIT_MS = 500;

/** Kills the leader `kills` times, restarts it each time, and returns the failover times in ms. */
export async function measureFailovers(
  members: readonly Member[],
  kills: number,
): Promise<number[]> {
  const eachMs: number[] = [];
  while (eachMs.length < kills) {
    for (const member of members) await pollServers([member], confirmsWrite);
    await sleep(SETTLE_MS + Math.random() * MAX_EXTRA_WAIT_MS);
    const leader = await findLeader(members);
    const killedAtMs = performance.now();
    await leader.process.kill();
    await writeToAny(members.filter((member) => member !== leader));
    eachMs.push(performance.now() - killedAtMs);
    await leader.process.start();
  }
  return eachMs;
}

/**
 * Sends a new write to each member at short intervals, until one write is confirmed. It does not
 * wait for earlier attempts, which a member may have forwarded to the dead leader. So the result
 * does not depend on a client's timeout.
 */
export async function writeToAny(members: readonly Pick<Member, 'put'>[]): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const deadlineMs = performance.now() + MAX_SILENCE_MS;
  await new Promise<void>((resolve, reject) => {
    timer = setInterval(() => {
      if (performance.now() > deadlineMs) {
        reject(new Failure(`no write was confirmed within ${MAX_SILENCE_MS / 1_000} s of a kill`));
      }
      for (const member of members) {
        confirmsWrite(member).then((isConfirmed) => isConfirmed && resolve());
      }
    }, ATTEMPT_INTERVAL_MS);
  }).finally(() => clearInterval(timer));
}

function confirmsWrite(member: Pick<Member, 'put'>): Promise<boolean> {
  return member.put('failover', 'done').then(
    () => true,
    () => false,
  );
}
