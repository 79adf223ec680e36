/** Part of `npm run bench -- --store`: writes of JSON documents over HTTP, in clusters of their own. */
import { randomBytes, randomInt } from 'node:crypto';
import { measureClosedLoop } from './closed-loop.ts';
import { findLeader, type Member } from './members.ts';
import type { BenchProcesses } from './processes.ts';
import { progress } from './progress.ts';
import { median, summarizeRatios } from './report.ts';
import { LONG_VALUE_BYTES, type LongValues } from './store-report.ts';
import { nextKey } from './subjects.ts';

const CLIENT_COUNTS = [1, 64];
/** About as many writes as lie between two snapshots, so that no slice escapes their cost. */
const SLICE_WRITES = 2_500;
/** Enough for a confidence interval, and too few to fill etcd's default quota of 2 GB. */
const MAX_ROUNDS = 6;
/** The number of different values. It shares no factor with the number of keys. */
const DOCUMENTS = 101;

interface Settings {
  readonly rounds: number;
  /** The number of writes in each slice, for a run that is meant to be short; else null. */
  readonly updates: number | null;
  readonly etcd: string | null;
}

/** Starts a store with these flags and, if wanted, etcd. Measures them in turn. */
export async function measureLongValues(
  processes: BenchProcesses,
  flags: readonly string[],
  { rounds, updates, etcd }: Settings,
): Promise<LongValues> {
  const documents = Array.from({ length: DOCUMENTS }, createDocument);
  let writeCount = 0;
  const perSecond = async (leader: Member, clients: number) => {
    const write = () => leader.put(nextKey(), documents[writeCount++ % DOCUMENTS] ?? '');
    const hasMore = (sent: number) => sent < (updates ?? SLICE_WRITES);
    const { eachMs, allMs } = await measureClosedLoop(clients, hasMore, write);
    return (1_000 * eachMs.length) / allMs;
  };
  const clusters: Member[][] = [processes.membersOf(await processes.startCluster('store', flags))];
  if (etcd !== null) clusters.push(await processes.startEtcd(etcd));
  const leaders = await Promise.all(clusters.map(findLeader));

  const levels = CLIENT_COUNTS.map((crowd) => ({ crowd, rates: leaders.map((): number[] => []) }));
  let megabytes = 0;
  const lastRound = Math.min(rounds, MAX_ROUNDS);
  for (let round = 0; round <= lastRound; round += 1) {
    progress(`long values: ${round === 0 ? 'warming up' : `round ${round} of ${lastRound}`}`);
    for (const { crowd, rates } of levels) {
      for (const [index, leader] of leaders.entries()) {
        const rate = await perSecond(leader, crowd);
        if (round > 0) rates[index]?.push(rate);
        megabytes = Math.max(megabytes, processes.megabytesOfStore());
      }
    }
  }
  const rows = levels.map(({ crowd, rates: [ofStore = [], ofEtcd] }) => {
    const row = { crowd, perSecond: median(ofStore) };
    if (ofEtcd === undefined) return row;
    const ratios = ofEtcd.map((rate, round) => (ofStore[round] ?? 0) / rate);
    return { ...row, etcd: { perSecond: median(ofEtcd), ...summarizeRatios(ratios) } };
  });
  return { rows, megabytes };
}

/** Returns a list of records as JSON. As in real documents, its quotes must be escaped to be sent. */
function createDocument(): string {
  const records: string[] = [];
  for (let length = 0; length < LONG_VALUE_BYTES; ) {
    const words = Array.from({ length: 5 }, () => randomBytes(3).toString('hex'));
    const record = { id: randomBytes(8).toString('hex'), text: words.join(' '), n: randomInt(1e6) };
    records.push(JSON.stringify(record));
    length += JSON.stringify(record).length + ','.length;
  }
  return `[${records.join()}]`;
}
