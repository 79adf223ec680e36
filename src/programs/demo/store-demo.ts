/**
 * `npm run demo -- --store`: runs three stores as local processes, and sets and reads keys through
 * all of them. One is killed twice: it first misses a hundred writes, and then thousands. The
 * servers' own output would be too long, so the demo summarizes it in lines that start with `--`.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Uid } from '../../composable-paxos.ts';
import { Asker } from '../../shell/net/async-client.ts';
import { ClientNetwork } from '../../shell/net/client-network.ts';
import { UNSEALED } from '../../shell/net/hmac-envelope.ts';
import { Failure } from '../../shell/runtime/failure.ts';
import type { TraceEvent } from '../../trace/events.ts';
import { compareLogFiles } from '../check/logs.ts';
import { freePort, LOOPBACK } from '../common/free-port.ts';
import type { Stage } from './stage.ts';
import { bold, heading, lines, say } from './words.ts';

/**
 * Writes are batched into links. The log is kept so short that catching up on thousands of writes
 * needs a snapshot.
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
  readonly #stage: Stage;
  readonly #httpPorts = new Map<Uid, number>();
  #changes = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  async play(): Promise<void> {
    await heading('Three stores start, each a process of its own');
    await Promise.all(this.#stage.uids.map((uid) => this.#start(uid)));

    await heading('Keys are set through one store, and read through the others');
    await this.#stage.runClient('A', 'set color "dark blue"', '--wait');
    await this.#stage.runClient('B', '--read', 'get color');
    await this.#stage.runClient('C', 'add visits 1', '--wait');
    await this.#stage.runClient('A', 'add visits 1', '--wait');
    await this.#stage.runClient('B', 'swap color red green', '--wait');
    await this.#stage.runClient('C', '--read', 'keys');

    await heading('The same over HTTP: each store has a port for it, and any of them will do');
    await this.#http('A', 'GET', 'color');
    await this.#http('B', 'PUT', 'color', 'green');
    await this.#http('C', 'GET', 'color');

    await this.#killAndRestart('C', FEW_CHANGES);
    await this.#killAndRestart('C', MANY_CHANGES);
    await this.#compare();
  }

  /** Kills a server, makes `changes` writes without it, and restarts it. */
  async #killAndRestart(lost: Uid, changes: number): Promise<void> {
    const many = changes > FEW_CHANGES ? 'thousands of' : 'some';
    await heading(`${lost} is killed with SIGKILL; ${many} changes without it`);
    await this.#stage.kill(lost);
    const reached = await this.#changeMany('A', changes);

    await heading(`${lost} starts again, hears where the others are, and reads what it has missed`);
    await this.#startAgain(lost, reached);
  }

  async #start(uid: Uid): Promise<void> {
    await this.#stage.start(uid, ...FLAGS, '--http', `${await this.#httpPortOf(uid)}`);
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
    say(`$ curl ${body === undefined ? '' : `-X ${method} -d ${body} `}${url}`);
    const reply = await fetch(url, body === undefined ? { method } : { method, body });
    const text = (await reply.text()).trim();
    if (!reply.ok) throw new Failure(`${url} was answered with ${reply.status}: ${text}`);
    lines.say(text);
  }

  /** Restarts a server, waits until it is at instance `reached`, and prints how it caught up. */
  async #startAgain(uid: Uid, reached: number): Promise<void> {
    const past = this.#stage.eventsOf(uid).length;
    await this.#start(uid);
    const fresh = () => this.#stage.eventsOf(uid).slice(past);
    const level = await this.#stage.waitFor(`${uid} to catch up`, () => {
      return fresh().find((one, index, events) => {
        if (one.event !== 'advance' || one.instanceNumber < reached) return false;
        // An advance without a link is a jump: wait for the snapshot event that follows it.
        return one.link !== null || events.slice(index).some(isInstalled);
      });
    });
    const [start] = fresh();
    for (const line of describeCatchUp(uid, fresh())) say(line);
    say(`${uid} caught up ${Math.ceil(level.at - (start?.at ?? 0))} ms after its start`);
  }

  /** Makes `count` writes from concurrent clients. Returns the instance that the log reached. */
  async #changeMany(server: Uid, count: number): Promise<number> {
    const network = await ClientNetwork.open(this.#stage.addresses, UNSEALED, () => {});
    const startMs = performance.now();
    const until = this.#changes + count;
    let reached = 1;
    const change = async () => {
      const asker = new Asker(network);
      while (this.#changes < until) {
        this.#changes += 1;
        const value = `set key-${this.#changes % KEYS} ${this.#changes}`;
        const options = { server, timeoutMs: TIMEOUT_MS, mayMove: true };
        const ended = await asker.ask({ type: 'request', value }, options);
        if (ended.outcome !== 'answered') throw new Failure(`no answer: ${ended.lastWord}`);
        const { reply } = ended;
        if (reply.type === 'answered') reached = Math.max(reached, reply.instanceNumber + 1);
      }
    };
    try {
      await Promise.all(Array.from({ length: CLIENTS }, change));
    } finally {
      network.close();
    }
    const seconds = ((performance.now() - startMs) / 1_000).toFixed(1);
    const speed = Math.round((1_000 * count) / (performance.now() - startMs));
    say(`${CLIENTS} clients have changed ${count} keys in ${seconds} s, ${speed} a second`);
    say(`the log is at instance ${reached}`);
    return reached;
  }

  /** The last step: checks that the servers' state files agree. */
  async #compare(): Promise<void> {
    await heading('What the three have on their disks, side by side');
    let { sentence, isLevel } = compareLogFiles([this.#stage.stateDirectory]);
    const untilMs = performance.now() + TIMEOUT_MS;
    while (!isLevel && performance.now() < untilMs) {
      await pause(POLL_INTERVAL_MS);
      ({ sentence, isLevel } = compareLogFiles([this.#stage.stateDirectory]));
    }
    await this.#stage.clear();
    if (!isLevel) throw new Failure(`the stores have not converged: ${sentence}`);
    lines.say(bold(`${sentence}.`));
  }
}

function isInstalled(event: TraceEvent): boolean {
  return event.event === 'snapshot' && event.what === 'installed';
}

/** Describes from its trace how a server caught up: by snapshot, by links, or both. */
function describeCatchUp(uid: Uid, events: readonly TraceEvent[]): string[] {
  const came: string[] = [];
  let links = 0;
  let parts = 0;
  for (const event of events) {
    if (event.event === 'advance' && event.link !== null) links += 1;
    if (event.event === 'receive' && event.message.type === 'snapshot_chunk') parts += 1;
    if (event.event !== 'snapshot') continue;
    const { what, instanceNumber, from } = event;
    if (what === 'restored')
      came.push(`${uid} had on its disk all before instance ${instanceNumber}`);
    if (what !== 'installed') continue;
    const snapshot = `it took over the snapshot of ${from}, of all before ${instanceNumber}`;
    came.push(`${snapshot}, in ${parts} part${parts === 1 ? '' : 's'}`);
    links = 0;
  }
  return [...came, `it read ${links} links, one after the other`];
}
