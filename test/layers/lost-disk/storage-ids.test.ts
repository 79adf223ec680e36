/** The storage id check: its rules, its safety argument and its encoding. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import fc from 'fast-check';
import { EMPTY_CHAIN } from '../../../src/chain.ts';
import { quorumOf, type Uid } from '../../../src/composable-paxos.ts';
import { LeaderlessReplica } from '../../../src/epaxos/replicas.ts';
import { createRecord, type IdRecord, randomId } from '../../../src/layers/lost-disk/id-record.ts';
import { StampedState } from '../../../src/layers/lost-disk/stamped-state.ts';
import { readClaim } from '../../../src/layers/lost-disk/storage-id-claims.ts';
import { StorageIdCheck, WrongStorageError } from '../../../src/layers/lost-disk/storage-ids.ts';
import type { PeerMessage } from '../../../src/messages.ts';
import type { ReplicaClass } from '../../../src/simulator/world/machine.ts';
import { HeartbeatReplica, PlainReplica } from '../../../src/simulator/world/replicas.ts';
import type { ServerState } from '../../../src/state.ts';
import { StoreReplica } from '../../../src/store/replicas.ts';
import { ReplicaHarness } from '../../support/replica-harness.ts';

let idsDrawn = 0;
const draw = () => ++idsDrawn / 2 ** 32;

/** A server with a disk in memory. It has a vote, as if all peers had vouched for it. */
class Server {
  readonly uid: Uid;
  readonly uids: readonly Uid[];
  readonly quorum: number;
  readonly instanceNumber = 1;
  isAllowedToVote = true;
  votesFrom: number | null = 1;
  record = createRecord(randomId(draw), { isNew: false, isOriginal: true });
  saves = 0;
  readonly clock = { now: () => 0, after: () => ({ cancel() {} }) };
  state!: StampedState;
  check!: StorageIdCheck;

  constructor(uid: Uid, { servers = 'ABC' } = {}) {
    this.uid = uid;
    this.uids = [...servers];
    this.quorum = quorumOf(servers.length);
    this.restart();
  }

  get counts() {
    return this.state.counts;
  }

  restart(): void {
    this.state = new StampedState(this.uid, this.record, null, this);
    this.check = new StorageIdCheck(this, this.state);
    this.state.saveRecord();
  }

  saveRecord(record: IdRecord) {
    this.record = record;
    this.saves += 1;
  }

  /** Receives a message from `sender`, and returns what the check did with it. */
  receive(sender: Server, claim = sender.check.claim()) {
    try {
      return this.check.admit(sender.uid, claim) === null ? 'counts' : 'drops';
    } catch (error) {
      if (error instanceof WrongStorageError) return 'stops';
      throw error;
    }
  }
}

function rejoined(uid: Uid, votesFrom: number): Server {
  return Object.assign(new Server(uid), { votesFrom });
}

suite('StorageIdCheck', () => {
  test('drops messages from a known peer with a new storage id, also after a restart', () => {
    const a = new Server('A');
    const b = new Server('B');
    assert.equal(a.receive(b), 'counts');
    a.restart();
    b.restart();
    assert.equal(a.receive(new Server('B')), 'drops');
    assert.equal(a.receive(b), 'counts');
  });

  test('stops a server whose peer has recorded another id for it', () => {
    const a = new Server('A');
    a.receive(new Server('B'));
    assert.equal(new Server('B').receive(a), 'stops');
  });

  test('learns from its peers the storage ids of servers it has never heard from', () => {
    const a = new Server('A');
    const c = new Server('C');
    a.receive(new Server('B'));
    c.receive(a);
    assert.equal(c.receive(new Server('B')), 'drops');
  });

  test("drops messages between two servers that disagree on a third's storage id", () => {
    const a = new Server('A');
    const c = new Server('C');
    a.receive(new Server('B'));
    c.receive(new Server('B'));
    assert.deepEqual([a.receive(c), c.receive(a)], ['drops', 'drops']);
    a.receive(rejoined('B', 5));
    assert.deepEqual([a.receive(c), c.receive(a)], ['counts', 'counts'], 'a rejoin settles it');
  });

  test('rejects a message that names another server as its sender, and records no id', () => {
    const a = new Server('A');
    const b = new Server('B');
    assert.match(a.check.admit('C', b.check.claim())?.why ?? '', /names B as its sender/);
    assert.deepEqual([a.receive(new Server('C')), a.receive(b)], ['counts', 'counts']);
  });

  test('does not write to disk if a message contains no new storage id', () => {
    const a = new Server('A');
    const b = new Server('B');
    a.receive(b);
    b.receive(a);
    for (const server of [a, b]) server.restart();
    const saves = [a.saves, b.saves];
    assert.deepEqual([a.receive(b), b.receive(a)], ['counts', 'counts']);
    assert.deepEqual([a.saves, b.saves], saves);
  });

  test('refuses the files that a server has left behind, however often they were saved', () => {
    const [a, b, c, original] = [
      new Server('A'),
      new Server('B'),
      new Server('C'),
      new Server('B'),
    ];
    original.record = b.record;
    original.restart();
    b.state.update({ moves: { B: 1 } });
    assert.deepEqual([a.receive(b), c.receive(a)], ['counts', 'counts']);
    c.restart();
    original.counts.own = 99;
    assert.deepEqual([c.receive(original), original.receive(c)], ['drops', 'stops']);
    assert.deepEqual([c.receive(b), b.receive(c)], ['counts', 'counts']);
  });

  test('records no move to files that lack a save which it has heard of', () => {
    const [a, b] = [new Server('A'), new Server('B')];
    const backup = { ...b.check.claim(), moves: { B: 1 } };
    b.counts.own = 7;
    assert.deepEqual([a.receive(b), a.receive(b, backup), a.receive(b)], Array(3).fill('counts'));
  });

  test('stops a server if a peer has heard of more saves, also through a third server', () => {
    const [a, b, c] = [new Server('A'), new Server('B'), new Server('C')];
    const late = b.check.claim();
    b.counts.own = 7;
    assert.deepEqual([a.receive(b), a.receive(b, late), c.receive(a)], Array(3).fill('counts'));
    assert.deepEqual([b.receive(a), b.receive(c)], ['counts', 'counts']);
    b.counts.own = 6;
    assert.deepEqual([b.receive(a), b.receive(c)], ['stops', 'stops']);
  });

  test('counts the saves of a server anew when it has rejoined', () => {
    const [a, b] = [new Server('A'), new Server('B')];
    b.counts.own = 7;
    a.receive(b);
    const next = rejoined('B', 9);
    assert.deepEqual([next.receive(a), a.receive(next), next.receive(a)], Array(3).fill('counts'));
  });

  test('accepts a new id each time a wiped server rejoins, and refuses its older ids', () => {
    const [a, original] = [new Server('A'), new Server('B')];
    a.receive(original);
    const waiting = Object.assign(new Server('B'), { isAllowedToVote: false, votesFrom: null });
    assert.deepEqual([a.receive(waiting), waiting.receive(a)], ['counts', 'counts']);
    assert.equal(rejoined('B', 9).receive(a), 'counts');
    assert.equal(a.receive(rejoined('B', 9)), 'counts');
    assert.equal(a.receive(rejoined('B', 10)), 'counts');
    for (const earlier of [original, rejoined('B', 9)]) {
      assert.deepEqual([a.receive(earlier), earlier.receive(a)], ['drops', 'stops']);
    }
  });

  test('rejects the old id of a server that has lost its disk and rejoined', () => {
    const a = new Server('A');
    const original = new Server('B');
    const claim = original.check.claim();
    assert.equal(a.receive(original, claim), 'counts');
    const c = new Server('C');
    c.receive(rejoined('B', 9));
    a.receive(c);
    assert.equal(a.receive(original, claim), 'drops');
  });

  test('stops a server with a changed storage id only once it has one', () => {
    const a = new Server('A');
    a.receive(new Server('B'));
    const b = Object.assign(new Server('B'), { votesFrom: null as number | null });
    const claim = a.check.claim();
    for (const _ of [1, 2]) assert.equal(b.receive(a, claim), 'counts');
    b.votesFrom = 1;
    assert.equal(b.receive(a, claim), 'stops');
  });

  test("stops a server that uses another cluster's disk only after a quorum refuses it", () => {
    const connectedCluster = () => {
      const servers = ['A', 'B', 'C'].map((uid) => new Server(uid));
      for (const receiver of servers)
        for (const sender of servers) if (receiver !== sender) receiver.receive(sender);
      return servers as [Server, Server, Server];
    };
    const [a, , c] = connectedCluster();
    const [, stray] = connectedCluster();
    assert.deepEqual([a.receive(stray), c.receive(stray)], ['drops', 'drops']);
    assert.deepEqual(
      [stray.receive(a), stray.receive(a), stray.receive(c)],
      ['drops', 'drops', 'stops'],
    );
  });

  test('never lets a wiped server vote with a server that knew its old storage id', () => {
    const step = fc.tuple(
      fc.nat(4),
      fc.nat(4),
      fc.nat(),
      fc.constantFrom('send', 'send', 'restart'),
    );
    const steps = fc.array(step, { maxLength: 40, size: 'max' });
    const property = fc.property(steps, steps, (before, after) => {
      const servers = [...'ABCDE'].map((uid) => new Server(uid, { servers: 'ABCDE' }));
      const oldId = servers[1]?.check.claim().id;
      // Claims are kept, so that any of them can arrive late.
      const sent = servers.map(() => [] as ReturnType<StorageIdCheck['claim']>[]);
      const counted = servers.map(() => new Set<string>());
      const play = ([from, to, choice, action]: (typeof before)[number]) => {
        const sender = servers[from];
        const receiver = servers[to];
        const claims = sent[from] ?? [];
        if (sender === undefined || receiver === undefined || from === to) return;
        if (action === 'restart') receiver.restart();
        claims.push(sender.check.claim());
        const claim = claims[choice % claims.length];
        if (claim === undefined || receiver.receive(sender, claim) !== 'counts') return;
        if (from === 1 && claim.id !== oldId) counted[to]?.add('new B');
        if (claim.peers['B'] === oldId) counted[to]?.add('knows old B');
      };
      before.forEach(play);
      servers[1] = new Server('B', { servers: 'ABCDE' });
      counted[1] = new Set(['new B']);
      after.forEach(play);
      for (const [index, kinds] of counted.entries()) {
        if (servers[index]?.record?.peers['B'] === oldId) kinds.add('knows old B');
        assert.ok(kinds.size < 2, `server ${index} has counted both`);
      }
    });
    fc.assert(property, { seed: 1, numRuns: 300 });
  });
});

suite('readClaim', () => {
  const peers = { B: 'r7', C2: '0000000c' };
  const claim = { uid: 'D2', id: '0a1b2c3d', peers, saves: { D2: 3 } };

  test('returns the claim of a datagram, or null if it has none', () => {
    for (const storageIds of [claim, { ...claim, id: null }, { ...claim, newField: 1 }]) {
      assert.deepEqual(readClaim({ storageIds }), storageIds);
    }
    assert.equal(readClaim({ type: 'prepare' }), null);
  });

  test('names the invalid field of a claim', () => {
    const ten = Object.fromEntries([...'ABCDEFGHIJ'].map((uid) => [uid, 'r7']));
    for (const [field, value] of [
      ['id', 'unknown'],
      ['id', '0a1b2c3d4'],
      ['uid', 'd'],
      ['peers', { B: 'xr7' }],
      ['peers', ten],
      ['saves', { B: -1 }],
      ['moves', { B: 'one' }],
    ] as const) {
      const why = readClaim({ storageIds: { ...claim, [field]: value } });
      assert.match(String(why), new RegExp(`^invalid storageIds\\.${field}`));
    }
  });
});

suite('A server without a state saves one, and only one, before it sends', () => {
  const question = { instanceNumber: 1, question: 'B-0a1b2c3d-1' };
  const lease = { holder: 'B', id: 'B-0a1b2c3d-2' };
  const beat = { instanceNumber: 2, leaseId: lease.id, sentAtMs: 0, windowMs: 800 };
  const CASES: readonly (readonly [string, ReplicaClass, ...PeerMessage[]])[] = [
    ['rejoin_answer', PlainReplica, { type: 'rejoin_request', ...question }],
    ['extent', StoreReplica, { type: 'extent_request', ...question }],
    ['writers', LeaderlessReplica, { type: 'writers_request', ...question, place: 'k' }],
    [
      'heartbeat_answer',
      HeartbeatReplica,
      { type: 'catchup', ...EMPTY_CHAIN, instanceNumber: 2, lease },
      { type: 'heartbeat', ...beat },
    ],
  ];
  for (const [answer, Replica, ...messages] of CASES) {
    test(answer, () => {
      let saved: ServerState | null = null;
      const answersAtSaves: number[] = [];
      for (const _ of ['new', 'restarted']) {
        const server: ReplicaHarness = new ReplicaHarness(Replica, ['A', 'B', 'C'], saved);
        const countAnswers = () => server.sent.filter(({ type }) => type === answer).length;
        server.onSave = () => void answersAtSaves.push(countAnswers());
        server.replica.start();
        for (const message of [...messages, ...messages]) server.replica.receive('B', message);
        assert.equal(countAnswers(), 2);
        saved = server.saved;
      }
      assert.deepEqual(answersAtSaves, [0]);
    });
  }
});
