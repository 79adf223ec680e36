/**
 * Reconfiguration in a chaos run: adds, removes and replaces members, one change at a time, while
 * other faults kill and pause servers. A change may therefore fail. But every removed server must
 * exit by itself, and the rest of the cluster must keep working.
 */

import type { Membership } from '../../../src/beyond/store/members-link.ts';
import type { Places } from '../../../src/beyond/store/messages.ts';
import type { Uid } from '../../../src/composable-paxos.ts';
import type { Random } from '../../../src/learn/simulation/random.ts';
import { Asker } from '../../../src/shell/net/async-client.ts';
import { ClientNetwork } from '../../../src/shell/net/client-network.ts';
import { UNSEALED } from '../../../src/shell/net/hmac-envelope.ts';
import { type ChaosCluster, type ChaosServer, waitUntil } from './cluster.ts';

type Kind = 'add' | 'remove' | 'replace';

/** The counters that are printed at the end of a run. */
export type MembersCount =
  | 'servers that joined'
  | 'servers that could not join'
  | 'changes of members'
  | 'changes of members given up';

/** Callbacks for progress and counters. */
interface Listener {
  tell(what: string): void;
  count(what: MembersCount): void;
  /** This server has joined: clients may ask it, too. */
  joined(uid: Uid): void;
}

const MIN_VOTERS = 2;
const MAX_VOTERS = 6;
const SHORTEST_REST_MS = 500;
const LONGEST_REST_MS = 4_000;
const CHANGE_WITHIN_MS = 15_000;
/** Names for all servers that join later. */
const NAMES = ['', '2', '3', '4', '5', '6', '7'].flatMap((n) => [...'ABCDEFGHI'].map((a) => a + n));

export class MembersChaos {
  readonly #cluster: ChaosCluster;
  readonly #founders: readonly Uid[];
  readonly #random: Random;
  readonly #listener: Listener;
  readonly #network: ClientNetwork;
  readonly #asker: Asker;
  #named: number;

  private constructor(
    cluster: ChaosCluster,
    random: Random,
    listener: Listener,
    network: ClientNetwork,
  ) {
    this.#cluster = cluster;
    this.#random = random;
    this.#listener = listener;
    this.#network = network;
    this.#asker = new Asker(network);
    this.#founders = cluster.servers.map(({ uid }) => uid);
    this.#named = this.#founders.length;
  }

  static async open(
    cluster: ChaosCluster,
    random: Random,
    listener: Listener,
  ): Promise<MembersChaos> {
    const network = await ClientNetwork.open(cluster.addresses, UNSEALED, () => {});
    return new MembersChaos(cluster, random, listener, network);
  }

  /** Makes random membership changes, one at a time, until `isEnough` returns true. */
  async changeUntil(isEnough: () => boolean): Promise<void> {
    while (!isEnough()) {
      const restMs = this.#random.between(SHORTEST_REST_MS, LONGEST_REST_MS);
      if (await waitUntil(isEnough, restMs)) return;
      await this.#change(this.#voters);
    }
  }

  /**
   * Waits for removed servers to exit, then kills the rest. Returns those that should have exited.
   */
  async settle(patienceMs: number): Promise<readonly Uid[]> {
    const late = () => this.#removed.filter((one) => one.isRunning && knowsItWasRemoved(one));
    await waitUntil(() => late().length === 0, patienceMs);
    const left = late().map(({ uid }) => uid);
    // A server that was down for too long is unknown to the others, so it cannot learn that it was
    // removed.
    await Promise.all(this.#removed.map((server) => server.kill()));
    this.forgetWhoLeft();
    return left;
  }

  /** Marks removed servers that have exited as gone. An abandoned change may still take effect. */
  forgetWhoLeft(): void {
    for (const server of this.#removed) server.isGone ||= !server.isRunning;
  }

  leave(): void {
    this.#asker.stop();
    this.#network.close();
  }

  /**
   * The members according to the newest chain on any disk; null before the first change. It asks no
   * server, since one that was removed while it was down would answer with outdated members.
   */
  get #membership(): Membership | null {
    const states = this.#cluster.servers.flatMap(({ state }) => state ?? []);
    const [newest] = states.sort((a, b) => b.instanceNumber - a.instanceNumber);
    return newest?.membership ?? null;
  }

  get #removed(): readonly ChaosServer[] {
    const members = this.#membership?.members;
    if (members === undefined) return [];
    return this.#cluster.servers.filter(({ uid }) => !(uid in members));
  }

  get #voters(): readonly Uid[] {
    const members = this.#membership?.members;
    if (members === undefined) return this.#founders;
    return Object.keys(members).filter((uid) => members[uid]?.role === 'voting');
  }

  async #change(voters: readonly Uid[]): Promise<void> {
    const kinds: readonly Kind[] = [
      ...(voters.length < MAX_VOTERS ? ['add' as const] : []),
      ...(voters.length > MIN_VOTERS ? ['remove' as const] : []),
      'replace',
    ];
    const kind = this.#random.pick(kinds);
    const goes = kind === 'add' ? null : this.#random.pick(voters);
    const comes = kind === 'remove' ? null : await this.#newcomer();
    if (kind !== 'remove' && comes === null) return;
    this.#listener.tell(`${kind} ${[goes, comes?.uid].filter((uid) => uid).join(' by ')}`);
    await this.#ask(goes, comes);
  }

  /** Starts a new server. Returns null if it was not admitted. */
  async #newcomer(): Promise<ChaosServer | null> {
    const uid = NAMES[this.#named];
    this.#named += 1;
    const others = this.#cluster.servers.filter(({ isTaken, isRunning }) => !isTaken && isRunning);
    if (uid === undefined || others.length === 0) return null;
    const server = await this.#cluster.newcomer(uid, this.#random.pick(others));
    server.isTaken = true;
    const isIn = await server.join();
    server.isTaken = false;
    this.#listener.count(isIn ? 'servers that joined' : 'servers that could not join');
    if (!isIn) return null;
    this.#cluster.add(server);
    this.#listener.joined(uid);
    return server;
  }

  async #ask(goes: Uid | null, comes: ChaosServer | null): Promise<void> {
    if (goes !== null) this.#cluster.server(goes).mayLeave = true;
    const vote: Places = comes === null ? {} : { [comes.uid]: null };
    const remove = goes === null ? [] : [goes];
    const change = { remove, vote, join: {}, follow: {}, isForced: false };
    const server = this.#random.pick(this.#cluster.servers).uid;
    const options = { server, timeoutMs: CHANGE_WITHIN_MS, mayMove: true };
    const ended = await this.#asker.ask({ type: 'change', ...change }, options);
    if (ended.outcome === 'answered') return this.#listener.count('changes of members');
    this.#listener.count('changes of members given up');
  }
}

/** Whether a server should exit: its state has its removal, and a link chosen after that. */
function knowsItWasRemoved({ uid, state }: ChaosServer): boolean {
  const { membership, instanceNumber = 0 } = state ?? {};
  if (membership === undefined || uid in membership.members) return false;
  return instanceNumber > membership.since + 1;
}
