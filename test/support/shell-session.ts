/**
 * Runs the commands of a book page as a reader would: one after the other, in a shell, in a
 * directory with the programs. Servers keep running. Ports and addresses are replaced by local
 * ones.
 */
import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import type { TestContext } from 'node:test';
import { shellQuote } from '../../src/io/cli/invocation.ts';
import { freePorts } from '../../src/io/processes/free-port.ts';
import { scriptPath } from '../../src/io/processes/node-arguments.ts';
import { readBookFile } from './book.ts';
import { freeTcpPort } from './http-cluster.ts';
import { signalChild, spawnGroup } from './process-group.ts';
import { LONG_TEST_TIMEOUT_MS, temporaryDirectory } from './processes.ts';
import { PROJECT } from './project.ts';

/** A replacement that lets `--status` and `--members` wait for the answer of a slow server. */
export const WITH_LONG_TIMEOUT = [
  /\bclient\b.* --(?:status|members)\b/,
  `$& --timeout ${LONG_TEST_TIMEOUT_MS}`,
] as const;

/** A replacement in a command that lets a server or a client start several times as fast. */
export const WITHOUT_TSX = [/--import tsx (server|client)\.ts/, '$1.mjs'] as const;

/** Matches commands that run until they are stopped with Ctrl-C. */
const LONG_RUNNING_COMMAND = new RegExp(
  [
    'server\\.(?:ts|mjs)|--(?:watch|on-change|hold)\\b|curl -N',
    'npm run (?:cluster|invent|play(?!.*--output)|watch)\\b',
  ].join('|'),
);
const SERVER_COMMAND = /server\.(?:ts|mjs) (\w+)/;
/** The number of UDP ports that stand in for the book's addresses. */
const UDP_PORTS = 5;
/** The book's cluster file, and the copy with local ports that stands in for it. */
const BOOK_CLUSTER_FILE = 'src/docs/cluster.json';
const LOCAL_CLUSTER_FILE = 'local-cluster.json';
const START_PROGRAM = 'src/programs/cluster/start.ts';

export class ShellSession {
  readonly #directory: string;
  readonly #udpPorts: readonly number[];
  readonly #tcpPorts: readonly number[];
  readonly #servers = new Map<string, ShellCommand>();

  private constructor(directory: string, udp: readonly number[], tcp: readonly number[]) {
    this.#directory = directory;
    this.#udpPorts = udp;
    this.#tcpPorts = tcp;
  }

  /** Creates a `ShellSession` in a new temporary directory that contains the programs. */
  static async create(t: TestContext): Promise<ShellSession> {
    const directory = temporaryDirectory(t);
    const tcp = [await freeTcpPort(), await freeTcpPort(), await freeTcpPort()];
    const session = new ShellSession(directory, await freePorts(UDP_PORTS), tcp);
    t.after(() => session.stopAll());
    installPrograms(directory, (text) => session.#localize(text));
    const cluster = session.#localize(readBookFile(BOOK_CLUSTER_FILE));
    writeFileSync(join(directory, LOCAL_CLUSTER_FILE), cluster);
    return session;
  }

  /** Stops all servers, as Ctrl-C does. */
  async stopAll(): Promise<void> {
    await Promise.all([...this.#servers.keys()].map((uid) => this.stop(uid, 'SIGINT')));
  }

  async stop(uid: string, signal: NodeJS.Signals): Promise<void> {
    const server = this.#servers.get(uid);
    this.#servers.delete(uid);
    server?.signal(signal);
    await server?.exitCode;
  }

  /** Starts a command. A server replaces the running one of its name. */
  async start(line: string): Promise<ShellCommand> {
    const [, uid] = SERVER_COMMAND.exec(line) ?? [];
    if (uid !== undefined) await this.stop(uid, 'SIGINT');
    const command = new ShellCommand(line, this.#localize(line), this.#directory);
    if (uid !== undefined) this.#servers.set(uid, command);
    return command;
  }

  /**
   * Runs a command, and asserts that it prints `documented`, the output that the page shows for it.
   */
  async type(line: string, documented = ''): Promise<void> {
    const [, killed] = /^pkill -9 -xf "(.*)"$/.exec(line) ?? [];
    if (killed !== undefined) {
      const found = [...this.#servers].find(([, server]) => server.line === killed);
      assert.ok(found, `no server was started by ${killed}`);
      return this.stop(found[0], 'SIGKILL');
    }
    const [, uid] = SERVER_COMMAND.exec(line) ?? [];
    const command = await this.start(line);
    const expected = this.#localize(documented);
    // npm prints its `> script` lines before it starts the program, which would miss a signal.
    const hasStarted = () => /^(?!>).*\S/m.test(command.text);
    const hasExpectedOutput = () =>
      findMissingOutput(command.text, expected) === null && hasStarted();
    if (LONG_RUNNING_COMMAND.test(line)) {
      await command.waitUntil(hasExpectedOutput);
      if (uid === undefined) command.signal('SIGINT');
    }
    const isRefused = /^[Ee]rror: /m.test(documented);
    const keepsRunning = uid !== undefined && !isRefused && !command.hasEnded;
    const code = keepsRunning ? 0 : await command.exitCode;
    const transcript = `$ ${line}\n${command.text}`;
    assert.equal(findMissingOutput(command.text, expected), null, transcript);
    const mayFail =
      uid === undefined && (LONG_RUNNING_COMMAND.test(line) || / --break /.test(line));
    const hasFailed = isRefused || /\(a failure\)|^✗ +\d+\. /m.test(documented);
    if (!mayFail) assert.equal(code !== 0, hasFailed, transcript);
  }

  /** Replaces the book's addresses and paths in `text` by the local ones of this test. */
  #localize(text: string): string {
    const udp = (index: number) => `127.0.0.1:${this.#udpPorts[index]}`;
    return text
      .replaceAll(BOOK_CLUSTER_FILE, LOCAL_CLUSTER_FILE)
      .replaceAll(/\b(?:127\.0\.0\.1|0\.0\.0\.0):123([4-8])\b/g, (_, port) => udp(port - 4))
      .replaceAll(
        /(?<=localhost:|--http )800([1-3])\b/g,
        (_, port) => `${this.#tcpPorts[port - 1]}`,
      )
      .replaceAll(
        /\b0\.0\.0\.0:800([1-3])\b/g,
        (_, port) => `127.0.0.1:${this.#tcpPorts[port - 1]}`,
      )
      .replaceAll(/--port 8080\b/g, `--port ${this.#tcpPorts[0]}`);
  }
}

/** Makes a directory work like a checkout. `edit` may change the programs that use `config.ts`. */
export function installPrograms(directory: string, edit = (text: string) => text): void {
  for (const name of ['node_modules', 'src', 'test', 'tsconfig.json']) {
    symlinkSync(join(PROJECT, name), join(directory, name));
  }
  const install = (program: string, name: string) => {
    writeFileSync(join(directory, name), edit(readFileSync(scriptPath(program), 'utf8')));
    return name;
  };
  for (const name of ['server', 'client']) {
    install(`${name}.ts`, `${name}.ts`);
    install(`${name}.ts`, `${name}.mjs`); // needs no tsx
  }
  const locate = (file: string) =>
    file === START_PROGRAM ? install(file, 'start.mjs') : scriptPath(file);
  // Point the npm scripts at the prebuilt JavaScript, which starts faster.
  const scripts = readBookFile('package.json').replaceAll(
    /--import tsx ((?:src|test\/tools\/(?:bench|chaos))\/\S+\.ts)/g,
    (_, file) => JSON.stringify(shellQuote(locate(file))).slice(1, -1),
  );
  writeFileSync(join(directory, 'package.json'), scripts);
}

/** Returns the first part of `documented` that is not in the output `text`, or null if none. */
export function findMissingOutput(text: string, documented: string): string | null {
  const output = normalizeOutput(text);
  let from = 0;
  for (const part of documented.split(/^…$/m).map(normalizeOutput)) {
    const position = output.indexOf(part, from);
    if (position === -1) return part;
    from = position + part.length;
  }
  return null;
}

/** Normalizes white space, and masks the numbers and names that differ from run to run. */
function normalizeOutput(text: string): string {
  return text
    .replaceAll(/^ +[0-9]+ seeds, .*\n|^[0-9,]+ states, depth .*\n/gm, '') // progress
    .replaceAll(/ reached(?: at least 100 times|; more seeds reach more.*)/g, ' reached')
    .replaceAll(/\b[0-9a-f]{8,16}(?:-[0-9]+-[0-9]+)?\b/g, '0')
    .replaceAll(/answered by [A-Z]/g, 'answered by a server')
    .replaceAll(/[0-9][0-9,.]*/g, '0')
    .replaceAll(/\s+/g, ' ')
    .trim();
}

/** A running shell command, and its output so far. */
export class ShellCommand {
  text = '';
  hasEnded = false;
  readonly line: string;
  /** Resolves to its exit code. */
  readonly exitCode: Promise<number | null>;
  readonly #child: ChildProcess;
  #onChange = () => {};

  constructor(line: string, command: string, cwd: string) {
    this.line = line;
    const PATH = [dirname(process.execPath), process.env['PATH']].join(delimiter);
    const child = spawnGroup('sh', ['-c', command], {
      cwd,
      env: { ...process.env, PATH, HOME: cwd },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.#child = child;
    for (const output of [child.stdout, child.stderr]) {
      output?.setEncoding('utf8').on('data', (text: string) => {
        this.text += text;
        this.#onChange();
      });
    }
    const timeout = setTimeout(() => {
      this.text += `\ntimed out waiting for the end of: ${line}\n`;
      this.signal('SIGKILL');
    }, LONG_TEST_TIMEOUT_MS);
    this.exitCode = new Promise((resolve) => {
      child.once('close', (code) => {
        clearTimeout(timeout);
        this.hasEnded = true;
        this.#onChange();
        resolve(code);
      });
    });
  }

  signal(signal: NodeJS.Signals): void {
    signalChild(this.#child, signal);
  }

  /** Waits until `hasExpectedOutput` returns true, or the command has exited. */
  async waitUntil(hasExpectedOutput: () => boolean): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#onChange = () => (this.hasEnded || hasExpectedOutput()) && resolve();
      this.#onChange();
    });
  }
}
