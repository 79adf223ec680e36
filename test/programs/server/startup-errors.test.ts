/** A server that cannot start names harmless causes before it suggests giving up its state. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import type { Uid } from '../../../src/composable-paxos.ts';
import { leaderlessReplicaFor } from '../../../src/epaxos/replicas.ts';
import { wrapAdvice } from '../../../src/io/cli/advice.ts';
import { adviceOf } from '../../../src/io/cli/failure.ts';
import { shellQuote } from '../../../src/io/cli/invocation.ts';
import { JournalFile } from '../../../src/io/disk/journal-file.ts';
import { JsonStateFile } from '../../../src/io/disk/json-state-file.ts';
import { FilesTakenError } from '../../../src/io/disk/own-files.ts';
import {
  type StorageProblem,
  WrongStorageError,
} from '../../../src/layers/lost-disk/storage-ids.ts';
import { explainFailure } from '../../../src/library/node-errors.ts';
import { explainMissingAddress } from '../../../src/programs/server/full-advice.ts';
import { adviceToStartOver } from '../../../src/programs/server/recovery-advice.ts';
import {
  adviceAfterStop,
  explainUnusableState,
} from '../../../src/programs/server/startup-errors.ts';
import { PlainReplica } from '../../../src/simulator/world/replicas.ts';
import { stateAfterDiskLoss } from '../../../src/state.ts';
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

function failureOf(directory: string, flags: readonly string[], uids: readonly Uid[] = UIDS) {
  const clusterFile = join(directory, 'cluster.json');
  const addresses = uids.map((uid, index) => [uid, `127.0.0.1:${index + 1}`]);
  writeFileSync(clusterFile, JSON.stringify(Object.fromEntries(addresses)));
  const fileFlags = ['--cluster', clusterFile, '--state-dir', directory];
  const options = readServerOptions(['A', ...fileFlags, ...flags]);
  const file = new (options.hasJournal ? JournalFile : JsonStateFile)(directory, 'A');
  const Replica = leaderlessReplicaFor(options) ?? selectReplicaClass(options) ?? PlainReplica;
  const replica = new Replica('A', uids, { ...offlineEnvironment(null), storage: file });
  try {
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
      /belongs to server "B": rename the file/,
    ],
    [
      'its own state file (old format)',
      (directory) => write(directory, { ...state, uid: 'B' }),
      [],
      /"B": rename the file/,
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
      /it is a symbolic link; move the real state file to that path/,
    ],
    [
      'the file in place of a pipe',
      (directory) => execFileSync('mkfifo', [join(directory, 'A.json')]),
      [],
      /it is not a regular file; move the real state file to that path/,
    ],
  ];
  test('names no owner if the file has no name in uid, and advises undoing the edit', (t) => {
    for (const flags of [[], ['--journal'], ['--store'], ['--members'], ['--leaderless']]) {
      for (const stored of [{}, { ...state, instanceNumber: 1, uid: null }]) {
        const directory = temporaryDirectory(t);
        write(directory, stored);
        const failure = failureOf(directory, flags);
        assert.match(failure?.message ?? '', /cannot be used: .*\buid\b/);
        assert.match(adviceOf(failure).join(), /^To keep the data, undo any edit/);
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
        const advice = adviceOf(failureOf(directory, flags)).join('\n');
        assert.match(advice, /^To keep the data/);
        assert.doesNotMatch(advice, /^ /m, 'no command begins a new cluster');
        assert.equal(start(directory, correctFlags), '', 'the advised flags start the server');
      },
    );
  }

  test('advises renaming the state file of another server if that server has none', (t) => {
    const directory = temporaryDirectory(t);
    save(directory, { uid: 'B' });
    assert.match(
      start(directory, []),
      /rename the file so that it is named after B, then start that server, or/,
    );
    new JsonStateFile(directory, 'B').save({ ...state, uid: 'B' });
    assert.match(start(directory, []), /"B": start that server, or choose another --state-dir$/);
  });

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
    assert.match(
      why(afterRemoval, 'C'),
      /^server C was removed .* new name: server\.ts C3 with --join/,
    );
  });

  /** Returns the advice for server A after the states of the servers in `lost` were removed. */
  function adviceWithout(t: TestContext, flags: string[], uids = UIDS, lost = ['A']): string {
    const directory = temporaryDirectory(t);
    for (const uid of lost) writeFileSync(join(directory, `${uid}.mark`), '');
    return adviceOf(failureOf(directory, flags, uids)).join('\n');
  }

  test('gives recovery advice for the cluster’s mode if the state file is lost', (t) => {
    const REPEATED_FLAGS = ['--members', '--prefer', 'A', '--master', '--drop=0.1'];
    const cases: readonly [RegExp, string[], string[]?, string[]?][] = [
      [/needs a quorum.*lost quorum.*let A rejoin them:\n {4}.* --rejoin$/m, []],
      [
        /--remove A.*\n.* A2 .*--join B=127.0.0.1:2 --listen 127.0.0.1:1\n.*--add A2/,
        ['--members'],
      ],
      [/--listen 127.0.0.1:1\n/, ['--members', '--listen', '0.0.0.0:1', '--trust-network']],
      [/ A2 .*--members --prefer A --master --drop=0.1 --join B=/, REPEATED_FLAGS],
      [/"Export and import keys"/, ['--leaderless']],
      [/"Recover from a lost quorum"/, [], ['A', 'B']],
      [/"Recover from a lost quorum"/, [], UIDS, ['A', 'B']],
    ];
    for (const [index, [expected, flags, uids, lost]] of cases.entries()) {
      const advice = adviceWithout(t, flags, uids, lost);
      assert.match(advice, /^To keep the data, move the file back.*\nTo start over/s);
      assert.match(advice, expected);
      assert.equal(advice.includes('--rejoin'), index === 0);
    }
  });

  test('advises renaming a corrupt journal and rejoining, also if peers use JSON', (t) => {
    const directory = temporaryDirectory(t);
    for (const uid of ['B', 'C']) new JsonStateFile(directory, uid).save({ ...state, uid });
    writeFileSync(join(directory, 'A.journal'), 'damaged\n'.repeat(3));
    const advice = adviceOf(failureOf(directory, ['--journal'])).join('\n');
    assert.match(
      advice,
      /rejoin them:\n {4}mv .*A\.journal\S* .*A\.journal\.old\S*\n.* --rejoin\n/,
    );
  });

  test('sets aside only the files of servers, and deletes none', (t) => {
    const directory = temporaryDirectory(t);
    const options = readServerOptions(['A', '--state-dir', directory]);
    const names = ['A.mark', 'B.json', 'B.json.conflict', 'C.small.json', 'D.one-file.json'];
    for (const name of names) writeFileSync(join(directory, name), '');
    const commands = (isBehindLink = false) =>
      adviceToStartOver({ ...options, isBehindLink })
        .slice(1, -1)
        .join('\n');
    const movedNames = (text: string) => text.match(/\w+\.[\w.-]*(?:mark|json|conflict)/g);
    assert.equal(commands(), `    mv ${shellQuote(directory)} ${shellQuote(`${directory}.old`)}`);
    assert.deepEqual(movedNames(commands(true)), names);

    mkdirSync(join(directory, 'photos'));
    writeFileSync(join(directory, 'Budget.json'), '');
    assert.match(commands(), /^ {4}mkdir .*(?:\n {4}mv .*)+$/);
    assert.deepEqual(movedNames(commands()), names);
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

  test('names the JSON state file if no journal exists yet', (t) => {
    const directory = temporaryDirectory(t);
    save(directory);
    assert.match(start(directory, ['--store']), /^its state file .*A\.json cannot be used/);
  });
});

for (const name of ['A.json', 'A.journal']) {
  test(`after a stop, the advice does not take an unreadable ${name} for a removed one`, (t) => {
    const directory = temporaryDirectory(t);
    const path = join(directory, name);
    const options = readServerOptions(['A', '--state-dir', directory]);
    const advise = () => adviceAfterStop(new FilesTakenError(path), options).join('\n');
    assert.match(advise(), /move the files back/);
    writeFileSync(path, 'unreadable');
    assert.match(advise(), /no older copy.*start the server again/s);
    assert.doesNotMatch(advise(), /To start over/);
    const inPlaceOfDirectory = { ...options, stateDirectory: path };
    assert.match(adviceAfterStop(new FilesTakenError(path), inPlaceOfDirectory).join(), /back, or/);
  });
}

suite('A server that a peer refuses warns of a split brain', () => {
  const refusal = (problem: StorageProblem, mayHaveVoted: boolean) =>
    Object.assign(new WrongStorageError(problem, 'B', '0123abcd'), { mayHaveVoted });
  const REMEDIES = [
    ['--journal', '--rejoin'],
    ['--members', '--remove A'],
    ['--leaderless', 'Export and import'],
  ] as const;
  for (const [flag, remedy] of REMEDIES) {
    test(`before "${remedy}", if it has voted`, (t) => {
      const options = readServerOptions(['A', flag, '--state-dir', temporaryDirectory(t)]);
      for (const problem of ['old copy', 'other state', 'missing id'] as const) {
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
