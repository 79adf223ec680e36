/**
 * `npm run demo -- --store`: runs three key-value servers as local processes, and sets and reads
 * keys through all of them. One server is killed twice: it first misses a hundred writes, and then
 * thousands. The servers' own output would be too long, so the demo summarizes it in lines that
 * start with `--`.
 */
import type { Uid } from '../../composable-paxos.ts';
import { Failure } from '../../io/cli/failure.ts';
import { AsyncClient } from '../../io/client/async-client.ts';
import { ClientNetwork } from '../../io/client/client-network.ts';
import { freePortsFor, LOOPBACK, type Ports } from '../../io/processes/free-port.ts';
import { NO_AUTHENTICATION } from '../../io/udp/envelope.ts';
import type { TraceEvent } from '../../trace/events.ts';
import { compareLogFiles } from '../check/logs.ts';
import { type LocalCluster, waitUntil } from '../cluster/local-cluster.ts';
import { runClient } from './demo-cluster.ts';
import { demoOutput, narrate, printCommand, printConclusion, printHeading } from './narration.ts';

/**
 * The servers' flags. The log is kept so short that catching up on thousands of writes needs a
 * snapshot.
 */
const FLAGS = ['--store', '--quiet', '--keep-links', '20'] as const;
const FEW_WRITES = 100;
const MANY_WRITES = 3_000;
const CONCURRENT_CLIENTS = 32;
const KEY_COUNT = 1_000;
const TIMEOUT_MS = 60_000;

export class StoreDemo {
  readonly #cluster: LocalCluster;
  #httpPorts: Ports = new Map();
  #writeCount = 0;

  constructor(cluster: LocalCluster) {
    this.#cluster = cluster;
  }

  async play(): Promise<void> {
    await printHeading('Three key-value servers start, each as a separate process');
    this.#httpPorts = await freePortsFor(this.#cluster.uids);
    await this.#cluster.startAll((uid) => this.#flagsOf(uid));

    await printHeading('Keys are set through one server, and read through the others');
    await runClient(this.#cluster, 'A', 'set color "dark blue"');
    await runClient(this.#cluster, 'B', '--read', 'get color');
    await runClient(this.#cluster, 'C', 'add visits 1');
    await runClient(this.#cluster, 'A', 'add visits 1');
    // A compare-and-swap, which fails because the colour is not red.
    await runClient(this.#cluster, 'B', 'swap color red green');
    await runClient(this.#cluster, 'C', '--read', 'keys');

    await printHeading('The same over HTTP: every server serves reads and writes');
    await this.#http('A', 'GET', 'color');
    await this.#http('B', 'PUT', 'color', 'green');
    await this.#http('C', 'GET', 'color');

    await this.#killAndRestart('C', FEW_WRITES);
    await this.#killAndRestart('C', MANY_WRITES);
    await this.#compareStateFiles();
  }

  /** Kills a server, makes `missedWrites` writes while it is down, and restarts it. */
  async #killAndRestart(uid: Uid, missedWrites: number): Promise<void> {
    const amount = missedWrites > FEW_WRITES ? 'thousands of' : 'some';
    await printHeading(`${uid} is killed with SIGKILL; ${amount} writes happen while it is down`);
    await this.#cluster.server(uid).kill();
    const targetInstance = await this.#writeConcurrently('A', missedWrites);

    await printHeading(`${uid} starts again, learns that it is behind, and fetches what it missed`);
    await this.#restart(uid, targetInstance);
  }

  #flagsOf(uid: Uid): string[] {
    return [...FLAGS, '--http', `${this.#httpPorts.get(uid)}`];
  }

  /** Prints the equivalent `curl` command, sends the request, and prints the response. */
  async #http(uid: Uid, method: 'GET' | 'PUT', key: string, body?: string): Promise<void> {
    const url = `http://${LOOPBACK}:${this.#httpPorts.get(uid)}/kv/${key}`;
    printCommand(`curl ${body === undefined ? '' : `-X ${method} -d ${body} `}${url}`);
    const reply = await fetch(url, body === undefined ? { method } : { method, body });
    const text = (await reply.text()).trim();
    if (!reply.ok)
      throw new Failure(`${method} ${url} failed with HTTP status ${reply.status}: ${text}`);
    demoOutput.print(text);
  }

  /**
   * Restarts a server, waits until it is at instance `targetInstance`, and prints how it caught up.
   */
  async #restart(uid: Uid, targetInstance: number): Promise<void> {
    const eventCount = this.#cluster.directory.eventsOf(uid).length;
    await this.#cluster.server(uid).start(...this.#flagsOf(uid));
    const newEvents = () => this.#cluster.directory.eventsOf(uid).slice(eventCount);
    const caughtUp = await this.#cluster.waitFor(`${uid} to catch up`, () => {
      return newEvents().find((event, index, events) => {
        if (event.event !== 'advance' || event.instanceNumber < targetInstance) return false;
        // If an `advance` event has no `link`, the server skips instances because it is installing
        // a snapshot. Wait for the event that reports the installation.
        return event.link !== null || events.slice(index).some(isSnapshotInstalled);
      });
    });
    const [start] = newEvents();
    for (const line of describeCatchUp(uid, newEvents())) narrate(line);
    narrate(`${uid} caught up ${Math.ceil(caughtUp.at - (start?.at ?? 0))} ms after its start`);
  }

  /** Makes `count` writes from concurrent clients. Returns the instance that the log reached. */
  async #writeConcurrently(server: Uid, count: number): Promise<number> {
    const network = await ClientNetwork.open(this.#cluster.addresses, NO_AUTHENTICATION, () => {});
    const startMs = performance.now();
    const finalWriteCount = this.#writeCount + count;
    let nextInstance = 1;
    const runWriter = async () => {
      const client = new AsyncClient(network);
      while (this.#writeCount < finalWriteCount) {
        this.#writeCount += 1;
        const command = `set key-${this.#writeCount % KEY_COUNT} ${this.#writeCount}`;
        const options = { server, timeoutMs: TIMEOUT_MS, mayMove: true };
        const result = await client.sendRequest({ type: 'request', value: command }, options);
        if (result.outcome !== 'answered') {
          throw new Failure(`the write "${command}" was not confirmed: ${result.lastWord}`);
        }
        const { reply } = result;
        if (reply.type === 'answered')
          nextInstance = Math.max(nextInstance, reply.instanceNumber + 1);
      }
    };
    try {
      await Promise.all(Array.from({ length: CONCURRENT_CLIENTS }, runWriter));
    } finally {
      network.close();
    }
    const seconds = ((performance.now() - startMs) / 1_000).toFixed(1);
    const writesPerSecond = Math.round((1_000 * count) / (performance.now() - startMs));
    narrate(
      `${CONCURRENT_CLIENTS} clients made ${count} writes in ${seconds} s, ${writesPerSecond}/s`,
    );
    narrate(`the log is at instance ${nextInstance}`);
    return nextInstance;
  }

  /** The last step: checks that the servers' state files agree. */
  async #compareStateFiles(): Promise<void> {
    await printHeading('The state files of the three servers are compared');
    const compare = () => compareLogFiles([this.#cluster.directory.stateDirectory]);
    let comparison = compare();
    await waitUntil(() => {
      comparison = compare();
      return comparison.isLevel;
    }, TIMEOUT_MS);
    const { isLevel, sentence } = comparison;
    await this.#cluster.close();
    if (!isLevel) throw new Failure(`the servers have not converged: ${sentence}`);
    printConclusion(`${sentence}.`);
  }
}

function isSnapshotInstalled(event: TraceEvent): boolean {
  return event.event === 'snapshot' && event.what === 'installed';
}

/** Describes how a server caught up in these events: by snapshot, by log entries, or both. */
function describeCatchUp(uid: Uid, events: readonly TraceEvent[]): string[] {
  const steps: string[] = [];
  let entryCount = 0;
  let chunks = 0;
  for (const event of events) {
    if (event.event === 'advance' && event.link !== null) entryCount += 1;
    if (event.event === 'receive' && event.message.type === 'snapshot_chunk') chunks += 1;
    if (event.event !== 'snapshot') continue;
    const { what, instanceNumber, from } = event;
    if (what === 'restored')
      steps.push(`${uid} restored the instances below ${instanceNumber} from its disk`);
    if (what !== 'installed') continue;
    const snapshot = `a snapshot from ${from} of the instances below ${instanceNumber}`;
    steps.push(`${uid} installed ${snapshot}, in ${chunks} chunk${chunks === 1 ? '' : 's'}`);
    entryCount = 0;
  }
  return [...steps, `${uid} fetched and applied ${entryCount} log entries`];
}
