/** The `startNode` subjects of the store benchmark, whose callers run in `node-process.ts`. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { Failure } from '../../../src/io/cli/failure.ts';
import type { Measurement } from './client.ts';
import { pollServers } from './members.ts';
import { type BenchServer, isMaster } from './processes.ts';
import type { LevelMeasurement, NodeSubject } from './store-report.ts';

/** The order to call `propose` from this many concurrent callers, each at least once. */
export interface NodeLoad {
  readonly callers: number;
  readonly durationMs: number;
}

/** The nodes that have callers, as indexes into a list that starts with the master. */
const CALLING_NODES: Readonly<Record<NodeSubject, readonly number[]>> = {
  'node master': [0],
  'node follower': [1],
  'node spread': [0, 1, 2],
};

/** Divides the callers among the subject's nodes, which all call for the same time. */
export async function measureNodes(
  nodes: readonly BenchServer[],
  subject: NodeSubject,
  { callers, durationMs }: NodeLoad,
): Promise<LevelMeasurement> {
  const master = await pollServers(nodes, ({ clients }) => isMaster(clients));
  const callingNodes = [master, ...nodes.filter((node) => node !== master)].filter((_, index) =>
    CALLING_NODES[subject].includes(index),
  );
  const measurements = await Promise.all(
    callingNodes.map(({ process }, index) =>
      runLoad(process.child, {
        callers: Math.floor((callers + index) / callingNodes.length),
        durationMs,
      }),
    ),
  );
  const eachMs = measurements.flatMap((measurement) => measurement.eachMs);
  return {
    eachMs,
    perSecond: (1_000 * eachMs.length) / Math.max(...measurements.map(({ allMs }) => allMs)),
    shares: measurements.map((measurement) => measurement.eachMs.length / eachMs.length),
  };
}

async function runLoad(child: ChildProcess, load: NodeLoad): Promise<Measurement> {
  const exit = new AbortController();
  const onExit = () => exit.abort();
  child.once('exit', onExit).send(load);
  try {
    const [measurement] = await once(child, 'message', { signal: exit.signal });
    return measurement;
  } catch {
    throw new Failure('a node exited during its measurement');
  } finally {
    child.off('exit', onExit);
  }
}
