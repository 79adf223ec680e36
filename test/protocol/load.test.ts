/** Tests the cost of a change in instances, messages and disk writes, also under load. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Clients } from '../../src/simulator/clients/clients.ts';
import type { ReplicaClass } from '../../src/simulator/world/machine.ts';
import { RELIABLE_NETWORK } from '../../src/simulator/world/network.ts';
import { MasterReplica, PlainReplica } from '../../src/simulator/world/replicas.ts';
import { World } from '../../src/simulator/world/world.ts';
import type { Operation } from '../../src/trace/checker/register-history.ts';
import type { TraceEvent } from '../../src/trace/events.ts';
import { quickOrLong } from '../support/extent.ts';

interface Load {
  readonly servers: number;
  readonly clients: number;
  /** The number of sequential requests per client: writes, alternating with reads if `reads`. */
  readonly requestsPerClient: number;
  readonly reads: boolean;
  readonly seconds: number;
  readonly saveMs: number;
  readonly maxDelayMs: number;
}

/** Simulates the load. Returns the number of chosen instances and the clients' history. */
function simulateLoad(load: Load): { instances: number; history: readonly Operation[] } {
  const uids = [...'ABCDEFGHI'].slice(0, load.servers);
  const instances = new Set<number>();
  const onViolation = (_: number, why: string) => assert.fail(why);
  const world: World = new World({
    uids,
    seed: 1,
    replicaClass: PlainReplica,
    wrong: onViolation,
    trace: (event) => {
      if (event.event === 'chosen') instances.add(event.instanceNumber);
      clients.observe(event);
    },
  });
  const clients = new Clients(
    world,
    { peaceMs: Number.POSITIVE_INFINITY, patienceMs: 0 },
    onViolation,
  );
  world.network.conditions = { ...RELIABLE_NETWORK, maxDelayMs: load.maxDelayMs };
  for (const machine of world.machines.values()) {
    machine.saveMs = load.saveMs;
    machine.start();
  }
  world.runUntil(1_000);
  for (let client = 1; client <= load.clients; client += 1) {
    const options = { server: uids[client % load.servers] ?? '', timeoutMs: 60_000, mayMove: true };
    for (let n = 1; n <= load.requestsPerClient; n += 1) {
      const isRead = load.reads && n % 2 === 0;
      const write = { type: 'request', value: `${client}-${n}` } as const;
      const question = isRead ? ({ type: 'read', isLocal: false } as const) : write;
      clients.enqueue({ client: `c${client}`, question, options });
    }
  }
  world.runUntil(1_000 * (1 + load.seconds));
  assert.equal(clients.findContradiction(), null);
  return { instances: instances.size, history: clients.history };
}

const BUSY = {
  servers: 5,
  clients: 30,
  requestsPerClient: 1_000,
  saveMs: 0,
  maxDelayMs: 20,
  seconds: quickOrLong(6, 20),
};

test('five servers under load use at most one instance per write', () => {
  const { instances, history } = simulateLoad({ ...BUSY, reads: false });
  const answered = history.filter(({ outcome }) => outcome === 'ok').length;
  assert.ok(answered > 100, `${answered} answers`);
  const inFlight = BUSY.clients;
  assert.ok(instances <= answered + inFlight, `${instances} instances, ${answered} answers`);
});

test('five servers use fewer instances than requests if half of the requests are reads', () => {
  const { instances, history } = simulateLoad({ ...BUSY, reads: true });
  const answered = history.filter(({ outcome }) => outcome === 'ok').length;
  assert.ok(instances < 0.8 * answered, `${instances} instances, ${answered} answers`);
});

test('nine servers with slow disks choose each request only once', () => {
  const load = {
    servers: 9,
    requestsPerClient: 3,
    saveMs: 500,
    maxDelayMs: 1,
    reads: false,
    seconds: 60,
  };
  const oneClient = simulateLoad({ ...load, clients: 1 });
  assert.deepEqual([oneClient.instances, oneClient.history.length], [3, 3]);
  for (const operation of oneClient.history) {
    const tookMs = (operation.return ?? Infinity) - operation.call;
    assert.ok(tookMs < 4_000, `answered after ${tookMs} ms`);
  }
  const threeClients = simulateLoad({ ...load, clients: 3 });
  assert.deepEqual([threeClients.instances, threeClients.history.length], [9, 9]);
});

/** Measures one change of the value with three servers and no message loss. */
function costOfAChange(replicaClass: ReplicaClass, saveMs = 0) {
  const events: TraceEvent[] = [];
  const world = new World({
    uids: ['A', 'B', 'C'],
    seed: 1,
    replicaClass,
    trace: (event) => events.push(event),
    wrong: (_, why) => assert.fail(why),
  });
  for (const machine of world.machines.values()) machine.start();
  world.runUntil(2_000);
  const leader = world.uids.find((uid) => world.machine(uid).replica?.isMaster) ?? 'A';
  for (const machine of world.machines.values()) machine.saveMs = saveMs;
  events.length = 0;
  world.submit(leader, 'hello');
  world.runUntil(2_050 + 3 * saveMs);
  const sent = events.flatMap((event) => (event.event === 'send' ? [event] : []));
  const messages: Record<string, number> = {};
  for (const { message, to } of sent) {
    messages[message.type] = (messages[message.type] ?? 0) + (to?.length ?? 0);
  }
  const saves = world.uids.map((uid) => {
    return events.filter(({ event, server }) => event === 'save' && server === uid).length;
  });
  const chosen = events.find(({ event, server }) => event === 'chosen' && server === leader);
  return { messages, saves, tookMs: (chosen?.at ?? Number.NaN) - 2_000 };
}

test('choosing a value takes two round trips without a master, and one with a master', () => {
  const plain = costOfAChange(PlainReplica);
  assert.deepEqual(plain.messages, { prepare: 2, promise: 2, accept: 2, accepted: 6 });
  assert.deepEqual(plain.saves, [2, 2, 2]);
  const withMaster = costOfAChange(MasterReplica);
  assert.deepEqual(withMaster.messages, { accept: 2, accepted: 6 });
  assert.deepEqual(withMaster.saves, [1, 1, 1]);
});

test('choosing a value takes three sequential disk writes, or one with a master', () => {
  const sequentialWrites = (replicaClass: ReplicaClass) => {
    return Math.round(costOfAChange(replicaClass, 100).tookMs / 100);
  };
  assert.deepEqual([PlainReplica, MasterReplica].map(sequentialWrites), [3, 1]);
});
