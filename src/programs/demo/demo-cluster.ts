/**
 * The demo's cluster: server processes on free local ports, with all their files in one temporary
 * directory. `destroy` kills the processes and removes the directory.
 */

import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Uid } from '../../composable-paxos.ts';
import { Failure } from '../../io/cli/failure.ts';
import { rewriteCommandsForNpx } from '../../io/cli/invocation.ts';
import { removeTree } from '../../io/cli/remove-tree.ts';
import type { Cluster } from '../../io/cluster.ts';
import { freePortsFor } from '../../io/processes/free-port.ts';
import { spawnProgram } from '../../io/processes/server-process.ts';
import { COMMAND_FAILED_EXIT_CODE } from '../client/tasks.ts';
import { ClusterDirectory, writeClusterFile } from '../cluster/cluster-directory.ts';
import { colourEnvironment, demoOutput, printCommand } from './narration.ts';
import { ConditionWaiter } from './trace-reader.ts';

const TIMEOUT_MS = 120_000;
const STOPPED_MESSAGE = 'the demo has already stopped';

export class DemoCluster {
  readonly uids: readonly Uid[];
  readonly directory: ClusterDirectory;
  readonly addresses: Cluster;
  readonly #waiter = new ConditionWaiter();
  readonly #servers = new Map<Uid, ChildProcess>();
  /** All child processes, each with a promise that resolves when its output has been read. */
  readonly #processes = new Map<ChildProcess, Promise<unknown>>();
  #isStopped = false;

  private constructor(directory: ClusterDirectory, addresses: Cluster) {
    this.uids = [...addresses.keys()];
    this.directory = directory;
    this.addresses = addresses;
    this.#waiter.watch(directory.path);
    process.once('exit', this.#destroyNow);
  }

  /** Sets up a new cluster: allocates its ports and directory, but starts no server. */
  static async create(uids: readonly Uid[]): Promise<DemoCluster> {
    const ports = await freePortsFor(uids);
    const directory = new ClusterDirectory(mkdtempSync(join(tmpdir(), 'paxos-demo-')));
    return new DemoCluster(directory, writeClusterFile(directory.clusterFile, ports));
  }

  /** The servers that were started, and neither killed nor stopped since. */
  get running(): readonly Uid[] {
    return this.uids.filter((uid) => this.#servers.has(uid));
  }

  /** Starts a server and waits for its `start` event. Its output goes to the demo's terminal. */
  async start(uid: Uid, ...flags: readonly string[]): Promise<void> {
    const { directory } = this;
    const startCount = directory.countStarts(uid);
    const args = [uid, ...this.#clusterFlags(), ...directory.flagsOf(uid), ...flags];
    this.#servers.set(uid, this.#spawnProgram('server.ts', ...args));
    await this.waitFor(`${uid} to start`, () => directory.countStarts(uid) > startCount);
  }

  /** Kills a server with SIGKILL and waits for its exit. */
  async kill(uid: Uid): Promise<void> {
    await this.#signalAndWait(uid, 'SIGKILL');
  }

  /** Stops a server with SIGINT, as Ctrl-C does, and waits for its exit. */
  async stop(uid: Uid): Promise<void> {
    await this.#signalAndWait(uid, 'SIGINT');
  }

  /**
   * Prints the client's command line and runs it. Throws a `Failure` unless the client is answered
   * or dies of SIGINT: Ctrl-C may end the client before the demo has handled its own signal.
   */
  async runClient(uid: Uid, ...args: readonly string[]): Promise<void> {
    const quote = (arg: string) => (arg.includes('"') ? `'${arg}'` : JSON.stringify(arg));
    const quotedArgs = args.map((arg) => (arg.startsWith('-') ? arg : quote(arg)));
    // In an installed package, the command is shown as `npx multi-paxos client …`.
    printCommand(
      rewriteCommandsForNpx(`node --import tsx client.ts ${uid} ${quotedArgs.join(' ')}`),
    );
    const client = this.#spawnProgram('client.ts', ...this.#clusterFlags(), uid, ...args);
    await this.#processes.get(client);
    const isAnswered = client.exitCode === 0 || client.exitCode === COMMAND_FAILED_EXIT_CODE;
    if (!isAnswered && client.signalCode !== 'SIGINT') {
      throw new Failure(`the client's request to server ${uid} failed: see its output above`);
    }
  }

  /**
   * Waits until `condition` returns a result, and returns it. Throws after a timeout, with `hint`
   * in the message. Throws immediately if a server has exited unexpectedly.
   */
  waitFor<T>(
    description: string,
    condition: () => T | false | null | undefined,
    hint: () => string = () => '',
  ): Promise<T> {
    const checkCondition = () => {
      if (this.#isStopped) throw new Failure(STOPPED_MESSAGE);
      this.#checkServers();
      return condition();
    };
    return this.#waiter.waitFor(description, checkCondition, hint, TIMEOUT_MS);
  }

  /** Kills all processes and removes their files. No process can be started afterwards. */
  async destroy(): Promise<void> {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#servers.clear();
    for (const child of this.#processes.keys()) child.kill('SIGKILL');
    await Promise.all(this.#processes.values());
    this.#waiter.close();
    process.off('exit', this.#destroyNow);
    removeTree(this.directory.path);
  }

  /** Cleans up if the demo exits without `destroy`, as it does when its output fails. */
  readonly #destroyNow = () => {
    for (const child of this.#processes.keys()) child.kill('SIGKILL');
    removeTree(this.directory.path);
  };

  #spawnProgram(file: string, ...args: readonly string[]): ChildProcess {
    if (this.#isStopped) throw new Failure(STOPPED_MESSAGE);
    const child = spawnProgram(file, args, { ...process.env, ...colourEnvironment() });
    child.stderr.on('data', (bytes) => process.stderr.write(bytes));
    void demoOutput.pipeFrom(child.stdout);
    this.#processes.set(child, once(child, 'close'));
    child.once('close', () => {
      this.#processes.delete(child);
      this.#waiter.notifyAll();
    });
    return child;
  }

  async #signalAndWait(uid: Uid, signal: NodeJS.Signals): Promise<void> {
    const server = this.#servers.get(uid);
    if (server === undefined) return;
    this.#servers.delete(uid);
    server.kill(signal);
    await this.#processes.get(server);
  }

  /** Throws if a server has exited unexpectedly. It has already printed the reason itself. */
  #checkServers(): void {
    for (const [uid, { exitCode, signalCode }] of this.#servers) {
      // Ctrl-C goes to all processes, and a server that is still loading may die of it first.
      if (signalCode === 'SIGINT') continue;
      if (exitCode !== null || signalCode !== null) {
        const status = exitCode === null ? `signal ${signalCode}` : `exit code ${exitCode}`;
        throw new Failure(`server ${uid} exited unexpectedly with ${status}`);
      }
    }
  }

  #clusterFlags(): readonly string[] {
    return ['--cluster', this.directory.clusterFile];
  }
}
