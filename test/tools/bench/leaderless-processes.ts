/** The part of `npm run bench -- --leaderless` that measures the throughput of real processes. */
import type { RequestBuilder } from './client.ts';
import { BenchProcesses } from './processes.ts';
import { progress } from './progress.ts';

const CLIENTS = 64;
/** The number of updates per client, in the warm-up and in the measurement. */
const WARM_UP_UPDATES = 20;
const MEASURED_UPDATES = 100;

const KINDS = [
  ['a master, whom all clients ask', 'store'],
  ['no leader, and clients at every server', 'leaderless'],
] as const;

const buildUpdate: RequestBuilder = (requestId) => {
  const [client = '', , number] = requestId.split('-');
  return { type: 'request', requestId, value: `set of-${client} ${number}` };
};

/** Yields the lines of the table. The servers use temporary directories in `parentDirectory`. */
export async function* benchLeaderlessThroughput(parentDirectory: string): AsyncGenerator<string> {
  yield `\nThree processes on this machine, ${CLIENTS} clients: changes a second`;
  for (const [name, kind] of KINDS) {
    progress(`running three processes: ${name}`);
    const updatesPerSecond = await measure(parentDirectory, kind);
    yield `  ${name.padEnd(42)}${updatesPerSecond.toFixed(0).padStart(8)}`;
  }
}

async function measure(parentDirectory: string, kind: 'store' | 'leaderless'): Promise<number> {
  const processes = new BenchProcesses(parentDirectory);
  try {
    const clientGroups =
      kind === 'store'
        ? [await processes.startCluster(kind)]
        : (await processes.startServers(kind)).map(({ clients }) => clients);
    const runUpdates = async (updatesPerClient: number) => {
      const startMs = performance.now();
      const runs = clientGroups.map((clients, index) => {
        const concurrency = Math.ceil((CLIENTS - index) / clientGroups.length);
        return clients.measure(concurrency, concurrency * updatesPerClient, buildUpdate);
      });
      await Promise.all(runs);
      return (1_000 * updatesPerClient * CLIENTS) / (performance.now() - startMs);
    };
    await runUpdates(WARM_UP_UPDATES);
    return await runUpdates(MEASURED_UPDATES);
  } finally {
    await processes.end();
  }
}
