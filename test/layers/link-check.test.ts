/** Tests that simulated and real servers stop before they save a link that they could not load. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { meanCost, SCENARIOS, type Scenario } from '../../src/learn/strategies/comparison.ts';
import { ReplicatedValue } from '../../src/replicated-value.ts';
import { BackoffResolution } from '../../src/resolution-strategy.ts';
import { measureFailoverMs } from '../../src/simulator/experiments/lost-master.ts';
import { generateOutage, runOutage } from '../../src/simulator/experiments/outage.ts';
import { searchWithDeviations } from '../../src/simulator/explorer/deviations.ts';
import { run } from '../../src/simulator/run.ts';
import { generateScheduleFor } from '../../src/simulator/schedules/generate-schedule.ts';
import { executeStory } from '../../src/simulator/stories/story.ts';
import type { ReplicaClass } from '../../src/simulator/world/machine.ts';
import { MasterReplica, PlainReplica } from '../../src/simulator/world/replicas.ts';
import { longTest } from '../support/extent.ts';
import { prepareCluster, startProgram } from '../support/processes.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';
import { editServer } from '../support/sources.ts';
import { transpileText } from '../tools/transpile.ts';

/** Returns the source of a layer with these members. */
function layerWith(members: string): string {
  return `(Base) => class extends Base { ${members} }`;
}

/** Runs a story with a layer. Returns why servers have failed, and whether a link is chosen. */
function play(cluster: string, members: string, value = 'set k v') {
  const Layer: (Base: ReplicaClass) => ReplicaClass = new Function(
    `return ${layerWith(members)}`,
  )();
  const uids = /^[A-Z0-9 ]+/.exec(cluster)?.[0].trim();
  const election = cluster.includes('leases') ? ['wait 1000', 'deliver all'] : [];
  const commands = [`cluster ${cluster}`, `start ${uids}`, 'deliver all', ...election];
  const request = cluster.includes('members') ? 'change A c1 remove C' : `request A c1 ${value}`;
  commands.push(request, 'deliver all', 'wait 200', 'deliver all');
  const { events } = executeStory(commands.join('\n\n'), Layer);
  return {
    failures: events.flatMap((event) => (event.event === 'fail' ? [event.why] : [])),
    isChosen: events.some(({ event }) => event === 'chosen'),
  };
}

const changing = (hook: string, fields: string) => `${hook}(from, message) {
  super.${hook}(from, { ...message, proposalValue: { ...message.proposalValue, ${fields} } });
}`;
const enqueuing = (fields: string) => `enqueue(link) { super.enqueue({ ...link, ${fields} }); }`;
const proposing = (fields: string) =>
  `nextLink() { const link = super.nextLink(); return link && { ...link, ${fields} }; }`;
const STAMP = /unknown field "stamp" in (?:link|acceptedValue)/;

const SLIPS: readonly [what: string, cluster: string, members: string, problem: RegExp][] = [
  ['adds a field', 'A B C', enqueuing('stamp: 1'), STAMP],
  ['adds a field in a cluster of one', 'A', enqueuing('stamp: 1'), STAMP],
  ['adds a field while D joins', 'A B C D with members A B C', proposing('stamp: 1'), STAMP],
  ['adds a field with journals', 'A B C with journals', proposing('stamp: 1'), STAMP],
  ['adds a field without a leader', 'A B C without a leader', enqueuing('stamp: 1'), /"stamp"/],
  ['adds a field in toJSON', 'A B C', enqueuing('toJSON: () => ({ ...link, stamp: 1 })'), STAMP],
  [
    'gives a store an undefined request',
    'A of stores',
    proposing('request: undefined'),
    /requests/,
  ],
  ['adds a BigInt', 'A B C', enqueuing('stamp: 1n'), /expected JSON data/],
  ['queues a number', 'A B C', enqueuing('update: 5'), /link\.update: .* got 5/],
  ['makes a value too long', 'A B C', proposing("update: 'x'.repeat(4e4)"), /32768 bytes/],
  ['names an unknown server', 'A B C', proposing("id: 'Z-00000000-1'"), /invalid link\.id/],
  ['names an unknown master', 'A B C with leases', proposing("lease: 'Z'"), /link\.lease/],
  ['changes a link that it accepts', 'A B C', changing('receiveAccept', 'stamp: 1'), STAMP],
  [
    'changes a link that it sends',
    'A B C',
    `sendToPeers(message) {
      const proposalValue = { ...message.proposalValue, stamp: 1 };
      super.sendToPeers(message.type === 'accepted' ? { ...message, proposalValue } : message);
    }`,
    STAMP,
  ],
  [
    'changes a value that it learns',
    'A B C',
    changing('receiveAccepted', "update: '\\ud800'"),
    /invalid currentValue: .*Unicode/,
  ],
  [
    'changes an id that it learns',
    'A B C',
    changing('receiveAccepted', "id: 'A-1'"),
    /invalid latestUpdateIds/,
  ],
  [
    'changes a request that it learns',
    'A B C',
    changing('receiveAccepted', "request: 'me-1-1'"),
    /invalid requests/,
  ],
  [
    'mutates a link in the log',
    'A of stores',
    'advanced(link) { link.stamp = 1; super.advanced(link); }',
    STAMP,
  ],
  [
    'changes the members that it learns',
    'A B C with members A B C',
    `receiveAccepted(from, message) {
      const { proposalValue: link } = message;
      const proposalValue = link.used ? { ...link, used: ['a'] } : link;
      super.receiveAccepted(from, { ...message, proposalValue });
    }`,
    /used\[0\]/,
  ],
  [
    'catches the error, and saves again',
    'A of stores',
    `advanced(link) {
      link.stamp = 1;
      super.advanced(link);
      try { this.save(); } catch { this.save(); }
    }`,
    STAMP,
  ],
];

for (const [what, cluster, members, problem] of SLIPS) {
  test(`a simulated server stops, and says why, if a layer ${what}`, () => {
    const [failure = ''] = play(cluster, members).failures;
    assert.match(
      failure,
      /^a layer has made (?:an invalid link|a state that .*): .*; correct the layer/,
    );
    assert.match(failure, problem);
  });
}

test('a simulated server goes on if no invalid link would reach its disk or its peers', () => {
  const harmless = [
    enqueuing('remark: undefined'),
    changing('receiveAccepted', 'stamp: 1'),
    'get kept() { return { snapshot: {}, blocks: 1, instances: 2 }; }',
  ];
  for (const members of harmless) {
    assert.deepEqual(play('A B C', members), { failures: [], isChosen: true }, members);
  }
});

test('a simulated server saves a chain whose JSON is valid', () => {
  const members = `enter(instanceNumber, chain, link) {
    const requests = chain.requests.map((request) => ({ ...request, note: undefined }));
    super.enter(instanceNumber, { ...chain, requests }, link);
  }`;
  assert.deepEqual(play('A B C', members), { failures: [], isChosen: true });
});

test('a simulated server saves the name of a server that a layer has since removed', () => {
  const members = `
    get uids() { return super.uids.filter((uid) => uid !== 'A' || this.instanceNumber === 1); }`;
  assert.deepEqual(play('A B C', members), { failures: [], isChosen: true });
});

test('a story refuses a value that real servers would reject, and stops no server', () => {
  const expected = { failures: [], isChosen: false };
  assert.deepEqual(play('A B C', '', 'half an emoji: \\ud83c'), expected);
  assert.deepEqual(play('A B C', '', 'x'.repeat(40_000)), expected);
});

test('a story blames no layer for a cluster file that a real server would reject', () => {
  for (const [story, problem] of [
    ['cluster A B C\nstart C of the cluster A B', /C is not in its own list/],
    ['cluster A B C0\nstart A', /invalid server name "C0"/],
  ] as const) {
    assert.match(executeStory(story).text.replaceAll(/\s+/g, ' '), problem);
  }
});

test('each tool that runs a layer checks its links', () => {
  const Layer = new Function(`return ${layerWith(changing('receiveAccept', 'stamp: 1'))}`)();
  const replicaClass = Layer(PlainReplica);
  const variant = { leases: false, broken: Layer };
  const scenario = { uids: ['A', 'B'], replicaClass, calmMs: 0, steps: 9 };
  for (const result of [
    run(generateScheduleFor(variant, 1, 3, 10), variant),
    runOutage(generateOutage({}, 1, 3), {}, replicaClass),
    searchWithDeviations({ ...scenario, askedFirst: [['A', 'x']] }, 0, 1),
  ]) {
    assert.match(JSON.stringify(result), /a layer has made a state that cannot be loaded/);
  }
  assert.throws(() => measureFailoverMs('it is killed', 3, 1, Layer(MasterReplica)), STAMP);
  const Resolution = Layer(BackoffResolution(ReplicatedValue));
  assert.throws(() => meanCost(SCENARIOS[0] as Scenario, Resolution, 1), STAMP);
});

const SAVES_OWN_STATE = 'storage.save({ ...storage.load(), boots: 1 });';
const starting = (code: string) =>
  `start() { super.start(); const { storage } = this.environment; ${code} }`;
const NO_STORAGE = /a layer cannot use the storage: use the hooks `kept` and `restore`/;

test('a simulated server stops if a layer uses the storage', () => {
  for (const code of ['storage.load();', 'storage.save({ boots: 1 });']) {
    const { failures, isChosen } = play('A B C', starting(code));
    assert.match(failures[0] ?? '', NO_STORAGE);
    assert.equal(isChosen, false);
  }
});

test('no method that a layer can override or call gets or returns the storage', () => {
  class Spy extends PlainReplica {}
  const leaks: string[] = [];
  const isStorage = (value: unknown) => 'load' in Object(value);
  for (let Layer = PlainReplica; Layer.prototype; Layer = Object.getPrototypeOf(Layer)) {
    const members = Object.getOwnPropertyDescriptors(Layer.prototype);
    for (const [name, { value: method }] of Object.entries(members)) {
      if (typeof method !== 'function' || Object.hasOwn(Spy.prototype, name)) continue;
      Reflect.set(Spy.prototype, name, function (this: Spy, ...args: unknown[]) {
        const result: unknown = method.apply(this, args);
        if ([...args, result].some(isStorage)) leaks.push(name);
        return result;
      });
    }
  }
  const server = new ReplicaHarness(Spy, ['A']);
  server.replica.start();
  server.replica.submit('hello');
  assert.equal(server.replica.chain.currentValue, 'hello');
  assert.deepEqual(leaks, []);
});

test('a simulated server stops at the save that would lose a part of `kept`', () => {
  const [failure = ''] = play('A B C', 'get kept() { return { seen: new Map() }; }').failures;
  assert.match(failure, /kept\.seen is an instance of Map/);
});

test('a simulated server names the field that a layer has removed from the chain', () => {
  const members = 'enter(number, { lease, ...chain }, link) { super.enter(number, chain, link); }';
  assert.match(play('A B C', members).failures[0] ?? '', /lease is missing/);
});

longTest('a real server does not blame its file if a layer saves a state of its own', async (t) => {
  const cluster = await prepareCluster(t, { uids: ['A'] });
  const file = join(cluster.directory, 'server.mjs');
  const layer = `(Base) => (${layerWith(starting(SAVES_OWN_STATE))})(Original(Base))`;
  await transpileText(editServer('UpdateQueue', layer), file);
  const { code, stderr } = await startProgram(t, file, cluster.server('A').commandLine()).end();
  assert.equal(code, 1);
  assert.match(stderr, NO_STORAGE);
  assert.doesNotMatch(stderr, /invalid link|state file|--rejoin|start over/);
});

const MUTATES_ACCEPT = `receiveAccept(from, message) {
  message.proposalValue.stamp = 1;
  super.receiveAccept(from, message);
}`;
const REAL_SLIPS: readonly [uids: string[], flags: string[], members: string, problem: RegExp][] = [
  [
    ['A'],
    ['--journal'],
    changing('receiveAccept', "update: '\\ud83c'"),
    /acceptedValue\.update: expected a Unicode/,
  ],
  [['A', 'B'], [], MUTATES_ACCEPT, STAMP],
  [['A'], [], enqueuing('update: 5'), /link\.update: .* got 5/],
  [['A', 'B'], [], enqueuing('stamp: 1n'), /expected JSON data/],
];

for (const [uids, flags, members, problem] of REAL_SLIPS) {
  longTest(`a real server stops with ${problem}, and starts again without the layer`, async (t) => {
    const cluster = await prepareCluster(t, { uids, flags });
    const server = cluster.server('A');
    server.file = join(cluster.directory, 'server.mjs');
    const layer = `(Base) => (${layerWith(members)})(Original(Base))`;
    await transpileText(editServer('UpdateQueue', layer), server.file);
    await cluster.start();
    // Only A has the layer. It changes B's link if it can, and else its own.
    await cluster.propose(members === MUTATES_ACCEPT ? 'B' : 'A', 'hello');
    const { code, stderr } = await server.program.end();
    assert.equal(code, 1);
    assert.match(stderr, /^error: server A stops: a layer has made .*\n$/);
    assert.match(stderr, problem);

    await cluster.kill();
    server.file = 'server.ts';
    await cluster.start();
    await cluster.propose('A', 'again');
    await server.program.waitForOutput(/"again" is CHOSEN/);
  });
}

longTest('a real server saves the name of a server that a layer has since removed', async (t) => {
  const cluster = await prepareCluster(t, { uids: ['A', 'B'] });
  const server = cluster.server('A');
  server.file = join(cluster.directory, 'server.mjs');
  const members = `
    get uids() { return super.uids.filter((uid) => uid !== 'B' || this.instanceNumber === 1); }`;
  const layer = `(Base) => (${layerWith(members)})(Original(Base))`;
  await transpileText(editServer('UpdateQueue', layer), server.file);
  await cluster.start();
  await cluster.propose('B', 'hello');
  await server.program.waitForOutput(/"hello" is CHOSEN/);
  await cluster.propose('A', 'again');
  await server.program.waitForOutput(/"again" is CHOSEN/);
});
