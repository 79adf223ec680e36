/** A server that cannot start names harmless causes before it suggests giving up its state. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import type { Uid } from '../../../src/composable-paxos.ts';
import { leaderlessReplicaFor } from '../../../src/epaxos/replicas.ts';
import { wrapAdvice } from '../../../src/io/cli/advice.ts';
import { adviceOf } from '../../../src/io/cli/failure.ts';
import { JournalFile } from '../../../src/io/disk/journal-file.ts';
import { JsonStateFile } from '../../../src/io/disk/json-state-file.ts';
import { FilesTakenError } from '../../../src/io/disk/own-files.ts';
import { StorageIdFile } from '../../../src/io/disk/storage-id-file.ts';
import {
  type StorageProblem,
  WrongStorageError,
} from '../../../src/layers/lost-disk/storage-ids.ts';
import {
  explainFailure,
  explainStorageIds,
  explainTimeout,
} from '../../../src/library/node-errors.ts';
import { explainMissingAddress } from '../../../src/programs/server/member-errors.ts';
import { adviceToStartOver } from '../../../src/programs/server/recovery-advice.ts';
import {
  adviceAfterStop,
  adviceForDefaultCluster,
  adviceForWarning,
  explainUnusableState,
  explainUnusableStorageIds,
} from '../../../src/programs/server/startup-errors.ts';
import { PlainReplica } from '../../../src/simulator/world/replicas.ts';
import { MissingStateError, stateAfterDiskLoss } from '../../../src/state.ts';
import { selectReplicaClass } from '../../../src/store/replicas.ts';
import { offlineEnvironment } from '../../../src/store/rescue.ts';
import { NEEDS_SPECIAL_FILES, NEEDS_SYMLINKS } from '../../support/platform.ts';
import { temporaryDirectory } from '../../support/processes.ts';
import { readServerOptions } from '../../support/server-options.ts';

const UIDS = ['A', 'B', 'C'];
/** Advice that would needlessly discard the server's votes. */
const HARMFUL = /--rejoin|away|aside|remove|take its place|replace it|new name/;

/** Starts a server with these flags. Returns the error message; empty if it starts. */
function start(directory: string, flags: readonly string[], uids: readonly Uid[] = UIDS): string {
  return failureOf(directory, flags, uids)?.message ?? '';
}

function failureOf(
  directory: string,
  flags: readonly string[],
  uids: readonly Uid[] = UIDS,
  isLost = false,
) {
  const clusterFile = join(directory, 'cluster.json');
  const addresses = uids.map((uid, index) => [uid, `127.0.0.1:${index + 1}`]);
  writeFileSync(clusterFile, JSON.stringify(Object.fromEntries(addresses)));
  const fileFlags = ['--cluster', clusterFile, '--state-dir', directory];
  const options = readServerOptions(['A', ...fileFlags, ...flags]);
  const file = new (options.hasJournal ? JournalFile : JsonStateFile)(directory, 'A');
  const Replica = leaderlessReplicaFor(options) ?? selectReplicaClass(options) ?? PlainReplica;
  const replica = new Replica('A', uids, { ...offlineEnvironment(null), storage: file });
  try {
    if (isLost) throw new MissingStateError();
    replica.start();
    return null;
  } catch (error) {
    return explainUnusableState(error, file, options);
  }
}

suite('The error of a server that cannot start from its saved state', () => {
  const state = { ...stateAfterDiskLoss('A', UIDS), votesFrom: 1, instanceNumber: 3 };
  const member = (port: number) => ({ address: `a:${port}`, role: 'voting' }) as const;
  const membership = {
    members: { A: member(1), D: member(2) },
    used: ['A', 'B', 'C', 'D'],
    by: '0123456789abcdef-1-1',
    since: 2,
  };
  const save = (directory: string, saved: object = state) =>
    new JsonStateFile(directory, 'A').save({ ...state, ...saved });
  const write = (directory: string, text: object | string) =>
    writeFileSync(join(directory, 'A.json'), JSON.stringify(text));
  const journal = (directory: string) => {
    start(directory, ['--store']);
    new JournalFile(directory, 'A').save(state);
  };

  const leaderless = (directory: string) => {
    const kept = { snapshot: null, next: null, instances: {} };
    new JournalFile(directory, 'A').save({ ...stateAfterDiskLoss('A', UIDS), votesFrom: 1, kept });
  };

  /** The remedy, the setup, the flags used, the expected error, and the flags that work. */
  const harmlessCases: readonly [
    string,
    (directory: string) => void,
    string[],
    RegExp,
    string[]?,
  ][] = [
    [
      '--members',
      (directory) => save(directory, { membership }),
      [],
      /: start this server with --members$/,
      ['--members'],
    ],
    ['--journal', journal, [], /: start the server with .* --journal/, ['--journal']],
    ['its earlier flags', leaderless, [], /--store, --leaderless /, ['--leaderless']],
    ['to omit --store', save, ['--store'], /: omit that flag$/, []],
    [
      '--leaderless',
      leaderless,
      ['--store'],
      /: start this server with --leaderless$/,
      ['--leaderless'],
    ],
    ['to omit --leaderless', save, ['--leaderless'], /: omit that flag$/, []],
    [
      'its own state file',
      (directory) => save(directory, { uid: 'B' }),
      [],
      /belongs to server "B": choose another --state-dir$/,
    ],
    [
      'its own state file (old format)',
      (directory) => write(directory, { ...state, uid: 'B' }),
      [],
      /"B": choose another --state-dir/,
    ],
    [
      'its original cluster file',
      (directory) => save(directory, { members: ['A'] }),
      [],
      /to cluster A, not A B C$/,
    ],
    [
      'the release that wrote its state',
      (directory) => write(directory, { ...state, version: 9 }),
      [],
      /: run that version instead$/,
    ],
    [
      'the file behind a link',
      (directory) => {
        save(directory);
        renameSync(join(directory, 'A.json'), join(directory, 'there.json'));
        symlinkSync(join(directory, 'there.json'), join(directory, 'A.json'));
      },
      [],
      /it is a symbolic link$/,
    ],
    [
      'the file in place of a pipe',
      (directory) => execFileSync('mkfifo', [join(directory, 'A.json')]),
      [],
      /it is not a regular file$/,
    ],
  ];
  test('names no owner if the file has no name in uid, and advises putting the file back', (t) => {
    for (const flags of [[], ['--journal'], ['--store'], ['--members'], ['--leaderless']]) {
      for (const stored of [{}, { ...state, instanceNumber: 1, uid: null }]) {
        const directory = temporaryDirectory(t);
        write(directory, stored);
        const failure = failureOf(directory, flags);
        assert.match(failure?.message ?? '', /cannot be used: .*\buid\b/);
        assert.match(adviceOf(failure).join(), /^To keep the data, put the file back/);
      }
    }
  });

  test('speaks of layers too if the state has data that no layer restores', (t) => {
    const directory = temporaryDirectory(t);
    save(directory, { kept: { starts: 1 } });
    const failure = failureOf(directory, []);
    assert.match(failure?.message ?? '', /with the flags and layers that it had before$/);
    assert.match(adviceOf(failure).join(), /^To keep the data, .* flags and layers/);
  });

  test('names no owner if a journal has no uid', (t) => {
    const directory = temporaryDirectory(t);
    const { uid: _, ...withoutUid } = state;
    new JournalFile(directory, 'A').save(withoutUid as typeof state);
    assert.match(start(directory, ['--journal']), /cannot be used: .*\buid\b/);
  });

  const options = new Map([
    ['the file behind a link', NEEDS_SYMLINKS],
    ['the file in place of a pipe', NEEDS_SPECIAL_FILES],
  ]);
  for (const [needs, prepare, flags, expected, correctFlags] of harmlessCases) {
    test(
      `says that the server needs ${needs}, and does not advise discarding state`,
      options.get(needs),
      (t) => {
        const directory = temporaryDirectory(t);
        prepare(directory);
        const why = start(directory, flags);
        assert.match(why, expected);
        assert.doesNotMatch(why, HARMFUL);
        if (correctFlags === undefined) return;
        assert.doesNotMatch(adviceOf(failureOf(directory, flags)).join(), HARMFUL);
        assert.equal(start(directory, correctFlags), '', 'the advised flags start the server');
      },
    );
  }

  test('explains why the server is in neither the cluster file nor the saved state', () => {
    const options = readServerOptions(['A', '--members', '--state-dir', 'there']);
    const why = (savedState: Parameters<typeof explainMissingAddress>[0], uid = 'D') =>
      explainMissingAddress(savedState, { ...options, uid }).message;
    assert.match(
      why(null),
      /^server D is not in the cluster file, and it has no state in .*there: /,
    );
    assert.equal(
      why(state),
      'server D is not in the cluster file: start it with the cluster file that lists A B C',
    );
    const afterRemoval = {
      ...state,
      membership: { ...membership, used: ['A', 'B', 'C', 'C2', 'D'] },
    };
    assert.match(why(afterRemoval, 'C'), /^server C was removed .* new name, like C3, with --join/);
  });

  test('gives recovery advice for the cluster’s mode if the state file is lost', (t) => {
    const cases: readonly [RegExp, string[], string[]?][] = [
      [/a quorum of the others .* start A with --rejoin: see "Replace a disk"/, []],
      [/join under a new name: see "Replace a member's disk"/, ['--members']],
      [/"Export and import keys"/, ['--leaderless']],
      [/"Recover from a lost quorum"/, [], ['A', 'B']],
    ];
    for (const [index, [expected, flags, uids]] of cases.entries()) {
      const directory = temporaryDirectory(t);
      const advice = adviceOf(failureOf(directory, flags, uids, /* isLost */ true)).join('\n');
      assert.match(advice, /^To keep the data, put the file back.*\nTo start over/s);
      assert.match(advice, expected);
      assert.equal(advice.includes('--rejoin'), index === 0);
    }
  });

  test('advises setting a corrupt journal aside and rejoining', (t) => {
    const directory = temporaryDirectory(t);
    writeFileSync(join(directory, 'A.journal'), 'damaged\n'.repeat(3));
    const advice = adviceOf(failureOf(directory, ['--journal'])).join('\n');
    assert.match(advice, /^To keep the data, put.*\n.*set aside any files A\.\*, .* --rejoin/);
  });

  test('does not advise deleting a state file that a newer version wrote', (t) => {
    for (const saved of [
      { ...state, version: 9 },
      { ...state, aNewField: 1 },
    ]) {
      const directory = temporaryDirectory(t);
      save(directory, saved);
      const failure = failureOf(directory, []);
      assert.match(failure?.message ?? '', /newer version/);
      assert.deepEqual(adviceOf(failure), []);
    }
  });

  test('does not advise setting aside the storage ids that a newer version wrote', (t) => {
    const directory = temporaryDirectory(t);
    const options = readServerOptions(['A', '--state-dir', directory]);
    const file = new StorageIdFile(directory, 'A');
    writeFileSync(file.path, '{"version":99}');
    const isExplained = (error: unknown) => {
      const failure = explainUnusableStorageIds(error, file.path, options);
      for (const { message } of [failure, explainStorageIds(error, file.path, options)])
        assert.match(message, /: run that version instead$/);
      return adviceOf(failure).length === 0;
    };
    assert.throws(() => file.load(), isExplained);
  });

  test('names the JSON state file if no journal exists yet', (t) => {
    const directory = temporaryDirectory(t);
    save(directory);
    assert.match(start(directory, ['--store']), /^its state file .*A\.json cannot be used/);
  });
});

test('after its files were taken, a server asks for the latest ones, and never for a reset', (t) => {
  const directory = temporaryDirectory(t);
  const options = readServerOptions(['A', '--state-dir', directory]);
  const advice = adviceAfterStop(new FilesTakenError(join(directory, 'A.json')), options).join();
  assert.match(advice, /^To keep the data, .* move them back.* Never use an older copy/);
  assert.doesNotMatch(advice, /To start over/);
});

test('the advice to start over removes a directory only if it has nothing but states', (t) => {
  const directory = temporaryDirectory(t);
  const options = readServerOptions(['A', '--state-dir', directory]);
  const advise = (name: string) => {
    writeFileSync(join(directory, name), '');
    return /rm -r /.test(adviceToStartOver(options).join());
  };
  assert.deepEqual(['A.ids', 'B.ids', 'thesis.txt'].map(advise), [false, true, false]);
});

suite('A server that a peer refuses warns of a split brain', () => {
  const refusal = (problem: StorageProblem, mayHaveVoted: boolean) =>
    new WrongStorageError(problem, 'B', mayHaveVoted);
  const REMEDIES = [
    ['--journal', '--rejoin'],
    ['--members', 'under a new name'],
    ['--leaderless', 'Export and import'],
  ] as const;
  for (const [flag, remedy] of REMEDIES) {
    test(`before "${remedy}", if it has voted`, (t) => {
      const options = readServerOptions(['A', flag, '--state-dir', temporaryDirectory(t)]);
      for (const problem of ['old copy', 'other state', 'left behind'] as const) {
        const advise = (mayHaveVoted: boolean) =>
          adviceAfterStop(refusal(problem, mayHaveVoted), options).join('\n');
        assert.doesNotMatch(advise(false), /split brain/);
        const [beforeRemedy = '', ...rest] = advise(true).split(remedy);
        assert.notEqual(rest.length, 0);
        assert.match(beforeRemedy, /^If A has voted .* split brain/s);
      }
    });
  }

  test('on a screen of 80 by 24, which also shows the error and the next prompt', (t) => {
    const directory = temporaryDirectory(t);
    writeFileSync(join(directory, 'A.json'), '{}');
    const error = refusal('other state', true);
    const advice = adviceAfterStop(error, readServerOptions(['A', '--state-dir', directory]));
    const rows = [`error: server A stops: ${error.message}`, ...advice].flatMap((paragraph) => {
      return wrapAdvice(paragraph, 80);
    });
    assert.match(rows.join('\n'), /split brain/);
    assert.ok(rows.length <= 23, rows.join('\n'));
  });

  test('as a node, before the option rejoin, if it has voted', (t) => {
    const options = readServerOptions(['A', '--state-dir', temporaryDirectory(t)]);
    const advise = (mayHaveVoted: boolean) =>
      explainFailure(refusal('old copy', mayHaveVoted), options).message;
    assert.doesNotMatch(advise(false), /split brain/);
    assert.match(advise(true), /split brain.*To keep the data.*rejoin: true/);
  });
});

test('a server whose list has grown says how to keep the data, and how to start over', (t) => {
  const directory = temporaryDirectory(t);
  const file = new JsonStateFile(directory, 'A');
  t.after(() => file.close());
  file.save({ ...stateAfterDiskLoss('A', UIDS), votesFrom: 1 });
  const advice = adviceOf(failureOf(directory, [], [...UIDS, 'D', 'E'])).join(' ');
  assert.match(advice, /list exactly the servers .* To start over/);
});

test('a server that listens elsewhere than config.ts says is told of --cluster', () => {
  const adviceWith = (...flags: string[]) =>
    adviceForDefaultCluster(readServerOptions(['B', '--members', ...flags])).join(' ');
  assert.match(adviceWith('--listen', '127.0.0.2:1'), /config\.ts lists B at .* with --cluster/);
  assert.equal(adviceWith(), '');
});

test('a server beside a log server is told to run the same program, not other flags', () => {
  const names = { theirs: 'A B C with a textbook log', ours: 'A B C' };
  const warning = { kind: 'other cluster', source: 'A', ...names } as const;
  const advice = adviceForWarning(warning, readServerOptions(['C'])).join(' ');
  assert.match(advice, /A is a log server.*log-server\/server\.ts C$/);
});

test('a follower whose call times out points to the network, and a master to its load', () => {
  assert.match(explainTimeout('B', UIDS, 'A'), /master: check that the network lets B send to A/);
  assert.match(explainTimeout('A', UIDS, 'A'), /quorum: make fewer calls/);
});
