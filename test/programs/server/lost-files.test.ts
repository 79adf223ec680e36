/** Every combination of a server's files: it runs with its votes, or it is never counted. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { LeaderlessReplica } from '../../../src/epaxos/replicas.ts';
import { removeTree } from '../../../src/io/cli/remove-tree.ts';
import { JournalFile } from '../../../src/io/disk/journal-file.ts';
import { JsonStateFile } from '../../../src/io/disk/json-state-file.ts';
import { StorageIdFile } from '../../../src/io/disk/storage-id-file.ts';
import { type Claim, WrongStorageError } from '../../../src/layers/lost-disk/storage-ids.ts';
import { Vouching } from '../../../src/layers/lost-disk/vouching.ts';
import { PlainReplica } from '../../../src/simulator/world/replicas.ts';
import type { ServerState } from '../../../src/state.ts';
import { membersReplica, StoreReplica } from '../../../src/store/replicas.ts';
import { offlineEnvironment } from '../../../src/store/rescue.ts';
import { temporaryDirectory } from '../../support/processes.ts';

const KINDS = [
  ['a plain server', PlainReplica, JsonStateFile],
  ['a server with --members', membersReplica(false, false, 4), JsonStateFile],
  ['a server with --store', StoreReplica, JournalFile],
  ['a server with --leaderless', LeaderlessReplica, JournalFile],
] as const;
type Kind = (typeof KINDS)[number];

/** `early` is the file as it was before the first vote, when only ids and stamp exist. */
type Condition = 'present' | 'missing' | 'empty' | 'early';
type Conditions = Readonly<Record<string, Condition>>;

/** Starts B, and returns how it asks its peers and hears their answers. */
function start([, Replica, File]: Kind, directory: string) {
  const file = new File(directory, 'B');
  const storage = {
    load: () => vouching.load(file),
    save: (state: ServerState) => vouching.save(file, state),
  };
  const replica = new Replica('B', ['A', 'B', 'C'], { ...offlineEnvironment(null), storage });
  const vouching: Vouching = new Vouching(replica, new StorageIdFile(directory, 'B'), {
    clock: { after: () => ({ cancel() {} }) },
    random: Math.random,
    isJoining: false,
    send() {},
    isQuorumEnough: () => false,
    onVouched() {},
    onRefused(error) {
      throw error;
    },
  });
  replica.start();
  vouching.start();
  for (const peer of ['A', 'C']) vouching.takeWordOf(peer);
  return { replica, vouching };
}

/** Starts B, and shows it the claim of a peer. */
function outcomeOf(kind: Kind, directory: string, peerClaim: Claim): string {
  let vouching: Vouching;
  try {
    ({ vouching } = start(kind, directory));
  } catch {
    return 'does not start';
  }
  try {
    vouching.admit(peerClaim.uid, peerClaim);
    return 'runs';
  } catch (error) {
    assert.ok(error instanceof WrongStorageError);
    return error.problem === 'missing id' ? 'is told its id' : 'is refused';
  }
}

function expectedOutcome(files: Conditions): string {
  const state = files['B.journal'] ?? files['B.json'];
  if (state === 'present') {
    if (files['B.mark'] === 'present') return 'runs';
    if (files['B.ids'] === 'present' || files['B.ids'] === 'early') return 'runs';
    return files['B.ids'] === 'empty' ? 'does not start' : 'is told its id';
  }
  const hasTraces = [state, files['B.json'], files['B.mark']].some((file) => file !== 'missing');
  return hasTraces ? 'does not start' : 'is refused';
}

function combinations([name, ...others]: readonly string[]): Conditions[] {
  if (name === undefined) return [{}];
  const conditions: Condition[] = ['present', 'missing', 'empty'];
  if (name === 'B.ids') conditions.push('early');
  return combinations(others).flatMap((rest) => conditions.map((it) => ({ ...rest, [name]: it })));
}

function readFiles(directory: string): Map<string, Buffer> {
  return new Map(readdirSync(directory).map((name) => [name, readFileSync(join(directory, name))]));
}

for (const kind of KINDS) {
  test(`${kind[0]} votes only with its state, whichever of its files are lost`, (t) => {
    const directory = temporaryDirectory(t);
    const { replica, vouching } = start(kind, directory);
    const early = readFiles(directory);
    assert.deepEqual([...early.keys()], ['B.ids', 'B.stamp']);
    const proposalId = { number: 2, uid: 'A' };
    replica.receive('A', { type: 'prepare', instanceNumber: 1, proposalId });
    const claim = vouching.claim();
    const peerClaim = { ...claim, uid: 'A', id: '0a1b2c3d', peers: { B: claim.id ?? '' } };
    const present = readFiles(directory);

    for (const files of combinations([...present.keys()].filter((name) => name !== 'B.stamp'))) {
      for (const [name, condition] of Object.entries(files)) {
        const path = join(directory, name);
        const bytes = (condition === 'early' ? early : present).get(name) ?? '';
        if (condition === 'missing') removeTree(path);
        else writeFileSync(path, condition === 'empty' ? '' : bytes);
      }
      const outcome = outcomeOf(kind, directory, peerClaim);
      assert.equal(outcome, expectedOutcome(files), `${JSON.stringify(files)}: ${outcome}`);
    }
  });
}

test('a state keeps its id if the file of ids is that of another state', (t) => {
  const [own, other] = [temporaryDirectory(t), temporaryDirectory(t)];
  const [kind] = KINDS;
  const [id] = [own, other].map((directory) => {
    const { replica, vouching } = start(kind, directory);
    replica.submit('a value');
    return vouching.claim().id;
  });
  writeFileSync(join(own, 'B.ids'), readFileSync(join(other, 'B.ids')));
  assert.equal(start(kind, own).vouching.claim().id, id);
});
