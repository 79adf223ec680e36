/** The part of `npm run bench -- --leaderless` that measures the throughput of real processes. */
import type { Ask } from './client.ts';
import { BenchProcesses } from './processes.ts';

const CLIENTS = 64;
/** The number of updates per client, in the warm-up and in the measurement. */
const [WARM_UP, CHANGES] = [20, 100];

const KINDS = [
  ['a master, whom all clients ask', 'store'],
  ['no leader, and clients at every server', 'leaderless'],
] as const;

const change: Ask = (requestId) => {
  const [client = '', , number] = requestId.split('-');
  return { type: 'request', requestId, value: `set of-${client} ${number}` };
};

/** Yields the lines of the table. The servers use temporary directories in `parent`. */
export async function* updatesASecond(parent: string): AsyncGenerator<string> {
  yield `\nThree processes on this machine, ${CLIENTS} clients: changes a second`;
  for (const [name, kind] of KINDS) {
    const aSecond = await measure(parent, kind);
    yield `  ${name.padEnd(42)}${aSecond.toFixed(0).padStart(8)}`;
  }
}

async function measure(parent: string, kind: 'store' | 'leaderless'): Promise<number> {
  const processes = new BenchProcesses(parent);
  try {
    const asked =
      kind === 'store'
        ? [await processes.startCluster(kind)]
        : (await processes.startServers(kind)).map(({ clients }) => clients);
    const changeAll = async (each: number) => {
      const startMs = performance.now();
      const all = asked.map((clients, index) => {
        const crowd = Math.ceil((CLIENTS - index) / asked.length);
        return clients.measure(crowd, crowd * each, change);
      });
      await Promise.all(all);
      return (1_000 * each * CLIENTS) / (performance.now() - startMs);
    };
    await changeAll(WARM_UP);
    return await changeAll(CHANGES);
  } finally {
    await processes.end();
  }
}
