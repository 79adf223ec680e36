/** The terminal of an idle follower has one line for each renewal of the lease, after the first. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createTerminalSink, LineWriter } from '../../src/io/host/terminal.ts';
import { RENEW_AFTER_MS } from '../../src/master-strategy.ts';
import { replicaClassForKind } from '../../src/simulator/world/replicas.ts';
import { World } from '../../src/simulator/world/world.ts';

/** Elects a master. `wait` lets time pass, and returns the lines that one follower prints. */
function watchFollower(isVerbose: boolean) {
  const uids = [...'ABC'];
  let text = '';
  const write = (row: string) => {
    text += row;
    return true;
  };
  const stream = { write, once() {}, writableLength: 0 };
  const options = { isVerbose, isColoured: false, time: 'short' } as const;
  const sinks = new Map(
    uids.map((uid) => [uid, createTerminalSink(uids, options, new LineWriter(stream))]),
  );
  const world = new World({
    uids,
    seed: 1,
    replicaClass: replicaClassForKind({ leases: true }),
    trace: (event) => sinks.get(event.server)?.show(event),
    turnEnded: (uid) => sinks.get(uid)?.endTurn(),
    wrong: (_, why) => assert.fail(why),
  });
  for (const uid of uids) world.machine(uid).start();
  world.runUntil(RENEW_AFTER_MS / 2);
  const master = uids.find((uid) => world.machine(uid).replica?.isMaster) ?? assert.fail();
  const follower = uids.find((uid) => uid !== master);
  const wait = (ms: number) => {
    text = '';
    world.runUntil(world.nowMs + ms);
    return text.split('\n').filter((line) => line.split(' ')[1] === follower);
  };
  return { world, master, wait };
}

test('a follower prints the first renewal in full, and one line for each later one', () => {
  const { wait } = watchFollower(false);
  assert.match(wait(RENEW_AFTER_MS).join('\n'), /is on my disk.*CHOSEN/s);
  const later = wait(3 * RENEW_AFTER_MS);
  assert.equal(later.length, 3);
  for (const line of later) assert.match(line, /★ lease for . is CHOSEN/);
});

test('a value between two renewals is printed in full', () => {
  const { world, master, wait } = watchFollower(false);
  wait(3 * RENEW_AFTER_MS);
  world.submit(master, 'plum');
  assert.match(wait(100).join('\n'), /is on my disk.*CHOSEN/s);
});

test('with --verbose, a follower prints every vote for a renewal', () => {
  const { wait } = watchFollower(true);
  wait(2 * RENEW_AFTER_MS);
  assert.match(wait(RENEW_AFTER_MS).join('\n'), /is on my disk.*CHOSEN/s);
});
