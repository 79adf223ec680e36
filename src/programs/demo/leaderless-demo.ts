/**
 * `npm run demo -- --leaderless`: runs three leaderless servers as local processes, and then three
 * with a master for comparison. For each write, the demo counts the round trips between the
 * client's request and its answer.
 */

import type { Uid } from '../../composable-paxos.ts';
import type { TraceEvent } from '../../trace/events.ts';
import type { LocalCluster } from '../cluster/local-cluster.ts';
import { createDemoCluster, runClient, waitForMaster } from './demo-cluster.ts';
import { narrate, printConclusion, printHeading } from './narration.ts';

/** The message types that each cost a round trip to the peers before a client is answered. */
const ROUND_TRIP_MESSAGES = ['pre_accept', 'prepare', 'accept'];
/** The final value of the key `visits`: three increments with all servers up, two without B. */
const FINAL_VISITS = '5';
const MASTER_FLAGS = ['--store', '--master', '--quiet'] as const;

export class LeaderlessDemo {
  readonly #cluster: LocalCluster;

  constructor(cluster: LocalCluster) {
    this.#cluster = cluster;
  }

  async play(): Promise<void> {
    const { uids } = this.#cluster;
    await printHeading('Three servers start, and elect no leader');
    await this.#cluster.startAll(() => ['--leaderless']);

    await printHeading('Any server can commit a write, in one round trip');
    const roundTrips = await writeThroughEach(
      this.#cluster,
      uids,
      (uid) => `set from-${uid} hello`,
    );
    printRoundTrips(roundTrips);

    await printHeading('All servers write the same key: each write lists its dependencies');
    printRoundTrips(await writeThroughEach(this.#cluster, uids, () => 'add visits 1'));
    await runClient(this.#cluster, 'A', '--read', 'get visits');

    await printHeading('B is killed with SIGKILL; the others continue without an election');
    await this.#cluster.server('B').kill();
    printRoundTrips(await writeThroughEach(this.#cluster, ['A', 'C'], () => 'add visits 1'));

    await printHeading('B starts again, executes the commands that it missed, and serves a read');
    await this.#cluster.server('B').start('--leaderless');
    await this.#cluster.waitFor('B to catch up', () =>
      hasExecuted(this.#cluster.directory.eventsOf('B'), FINAL_VISITS),
    );
    await runClient(this.#cluster, 'B', '--read', 'get visits');
    await this.#cluster.stopAll();

    await printHeading('For comparison: three servers with a master (their output is hidden)');
    const withMaster = await measureWithMaster(uids);
    printRoundTrips(withMaster);
    await this.#cluster.close();
    const formatCounts = (counts: RoundTrips) =>
      uids.map((uid) => `${uid} ${counts.get(uid)}`).join(', ');
    const comparison = `${formatCounts(roundTrips)}; with a master: ${formatCounts(withMaster)}`;
    printConclusion(`Round trips without a leader: ${comparison}.`);
  }
}

/** Whether a server's trace shows that it executed a command whose result was `answer`. */
function hasExecuted(events: readonly TraceEvent[], answer: string): boolean {
  return events.some((event) => event.event === 'done' && event.answers.includes(answer));
}

/** For each server, the number of round trips that its client waited for an answer. */
type RoundTrips = ReadonlyMap<Uid, number>;

async function measureWithMaster(uids: readonly Uid[]): Promise<RoundTrips> {
  const cluster = await createDemoCluster(uids);
  try {
    await cluster.startAll(() => MASTER_FLAGS);
    await waitForMaster(cluster);
    return await writeThroughEach(cluster, uids, (uid) => `set from-${uid} hello`);
  } finally {
    await cluster.close();
  }
}

/** Runs one client per server concurrently, each with one write, and counts the round trips. */
async function writeThroughEach(
  cluster: LocalCluster,
  uids: readonly Uid[],
  commandFor: (uid: Uid) => string,
): Promise<RoundTrips> {
  // Only the events that are traced from now on belong to these writes.
  const eventCounts = new Map(
    cluster.uids.map((uid) => [uid, cluster.directory.eventsOf(uid).length]),
  );
  await Promise.all(uids.map((uid) => runClient(cluster, uid, commandFor(uid))));
  const events = cluster.uids.map((uid) =>
    cluster.directory.eventsOf(uid).slice(eventCounts.get(uid)),
  );
  return new Map(uids.map((uid) => [uid, countRoundTrips(uid, cluster.uids, events)]));
}

/**
 * Counts the round trips of one request from the traces. The client is assumed to be next to server
 * `nearest`, so an answer from another server costs one round trip. Each type of message that the
 * answering server sends to its peers costs one more; retransmissions do not count.
 */
function countRoundTrips(
  nearest: Uid,
  uids: readonly Uid[],
  traces: readonly (readonly TraceEvent[])[],
): number {
  const requestId = traces[uids.indexOf(nearest)]?.flatMap(receivedRequestIds)[0];
  const answeringTrace = traces.find((events) => {
    return events.some((event) => answeredRequestId(event) === requestId);
  });
  if (requestId === undefined || answeringTrace === undefined) return Number.NaN;
  const requestIndex = answeringTrace.findIndex(
    (event) => receivedRequestIds(event)[0] === requestId,
  );
  const answerIndex = answeringTrace.findIndex((event) => answeredRequestId(event) === requestId);
  const sentTypes = answeringTrace.slice(requestIndex, answerIndex).flatMap(sentRoundTripTypes);
  const isAnsweredElsewhere = answeringTrace !== traces[uids.indexOf(nearest)];
  return new Set(sentTypes).size + Number(isAnsweredElsewhere);
}

function receivedRequestIds(event: TraceEvent): string[] {
  const isRequest = event.event === 'receive' && event.message.type === 'request';
  return isRequest ? [event.message.requestId] : [];
}

function answeredRequestId(event: TraceEvent): string | null {
  const isAnswer = event.event === 'reply' && event.message.type === 'answered';
  return isAnswer ? event.message.requestId : null;
}

function sentRoundTripTypes(event: TraceEvent): string[] {
  if (event.event !== 'send' || !ROUND_TRIP_MESSAGES.includes(event.message.type)) return [];
  return [event.message.type];
}

function printRoundTrips(roundTrips: RoundTrips): void {
  for (const [uid, count] of roundTrips) {
    narrate(
      `the client of ${uid} had its answer after ${count} round trip${count === 1 ? '' : 's'}`,
    );
  }
}
