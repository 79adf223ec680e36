/**
 * Tests that the example layers in `examples/` behave as the book says. Also tests
 * `src/layers/my-layer.ts`, the template for new layers.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { transformSync } from 'esbuild';
import type { Link } from '../../src/chain.ts';
import type { Uid } from '../../src/composable-paxos.ts';
import { MyLayer } from '../../src/layers/my-layer.ts';
import {
  buildProtocol,
  type Design,
  NAIVE_DESIGN,
  PAXOS_DESIGN,
} from '../../src/learn/invent/designs.ts';
import { ReplicatedValue } from '../../src/replicated-value.ts';
import { run as simulate } from '../../src/simulator/run.ts';
import { generateSchedule } from '../../src/simulator/schedules/schedule.ts';
import type { ReplicaClass } from '../../src/simulator/world/machine.ts';
import { RELIABLE_NETWORK } from '../../src/simulator/world/network.ts';
import { MasterReplica, PlainReplica } from '../../src/simulator/world/replicas.ts';
import { World } from '../../src/simulator/world/world.ts';
import type { TraceEvent } from '../../src/trace/events.ts';
import { ByMyRules } from '../examples/by-my-rules.ts';
import { Flexible } from '../examples/flexible.ts';
import { History } from '../examples/history.ts';
import { NoShouting } from '../examples/no-shouting.ts';
import { Silent } from '../examples/silent.ts';
import { Tally } from '../examples/tally.ts';
import { temporaryDirectory } from '../support/processes.ts';
import { editSource } from '../support/sources.ts';

type Layer = (Base: ReplicaClass) => ReplicaClass;

/** The methods of each class in a replica, outermost first. Collected before any replica exists. */
const METHODS = methodsByClass(MasterReplica.prototype);
const TEMPLATE = methodsByClass(MyLayer(PlainReplica).prototype)[0]?.methods ?? [];

function methodsByClass(replica: object) {
  const classes: { readonly prototype: object; readonly methods: readonly string[] }[] = [];
  let prototype = replica;
  for (; prototype !== Object.prototype; prototype = Object.getPrototypeOf(prototype)) {
    const properties = Object.entries(Object.getOwnPropertyDescriptors(prototype));
    const methods = properties.flatMap(([name, { value }]) => (value === undefined ? [] : [name]));
    classes.push({ prototype, methods });
  }
  return classes;
}

/** Starts a simulated cluster that has no faults except those that the test injects. */
function runningWorld(replicaClass: ReplicaClass, servers = 3) {
  const events: TraceEvent[] = [];
  const world = new World({
    uids: ['A', 'B', 'C', 'D'].slice(0, servers),
    replicaClass,
    seed: 1,
    trace: (event) => events.push(event),
    wrong: (_invariant, why) => assert.fail(why),
  });
  for (const machine of world.machines.values()) machine.start();
  const valueAt = (uid: Uid) => world.machine(uid).replica?.chain.currentValue;
  return { world, events, valueAt };
}

test('the example mixin Tally counts updates, and NoShouting refuses upper-case values', () => {
  const { world, events } = runningWorld(Tally(NoShouting(PlainReplica)));
  for (const value of ['one', 'TWO', 'three']) world.submit('A', value);
  world.submit('B', 'four');
  world.runUntil(6_000);

  const refused = events.filter((event) => event.event === 'update' && event.what === 'refused');
  assert.deepEqual(
    refused.map((event) => 'value' in event && event.value),
    ['TWO'],
  );
  const tallies = events.flatMap((event) => (event.event === 'timer' ? [event.why] : []));
  assert.deepEqual(
    tallies.filter((why) => why.startsWith('updates')),
    Array(3).fill('updates so far: A 2, B 1, C 0'),
  );

  world.machine('A').shutDown();
  world.runUntil(30_000);
  const eventsOfA = events.filter(({ server }) => server === 'A').map(({ event }) => event);
  assert.equal(eventsOfA.indexOf('stop'), eventsOfA.length - 1);
});

test('the example mixin History records the links that its server has learned', () => {
  const { world } = runningWorld(History(PlainReplica));
  world.submit('A', 'one');
  world.runUntil(500);
  world.machine('C').crash('now', false);
  world.submit('A', 'two');
  world.runUntil(1_000);
  world.machine('C').start();
  world.submit('B', 'three');
  world.runUntil(3_000);
  const historyOf = (uid: Uid) => {
    const { replica } = world.machine(uid);
    const history = (replica as unknown as { history: readonly (Link | null)[] }).history;
    return history.map((link) => (link !== null && 'update' in link ? link.update : null));
  };
  assert.deepEqual(historyOf('A'), ['one', 'two', 'three']);
  assert.deepEqual([null, 'three'], historyOf('C').slice(-2));
});

test('the example mixin Silent keeps the invariants only if it answers itself', async (t) => {
  const violationWith = (layer: Layer, seed: number) => {
    // The silent server already uses up the one failure that three servers tolerate.
    const { faults } = generateSchedule(seed, 3, 30, null);
    const mix = faults.filter((fault) => fault !== 'bad minority' && fault !== 'lost disks');
    return simulate(generateSchedule(seed, 3, 30, mix), { leases: false, broken: layer }).violation;
  };
  for (let seed = 1; seed <= 10; seed += 1) assert.equal(violationWith(Silent, seed), null);
  const ignoresItself = await importModifiedSilent(t, 'from === this.uid || !SILENT', '!SILENT');
  assert.equal(violationWith(ignoresItself, 1)?.invariant, 6);

  const twoSilent = await importModifiedSilent(t, "['C']", "['B', 'C']");
  const { world, valueAt } = runningWorld(twoSilent(PlainReplica));
  world.submit('A', 'of A');
  world.runUntil(20_000);
  assert.deepEqual(['A', 'B', 'C'].map(valueAt), [null, null, null]);
  world.submit('B', 'of B');
  world.runUntil(40_000);
  assert.deepEqual(['A', 'B', 'C'].map(valueAt), ['of B', 'of B', 'of B']);
});

/** Imports a copy of `Silent` in which `before` is replaced by `after`, as in its exercises. */
async function importModifiedSilent(t: TestContext, before: string, after: string): Promise<Layer> {
  const text = editSource('test/examples/silent.ts', [before, after]);
  const path = join(temporaryDirectory(t), 'silent.mjs');
  writeFileSync(path, transformSync(text, { loader: 'ts' }).code);
  return (await import(pathToFileURL(path).href)).Silent;
}

test('Flexible Paxos lets the master of four servers proceed with only one peer', () => {
  const survives = (replicaClass: ReplicaClass) => {
    const { world, valueAt } = runningWorld(replicaClass, 4);
    world.runUntil(3_000);
    const master = world.uids.find((uid) => world.machine(uid).replica?.isMaster);
    assert.ok(master !== undefined);
    const others = world.uids.filter((uid) => uid !== master);
    for (const uid of others.slice(1)) world.machine(uid).crash('now', false);
    world.submit(master, 'with two');
    world.runUntil(60_000);
    return world.machine(master).replica?.isMaster === true && valueAt(master) === 'with two';
  };
  assert.ok(survives(Flexible(MasterReplica)));
  assert.ok(!survives(MasterReplica));
  const schedule = generateSchedule(1, 4, 30, ['loss']);
  const { violation } = simulate(schedule, { leases: true, broken: Flexible });
  assert.equal(violation?.invariant, 2);
});

test('a mixin that runs a user’s rules is safe with Paxos rules, not with naive ones', () => {
  const layer = (choice: Design) => (Base: ReplicaClass) => ByMyRules(Base, buildProtocol(choice));
  for (let seed = 1; seed <= 10; seed += 1) {
    const schedule = generateSchedule(seed, 3, 30, ['loss', 'crashes']);
    assert.equal(
      simulate(schedule, { leases: false, broken: layer(PAXOS_DESIGN) }).violation,
      null,
    );
  }
  const { world, events } = runningWorld(layer(NAIVE_DESIGN)(PlainReplica));
  world.submit('A', 'plum');
  world.submit('B', 'pear');
  world.runUntil(1_000);
  const chosen = events.flatMap((event) =>
    event.event === 'chosen' && event.instanceNumber === 1 ? [event.value] : [],
  );
  const values = chosen.map((link) => 'update' in link && link.update);
  assert.deepEqual(new Set(values), new Set(['plum', 'pear']));
});

test('the mixin template lists every hook that other mixins override, and nothing else', () => {
  const base = METHODS.findIndex(({ prototype }) => prototype === ReplicatedValue.prototype);
  const hooks = METHODS.slice(base).flatMap(({ methods }) => methods);
  assert.deepEqual(
    TEMPLATE.filter((name) => !hooks.includes(name)),
    [],
    'the template has methods that are not hooks',
  );
  const overridden = METHODS.slice(0, base).flatMap(({ methods }) => methods);
  assert.deepEqual(
    overridden.filter((name) => hooks.includes(name) && !TEMPLATE.includes(name)),
    [],
    'other layers override these hooks, and the template lacks them',
  );
});

test('adding the unedited mixin template does not change the events of a run', () => {
  for (const leases of [false, true]) {
    const runWith = (layer: Layer) => {
      const events: string[] = [];
      const schedule = generateSchedule(1, 3, 20, null);
      const record = ({ ...event }: TraceEvent) => {
        events.push(JSON.stringify(event.event === 'start' ? { ...event, layers: [] } : event));
      };
      simulate(schedule, { leases, broken: layer }, record);
      return events;
    };
    assert.deepEqual(
      runWith(MyLayer as unknown as Layer), // a reader may let it require more of its base
      runWith((Base) => Base),
    );
  }
});

test('a duplicated prepare is answered twice, but the value is chosen only once', () => {
  const { world, events } = runningWorld(PlainReplica);
  world.submit('A', 'hello');
  world.network.conditions = { ...RELIABLE_NETWORK, duplicate: 1 };
  world.runUntil(1_000);
  const count = (name: string, uid: Uid) => {
    return events.filter(({ event, server }) => event === name && server === uid).length;
  };
  assert.equal(count('promise', 'B'), 2);
  assert.equal(count('lead', 'A'), 1);
  for (const uid of world.uids) assert.equal(count('chosen', uid), 1);
});

test('a server that can receive but not send to its peers still learns chosen values', () => {
  const { world, valueAt } = runningWorld(PlainReplica);
  world.runUntil(500);
  world.network.setCuts([
    ['B', 'A'],
    ['B', 'C'],
  ]);
  world.submit('A', 'hello');
  world.runUntil(1_000);
  assert.equal(valueAt('B'), 'hello');

  const answers: [Uid, string][] = [];
  world.addClient('client', (from, { type }) => answers.push([from, type]));
  const request = { type: 'request', requestId: '0123456789abcdef-1-1', value: 'world' } as const;
  world.sendFromClient('client', 'B', request);
  world.runUntil(1_500);
  assert.deepEqual(answers, []);
  world.sendFromClient('client', 'C', request);
  world.runUntil(10_000);
  assert.deepEqual(answers.toSorted(), [
    ['B', 'chosen'],
    ['C', 'chosen'],
  ]);
  assert.equal(world.machine('B').replica?.waitingCount, 0, 'the value has left its queue');
});
