/** Tests disaster recovery (`npm run rescue`): building a new cluster from surviving disks. */
import assert from 'node:assert/strict';
import { copyFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import { EMPTY_CHAIN, type Link } from '../../src/chain.ts';
import type { Uid } from '../../src/composable-paxos.ts';
import type { InstancePages } from '../../src/epaxos/instance.ts';
import { LeaderlessReplica } from '../../src/epaxos/replicas.ts';
import { rescueLeaderlessKeys } from '../../src/epaxos/rescue.ts';
import { JournalFile } from '../../src/io/disk/journal-file.ts';
import { JsonStateFile } from '../../src/io/disk/json-state-file.ts';
import { readStateOnDisk } from '../../src/io/disk/read-state.ts';
import type { ReplicaClass } from '../../src/simulator/world/machine.ts';
import { PlainReplica } from '../../src/simulator/world/replicas.ts';
import { World } from '../../src/simulator/world/world.ts';
import { type ServerState, stateAfterDiskLoss } from '../../src/state.ts';
import { firstInstanceAfterRestore, floorAt } from '../../src/store/log/first-instance.ts';
import { StoreReplica } from '../../src/store/replicas.ts';
import { RecoveredCluster } from '../../src/store/rescue.ts';
import { run, temporaryDirectory } from '../support/processes.ts';
import { NEEDS_TERMINAL, startInTerminal } from '../support/pseudo-terminal.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';

const UIDS = ['A', 'B', 'C'];
const NOW_MS = Date.UTC(2030, 0);

function link(number: number, update: string): Link {
  return { update, id: `A-0123abcd-${number}` };
}

/** Returns the saved state of a store that chose `commands`, and perhaps accepted one more. */
function savedStateOf(uid: Uid, commands: readonly string[], accepted?: readonly [string, number]) {
  const server = new ReplicaHarness(StoreReplica, [uid, ...UIDS.filter((other) => other !== uid)]);
  server.replica.start();
  const links = commands.map((command, index) => link(1 + index, command));
  const instanceNumber = 1 + links.length;
  server.replica.receive('B', { type: 'links', instanceNumber, first: 1, links });
  if (accepted !== undefined) {
    const [command, number] = accepted;
    const proposal = { proposalId: { number, uid: 'B' }, proposalValue: link(99, command) };
    server.replica.receive('B', { type: 'accept', instanceNumber, ...proposal });
  }
  server.wait(1_000);
  return server.saved as ServerState;
}

/** Starts a server of the new cluster from its rescued state. */
function startServer(
  state: ServerState,
  replicaClass: ReplicaClass = StoreReplica,
): ReplicaHarness {
  const others = state.members.filter((uid) => uid !== state.uid);
  const server = new ReplicaHarness(replicaClass, [state.uid, ...others], state);
  server.replica.start();
  return server;
}

/** Returns a store's local answer to a query. */
function read(server: ReplicaHarness, query: string): string | null {
  const requestId = '0123456789abcdef-1-1';
  server.replica.receiveFromClient('c', { type: 'query', requestId, query, isLocal: true });
  const reply = server.replies.at(-1);
  assert.ok(reply?.type === 'found');
  return reply.found;
}

suite('Rescue from surviving disks', () => {
  const NEW_UIDS = ['A2', 'D'];

  test('reports a quorum only if it is one before and after an unchosen change', () => {
    const voter = (port: number) => ({ address: `a:${port}`, role: 'voting' });
    const members = { A: voter(1), B: voter(2), D: voter(4) };
    const change = { members, used: [...UIDS, 'D'], of: 0, by: '0123456789abcdef-1-1' };
    const acceptedId = { number: 2, uid: 'A' };
    const acceptedValue = { ...change, id: 'A-0123abcd-9' };
    const stateOf = (uid: Uid) => ({ ...savedStateOf('A', ['set a 1']), uid });
    const proposer = { ...stateOf('A'), promisedId: acceptedId, acceptedId, acceptedValue };
    const noteWith = (uid: Uid) => new RecoveredCluster([proposer, stateOf(uid)]).losses[0];
    assert.match(
      noteWith('D') ?? '',
      /not a quorum: anything B and C chose from instance 2 on is missing/,
    );
    assert.match(
      noteWith('C') ?? '',
      /not a quorum: anything B and D chose from instance 3 on is missing/,
    );
    assert.equal(noteWith('B'), undefined);
  });

  test('uses the newest state, and reports what may be missing without a quorum', () => {
    const old = savedStateOf('A', ['set a 1']);
    const recovered = new RecoveredCluster([old, savedStateOf('C', ['set a 1', 'set a 2'])]);
    assert.equal(recovered.newestServer, 'C');
    assert.deepEqual(recovered.losses, [], 'two of three are a quorum');
    const alone = new RecoveredCluster([old]);
    assert.match(
      alone.losses.join(),
      /not a quorum: anything B and C chose from instance 2 on is missing/,
    );
    const server = startServer(recovered.stateFor('D', NEW_UIDS, NOW_MS));
    assert.equal(read(server, 'get a'), '2');
    const other = startServer(recovered.stateFor('A2', NEW_UIDS, NOW_MS));
    assert.equal(other.replica.digest, server.replica.digest);
  });

  test('starts a store beyond all earlier instances, also those of another restore', () => {
    const restore = (state: ServerState, uid: Uid, nowMs: number) =>
      new RecoveredCluster([state]).stateFor(uid, [uid], nowMs);
    const backup = savedStateOf('A', ['set a 1']);
    const restored = restore(backup, 'D', NOW_MS);
    assert.ok(restored.instanceNumber > 1e12);
    const maxPerSecond = 50_000;
    for (const state of [backup, restored]) {
      const { instanceNumber } = restore(state, 'E', NOW_MS + 1_000);
      assert.ok(instanceNumber > restored.instanceNumber + maxPerSecond);
    }
    for (const wrongMs of [0, NOW_MS - 1_000, Date.UTC(2200, 0)]) {
      assert.throws(() => restore(restored, 'E', wrongMs), /clock is wrong/);
    }
  });

  test('keeps the value with the highest proposal id, because it may have been chosen', () => {
    const disks = [
      savedStateOf('A', ['set a 1'], ['set a 2', 5]),
      savedStateOf('B', ['set a 1'], ['set a 3', 7]),
    ];
    for (const states of [disks, [...disks].reverse()]) {
      const recovered = new RecoveredCluster(states);
      assert.ok(recovered.keepsLastAccepted);
      assert.equal(read(startServer(recovered.stateFor('D', NEW_UIDS, NOW_MS)), 'get a'), '3');
    }
  });

  test('counts two copies of a disk once, and ignores a server that lost its state', () => {
    const a = savedStateOf('A', ['set a 1', 'set a 2']);
    const old = savedStateOf('A', ['set a 1']);
    const relearned = { ...savedStateOf('C', ['set a 1']), votesFrom: 9 };
    for (const states of [
      [a, old],
      [a, relearned],
      [a, stateAfterDiskLoss('B', UIDS)],
    ]) {
      assert.match(
        new RecoveredCluster(states).losses.join(),
        /not a quorum: anything B and C chose from instance 3 on /,
      );
    }
  });

  test('warns about conflicting states, and rejects states of different clusters', () => {
    const a = savedStateOf('A', ['set a 1']);
    const other = savedStateOf('B', ['set a 2']);
    assert.match(
      new RecoveredCluster([a, other]).losses.join(),
      /states of the same instance differ/,
    );
    const otherClusterState = { ...stateAfterDiskLoss('D', ['D']), votesFrom: 1 };
    assert.throws(
      () => new RecoveredCluster([a, otherClusterState]),
      /of different clusters, A B C and D$/,
    );
  });

  test('rejects a new server that has the name of an old one', () => {
    const recovered = new RecoveredCluster([savedStateOf('A', ['set a 1'])]);
    const buildState = () => recovered.stateFor('D', ['B', 'D'], NOW_MS);
    assert.throws(buildState, /^Error: the old cluster had a server B, .* a new name, like B2$/);
  });

  test('recovers the value of a server without --store, and rejects a wiped state', () => {
    const server = new ReplicaHarness(PlainReplica, UIDS);
    server.replica.start();
    server.replica.receive('B', {
      type: 'accept',
      instanceNumber: 1,
      proposalId: { number: 2, uid: 'B' },
      proposalValue: link(1, 'hello'),
    });
    const recovered = new RecoveredCluster([server.saved]);
    const next = startServer(recovered.stateFor('D', NEW_UIDS, NOW_MS), PlainReplica);
    assert.equal(next.replica.chain.currentValue, 'hello');
    assert.throws(() => recovered.commands, /this cluster is not a store/);
    assert.throws(
      () => new RecoveredCluster([stateAfterDiskLoss('A', UIDS)]),
      /had lost its state/,
    );
  });
});

test('rescue merges the keys from several EPaxos disks', () => {
  const world = new World({
    uids: UIDS,
    replicaClass: LeaderlessReplica,
    seed: 'rescue',
    hasJournals: true,
    trace: () => {},
    wrong: (_: number, why: string) => assert.fail(why),
  });
  for (const { uid } of world.machines.values()) world.machine(uid).start();
  const set = (uid: Uid, key: string) => {
    world.submit(uid, `set ${key} 1`);
    world.runUntil(world.nowMs + 500);
  };
  const stateOf = (uid: Uid) => world.machine(uid).disk.synced;
  set('A', 'a');
  const early = stateOf('C');
  set('B', 'b');
  const keys = (...states: unknown[]) => [...rescueLeaderlessKeys(states).commands].sort();
  assert.deepEqual(keys(early), ['set a 1']);
  assert.deepEqual(keys(early, stateOf('B')), ['set a 1', 'set b 1']);
  const { kept, ...rest } = stateOf('B') as ServerState & { kept: { instances: InstancePages } };
  const [page] = Object.values(kept.instances);
  const halves = Object.entries(page ?? {}).map(([number, instance]) => {
    return { ...rest, kept: { ...kept, instances: { 0: { [number]: instance } } } };
  });
  assert.deepEqual([halves.length, keys(...halves)], [2, ['set a 1', 'set b 1']]);
});

suite('A store that has a floor', () => {
  const clockNumber = firstInstanceAfterRestore(NOW_MS, 0);
  const recover = (floor: number) =>
    new RecoveredCluster([savedStateOf('A', [`floor ${floor}`, 'set a 1'])]);

  test("exports the clock's number as its floor, unless it has passed that", () => {
    const floors = [1_000, 2 * clockNumber].map((floor) =>
      floorAt(NOW_MS, recover(floor).highestNumber + 1),
    );
    assert.deepEqual(floors, [clockNumber, 2 * clockNumber + 3]);
  });

  test('is restored with instance numbers as versions, unless those would be too low', () => {
    const entries = [1_000, 2 * clockNumber].map((floor) => {
      const server = startServer(recover(floor).stateFor('A2', ['A2'], NOW_MS));
      server.replica.submit('set a 2');
      server.wait(10);
      return read(server, 'entry a');
    });
    assert.deepEqual(entries, [`${clockNumber} 2`, `${3 * clockNumber - 1} 2`]);
  });

  test('takes no request for new after a restore that has dropped the offset of an import', () => {
    const recovered = new RecoveredCluster([savedStateOf('A', ['import 1000', 'set a 1'])]);
    const replica = startServer(recovered.stateFor('A2', ['A2'], NOW_MS)).replica as StoreReplica;
    const statusOf = (since: number) => replica['requestStatus'](`0123456789abcdef-${since}-1`);
    assert.deepEqual([statusOf(1_001), statusOf(clockNumber)], ['forgotten', 'new']);
  });
});

test('npm run rescue prints the keys, or writes the states of a new cluster', async (t) => {
  const directory = temporaryDirectory(t);
  new JournalFile(join(directory, 'old'), 'A').save(
    savedStateOf('A', ['set color "dark blue"', String.raw`set "a b" "x\ny"`, 'lock job one 5000']),
  );
  const rescue = (...args: string[]) =>
    run('src/programs/rescue/rescue.ts', join(directory, 'old'), '--accept-loss', ...args);
  const keys = await rescue('--export');
  assert.deepEqual(
    [keys.code, keys.stdout.split('\n').slice(1).sort()],
    [0, ['', String.raw`set "a b" "x\ny"`, 'set color "dark blue"']],
  );
  assert.match(keys.stdout, /^import [0-9]{14}\n/);
  const cluster = join(directory, 'new.json');
  writeFileSync(cluster, '{"A2":"127.0.0.1:1","D":"127.0.0.1:2"}');
  const targetArgs = ['--to', cluster, '--state-dir', join(directory, 'new')];
  const result = await rescue(...targetArgs);
  assert.deepEqual(
    [result.code, result.stderr.split('\n')[0]],
    [0, 'the state of A is the newest'],
  );
  assert.match(
    result.stdout,
    /\nbefore you start any server, copy .*A2\.\*\) and .*new\.json .*\n$/,
  );
  const state = readStateOnDisk(join(directory, 'new'), 'D') as ServerState;
  assert.equal(read(startServer(state), 'get color'), 'dark blue');
  const secondRun = await rescue(...targetArgs);
  assert.match(secondRun.stderr, /A2\.\* already exists: choose another --state-dir\n$/);
  assert.equal(secondRun.code, 1);

  const journal = join(directory, 'old', 'A.journal');
  copyFileSync(journal, `${journal}.conflict`);
  const refused = await rescue('--export');
  assert.deepEqual([refused.code, refused.stdout], [1, '']);
  assert.match(refused.stderr, /A\.journal\.conflict\. Copy each .* all other surviving servers/);
});

test('npm run rescue writes nothing without a quorum, or if states differ', async (t) => {
  const directory = temporaryDirectory(t);
  const backUp = (uid: Uid, command: string) => {
    const file = new JournalFile(temporaryDirectory(t), uid);
    file.save(savedStateOf(uid, [command]));
    return file.path;
  };
  const [a, b, c] = [backUp('A', 'set a 1'), backUp('B', 'set a 1'), backUp('C', 'set a 2')];
  const cluster = join(directory, 'new.json');
  writeFileSync(cluster, '{"D":"127.0.0.1:1"}');
  const rescue = (...args: string[]) => run('src/programs/rescue/rescue.ts', ...args);
  for (const [args, why] of [
    [[a, '--export'], /not a quorum/],
    [[a, '--to', cluster, '--state-dir', join(directory, 'new')], /not a quorum/],
    [[a, c, '--export'], /differ between servers/],
  ] as const) {
    const { code, stdout, stderr } = await rescue(...args);
    assert.deepEqual([code, stdout], [1, '']);
    assert.match(stderr, why);
    assert.match(stderr, /--accept-loss\n$/);
  }
  assert.ok(!existsSync(join(directory, 'new')));
  const { code, stdout } = await rescue(a, b, '--export');
  assert.deepEqual([code, stdout.replace(/^import .*\n/, '')], [0, 'set a 1\n']);
});

test('npm run rescue restores a backup of JSON files, and refuses a damaged one', async (t) => {
  const directory = temporaryDirectory(t);
  const backup = join(directory, 'backup');
  const server = new ReplicaHarness(PlainReplica, ['A', 'B', 'C']);
  server.replica.start();
  server.replica.receive('B', {
    type: 'catchup',
    ...EMPTY_CHAIN,
    instanceNumber: 5,
    currentValue: 'v',
  });
  server.wait(1_000);
  new JsonStateFile(backup, 'A').save(server.saved as ServerState);
  const cluster = join(directory, 'new.json');
  writeFileSync(cluster, '{"D":"127.0.0.1:1"}');
  const targetArgs = ['--to', cluster, '--state-dir', join(directory, 'new'), '--accept-loss'];
  const result = await run('src/programs/rescue/rescue.ts', backup, ...targetArgs);
  assert.deepEqual(
    [result.code, result.stderr.split('\n')[0]],
    [0, 'the state of A is the newest'],
  );
  assert.equal(readStateOnDisk(join(directory, 'new'), 'D')?.currentValue, 'v');

  const file = join(backup, 'A.json');
  writeFileSync(file, readFileSync(file, 'utf8').replace('"v"', '"w"'));
  const refused = await run('src/programs/rescue/rescue.ts', backup, ...targetArgs);
  assert.match(refused.stderr, /A\.json cannot be used: its checksum is wrong/);
});

test(
  'an export escapes control codes for a terminal, not for a file',
  NEEDS_TERMINAL,
  async (t) => {
    const directory = temporaryDirectory(t);
    const command = 'set a\x9b \x1b[2J';
    new JournalFile(directory, 'A').save(savedStateOf('A', [command]));
    const args = [directory, '--export', '--accept-loss'];
    const { stdout } = await startInTerminal(t, 'src/programs/rescue/rescue.ts', args).end();
    assert.ok(stdout.includes(String.raw`set "a\u009b" "\u001b[2J"`), JSON.stringify(stdout));
    assert.equal(
      (await run('src/programs/rescue/rescue.ts', ...args)).stdout.split('\n')[1],
      command,
    );
  },
);
