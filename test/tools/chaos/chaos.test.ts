/** Tests the parts of `npm run chaos`: the fault plan, the UDP relay and membership tracking. */

import assert from 'node:assert/strict';
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import { DEFAULT_WINDOW_MS } from '../../../src/heartbeat-strategy.ts';
import { freePorts, LOOPBACK } from '../../../src/io/processes/free-port.ts';
import { ELECTION_JITTER_MS, LEASE_WINDOW_MS } from '../../../src/master-strategy.ts';
import { NO_NETWORK_FAULTS, UdpRelay } from '../../../src/programs/cluster/udp-relay.ts';
import { Random } from '../../../src/simulator/world/random.ts';
import { stateAfterDiskLoss } from '../../../src/state.ts';
import { UIDS } from '../../support/chaos-program.ts';
import { ChaosCluster } from './cluster.ts';
import { MembersChaos } from './members.ts';
import { findMissedFaults } from './nemesis.ts';
import { drawPlan } from './plan.ts';

test('a chaos run takes the members from the newest state file, not a stale one', async (t) => {
  const random = new Random(1, 'members');
  const noFaults = { drop: 0, duplicate: 0, minDelayMs: 0, maxDelayMs: 0 };
  const cluster = await ChaosCluster.prepare(['A', 'B', 'C'], ['--members'], noFaults, random);
  t.after(() => {
    cluster.relay.close();
    cluster.clear(false);
  });
  const listener = { tell: () => {}, count: () => {}, joined: () => {} };
  const members = await MembersChaos.open(cluster, random, listener);
  t.after(() => members.leave());
  const writeState = (uid: string, instanceNumber: number, voters: readonly string[]) => {
    const member = { address: `${LOOPBACK}:1`, role: 'voting' } as const;
    const roster = Object.fromEntries(voters.map((voter) => [voter, member]));
    const membership = { since: instanceNumber - 1, used: [], by: '', members: roster };
    const state = { ...stateAfterDiskLoss(uid, ['A', 'B', 'C']), instanceNumber, membership };
    writeFileSync(join(cluster.directory.stateDirectory, `${uid}.json`), JSON.stringify(state));
  };
  const remainingUids = () => cluster.servers.map(({ uid }) => uid);

  assert.deepEqual(await members.settle(0), []);
  assert.deepEqual(remainingUids(), ['A', 'B', 'C']); // nothing has changed so far
  writeState('A', 190, ['A', 'C']);
  writeState('B', 307, ['B', 'C']);
  writeState('C', 200, ['A', 'C']);
  assert.deepEqual(await members.settle(0), []);
  assert.deepEqual(remainingUids(), ['B', 'C']);
  writeState('C', 308, ['C']);
  members.forgetWhoLeft();
  assert.deepEqual(remainingUids(), ['C']);
});

suite('The plan of a chaos run', () => {
  const draw = (seed: number) => drawPlan(seed, UIDS, 6 * LEASE_WINDOW_MS, LEASE_WINDOW_MS);

  test('is the same for the same seed, and differs for another one', () => {
    assert.deepEqual(draw(7), draw(7));
    assert.notDeepEqual(draw(7), draw(8));
  });

  test('kills the master once, and isolates and pauses it for longer than its lease', () => {
    for (let seed = 1; seed <= 100; seed += 1) {
      const { faults } = draw(seed);
      const masterFaults = faults.filter(({ needsMaster }) => needsMaster);
      assert.deepEqual(masterFaults.map(({ action }) => action.do).sort(), [
        'crash',
        'cut',
        'pause',
      ]);
      for (const { action, forMs } of masterFaults) {
        assert.ok(action.do === 'crash' || forMs > LEASE_WINDOW_MS + ELECTION_JITTER_MS);
      }
    }
  });

  test('names the faults against the master that a run has missed, also in a short run', () => {
    const { faults } = drawPlan(7, UIDS, 5 * DEFAULT_WINDOW_MS, DEFAULT_WINDOW_MS);
    assert.deepEqual(findMissedFaults(faults, new Map([['masters killed', 1]])).sort(), [
      'masters cut off beyond their lease',
      'masters paused beyond their lease',
    ]);
  });

  test('contains no network faults if there is only one server', () => {
    const { faults } = drawPlan(7, ['A'], 60_000, null);
    const kinds = new Set(faults.map(({ action }) => action.do));
    assert.deepEqual([...kinds].sort(), ['crash', 'pause', 'stop', 'switch']);
  });

  test('neither stops nor pauses a server on a platform without signals', () => {
    const { faults } = drawPlan(7, UIDS, 60 * LEASE_WINDOW_MS, LEASE_WINDOW_MS, true, false);
    const kinds = new Set(faults.map(({ action }) => action.do));
    assert.deepEqual([...kinds].sort(), ['crash', 'cut', 'switch', 'weather']);
    assert.deepEqual(findMissedFaults(faults, new Map()).sort(), [
      'masters cut off beyond their lease',
      'masters killed',
    ]);
  });

  test('injects faults throughout the run, even if network faults are unavailable', () => {
    for (const leaseMs of [null, LEASE_WINDOW_MS]) {
      for (let seed = 1; seed <= 30; seed += 1) {
        const { faults } = drawPlan(seed, UIDS, 60_000, leaseMs, false);
        const kinds = new Set(faults.map(({ action }) => action.do));
        assert.deepEqual([...kinds].sort(), ['crash', 'pause', 'stop', 'switch']);
        const lastMs = faults.reduce((sum, { afterMs }) => sum + afterMs, 0);
        assert.ok(lastMs > 40_000, `${seed}: ${lastMs}`);
      }
    }
  });
});

suite('UdpRelay', () => {
  test('passes datagrams between two servers, and cuts each direction separately', async (t) => {
    const a = await openSocket(t);
    const b = await openSocket(t);
    const ports = new Map([
      ['A', a.address().port],
      ['B', b.address().port],
    ]);
    const relay = await UdpRelay.open(ports, new Random('a test'));
    t.after(() => relay.close());
    const relayPortToB = relay.portsSeenBy('A').get('B') ?? 0;
    const relayPortToA = relay.portsSeenBy('B').get('A') ?? 0;
    assert.equal(relay.portsSeenBy('A').get('A'), ports.get('A'));

    a.send('one', relayPortToB, LOOPBACK);
    assert.deepEqual(await nextDatagram(b), ['one', relayPortToA]);
    relay.cut([['A', 'B']]);
    a.send('lost', relayPortToB, LOOPBACK);
    b.send('two', relayPortToA, LOOPBACK);
    assert.deepEqual(await nextDatagram(a), ['two', relayPortToB]);
    assert.equal(relay.lostCount, 1);
    relay.heal([['A', 'B']]);
    const clientOfA = await openSocket(t); // a client in the process of A
    clientOfA.send('asked', relayPortToB, LOOPBACK);
    const [request, replyPort] = await nextDatagram(b);
    assert.equal(request, 'asked');
    b.send('answered', replyPort, LOOPBACK);
    assert.deepEqual(await nextDatagram(clientOfA), ['answered', relayPortToB]);
    relay.faults = { ...NO_NETWORK_FAULTS, duplicate: 1, maxDelayMs: 1 };
    const copies = [nextDatagram(b), nextDatagram(b, 2)];
    a.send('three', relayPortToB, LOOPBACK);
    assert.deepEqual(await Promise.all(copies), [
      ['three', relayPortToA],
      ['three', relayPortToA],
    ]);
  });
});

async function openSocket(t: TestContext): Promise<Socket> {
  const [port] = await freePorts(1);
  const socket = createSocket('udp4');
  t.after(() => socket.close());
  socket.bind(port, LOOPBACK);
  await once(socket, 'listening');
  return socket;
}

/** Waits for the `nth` datagram from now, and returns its text and source port. */
async function nextDatagram(socket: Socket, nth = 1): Promise<[string, number]> {
  return await new Promise((resolve) => {
    let remainingUids = nth;
    const onMessage = (bytes: Buffer, { port }: { port: number }) => {
      remainingUids -= 1;
      if (remainingUids > 0) return;
      socket.off('message', onMessage);
      resolve([bytes.toString(), port]);
    };
    socket.on('message', onMessage);
  });
}
