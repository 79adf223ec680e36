/** Tests that a layer's own member never silently becomes the hook that once had its name. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { LeaderlessReplica } from '../../src/beyond/leaderless/replicas.ts';
import { MembersMasterStoreReplica } from '../../src/beyond/store/replicas.ts';
import { ClientAnswers } from '../../src/client/answers.ts';
import { aliasMembers } from '../../src/exports/legacy/alias-members.ts';
import { RENAMED, reserveOldNames } from '../../src/exports/legacy/hook-aliases.ts';
import { resultTypeOf } from '../../src/exports/legacy/hook-signatures.ts';
import { RENAMED_REPLICA_MEMBERS } from '../../src/exports/legacy/old-replica-members.ts';
import { MasterReplica, PlainReplica } from '../../src/learn/simulation/replicas.ts';
import { ReplicatedValue } from '../../src/replicated-value.ts';
import { BackoffResolution } from '../../src/resolution-strategy.ts';
import { UpdateQueue } from '../../src/update-queue.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';
import { listStaticImports, readSourceFile } from '../support/sources.ts';

reserveOldNames(); // as the package does, so that every old name can be taken for a hook

// biome-ignore lint/suspicious/noExplicitAny: these layers collide with the types of the old names
type Untyped = new (...args: any[]) => any;
const untyped = (Class: unknown) => Class as Untyped;
// biome-ignore lint/suspicious/noExplicitAny: as above
const create = (Class: unknown): any => new ReplicaHarness(untyped(Class), ['A']).replica;

const RENAMES = new Map(
  [RENAMED, ...Object.values(RENAMED_REPLICA_MEMBERS)].flatMap(Object.entries<string>),
);
const REPLICAS = [MasterReplica, MembersMasterStoreReplica, LeaderlessReplica];

/** Collects the notes about old names, instead of printing them. */
function collectNotes(t: TestContext): string[] {
  const notes: string[] = [];
  t.mock.method(console, 'warn', (note: string) => notes.push(note));
  return notes;
}

test("the project's own replicas use no old name", (t) => {
  const notes = collectNotes(t);
  REPLICAS.forEach(create);
  assert.deepEqual(notes, []);
});

test('a member with any old name stays readable, and changes the hook only with a note', (t) => {
  const notes = collectNotes(t);
  const own = Symbol('own');
  const kinds = {
    getter: { get: () => own },
    method: { value: () => own },
    constant: { value: own },
  };
  for (const [index, Replica] of REPLICAS.entries()) {
    for (const [kind, member] of Object.entries(kinds)) {
      class Mine extends untyped(Replica) {}
      Object.defineProperty(Mine, 'name', { value: `${kind}${index}` });
      for (const oldName of RENAMES.keys()) Object.defineProperty(Mine.prototype, oldName, member);
      const replica = create(Mine);
      for (const [oldName, name] of RENAMES) {
        // A hook may have several old names, and the note is about the one that overrides it.
        const words = `\` of ${Mine.name} overrides the hook \`${name}\``;
        const isReported = notes.some((note) => note.includes(words));
        assert.equal(Object.hasOwn(Mine.prototype, name), isReported, `${kind} ${oldName}`);
        assert.equal(kind === 'method' ? replica[oldName]() : replica[oldName], own, oldName);
      }
      // No result fits, so the replica works as if the members did not exist.
      replica.start();
      replica.submit('set color red');
    }
  }
});

test('a checkout declares the old names of the members in server.ts', () => {
  const file = 'src/exports/legacy/checkout-types.ts';
  const [declarations, loaded] = [readSourceFile(file), listStaticImports('server.ts')];
  const missing = Object.entries(RENAMED_REPLICA_MEMBERS)
    .filter(([path]) => loaded.includes(`src/${path}`))
    .flatMap(([, renames]) => Object.keys(renames))
    .filter((oldName) => oldName !== 'servers') // never declared, so a reader's layer may use it
    .filter((oldName) => !new RegExp(`^  (?:\\w+ )*${oldName}[(:]`, 'm').test(declarations));
  assert.deepEqual(missing, [], `declare the old name in ${file}`);
});

test('every old name leads straight to the current one', () => {
  for (const [oldName, name] of RENAMES) {
    const tables = 'hook-aliases.ts and old-replica-members.ts in src/exports/legacy/';
    assert.ok(!RENAMES.has(name), `let ${oldName} lead to ${RENAMES.get(name)}: see ${tables}`);
  }
});

test("a call under one of a hook's two old names reaches an override under the other", (t) => {
  collectNotes(t);
  Object.assign(RENAMED, { olderName: RENAMES.get('giveUp') });
  t.after(() => Reflect.deleteProperty(RENAMED, 'olderName'));
  const reasons: string[] = [];
  class Mine extends untyped(UpdateQueue(BackoffResolution(ReplicatedValue))) {
    giveUp(why: string) {
      reasons.push(why);
      super.giveUp(why);
    }
  }
  create(Mine).olderName('closed');
  assert.deepEqual(reasons, ['closed']);
});

test('assigning a value to any old name creates a field, and leaves the hook alone', () => {
  for (const Replica of REPLICAS) {
    const replica = create(Replica);
    const before = Object.entries(replica);
    const fields = [...RENAMES.keys()].map((oldName) => [oldName, 7]);
    Object.assign(replica, Object.fromEntries(fields));
    assert.deepEqual(Object.entries(replica), [...before, ...fields]);
  }
});

test('a getter `votes` decides whether a server votes only if it returns a boolean', (t) => {
  const notes = collectNotes(t);
  const isAllowedToVote = (votes: unknown) =>
    create(
      class Mine extends untyped(PlainReplica) {
        get votes() {
          return votes;
        }
      },
    ).isAllowedToVote;
  assert.deepEqual([0, [], null, false].map(isAllowedToVote), [true, true, true, false]);
  assert.equal(notes.length, 1);
  assert.match(
    `${notes}`,
    /`votes` of Mine overrides the hook `isAllowedToVote` if it returns a b/,
  );
});

test('a method with another signature than the hook is no hook, anywhere in a stack', (t) => {
  const notes = collectNotes(t);
  const Own = (Base: Untyped): Untyped =>
    class extends Base {
      done() {
        return 'own';
      }
      async close() {}
      giveUp(_why: string, _when: number) {}
      report() {
        return this.done();
      }
    };
  const Active = BackoffResolution(ReplicatedValue);
  for (const Queue of [Own(UpdateQueue(Active)), UpdateQueue(Own(Active))]) {
    const replica = create(ClientAnswers(Queue));
    replica.start();
    replica.submit('hello');
    assert.deepEqual([replica.report(), replica.chain.currentValue], ['own', 'hello']);
  }
  assert.deepEqual(notes, []);
});

test('an old layer that replaces UpdateQueue provides its hooks to the layers above', (t) => {
  collectNotes(t);
  class OldQueue extends untyped(BackoffResolution(ReplicatedValue)) {
    whyNot() {
      return { why: 'closed today', master: null };
    }
  }
  assert.equal(create(ClientAnswers(untyped(OldQueue))).reasonToRefuse().why, 'closed today');
});

test('in other classes, a member of another kind is no override, and a real one is noted', (t) => {
  const notes = collectNotes(t);
  class Parent {
    describe() {
      return 'parent';
    }
  }
  aliasMembers(Parent.prototype, { say: 'describe' });
  class WithField extends Parent {
    say = 'own';
  }
  class WithOverride extends Parent {
    say() {
      return 'override';
    }
  }
  assert.deepEqual([new WithField().describe(), notes.length], ['parent', 0]);
  assert.deepEqual([new WithOverride().describe(), notes.length], ['override', 1]);
});

test('the result type of each renamed hook agrees with its declaration', () => {
  const samples = { void: undefined, boolean: true, number: 1 };
  for (const [file, renames] of Object.entries(RENAMED_REPLICA_MEMBERS)) {
    const source = readSourceFile(`src/${file}`);
    for (const name of Object.values(renames)) {
      const declaration = new RegExp(`^ +(?:\\w+ )*\\*?${name}\\([^;]*?\\): (.+) \\{\\}?$`, 'm');
      const [, type] = declaration.exec(source) ?? [];
      if (type === undefined) continue; // a field
      const { fits } = resultTypeOf(name);
      if (type in samples) assert.ok(fits(Reflect.get(samples, type)), `${name}: ${type}`);
      else assert.ok(resultTypeOf(name) !== resultTypeOf(''), `${name}: ${type}`);
      if (type.endsWith('| null')) assert.ok(fits(null), `${name}: ${type}`);
    }
  }
});
