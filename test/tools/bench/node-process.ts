/**
 * One node of the benchmark's `startNode` cluster, with its callers. Its machine counts commands.
 * The parent sends a `NodeLoad` over IPC, and gets a `Measurement` back.
 *
 * Usage: `node-process.ts <uid> <cluster file> <directory> ["as on a network"]`
 */
import { readFileSync } from 'node:fs';
import { startNode } from '../../../src/library/node.ts';
import { MAX_SILENCE_MS } from './client.ts';
import { measureClosedLoop } from './closed-loop.ts';
import type { NodeLoad } from './nodes.ts';
import { nextSetCommand } from './subjects.ts';

const [uid = '', clusterFile = '', stateDirectory = '', isOnNetwork] = process.argv.slice(2);
const cluster = JSON.parse(readFileSync(clusterFile, 'utf8'));
const node = await startNode({
  uid,
  cluster,
  // Without `listen`, a node on loopback assumes that no packet is lost.
  listen: isOnNetwork && cluster[uid],
  stateDirectory,
  machine: {
    initial: 0,
    apply: (count, _command: string) => ({ state: count + 1, result: count }),
  },
});
const propose = () => node.propose(nextSetCommand(), { timeoutMs: MAX_SILENCE_MS });

process.on('message', async ({ callers, durationMs }: NodeLoad) => {
  const endMs = performance.now() + durationMs;
  const hasMore = (sent: number) => sent < callers || performance.now() < endMs;
  process.send?.(await measureClosedLoop(callers, hasMore, propose));
});
