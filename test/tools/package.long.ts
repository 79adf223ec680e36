/**
 * Tests the package as installed from the `npm pack` tarball, outside the checkout: other projects
 * can import it with various compiler settings, and its command runs the programs.
 */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, posix } from 'node:path';
import { createInterface } from 'node:readline';
import { after, before, suite, test } from 'node:test';
import { promisify } from 'node:util';
import { removeTree } from '../../src/io/cli/remove-tree.ts';
import { freePorts, LOOPBACK } from '../../src/io/processes/free-port.ts';
import * as replicas from '../../src/library/exports/replicas.ts';
import { ReplicatedValue } from '../../src/replicated-value.ts';
import { copyTree } from '../support/copy.ts';
import { registryEnvironment } from '../support/environment.ts';
import { PROJECT } from '../support/project.ts';
import { editSource, readCodeWithoutComments, readSourceFile } from '../support/sources.ts';
import { TEST_TIMEOUT_MS, withDeadline } from '../support/timeouts.ts';

const TSC = join(PROJECT, 'node_modules', '.bin', 'tsc');
const TSX = join(PROJECT, 'node_modules', '.bin', 'tsx');
const PACKAGE_NAME = 'multi-paxos-example';
const COMMAND = './node_modules/.bin/multi-paxos';
/** TypeScript compiler options that consuming projects might use. */
const SETTINGS = {
  'default compiler options': {},
  'strict compiler options': { strict: true, module: 'nodenext' },
  'a bundler': { strict: true, module: 'esnext', moduleResolution: 'bundler', skipLibCheck: true },
};

let appDirectory = '';

/** Runs a command in the directory of the other project, and returns its output. */
async function run(command: string, ...args: readonly string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(command, args, { cwd: appDirectory });
  return stdout;
}

/** Runs a command that must fail, and returns its output. */
async function runAndExpectFailure(command: string, ...args: readonly string[]): Promise<string> {
  return run(command, ...args).then(
    () => assert.fail(`${command} succeeded, but was expected to fail`),
    ({ stdout, stderr }) => `${stdout}${stderr}`,
  );
}

/** Creates a folder with `main.ts` and the settings of `tsc --init`. Returns its path. */
async function initProject(name: string, program: string): Promise<string> {
  const project = join(appDirectory, name);
  mkdirSync(project);
  writeFileSync(join(project, 'main.ts'), program);
  await promisify(execFile)(TSC, ['--init'], { cwd: project });
  return project;
}

/** Lists the modules of all Node processes that had `directory` as their `NODE_V8_COVERAGE`. */
function listLoadedModules(directory: string): string[] {
  return readdirSync(directory).flatMap((name) => {
    const { result } = JSON.parse(readFileSync(join(directory, name), 'utf8'));
    return result.map(({ url }: { url: string }) => url);
  });
}

/** Maps each entry point to the names that its source lists. A type has `type` before its name. */
function listExports(): Map<string, string[]> {
  const paths = Object.keys(JSON.parse(readSourceFile('package.json')).exports);
  const entries = paths
    .filter((path) => path !== './package.json')
    .map((path) => {
      const code = readCodeWithoutComments(
        `src/library/exports/${path === '.' ? 'index' : path}.ts`,
      );
      assert.doesNotMatch(code, /^export (?:type )?\*/m, `${path} must list its exports by name`);
      const listed = [...code.matchAll(/^export (type )?\{([^}]+)\}/gm)].flatMap(
        ([, type = '', names = '']) => names.match(/\w[\w ]*\w/g)?.map((name) => type + name) ?? [],
      );
      const declared = [...code.matchAll(/^export (const|function|interface) (\w+)/gm)].map(
        ([, kind, name = '']) => (kind === 'interface' ? `type ${name}` : name),
      );
      return [posix.join(PACKAGE_NAME, path), [...listed, ...declared]] as [string, string[]];
    });
  return new Map(entries);
}

/** A program that exports a replica class, with all exported layers and one of its own. */
const EXPORTED_REPLICA_PROGRAM = `
import type { Link } from '${PACKAGE_NAME}/chain';
import { ClientAnswers } from '${PACKAGE_NAME}/client-answers';
import { MasterLeases } from '${PACKAGE_NAME}/master-strategy';
import { Rejoin } from '${PACKAGE_NAME}/rejoin-strategy';
import { HeartbeatReplica, MasterReplica, PlainReplica } from '${PACKAGE_NAME}/replicas';
import { type Constructor, ReplicatedValue } from '${PACKAGE_NAME}/replicated-value';
import { BackoffResolution } from '${PACKAGE_NAME}/resolution-strategy';
import { CatchUp } from '${PACKAGE_NAME}/sync-strategy';
import { UpdateQueue } from '${PACKAGE_NAME}/update-queue';

export function Logging<TBase extends Constructor<ReplicatedValue>>(Base: TBase): TBase {
  return class Logging extends Base {
    protected override advanced(link: Link | null): void {
      super.advanced(link);
    }
  };
}
export const Active = BackoffResolution(CatchUp(ReplicatedValue));
export class Replica extends Logging(ClientAnswers(Rejoin(MasterLeases(UpdateQueue(Active))))) {
  protected override get activeLeaseHolder(): string | null {
    return super.activeLeaseHolder;
  }
}
export class Plain extends Logging(PlainReplica) {}
export class Master extends Logging(MasterReplica) {}
export class Heartbeat extends Logging(HeartbeatReplica) {}
// @ts-expect-error: the queue is missing
MasterLeases(Active);
`;

/** Generates a program that wraps each ready-made stack in every layer whose needs it meets. */
function generateLayeredStacks(): string {
  const needs = [
    ['ReplicatedValue', 'drive'],
    ['Resolution', 'isBusy'],
    ['Queue', 'enqueue'],
    ['UpdateQueue', 'enqueue'],
    ['Leases', 'activeLeaseHolder'],
    ['Answers', 'reply'],
  ] as const;
  const layers = needs.map(
    ([type, hook]) => `
function Needs${type}<TBase extends Constructor<${type}>>(Base: TBase): TBase {
  return class extends Base {
    protected override drive(): void {
      if (this.${hook} !== null) super.drive();
    }
  };
}`,
  );
  const stacks = Object.entries(replicas).flatMap(([name, Stack]) => {
    if (typeof Stack !== 'function' || !(Stack.prototype instanceof ReplicatedValue)) return [];
    const layered = needs
      .filter(([, hook]) => hook in Stack.prototype)
      .map(([type]) => `Needs${type}(replicas.${name});`);
    return [
      ...layered,
      `new (Tally(Flexible(replicas.${name})))('A', ['A'], environment).updatesOf('A');`,
    ];
  });
  assert.notDeepEqual(stacks, []);
  return `
import type { Answers, Leases, Queue, Resolution } from '${PACKAGE_NAME}/contracts';
import * as replicas from '${PACKAGE_NAME}/replicas';
import type { Environment } from '${PACKAGE_NAME}/environment';
import { type Constructor, ReplicatedValue } from '${PACKAGE_NAME}/replicated-value';
import type { UpdateQueue } from '${PACKAGE_NAME}/update-queue';
import { Flexible } from './flexible.js';
import { NoShouting } from './no-shouting.js';
import { Tally } from './tally.js';

declare const environment: Environment;
${[...layers, ...stacks].join('\n')}
class Subclass extends replicas.MasterReplica {}
class Layered extends Tally(NoShouting(Subclass)) {
  protected override drive(): void {}
}
// @ts-expect-error: the queue is missing
NoShouting(ReplicatedValue);
// @ts-expect-error: the leases are missing
NeedsLeases(Tally(replicas.PlainReplica));
`;
}

/** A program that uses both entry points for state machines. */
const SIMULATION_PROGRAM = `
import { type Machine, NodeError } from '${PACKAGE_NAME}';
import { simulateMachine } from '${PACKAGE_NAME}/testing';

export const counter: Machine<number, number, number> = {
  initial: 0,
  apply: (n, by) => ({ state: n + by, result: n + by }),
};
console.log(simulateMachine(counter, { command: (below) => below(5), runs: 1 }).runs);
try {
  // @ts-expect-error: a command is a number
  simulateMachine(counter, { command: () => 'one', runs: 0 });
} catch (error) {
  console.log(error instanceof NodeError && error.code);
}
`;

suite('The installed npm package', () => {
  before(async () => {
    appDirectory = mkdtempSync(join(tmpdir(), 'paxos-app-'));
    writeFileSync(join(appDirectory, 'package.json'), '{"type": "module"}');
    const pack = ['pack', '--silent', '--pack-destination', appDirectory];
    const { stdout } = await promisify(execFile)('npm', pack, { cwd: PROJECT });
    const file = stdout.trim().split('\n').at(-1) ?? '';
    // As with other package managers, a package can import only its declared dependencies.
    const flags = ['--install-strategy=linked', '--prefer-offline', '--no-audit', '--no-fund'];
    const options = { cwd: appDirectory, env: registryEnvironment() };
    await promisify(execFile)('npm', ['install', ...flags, `./${file}`], options);
  });
  after(() => removeTree(appDirectory));

  for (const [description, compilerOptions] of Object.entries(SETTINGS)) {
    test(`provides type declarations that work in a project with ${description}`, async () => {
      copyFileSync(join(PROJECT, 'test/support/three-replicas.ts'), join(appDirectory, 'three.ts'));
      const config = { compilerOptions: { ...compilerOptions, noEmit: true }, files: ['three.ts'] };
      writeFileSync(join(appDirectory, 'tsconfig.json'), JSON.stringify(config));
      assert.equal(await run(TSC), '');
      const mistyped = editSource('test/support/three-replicas.ts', ["value: 'hello'", 'value: 5']);
      writeFileSync(join(appDirectory, 'three.ts'), mistyped);
      assert.match(
        await runAndExpectFailure(TSC),
        /^three\.ts.*error TS2322: Type 'number' is not assign/,
      );
    });
  }

  test('has every image that its README shows', () => {
    const paths = readSourceFile('README.adoc').match(/(?<=image::)[^[]+/g) ?? assert.fail();
    for (const path of paths)
      assert.ok(existsSync(join(appDirectory, 'node_modules', PACKAGE_NAME, path)), path);
  });

  test('lets a project made by tsc --init export a replica class', async () => {
    const project = await initProject('replica', EXPORTED_REPLICA_PROGRAM);
    assert.equal(await run(TSC, '--project', project), '');
  });

  test("compiles a user's layer around every ready-made stack that meets its needs", async () => {
    const project = await initProject('layers', generateLayeredStacks());
    for (const file of ['flexible.ts', 'no-shouting.ts', 'tally.ts']) {
      const example = readSourceFile(`test/examples/${file}`);
      const layer = example.replaceAll(/'[./]+\/src\/(.*)\.ts'/g, `'${PACKAGE_NAME}/$1'`);
      writeFileSync(join(project, file), layer);
    }
    // The book's layers return anonymous classes, which a declaration file cannot describe.
    const flags = ['--noEmit', '--declaration', 'false', '--declarationMap', 'false'];
    assert.equal(await run(TSC, '--project', project, ...flags), '');
  });

  test('declares startNode and simulateMachine without sources or types of Node', async () => {
    const project = await initProject('machine', SIMULATION_PROGRAM);
    const flags = ['--listFiles', '--skipLibCheck', 'false'];
    const files = (await run(TSC, '--project', project, ...flags)).trim().split('\n');
    assert.deepEqual(
      files.filter((file) => !file.endsWith('.d.ts')).map((file) => basename(file)),
      ['main.ts'],
    );
    assert.equal(await run(process.execPath, 'machine/main.js'), '1\nINVALID_OPTIONS\n');
    const program = `import('${PACKAGE_NAME}').then(({ startNode }) =>
      console.log(startNode === require('${PACKAGE_NAME}').startNode))`;
    assert.equal(await run(process.execPath, '--eval', program), 'true\n');
  });

  test('compiles the programs that depend on type inference', async () => {
    const project = join(appDirectory, 'typed');
    copyTree(join(PROJECT, 'test/library/typed-programs'), project);
    const compilerOptions = { ...SETTINGS['strict compiler options'], noEmit: true };
    writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
    assert.equal(await run(TSC, '--project', project, '--declaration'), '');
    // Without this option, TypeScript infers the parameters of an inline `apply` in fewer cases.
    assert.equal(await run(TSC, '--project', project, '--noImplicitAny', 'false'), '');
  });

  test("runs the tutorial's example, in which a booking survives kill -9", async (t) => {
    const ports = await freePorts(3);
    const edits = ports.map((port) => [/'127\.0\.0\.1:\d+'/, `"${LOOPBACK}:${port}"`] as const);
    const program = editSource('test/examples/last-seat.ts', ...edits);
    const project = await initProject('seat', program);
    const nodeTypes = ['--types', 'node', '--typeRoots', join(PROJECT, 'node_modules', '@types')];
    assert.equal(await run(TSC, '--project', project, ...nodeTypes), '');
    const book = async (uid: string, customer: string) => {
      const node = spawn(process.execPath, ['main.js', uid, customer], {
        cwd: project,
        stdio: ['ignore', 'pipe', 'inherit'],
      });
      t.after(() => node.kill('SIGKILL'));
      for await (const line of createInterface(node.stdout)) {
        if (line.endsWith('has the seat')) return { node, customer, line };
      }
      return assert.fail(`node ${uid} has exited without an answer`);
    };
    const bookings = await withDeadline(
      'three bookings',
      Promise.all([book('A', 'plum'), book('B', 'pear'), book('C', 'fig')]),
    );
    const winner = bookings.find(({ line }) => !line.startsWith('sorry')) ?? assert.fail();
    assert.equal(winner.line, `${winner.customer} has the seat`);
    for (const { customer, line } of bookings.filter((booking) => booking !== winner)) {
      assert.equal(line, `sorry, ${customer}: ${winner.line}`);
    }
    for (const { node } of new Set([winner, bookings[2]])) {
      node.kill('SIGKILL');
      await once(node, 'exit');
    }
    const kiwi = await withDeadline('the fourth booking', book('C', 'kiwi'));
    assert.equal(kiwi.line, `sorry, kiwi: ${winner.line}`);
  });

  test('runs the example that changes the members under load, and loses no command', async () => {
    const ports = await freePorts(6);
    const edits = ports.map((port) => [/'127\.0\.0\.1:\d+'/, `"${LOOPBACK}:${port}"`] as const);
    const project = await initProject('operate', editSource('test/examples/operate.ts', ...edits));
    const nodeTypes = ['--types', 'node', '--typeRoots', join(PROJECT, 'node_modules', '@types')];
    assert.equal(await run(TSC, '--project', project, ...nodeTypes), '');
    const options = { cwd: project, timeout: TEST_TIMEOUT_MS };
    const { stdout } = await promisify(execFile)(process.execPath, ['main.js'], options);
    assert.match(stdout, /^B,C,D,E,F have counted ([1-9]\d+) of \1\n$/);
  });

  test('can be imported by another program to run three replicas', async () => {
    copyFileSync(join(PROJECT, 'test/support/three-replicas.ts'), join(appDirectory, 'three.ts'));
    assert.deepEqual((await run(TSX, 'three.ts')).trim().split('\n'), [
      'write: chosen',
      'read without A: hello',
    ]);
  });

  test('exports the names that its entry points list, and no other values', async () => {
    const exports = [...listExports()];
    const numbered = (name: string, index: number) => name.replace(/\w+$/, `$& as $&${index}`);
    const program = exports.flatMap(([module, names], index) => [
      `import * as m${index} from '${module}';`,
      `export { ${names.map((name) => numbered(name, index))} } from '${module}';`,
      `console.log(Object.keys(m${index}).join());`,
    ]);
    const project = await initProject('exports', program.join('\n'));
    assert.equal(await run(TSC, '--project', project), '');
    const values = exports.map(([, names]) => names.filter((name) => !name.startsWith('type ')));
    const output = values.map((names) => `${names.sort()}\n`).join('');
    assert.equal(await run(process.execPath, 'exports/main.js'), output);
  });

  test('refuses an import by the path of a file', async () => {
    const program = `require.resolve('${PACKAGE_NAME}/src/chain.ts')`;
    const output = await runAndExpectFailure(process.execPath, '--eval', program);
    assert.match(output, /ERR_PACKAGE_PATH_NOT_EXPORTED/);
  });

  test('provides a multi-paxos command, which keeps state in the current directory', async (t) => {
    const [port] = await freePorts(1);
    writeFileSync(join(appDirectory, 'one.json'), JSON.stringify({ A: `${LOOPBACK}:${port}` }));
    const server = spawn(COMMAND, ['server', 'A', '--cluster', 'one.json'], { cwd: appDirectory });
    t.after(() => server.kill('SIGKILL'));
    const [output] = await withDeadline('the server to start', once(server.stdout, 'data'));
    assert.match(`${output}`, /^server A listens on .* and keeps .*paxos-app-.*state\/A\.json\n/);
    const client = ['multi-paxos', 'client', 'A', '--cluster', 'one.json'];
    assert.match(await run('npx', ...client, 'hello'), /^chosen in instance 1, /);
    server.kill('SIGINT');
    assert.deepEqual(await withDeadline('the server to exit', once(server, 'close')), [0, null]);
    assert.ok(existsSync(join(appDirectory, 'state', 'A.json')));

    for (const program of ['server', 'client', 'simulate', 'check']) {
      const help = await run('npx', 'multi-paxos', program, '--help');
      assert.ok(help.startsWith(`Usage: npx multi-paxos ${program} [`), help);
      assert.doesNotMatch(help, /npm run|import tsx/);
    }
    const story = await run('npx', 'multi-paxos', 'story', 'test/stories/02-duel.txt');
    assert.match(story, /\n\nstart A B C\n/);
    assert.match(await run('npx', 'multi-paxos', 'play', '--output', 'page.html'), /page\.html: /);
    assert.match(await run('npx', 'multi-paxos', 'demo'), /\nAll three servers agree: .*\n$/);
    assert.match(await run('npx', 'multi-paxos'), /^Usage: multi-paxos PROGRAM .*: +server, cl/s);
    assert.match(
      await runAndExpectFailure('npx', 'multi-paxos', 'x'),
      /^error: there is no program "x"/,
    );
  });

  test('runs a server, and the servers that a program starts, without TypeScript', async (t) => {
    const [port, httpPort] = await freePorts(2);
    writeFileSync(join(appDirectory, 'store.json'), JSON.stringify({ A: `${LOOPBACK}:${port}` }));
    const coverage = join(appDirectory, 'coverage');
    const options = { cwd: appDirectory, env: { ...process.env, NODE_V8_COVERAGE: coverage } };
    const flags = `--cluster store.json --state-dir stores --store --http ${httpPort}`.split(' ');
    const server = spawn(COMMAND, ['server', 'A', ...flags], options);
    t.after(() => server.kill('SIGKILL'));
    await withDeadline('the server to start', once(server.stdout, 'data'));
    const client = ['client', 'A', 'set a b', '--cluster', 'store.json'];
    await promisify(execFile)(COMMAND, client, options);
    const response = await fetch(`http://${LOOPBACK}:${httpPort}/openapi.json`);
    assert.match(await response.text(), /"openapi"/);
    server.kill('SIGINT');
    await withDeadline('the server to exit', once(server, 'close'));
    const cluster = promisify(execFile)(COMMAND, ['cluster', '--servers', '1'], options);
    cluster.child.stdin?.end('set A hello\n');
    assert.match((await cluster).stdout, /★ "hello"/);

    const modules = listLoadedModules(coverage);
    assert.deepEqual(
      modules.filter((url) => /\.ts$|\/(?:tsx|esbuild)\//.test(url)),
      [],
    );
    assert.equal(modules.filter((url) => url.endsWith('/dist/server.js')).length, 2);
  });

  test('reads a cluster file that has a comment, and is saved in UTF-16', async () => {
    const text = '\ufeff{\r\n"A": "127.0.0.1:1", // first\r\n"A": "127.0.0.1:2"}';
    writeFileSync(join(appDirectory, 'twice.json'), text, 'utf16le');
    assert.match(
      await runAndExpectFailure(COMMAND, 'client', 'A', 'x', '--cluster', 'twice.json'),
      /^error: .* line 3 has the duplicate key "A"\n$/,
    );
  });

  test("checks a user's TypeScript with multi-paxos invent", async () => {
    assert.match(await runAndExpectFailure(COMMAND, 'invent', '--once'), /Which of your four/);
  });

  test('obeys an edited config.ts', async (t) => {
    const file = join(appDirectory, 'node_modules', PACKAGE_NAME, 'config.ts');
    const original = readFileSync(file, 'utf8');
    t.after(() => writeFileSync(file, original));
    writeFileSync(file, editSource('test/support/book-config.ts', ['C:', 'Z:']));
    assert.match(await runAndExpectFailure(COMMAND, 'client', 'Q', 'hello'), /A, B, Z/);
  });
});
