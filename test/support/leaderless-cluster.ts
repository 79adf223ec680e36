/** A simulated EPaxos cluster, to which tests send client requests and forged peer messages. */
import assert from 'node:assert/strict';
import type { Uid } from '../../src/composable-paxos.ts';
import { LeaderlessReplica } from '../../src/epaxos/replicas.ts';
import type { ClientMessage, PeerMessage } from '../../src/messages.ts';
import type { ReplicaClass } from '../../src/simulator/world/machine.ts';
import { RELIABLE_NETWORK } from '../../src/simulator/world/network.ts';
import { World } from '../../src/simulator/world/world.ts';
import { decodeDatagram, encodeDatagram } from '../../src/trace/all-datagrams.ts';
import type { TraceEvent } from '../../src/trace/events.ts';

/** Servers (three by default) on a fault-free network, with a record of replies to clients. */
export class Cluster {
  readonly answers: string[] = [];
  readonly ignored: string[] = [];
  /** The instances in which something was chosen. */
  readonly chosen = new Set<number>();
  /** How many datagrams of each type the servers have sent each other. */
  readonly datagrams: Record<string, number> = {};
  readonly uids: readonly Uid[];
  readonly world: World;
  #requestCount = 0;

  constructor(
    replicaClass: ReplicaClass = LeaderlessReplica,
    uids: readonly Uid[] = ['A', 'B', 'C'],
  ) {
    this.uids = uids;
    this.world = new World({
      uids,
      seed: 1,
      replicaClass,
      trace: (event) => this.#record(event),
      wrong: (_, why) => assert.fail(why),
    });
    this.world.network.conditions = { ...RELIABLE_NETWORK, minDelayMs: 1, maxDelayMs: 1 };
    this.#dropInvalidMessages();
    for (const uid of uids) this.world.machine(uid).start();
  }

  /** Drops messages that fail validation (a list that is too long, say), as real servers do. */
  #dropInvalidMessages(): void {
    const deliver = this.world.deliver.bind(this.world);
    this.world.deliver = (datagram) => {
      const { from, seq, message } = datagram;
      const cluster = datagram.cluster ?? null;
      const text = from === null ? null : encodeDatagram(seq, message, cluster);
      const isRefused = text !== null && 'rejected' in decodeDatagram(text, this.uids, cluster);
      if (!isRefused) deliver(datagram);
    };
  }

  #record(event: TraceEvent): void {
    if (event.event === 'chosen') this.chosen.add(event.instanceNumber);
    if (event.event === 'send') {
      const { type } = event.message;
      this.datagrams[type] = (this.datagrams[type] ?? 0) + event.to.length;
    }
    if (event.event === 'ignore') this.ignored.push(event.why);
    if (event.event !== 'reply') return;
    const { message } = event;
    if (message.type === 'answered') this.answers.push(message.answer);
    if (message.type === 'found') this.answers.push(`${message.found}`);
    if (message.type === 'refused') this.answers.push(message.why);
  }

  /** Sends a request or query to server `to`, each time with a new client id. */
  ask(to: Uid, kind: 'request' | 'query', line: string): void {
    this.#requestCount += 1;
    const requestId = `${this.#requestCount.toString(16).padStart(16, '0')}-1-1`;
    const message = (
      kind === 'request'
        ? { type: kind, requestId, value: line }
        : { type: kind, requestId, query: line, isLocal: false }
    ) as ClientMessage;
    this.world
      .machine(to)
      .receive({ from: null, to, seq: this.#requestCount, message, client: 'c' });
  }

  /** Delivers a message that claims to come from server `from`. */
  forge(from: Uid, to: Uid, message: PeerMessage): void {
    const cluster = this.world.machine(from).replica?.cluster ?? '';
    this.world.machine(to).receive({ from, to, seq: 1_000_000, message, cluster });
  }

  /** The distinct state digests of the servers: a single one if all have the same state. */
  get digests(): ReadonlySet<string | undefined> {
    return new Set(this.uids.map((uid) => this.world.machine(uid).replica?.digest));
  }

  /** Isolates these servers in both directions, and restores all other connections. */
  isolate(isolated: readonly Uid[]): void {
    const others = (uid: Uid) => this.uids.filter((other) => other !== uid);
    this.world.network.setCuts(
      isolated.flatMap((uid) =>
        others(uid).flatMap((other) => [[uid, other] as const, [other, uid] as const]),
      ),
    );
  }

  run(ms: number): void {
    this.world.runUntil(this.world.nowMs + ms);
  }
}

/** Builds a `pre_accept` for C's first instance, with `after` as its dependencies. */
export const forgedPreAccept = (after: readonly number[]): PeerMessage => {
  const link = { placed: { update: 'set a 1', id: 'C-00000000-1' }, after, id: 'C-00000000-1' };
  return { type: 'pre_accept', instanceNumber: 3, link };
};
