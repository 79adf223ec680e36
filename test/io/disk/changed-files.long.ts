/**
 * What a restart finds after another program has changed the files of a running server: for each
 * kind of file, each change, and each thing that happens next.
 *
 * The servers run in this process, on real files. They save the states of a simulated cluster.
 */

import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { MAX_REMEMBERED_CLIENTS } from '../../../src/chain.ts';
import type { Environment, Messenger, Storage } from '../../../src/environment.ts';
import { LeaderlessReplica } from '../../../src/epaxos/replicas.ts';
import { isConflictResolved } from '../../../src/io/disk/changed-files.ts';
import { JournalFile } from '../../../src/io/disk/journal-file.ts';
import { journalFormat } from '../../../src/io/disk/journal-format.ts';
import { JsonStateFile, withChecksum } from '../../../src/io/disk/json-state-file.ts';
import { readStateOnDisk } from '../../../src/io/disk/read-state.ts';
import type { Host, ReplicaOptions, RunningServer } from '../../../src/io/host/host.ts';
import { openReplica } from '../../../src/io/host/open-replica.ts';
import type { ServerWarning } from '../../../src/io/host/warnings.ts';
import { parseNodeOptions } from '../../../src/library/node-options.ts';
import { ReplicatedValue } from '../../../src/replicated-value.ts';
import type { ReplicaClass } from '../../../src/simulator/world/machine.ts';
import { SmallLeaderlessReplica } from '../../../src/simulator/world/replicas.ts';
import { readServerState, type ServerState } from '../../../src/state.ts';
import { MembersReplica, StoreReplica } from '../../../src/store/replicas.ts';
import { NEEDS_UNLINK } from '../../support/platform.ts';
import { freePort, temporaryDirectory } from '../../support/processes.ts';
import { projectUrl } from '../../support/project.ts';
import { firstRequestOf, recordSaves } from '../../support/saved-states.ts';

const KINDS = {
  'a JSON state': [JsonStateFile, MembersReplica],
  "a store's journal": [JournalFile, StoreReplica],
  'an EPaxos journal': [JournalFile, LeaderlessReplica],
} as const;

/** What can happen after the change. A kill follows each of them, and then the restart. */
const EVENTS: Readonly<Record<string, (server: Server) => unknown>> = {
  'a save': (server) => server.save('next'),
  'a stop': (server) => server.stop(),
  'a failed turn': (server) => server.turns.fail(new Error('a bug in a layer')),
  'a kill': () => {},
};

/**
 * What the server does, unless it is killed first. With `.older` or `.conflict` it stops, and keeps
 * its state in a file with that ending. With `gives up`, only a save fails.
 */
type Reaction = 'goes on' | 'repairs' | '.older' | '.conflict' | 'gives up';
/** The state that the restart finds after each of the `EVENTS`; null if it refuses to start. */
type Found = readonly (StateName | null)[];
type Row = readonly [onDisk: string, change: (server: Server) => void, Reaction, Found];

const always = (name: StateName | null): Found => Object.keys(EVENTS).map(() => name);

const TABLE: readonly Row[] = [
  ['the same', copyIn('own'), 'goes on', ['next', 'own', 'own', 'own']],
  ['older, copied in', copyIn('older'), 'repairs', ['next', 'own', 'own', 'older']],
  ['older, moved in', moveIn('older'), 'repairs', ['next', 'own', 'own', 'older']],
  ['newer, copied in', copyIn('newer'), '.older', always('newer')],
  ['newer, moved in', moveIn('newer'), '.older', always('newer')],
  ['newer, saved by a twin', twinSaves('newer'), '.older', always('newer')],
  ["ahead by a twin's first answer", twinSaves('answered'), '.older', always('answered')],
  ['newer, from a twin killed in a save', killTwinInSave, '.older', always('newer')],
  ['of a later version', overwriteWith('{"version":3,"a":1}\n'), '.older', always(null)],
  ['in conflict', copyIn('rival'), '.conflict', [null, null, null, 'rival']],
  ['ahead in another history', copyIn('foreign'), '.conflict', [null, null, null, 'foreign']],
  ['of other members', copyIn('ofTwo'), '.conflict', always(null)],
  ['from before a reset', copyIn('beforeReset'), '.conflict', [null, null, null, 'beforeReset']],
  // The restart can read these files again.
  ['unreadable, and the same', hide('own'), '.conflict', always('own')],
  ['unreadable, and newer', hide('newer'), '.conflict', [null, null, null, 'newer']],
  ['unreadable, and older', hide('older'), '.conflict', [null, null, null, 'older']],
  ['unreadable, and in conflict', hide('rival'), '.conflict', [null, null, null, 'rival']],
  ['unreadable, and of a fork', hide('fork'), '.conflict', [null, null, null, 'fork']],
  ['damaged', overwriteWith('{"instanceNumber":99}\n'), 'repairs', ['next', 'own', 'own', null]],
  ['empty', overwriteWith(''), 'repairs', ['next', 'own', 'own', null]],
  ["server B's", copyIn('ofB'), 'repairs', ['next', 'own', 'own', null]],
  ["another id's", resetWithOtherId, 'gives up', always('older')],
  ['removed', ({ path }) => fs.unlinkSync(path), 'gives up', always(null)],
];

// The changes.

function overwriteWith(text: string) {
  return ({ path }: Server) => fs.writeFileSync(path, text);
}

function copyIn(name: StateName) {
  return (server: Server) => fs.copyFileSync(server.fileWith(name), server.path);
}

function moveIn(name: StateName) {
  return (server: Server) => fs.renameSync(server.fileWith(name), server.path);
}

/** A twin is a second A that the lock cannot see. It appends to a journal in place. */
function twinSaves(name: StateName) {
  return (server: Server) => server.fileWith(name, dirname(server.path));
}

function killTwinInSave(server: Server): void {
  const path = twinSaves('newer')(server);
  fs.writeFileSync(`${path}.tmp`, '{"checks');
  if (!path.endsWith('.journal')) return;
  const bytes = fs.readFileSync(path);
  bytes.write('{"checks', bytes.lastIndexOf('\n') + 1);
  fs.writeFileSync(path, bytes);
}

function hide(name: StateName) {
  return (server: Server) => {
    moveIn(name)(server);
    denyAccess(server);
  };
}

function denyAccess(server: Server): void {
  server.system.openSync = (path, ...rest) => {
    if (path === server.path) throw systemError('EACCES');
    return fs.openSync(path, ...rest);
  };
}

function resetWithOtherId(server: Server): void {
  moveIn('older')(server);
  editIds(server, { id: '0000000b' });
}

function editIds({ idPath }: Server, change: object): void {
  const { checksum: _, version, ...record } = JSON.parse(fs.readFileSync(idPath, 'utf8'));
  fs.writeFileSync(idPath, withChecksum({ ...record, ...change }, version));
}

function systemError(code: string): Error {
  return Object.assign(new Error(code), { code });
}

// The server.

/** No row cuts the power, so none needs to wait for the disk. */
const WITHOUT_FSYNC = { ...fs, fsyncSync: () => {}, fdatasyncSync: () => {} };

/** Returns states of A. `next` is ahead of `newer`, which must not let a save replace `newer`. */
function statesOf(Replica: ReplicaClass) {
  const history = (...values: number[]) => {
    const { write } = recordSaves(Replica);
    return values.map((value) => write('B', `set k ${value}`, 1_000, firstRequestOf(value)));
  };
  const writes = history(1, 2, 3, 4);
  const [older, own, newer, next] = writes.map((saves) => saves.at(-1));
  const answered = writes[2]?.[0]; // a promise, or an answer to pre-accept
  const rival = history(1, 5).flat().at(-1);
  const foreign = history(5, 6, 7, 8).flat().at(-1);
  // This history lacks the second write, but has a later one of the same client.
  const { write } = recordSaves(Replica);
  const fork = [firstRequestOf(1), firstRequestOf(5), firstRequestOf(2).replace(/1$/, '2')]
    .flatMap((request) => write('B', 'set k 1', 1_000, request))
    .at(-1);
  const [ofB, ofTwo] = [
    { ...newer, uid: 'B' },
    { ...newer, members: ['A', 'B'] },
  ];
  const states = {
    older,
    own,
    answered,
    newer,
    next,
    rival,
    foreign,
    fork,
    beforeReset: stateBeforeReset(Replica),
    ofB,
    ofTwo,
  };
  return states as Record<keyof typeof states, ServerState>;
}

/** Returns a state of another history that has forgotten its beginning, so it contradicts none. */
function stateBeforeReset(Replica: ReplicaClass): ServerState | undefined {
  const Compacting = Replica === LeaderlessReplica ? SmallLeaderlessReplica : Replica;
  const { saves, write } = recordSaves(Compacting as ReplicaClass, 'before a reset');
  for (let n = 10; n < 20 + MAX_REMEMBERED_CLIENTS; n += 1) {
    write('B', `set k ${n}`, 100, firstRequestOf(n, saves.at(-1)?.instanceNumber));
  }
  return saves.at(-1);
}

type StateName = keyof ReturnType<typeof statesOf>;

interface Kind {
  readonly File: typeof JsonStateFile | typeof JournalFile;
  readonly states: ReturnType<typeof statesOf>;
}

/** Loads a state of any kind, and saves only when the test tells it to. */
class ScriptedReplica extends ReplicatedValue {
  readonly storage: Storage;
  loaded: unknown;

  constructor(uid: string, uids: readonly string[], environment: Environment) {
    super(uid, uids, environment);
    this.storage = environment.storage;
  }

  /** The server runs alone, but its states come from a cluster of three. */
  override get knownServers() {
    return ['A', 'B', 'C'];
  }

  override start(): void {
    this.loaded = this.storage.load();
    if (this.loaded !== null) readServerState(this.loaded, 'A', this.knownServers);
  }
}

class Server implements Host {
  readonly sinks = [];
  readonly options: ReplicaOptions;
  readonly system = { ...WITHOUT_FSYNC };
  readonly repairedPaths: string[] = [];
  readonly idPath: string;
  path = '';
  hasFailed = false;
  error: unknown;
  readonly #t: TestContext;
  readonly #kind: Kind;
  #replica!: ScriptedReplica;
  #server!: RunningServer;
  #onStopped = () => {};

  constructor(t: TestContext, kind: Kind, port: number) {
    const cluster = { A: `127.0.0.1:${port}` };
    const stateDirectory = fs.realpathSync(temporaryDirectory(t));
    this.options = parseNodeOptions({ uid: 'A', cluster, stateDirectory });
    this.idPath = join(stateDirectory, 'A.ids');
    this.#t = t;
    this.#kind = kind;
  }

  get turns() {
    return this.#server.turns;
  }

  static async withOwnState(t: TestContext, kind: Kind): Promise<Server> {
    const server = new Server(t, kind, await freePort());
    await server.#start();
    server.save('own');
    return server;
  }

  /** Starts a server that finds its state on disk, after `prepare`, and has not saved yet. */
  static async idle(t: TestContext, kind: Kind, prepare = (_path: string) => {}): Promise<Server> {
    const server = new Server(t, kind, await freePort());
    prepare(server.fileWith('own', server.options.stateDirectory));
    await server.#start();
    return server;
  }

  async #start(): Promise<string | undefined> {
    this.#replica = (await openReplica(ScriptedReplica, this.options, this)) as ScriptedReplica;
    const states = Object.entries(this.#kind.states);
    return states.find(([, state]) => isDeepStrictEqual(state, this.#replica.loaded))?.[0];
  }

  save(name: StateName): void {
    this.turns.run(() => this.#replica.storage.save(this.#kind.states[name]));
  }

  stop(): Promise<void> {
    return new Promise((resolve) => {
      this.#onStopped = resolve;
      this.#server.close(resolve);
    });
  }

  /** Starts another server from a copy of the files, as a kill would leave them. */
  async restart(): Promise<string | undefined | null> {
    const other = new Server(this.#t, this.#kind, await freePort());
    const [from, to] = [this.options.stateDirectory, other.options.stateDirectory];
    for (const name of fs.readdirSync(from)) fs.copyFileSync(join(from, name), join(to, name));
    return other.#start().catch(() => null);
  }

  /** Saves a state as another program would, and returns the file's path. */
  fileWith(name: StateName, directory = temporaryDirectory(this.#t)): string {
    const file = new this.#kind.File(directory, 'A', WITHOUT_FSYNC);
    file.load();
    file.save(this.#kind.states[name]);
    file.close();
    return file.path;
  }

  /** The contents of each file, by name, with one byte of filler. A save may remove a `.tmp`. */
  get files(): Record<string, string> {
    const { stateDirectory } = this.options;
    const names = fs.readdirSync(stateDirectory).filter((name) => !name.endsWith('.tmp'));
    const read = (name: string) =>
      fs.readFileSync(join(stateDirectory, name), 'utf8').replace(/\t+/g, '\t');
    return Object.fromEntries(names.map((name) => [name, read(name)]));
  }

  openStateFile(directory: string) {
    const file = new this.#kind.File(directory, 'A', this.system);
    this.path = file.path;
    // Without its save counts, a saved state equals the one that another program writes.
    const save = file.save.bind(file);
    file.save = ({ saves: _, ...state }) => save(state);
    return file;
  }

  onReady(server: RunningServer): void {
    this.#server = server;
    this.#t.after(() => server.turns.fail(new Error('the test has ended')));
  }

  connect = async (socket: Messenger) => socket;
  onStarted = () => {};
  onVouched = () => {};
  explainStorageIdError = (error: unknown) => error;
  explainStateError = (error: unknown) => error;

  onWarning(warning: ServerWarning): void {
    if (warning.kind === 'repaired') this.repairedPaths.push(warning.path);
  }

  onFailure(error: unknown): void {
    this.error = error;
    this.hasFailed = true;
    this.#onStopped();
  }
}

// The tests.

async function checkRow(server: Server, [, change, reaction, found]: Row, event: string) {
  const name = basename(server.path);
  const own = server.files[name];
  change(server);
  const changed = server.files;
  await EVENTS[event]?.(server);
  assert.equal(await server.restart(), found[Object.keys(EVENTS).indexOf(event)]);
  if (event === 'a kill') return;

  const isRefused = reaction === '.older' || reaction === '.conflict';
  const failsToSave = reaction === 'gives up' && event === 'a save';
  assert.equal(server.hasFailed, isRefused || failsToSave || event === 'a failed turn');
  assert.deepEqual(server.repairedPaths, reaction === 'repairs' ? [server.path] : []);
  if (isRefused) assert.deepEqual(server.files, { ...changed, [name + reaction]: own });
  if (reaction === 'gives up') assert.deepEqual(server.files, changed);
}

for (const [title, [File, Replica]] of Object.entries(KINDS)) {
  suite(`A server with ${title}`, NEEDS_UNLINK, () => {
    const kind = { File, states: statesOf(Replica as ReplicaClass) };

    for (const row of TABLE) {
      for (const event of Object.keys(EVENTS)) {
        test(`that is ${row[0]}, then ${event}`, async (t) => {
          await checkRow(await Server.withOwnState(t, kind), row, event);
        });
      }
    }

    test('whose permissions have changed names the steps that restart it', async (t) => {
      const server = await Server.withOwnState(t, kind);
      const { path } = server;
      denyAccess(server);
      server.save('answered');
      assert.equal(await server.restart(), File === JournalFile ? null : 'own');
      const message = String(server.error);
      assert.ok(message.includes(`rename ${path}.conflict to ${path}`), message);
      fs.renameSync(`${path}.conflict`, path);
      assert.equal(await server.restart(), 'own');
    });

    test('that has not saved lets a twin restart, however far that has moved on', async (t) => {
      const server = await Server.idle(t, kind);
      copyIn('beforeReset')(server); // such a twin's file looks the same
      await server.stop();
      assert.equal(await server.restart(), 'beforeReset');
    });

    test('renames a .conflict file that holds nothing new, and overwrites no file', async (t) => {
      const { files, path } = await Server.idle(t, kind, (path) => {
        fs.copyFileSync(path, `${path}.conflict`);
        fs.writeFileSync(`${path}.old`, 'precious');
      });
      const name = basename(path);
      const found = ['conflict', 'old', 'old-2'].map((ending) => files[`${name}.${ending}`]);
      assert.deepEqual(found, [undefined, 'precious', files[name]]);
    });

    for (const [found, ending] of [
      ['beforeReset', 'conflict'],
      ['rival', 'conflict-2'],
    ] as const) {
      test(`keeps a twin's .conflict file as .${ending} if it finds ${found}`, async (t) => {
        const server = await Server.withOwnState(t, kind);
        fs.writeFileSync(`${server.path}.conflict`, 'precious');
        copyIn(found)(server);
        await server.stop();
        assert.equal(server.files[`${basename(server.path)}.${ending}`], 'precious');
      });
    }

    test('does not start if a harmless conflict has displaced an earlier one', async (t) => {
      const server = await Server.withOwnState(t, kind);
      fs.writeFileSync(`${server.path}.conflict`, 'precious');
      hide('own')(server);
      await server.stop();
      assert.equal(await server.restart(), null);
    });

    test('starts beside A.ids.conflict only if that holds nothing new', async (t) => {
      const server = await Server.withOwnState(t, kind);
      editIds(server, { peers: { B: '0000000b' } });
      fs.copyFileSync(server.idPath, `${server.idPath}.conflict`);
      assert.equal(await server.restart(), 'own');
      editIds(server, { peers: {} });
      assert.equal(await server.restart(), null);
    });

    test("neither retries a save that failed halfway, nor takes it for another's", async (t) => {
      const server = await Server.withOwnState(t, kind);
      const before = server.files;
      server.system.fsyncSync = server.system.fdatasyncSync = () => {
        if (isDeepStrictEqual(server.files, before)) return;
        Object.assign(server.system, fs); // a retry would succeed
        throw systemError('EIO');
      };
      server.save('next');
      assert.deepEqual([server.hasFailed, server.repairedPaths], [true, []]);
      assert.deepEqual(Object.keys(server.files), Object.keys(before));
      assert.equal(await server.restart(), 'next');
    });

    test("leaves a twin's temporary file and newer storage ids alone at a stop", async (t) => {
      const server = await Server.withOwnState(t, kind);
      killTwinInSave(server);
      editIds(server, { peers: { B: '0000000b' } });
      const ids = server.files['A.ids'];
      await server.stop();
      assert.equal(server.files['A.ids'], ids);
      assert.ok(fs.existsSync(`${server.path}.tmp`));
    });

    test('repairs the storage ids with the state, and warns at every repair', async (t) => {
      const server = await Server.withOwnState(t, kind);
      const ids = server.files['A.ids'];
      fs.truncateSync(server.idPath);
      for (const name of ['newer', 'next'] as const) {
        copyIn('older')(server);
        server.save(name);
      }
      assert.equal(server.files['A.ids'], ids);
      assert.deepEqual(server.repairedPaths, [server.path, server.idPath, server.path]);
    });
  });
}

test('A server repairs an older JSON state that names no members', NEEDS_UNLINK, async (t) => {
  const states = statesOf(MembersReplica);
  const server = await Server.withOwnState(t, { File: JsonStateFile, states });
  fs.writeFileSync(server.path, JSON.stringify({ ...states.older, members: undefined }));
  await server.stop();
  assert.equal(await server.restart(), 'own');
});

for (const folder of ['journal', 'store', 'node', 'leaderless']) {
  test(`a journal of many saves does not conflict with its own state: ${folder}`, (t) => {
    const directory = temporaryDirectory(t);
    const path = join(directory, 'A.journal');
    fs.copyFileSync(projectUrl(`test/stored-data/1.22/${folder}/A.journal`), path);
    const format = journalFormat('A', fs);
    const state = readStateOnDisk(directory, 'A') as ServerState;
    fs.writeFileSync(`${path}.conflict`, format.encode(state));
    assert.equal(isConflictResolved({ path, format }), true);
  });
}
