/**
 * `npm run bench -- --store --delay 20`: measures throughput when the servers are far apart, and
 * how much pipelining (several open instances at once) could add.
 *
 * Even with pipelining, an update needs one round trip from the master to a quorum. Each client
 * waits for its reply before it sends the next request, so it completes at most one update per
 * round trip. This bound holds for every quorum-based protocol.
 */
import { formatTable } from '../../../src/programs/print-table.ts';
import { BenchProcesses } from './processes.ts';
import { progress } from './progress.ts';
import { median, quantile } from './report.ts';

const CLIENTS = 64;
const VALUE = 'x'.repeat(64);

/** The kind of cluster, its label, and the requests per client. Each takes a few seconds. */
const SUBJECTS = [
  ['master', 'one update in a link (part I)', 1],
  ['store', 'as many as wait in a link', 20],
] as const;

export interface DelaySettings {
  readonly delayMs: number;
  readonly rounds: number;
}

/** Runs the benchmark, and yields the lines of its table. Instance numbers give the link count. */
export async function* benchDelayed(
  directory: string,
  { delayMs, rounds }: DelaySettings,
): AsyncGenerator<string> {
  const processes = new BenchProcesses(directory);
  try {
    const maxPerSecond = CLIENTS / ((2 * delayMs) / 1_000);
    yield `${CLIENTS} clients, and ${delayMs} ms from one server to another:`;
    const rows = [['', 'updates/s', 'links/s', 'updates/link', 'p50 ms', 'bound / it']];
    for (const [kind, name, requestsPerClient] of SUBJECTS) {
      progress(`starting a cluster: ${name}`);
      const clients = await processes.startCluster(kind, ['--delay', `${delayMs}-${delayMs}`]);
      const buildUpdate = (requestId: string) =>
        ({ type: 'request', requestId, value: `set ${requestId} ${VALUE}` }) as const;
      const readInstanceNumber = async () => {
        const status = await clients.answerTo((requestId) => ({ type: 'status', requestId }));
        return status.type === 'status_report' ? status.instanceNumber : 0;
      };
      await clients.measure(CLIENTS, CLIENTS, buildUpdate);
      const results: { perSecond: number; linksPerSecond: number; p50Ms: number }[] = [];
      for (let round = 0; round < rounds; round += 1) {
        progress(`round ${round + 1} of ${rounds}`);
        const instanceBefore = await readInstanceNumber();
        const { eachMs, allMs } = await clients.measure(
          CLIENTS,
          CLIENTS * requestsPerClient,
          buildUpdate,
        );
        const links = (await readInstanceNumber()) - instanceBefore;
        results.push({
          perSecond: (1_000 * eachMs.length) / allMs,
          linksPerSecond: (1_000 * links) / allMs,
          p50Ms: quantile(
            eachMs.toSorted((a, b) => a - b),
            0.5,
          ),
        });
      }
      const medianOf = (field: 'perSecond' | 'linksPerSecond' | 'p50Ms') =>
        median(results.map((result) => result[field]));
      rows.push([
        name,
        medianOf('perSecond').toFixed(0),
        medianOf('linksPerSecond').toFixed(1),
        (medianOf('perSecond') / medianOf('linksPerSecond')).toFixed(1),
        medianOf('p50Ms').toFixed(1),
        (maxPerSecond / medianOf('perSecond')).toFixed(2),
      ]);
    }
    yield* formatTable([...rows, ['the bound, with however many open', maxPerSecond.toFixed(0)]]);
  } finally {
    await processes.end();
  }
}
