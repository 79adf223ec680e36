/**
 * `npm run demo -- --store`: runs three stores as local processes, and sets and reads keys through
 * all of them. One is killed twice: it first misses a hundred writes, and then thousands. The
 * servers' own output would be too long, so the demo summarizes it in lines that start with `--`.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { AsyncClient } from '../../beyond/shell/client/async-client.ts';
import { ClientNetwork } from '../../beyond/shell/client/client-network.ts';
import type { TraceEvent } from '../../beyond/trace/events.ts';
import type { Uid } from '../../composable-paxos.ts';
import { NO_AUTHENTICATION } from '../../shell/net/hmac-envelope.ts';
import { Failure } from '../../shell/runtime/failure.ts';
import { compareLogFiles } from '../check/logs.ts';
import { freePort, LOOPBACK } from '../common/free-port.ts';
import type { DemoCluster } from './demo-cluster.ts';
import { bold, demoOutput, narrate, printHeading } from './narration.ts';

/**
 * The servers' flags. Writes are batched into links (log entries). The log is kept so short that
 * catching up on thousands of writes needs a snapshot.
 */
const FLAGS = ['--store', '--quiet', '--keep-links', '20'] as const;
const FEW_CHANGES = 100;
const MANY_CHANGES = 3_000;
/** The number of concurrent clients. */
const CLIENTS = 32;
const KEYS = 1_000;
const TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 50;

export class StoreDemo {
  readonly #cluster: DemoCluster;
  readonly #httpPorts = new Map<Uid, number>();
  #changes = 0;

  constructor(cluster: DemoCluster) {
    this.#cluster = cluster;
  }

  async play(): Promise<void> {
    await printHeading('Three stores start, each a process of its own');
    await Promise.all(this.#cluster.uids.map((uid) => this.#start(uid)));

    await printHeading('Keys are set through one store, and read through the others');
    await this.#cluster.runClient('A', 'set color "dark blue"', '--wait');
    await this.#cluster.runClient('B', '--read', 'get color');
    await this.#cluster.runClient('C', 'add visits 1', '--wait');
    await this.#cluster.runClient('A', 'add visits 1', '--wait');
    await this.#cluster.runClient('B', 'swap color red green', '--wait');
    await this.#cluster.runClient('C', '--read', 'keys');

    await printHeading('The same over HTTP: each store has a port for it, and any of them will do');
    await this.#http('A', 'GET', 'color');
    await this.#http('B', 'PUT', 'color', 'green');
    await this.#http('C', 'GET', 'color');

    await this.#killAndRestart('C', FEW_CHANGES);
    await this.#killAndRestart('C', MANY_CHANGES);
    await this.#compareStateFiles();
  }

  /** Kills a server, makes `changes` writes without it, and restarts it. */
  async #killAndRestart(uid: Uid, changes: number): Promise<void> {
    const amount = changes > FEW_CHANGES ? 'thousands of' : 'some';
    await printHeading(`${uid} is killed with SIGKILL; ${amount} changes without it`);
    await this.#cluster.kill(uid);
    const targetInstance = await this.#writeConcurrently('A', changes);

    await printHeading(
      `${uid} starts again, hears where the others are, and reads what it has missed`,
    );
    await this.#restart(uid, targetInstance);
  }

  async #start(uid: Uid): Promise<void> {
    await this.#cluster.start(uid, ...FLAGS, '--http', `${await this.#httpPortOf(uid)}`);
  }

  /** Returns a server's HTTP port, which stays the same across restarts. */
  async #httpPortOf(uid: Uid): Promise<number> {
    const port = this.#httpPorts.get(uid) ?? (await freePort());
    this.#httpPorts.set(uid, port);
    return port;
  }

  /** Prints the equivalent `curl` command, sends the request, and prints the response. */
  async #http(uid: Uid, method: 'GET' | 'PUT', key: string, body?: string): Promise<void> {
    const url = `http://${LOOPBACK}:${await this.#httpPortOf(uid)}/kv/${key}`;
    narrate(`$ curl ${body === undefined ? '' : `-X ${method} -d ${body} `}${url}`);
    const reply = await fetch(url, body === undefined ? { method } : { method, body });
    const text = (await reply.text()).trim();
    if (!reply.ok) throw new Failure(`${url} was answered with ${reply.status}: ${text}`);
    demoOutput.print(text);
  }

  /**
   * Restarts a server, waits until it is at instance `targetInstance`, and prints how it caught up.
   */
  async #restart(uid: Uid, targetInstance: number): Promise<void> {
    const eventCount = this.#cluster.eventsOf(uid).length;
    await this.#start(uid);
    const newEvents = () => this.#cluster.eventsOf(uid).slice(eventCount);
    const caughtUp = await this.#cluster.waitFor(`${uid} to catch up`, () => {
      return newEvents().find((event, index, events) => {
        if (event.event !== 'advance' || event.instanceNumber < targetInstance) return false;
        // An advance without a link is a jump: wait for the snapshot event that follows it.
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
    const lastChange = this.#changes + count;
    let openInstance = 1;
    const runWriter = async () => {
      const client = new AsyncClient(network);
      while (this.#changes < lastChange) {
        this.#changes += 1;
        const value = `set key-${this.#changes % KEYS} ${this.#changes}`;
        // `mayMove` allows failover, and `lastWord` is the latest error.
        const options = { server, timeoutMs: TIMEOUT_MS, mayMove: true };
        const result = await client.sendRequest({ type: 'request', value }, options);
        if (result.outcome !== 'answered') throw new Failure(`no answer: ${result.lastWord}`);
        const { reply } = result;
        if (reply.type === 'answered')
          openInstance = Math.max(openInstance, reply.instanceNumber + 1);
      }
    };
    try {
      await Promise.all(Array.from({ length: CLIENTS }, runWriter));
    } finally {
      network.close();
    }
    const seconds = ((performance.now() - startMs) / 1_000).toFixed(1);
    const speed = Math.round((1_000 * count) / (performance.now() - startMs));
    narrate(`${CLIENTS} clients have changed ${count} keys in ${seconds} s, ${speed} a second`);
    narrate(`the log is at instance ${openInstance}`);
    return openInstance;
  }

  /** The last step: checks that the servers' state files agree. */
  async #compareStateFiles(): Promise<void> {
    await printHeading('What the three have on their disks, side by side');
    let { sentence: summary, isLevel: isCaughtUp } = compareLogFiles([
      this.#cluster.stateDirectory,
    ]);
    const deadlineMs = performance.now() + TIMEOUT_MS;
    while (!isCaughtUp && performance.now() < deadlineMs) {
      await pause(POLL_INTERVAL_MS);
      ({ sentence: summary, isLevel: isCaughtUp } = compareLogFiles([
        this.#cluster.stateDirectory,
      ]));
    }
    await this.#cluster.destroy();
    if (!isCaughtUp) throw new Failure(`the stores have not converged: ${summary}`);
    demoOutput.print(bold(`${summary}.`));
  }
}

function isSnapshotInstalled(event: TraceEvent): boolean {
  return event.event === 'snapshot' && event.what === 'installed';
}

/** Describes from its trace how a server caught up: by snapshot, by links, or both. */
function describeCatchUp(uid: Uid, events: readonly TraceEvent[]): string[] {
  const steps: string[] = [];
  let links = 0;
  let chunks = 0;
  for (const event of events) {
    if (event.event === 'advance' && event.link !== null) links += 1;
    if (event.event === 'receive' && event.message.type === 'snapshot_chunk') chunks += 1;
    if (event.event !== 'snapshot') continue;
    const { what, instanceNumber, from } = event;
    if (what === 'restored')
      steps.push(`${uid} had on its disk all before instance ${instanceNumber}`);
    if (what !== 'installed') continue;
    const snapshot = `it took over the snapshot of ${from}, of all before ${instanceNumber}`;
    steps.push(`${snapshot}, in ${chunks} part${chunks === 1 ? '' : 's'}`);
    links = 0;
  }
  return [...steps, `it read ${links} links, one after the other`];
}
