/** Connects the servers and clients of a demo to the demo's terminal. */

import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { Uid } from '../../composable-paxos.ts';
import { Failure } from '../../io/cli/failure.ts';
import { rewriteCommandsForNpx } from '../../io/cli/invocation.ts';
import { spawnProgram } from '../../io/processes/server-process.ts';
import { COMMAND_FAILED_EXIT_CODE } from '../client/tasks.ts';
import { describeUnexpectedExit, LocalCluster } from '../cluster/local-cluster.ts';
import { demoOutput, printCommand, supportsColour } from './narration.ts';

/** Ends the demo early. The reason of the abort is the error to report. */
export const interruption = new AbortController();

/** Sets up a cluster that lasts at most as long as the demo. Starts no server. */
export async function createDemoCluster(uids: readonly Uid[]): Promise<LocalCluster> {
  const cluster = await LocalCluster.create({ uids, spawn: (args) => spawn('server.ts', args) });
  process.once('exit', () => cluster.closeNow());
  for (const [uid, server] of cluster.servers) {
    server.onExit = (status, isRequested) => {
      const problem = isRequested ? null : describeUnexpectedExit(uid, status);
      if (problem !== null) interruption.abort(new Failure(problem));
    };
  }
  return cluster;
}

/**
 * Prints the client's command line and runs it. Throws a `Failure` unless the client is answered or
 * dies of SIGINT: Ctrl-C may end the client before the demo has handled its own signal.
 */
export async function runClient(
  { directory }: LocalCluster,
  uid: Uid,
  ...args: readonly string[]
): Promise<void> {
  const quote = (arg: string) => (arg.includes('"') ? `'${arg}'` : JSON.stringify(arg));
  const quotedArgs = args.map((arg) => (arg.startsWith('-') ? arg : quote(arg)));
  // In an installed package, the command is shown as `npx multi-paxos client …`.
  printCommand(rewriteCommandsForNpx(`node --import tsx client.ts ${uid} ${quotedArgs.join(' ')}`));
  const client = spawn('client.ts', ['--cluster', directory.clusterFile, uid, ...args]);
  const [code, signal] = await once(client, 'close');
  if (code !== 0 && code !== COMMAND_FAILED_EXIT_CODE && signal !== 'SIGINT') {
    throw new Failure(`the client's request to server ${uid} failed: see its output above`);
  }
}

/** Waits until a running server has saved its own lease, and returns that server. */
export function waitForMaster(cluster: LocalCluster): Promise<Uid> {
  const holdsLease = (uid: Uid) => cluster.directory.stateOf(uid)?.lease?.holder === uid;
  return cluster.waitFor('a master', () => cluster.running.find(holdsLease));
}

function spawn(file: string, args: readonly string[]): ChildProcess {
  interruption.signal.throwIfAborted();
  const child = spawnProgram(file, args, supportsColour());
  child.stderr.on('data', (bytes) => process.stderr.write(bytes));
  void demoOutput.pipeFrom(child.stdout);
  return child;
}
