/** Tests the other stacks that need a layer which is added to `server.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as defaults from '../../src/layers/default-replicas.ts';
import { replicaFor } from '../../src/programs/server/replica-for.ts';
import * as server from '../../src/simulator/world/replicas.ts';
import { selectReplicaClass } from '../../src/store/replicas.ts';
import { formatLayers } from '../../src/trace/event-text.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';

/** Each class of `server.ts`, its copy, and the flags that select it. */
const STACKS = [
  [server.PlainReplica, defaults.PlainReplica, { isMaster: false }],
  [server.MasterReplica, defaults.MasterReplica, { isMaster: true }],
  [server.HeartbeatReplica, defaults.HeartbeatReplica, { isMaster: true, hasHeartbeats: true }],
] as const;
const NO_FEATURES = { isStore: false, hasMembers: false, isLeaderless: false, keepLinks: null };

/** The layers of `server.ts` that the stacks for `--store` and `--members` lack on purpose. */
const LEFT_OUT = [
  'LeaderTracking', // the server adds it to any stack with a master
];
/** Those that only the stacks for `--members` lack. */
const LEFT_OUT_WITH_MEMBERS = ['Rejoin'];

/** Returns the names of a class and of all classes below it. */
function classesOf(Class: { readonly name: string }): string[] {
  return Class === Function.prototype
    ? []
    : [Class.name, ...classesOf(Object.getPrototypeOf(Class))];
}

test('the default replica classes have the layers of server.ts', () => {
  for (const [Replica, Default] of STACKS) {
    const [expected, actual] = [classesOf(Replica), classesOf(Default)];
    assert.ok(
      `${actual}` === `${expected}`,
      'give server.ts and src/layers/default-replicas.ts the same layers:\n' +
        `server.ts has ${expected.join(' ')}\nthe copy has  ${actual.join(' ')}`,
    );
  }
});

test("a replica's classes are its own name, the stack that its server prints, and Hooks", () => {
  for (const [Replica, , { isMaster }] of STACKS) {
    const harness = new ReplicaHarness(Replica, ['A']);
    harness.replica.start();
    const start = harness.decisions.find((event) => event.event === 'start') ?? assert.fail();
    const printed = formatLayers(start.layers).match(/\w+/g) ?? [];
    assert.deepEqual(classesOf(Replica), [Replica.name, ...printed, 'Hooks']);
    assert.equal(classesOf(Replica).length, isMaster ? 11 : 8);
  }
});

test('the replica classes for --store and --members have the layers of server.ts', () => {
  const gaps = STACKS.flatMap(([Replica, , flags]) =>
    [{ isStore: true }, { hasMembers: true }, { isStore: true, hasMembers: true }].flatMap(
      (more) => {
        const options = { ...NO_FEATURES, ...flags, ...more };
        const classes = classesOf(selectReplicaClass(options) ?? assert.fail());
        const leftOut = [...LEFT_OUT, ...(options.hasMembers ? LEFT_OUT_WITH_MEMBERS : [])];
        const stack = classes.find((one) => one !== 'KeepingReplica');
        // Like a server's list of layers, this skips a class that only names a stack.
        return classesOf(Replica)
          .filter((one) => !one.endsWith('Replica') && ![...classes, ...leftOut].includes(one))
          .map((layer) => `${stack} lacks ${layer}`);
      },
    ),
  );
  const remedy =
    'add the layer in src/store/replicas.ts or, if it does not belong there, ' +
    'to LEFT_OUT in test/project/stacks.test.ts';
  assert.ok(gaps.length === 0, [`${remedy}:`, ...gaps].join('\n'));
});

test('replicaFor takes no layer of the default classes for a layer of the user', () => {
  for (const [, Default, flags] of STACKS) {
    for (const feature of ['isStore', 'hasMembers', 'isLeaderless']) {
      const options = { ...NO_FEATURES, ...flags, [feature]: true };
      assert.notEqual(replicaFor(options, Default), Default);
    }
  }
});

test('replicaFor refuses to drop the HeartbeatLeases that a user runs with --master', () => {
  const options = { ...NO_FEATURES, isMaster: true, isStore: true };
  assert.throws(
    () => replicaFor(options, defaults.HeartbeatReplica),
    /lose your .*HeartbeatLeases/,
  );
});
