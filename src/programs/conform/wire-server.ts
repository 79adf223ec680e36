/** Recognizes a server that follows the wire protocol of `server.ts`, and so reads no lines. */
import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { removeTree } from '../../io/cli/remove-tree.ts';
import { freePorts, LOOPBACK } from '../../io/processes/free-port.ts';
import { openSocket } from '../../io/udp/open-socket.ts';
import { type ProcessOptions, ServerProcess } from './server-process.ts';

const PREPARE = { type: 'prepare', instanceNumber: 1, proposalId: { number: 2, uid: 'A' } };
const RETRY_MS = 100;

/** Starts the command as the server C of a new cluster, and tests whether it answers A over UDP. */
export async function isWireServer({ argv, timeoutMs }: ProcessOptions): Promise<boolean> {
  const [portOfA = 0, portOfB, portOfC = 0] = await freePorts(3);
  const [A, B, C] = [portOfA, portOfB, portOfC].map((port) => `${LOOPBACK}:${port}`);
  const socket = await openSocket({ host: LOOPBACK, port: portOfA });
  const directory = mkdtempSync(join(tmpdir(), 'paxos-conform-'));
  const clusterFile = join(directory, 'cluster.json');
  writeFileSync(clusterFile, JSON.stringify({ A, B, C }));
  const args = ['C', '--cluster', clusterFile, '--state-dir', directory];
  const server = new ServerProcess({ argv: [...argv, ...args], timeoutMs });
  server.closeStdin(); // so that a program that reads lines ends
  const datagram = JSON.stringify({ ...PREPARE, cluster: 'A B C' });
  const retry = setInterval(() => socket.send(datagram, portOfC, LOOPBACK, () => {}), RETRY_MS);
  try {
    const timeout = sleep(timeoutMs, undefined, { ref: false });
    return (await Promise.race([once(socket, 'message'), server.closed, timeout])) !== undefined;
  } finally {
    clearInterval(retry);
    socket.close();
    await server.stop();
    removeTree(directory);
  }
}
