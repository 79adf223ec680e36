/** The rule that a server with an empty directory or a copy waits until all peers vouch for it. */

import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { quorumOf, type Uid } from '../../../src/composable-paxos.ts';
import { WrongStorageError } from '../../../src/layers/lost-disk/storage-ids.ts';
import { type StorageMessage, Vouching } from '../../../src/layers/lost-disk/vouching.ts';
import { run } from '../../../src/simulator/run.ts';
import { generateScheduleFor } from '../../../src/simulator/schedules/generate-schedule.ts';
import { IdFiles } from '../../../src/simulator/world/id-files.ts';
import { type ServerState, stateAfterDiskLoss } from '../../../src/state.ts';
import { quickSample } from '../../support/extent.ts';

const UIDS = ['A', 'B', 'C'];

interface Directory {
  state: ServerState | null;
  ids: IdFiles;
}

const empty = (): Directory => ({ state: null, ids: new IdFiles() });
const copyOf = ({ state, ids }: Directory): Directory => ({ state, ids: ids.copied() });

/** Three servers without replicas. Datagrams arrive when the test says `deliver`. */
class Trio {
  readonly directories = new Map(UIDS.map((uid) => [uid, empty()]));
  readonly inFlight: { from: Uid; to: Uid; message: StorageMessage }[] = [];
  /** The voters in the state of each server that knows of a change. */
  readonly voters = new Map<Uid, { uids: Uid[]; instanceNumber: number }>();
  isQuorumEnough = false;
  readonly #running = new Map<Uid, Vouching>();
  readonly #problems = new Map<Uid, string>();
  #draws = 0;

  static founded(): Trio {
    const trio = new Trio();
    for (const uid of UIDS) trio.start(uid);
    trio.deliver();
    for (const uid of UIDS) trio.vote(uid);
    return trio;
  }

  directory(uid: Uid): Directory {
    return this.directories.get(uid) ?? assert.fail();
  }

  start(uid: Uid, directory = this.directory(uid)): this {
    this.directories.set(uid, directory);
    this.#problems.delete(uid);
    const voters = this.voters.get(uid) ?? { uids: UIDS, instanceNumber: 1 };
    const voter = { uid, ...voters, quorum: quorumOf(3), isAllowedToVote: true, votesFrom: 1 };
    const files = directory.ids.open(
      () => directory.state !== null,
      (write) => write(),
    );
    const vouching = new Vouching(voter, files, {
      clock: { after: () => ({ cancel() {} }) },
      random: () => ++this.#draws / 2 ** 32,
      isJoining: false,
      send: (to, message) => void this.inFlight.push({ from: uid, to, message }),
      isQuorumEnough: () => this.isQuorumEnough,
      onVouched() {},
      onRefused(error) {
        throw error;
      },
    });
    this.#running.set(uid, vouching);
    this.#run(uid, () => {
      vouching.load(this.#storage(uid));
      vouching.start();
    });
    return this;
  }

  kill(...uids: Uid[]): this {
    for (const uid of uids) this.#running.delete(uid);
    return this;
  }

  /** Delivers up to `count` datagrams, with those that they cause. */
  deliver(count = Number.POSITIVE_INFINITY): this {
    for (let left = count; left > 0 && this.inFlight.length > 0; left -= 1) {
      const { from, to, message } = this.inFlight.shift() ?? assert.fail();
      this.#run(to, (vouching) => vouching.receive(from, message));
    }
    return this;
  }

  /** Saves a vote, and tells the running peers, which then save too. */
  vote(uid: Uid): this {
    this.save(uid);
    const claim = this.#running.get(uid)?.claim() ?? assert.fail();
    for (const peer of UIDS.filter((other) => other !== uid)) {
      this.#run(peer, (vouching) => vouching.admit(uid, claim));
      this.save(peer);
    }
    return this;
  }

  save(uid: Uid): void {
    this.#running.get(uid)?.save(this.#storage(uid), stateAfterDiskLossOfVoter(uid));
  }

  /** Returns what each server does, like `A votes, B waits for C, C is down`. */
  get summary(): string {
    return UIDS.map((uid) => {
      const peers = this.#running.get(uid)?.waitsFor;
      if (this.#problems.has(uid)) return `${uid} stops: ${this.#problems.get(uid)}`;
      if (peers === undefined) return `${uid} is down`;
      return peers.length > 0 ? `${uid} waits for ${peers.join(' ')}` : `${uid} votes`;
    }).join(', ');
  }

  #storage(uid: Uid) {
    const directory = this.directory(uid);
    const save = (state: ServerState) => {
      directory.state = state;
    };
    return { load: () => directory.state, save };
  }

  #run(uid: Uid, action: (vouching: Vouching) => unknown): void {
    const vouching = this.#running.get(uid);
    try {
      if (vouching !== undefined) action(vouching);
    } catch (error) {
      if (!(error instanceof WrongStorageError)) throw error;
      this.#problems.set(uid, error.problem);
      this.kill(uid);
    }
  }
}

function stateAfterDiskLossOfVoter(uid: Uid): ServerState {
  return { ...stateAfterDiskLoss(uid, UIDS), votesFrom: 1 };
}

const ALL_VOTE = 'A votes, B votes, C votes';

suite('An empty directory', () => {
  test('the founding needs all servers, and a restart after it none', () => {
    const trio = new Trio().start('A').start('B').deliver();
    assert.equal(trio.summary, 'A waits for C, B waits for C, C is down');
    assert.equal(trio.start('C').deliver().summary, ALL_VOTE);
    trio.kill('A', 'B', 'C').start('A');
    assert.equal(trio.summary, 'A votes, B is down, C is down');
  });

  test('a crash of any servers at any moment of the founding stops nobody', () => {
    for (const killed of ['A', 'B', 'C', 'AB', 'AC', 'BC', 'ABC']) {
      for (let count = 0, isOver = false; !isOver; count += 1) {
        const trio = new Trio().start('A').start('B').start('C').deliver(count);
        isOver = trio.inFlight.length === 0;
        for (const uid of killed) trio.start(uid);
        assert.equal(trio.deliver().summary, ALL_VOTE, `${killed} after ${count} datagrams`);
      }
    }
  });

  test('two emptied servers wait for the survivor, which refuses both', () => {
    const trio = Trio.founded().kill('C').start('A', empty()).start('B', empty()).deliver();
    assert.equal(trio.summary, 'A waits for C, B waits for C, C is down');
    trio.start('C').start('A').start('B').deliver();
    assert.equal(trio.summary, 'A stops: empty, B stops: empty, C votes');
  });

  test('a peer that has only vouched for a server refuses the next empty one', () => {
    const trio = new Trio().start('A').start('B').deliver().start('B', empty()).deliver();
    assert.equal(trio.summary, 'A waits for C, B stops: empty, C is down');
  });

  test('one start on a failed mount does not lock out the real state', () => {
    const trio = new Trio();
    trio.isQuorumEnough = true;
    trio.start('A').start('B').deliver().vote('B');
    const real = trio.directory('B');
    trio.isQuorumEnough = false;
    trio.kill('A').start('B', empty()).start('C').deliver();
    assert.equal(trio.summary, 'A is down, B waits for A, C waits for A');
    trio.start('A').start('B', real).start('C').deliver();
    assert.equal(trio.vote('B').vote('C').deliver().summary, ALL_VOTE);
  });

  test('an answer to an earlier process does not count', () => {
    const trio = new Trio().start('A').start('C');
    trio.inFlight.length = 0;
    trio.start('B').deliver(2);
    const answers = trio.inFlight.filter(({ message }) => message.type === 'storage_report');
    trio.kill('A', 'C').start('B', empty());
    trio.inFlight.splice(0, Number.POSITIVE_INFINITY, ...answers);
    assert.equal(answers.length, 2);
    assert.equal(trio.deliver().summary, 'A is down, B waits for A C, C is down');
  });

  test("the operator's word lowers the wait to a quorum, and no further", () => {
    const trio = new Trio();
    trio.isQuorumEnough = true;
    assert.equal(trio.start('A').deliver().summary, 'A waits for B C, B is down, C is down');
    assert.equal(trio.start('B').deliver().summary, 'A votes, B votes, C is down');
  });
});

suite('A copy', () => {
  /** Returns a cluster in which only A has heard of B's latest vote, and B's older backup. */
  function afterBackup() {
    const trio = Trio.founded().kill('C');
    const backup = copyOf(trio.directory('B'));
    return { trio: trio.vote('B').kill('A', 'B'), backup };
  }

  test('an old one waits for its witness, however often it saves, and is then refused', () => {
    const { trio, backup } = afterBackup();
    trio.start('C').start('B', backup).deliver();
    for (const _ of Array(9)) trio.save('B');
    assert.equal(trio.summary, 'A is down, B waits for A, C votes');
    assert.equal(
      trio.start('A').start('B').deliver().summary,
      'A votes, B stops: old copy, C votes',
    );
  });

  test('an old one does not take the word of a witness that has lost its own disk', () => {
    const { trio, backup } = afterBackup();
    trio.start('C').start('B', backup).start('A', empty()).deliver();
    assert.equal(trio.summary, 'A stops: empty, B waits for A, C votes');
  });

  test('an old state with its original stamp stops at its witness, and stays stopped', () => {
    const { trio, backup } = afterBackup();
    const latest = trio.directory('B').state;
    trio.directory('B').state = backup.state;
    assert.equal(
      trio.start('B').start('A').vote('A').summary,
      'A votes, B stops: old copy, C is down',
    );
    assert.equal(trio.kill('A').start('B').summary, 'A is down, B stops: old copy, C is down');
    trio.directory('B').state = latest;
    assert.equal(trio.start('B').summary, 'A is down, B votes, C is down');
  });

  test('a move of all directories stops nobody, and the next start does not wait', () => {
    const trio = Trio.founded().kill('A', 'B', 'C');
    for (const uid of UIDS) trio.start(uid, copyOf(trio.directory(uid)));
    assert.equal(trio.summary, 'A waits for B C, B waits for A C, C waits for A B');
    assert.equal(trio.deliver().summary, ALL_VOTE);
    assert.equal(trio.kill('A', 'B').start('C').summary, 'A is down, B is down, C votes');
  });

  test('it waits for the voters of the latest instance that a peer reports', () => {
    for (const [uids, expected] of [
      ['ABCD', 'A votes, B waits for C D, C is down'],
      ['AB', 'A votes, B votes, C is down'],
    ] as const) {
      const trio = Trio.founded().kill('C');
      trio.voters.set('A', { uids: [...uids], instanceNumber: 9 });
      assert.equal(
        trio
          .start('A')
          .start('B', copyOf(trio.directory('B')))
          .deliver().summary,
        expected,
      );
    }
  });

  test('a state that has lost its stamp may be one', () => {
    const trio = Trio.founded().kill('A');
    trio.directory('B').ids.stamp = null;
    assert.equal(trio.start('B').deliver().summary, 'A is down, B waits for A, C votes');
  });
});

suite('The simulator with wiped disks, old copies and moves', () => {
  const KINDS = [{}, { leases: true }, { store: true }, { members: true }, { leaderless: true }];
  for (const kind of quickSample(KINDS, 5)) {
    const name = Object.keys(kind)[0] ?? 'basic';
    test(`refuses the wiped servers, and stops no other, in mode "${name}"`, () => {
      const variant = { leases: false, ...kind };
      let refusals = 0;
      for (let seed = 1; refusals === 0; seed += 1) {
        assert.ok(seed < 50, 'no wiped server was refused');
        const schedule = generateScheduleFor(variant, seed, 3, 40, ['wiped disks']);
        if (!schedule.faults.includes('wiped disks')) continue;
        const { violation } = run(schedule, variant, ({ at }, { wipedMachines }) => {
          // Before the faults end, only its peers can have stopped a wiped server.
          const stopped = [...wipedMachines.values()].filter(({ replica }) => replica === null);
          if (at < schedule.healMs) refusals += stopped.length;
        });
        assert.equal(violation, null);
      }
    });
  }
});
