/**
 * Reconfiguration in a chaos run: adds, removes and replaces members, one change at a time, while
 * other faults kill and pause servers. A change may therefore fail. But every removed server must
 * exit by itself, and the rest of the cluster must keep working.
 */

import type { Uid } from '../../../src/composable-paxos.ts';
import { AsyncClient } from '../../../src/io/client/async-client.ts';
import { ClientNetwork } from '../../../src/io/client/client-network.ts';
import { NO_AUTHENTICATION } from '../../../src/io/udp/envelope.ts';
import { waitUntil } from '../../../src/programs/cluster/local-cluster.ts';
import type { Random } from '../../../src/simulator/world/random.ts';
import type { Membership } from '../../../src/store/messages/members-link.ts';
import type { AddressesByUid } from '../../../src/store/messages/messages.ts';
import type { ChaosCluster, ChaosServer } from './cluster.ts';

type ChangeKind = 'add' | 'remove' | 'replace';

/** The counters that are printed at the end of a run. */
export type MembershipCounter =
  | 'servers that joined'
  | 'servers that could not join'
  | 'changes of members'
  | 'changes of members given up';

/** Callbacks for progress and counters. */
interface Listener {
  /** Prints a progress line. */
  tell(message: string): void;
  count(counter: MembershipCounter): void;
  /** Called when a server has joined, so that clients can use it too. */
  joined(uid: Uid): void;
}

const MIN_VOTERS = 2;
const MAX_VOTERS = 6;
const MIN_PAUSE_MS = 500;
const MAX_PAUSE_MS = 4_000;
const CHANGE_TIMEOUT_MS = 15_000;
/** Names for all servers that join later. */
const SERVER_NAMES = ['', '2', '3', '4', '5', '6', '7'].flatMap((suffix) =>
  [...'ABCDEFGHI'].map((letter) => letter + suffix),
);

export class MembersChaos {
  readonly #cluster: ChaosCluster;
  readonly #founders: readonly Uid[];
  readonly #random: Random;
  readonly #listener: Listener;
  readonly #network: ClientNetwork;
  readonly #client: AsyncClient;
  #nextNameIndex: number;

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
    this.#client = new AsyncClient(network);
    this.#founders = cluster.servers.map(({ uid }) => uid);
    this.#nextNameIndex = this.#founders.length;
  }

  static async open(
    cluster: ChaosCluster,
    random: Random,
    listener: Listener,
  ): Promise<MembersChaos> {
    const network = await ClientNetwork.open(cluster.addresses, NO_AUTHENTICATION, () => {});
    return new MembersChaos(cluster, random, listener, network);
  }

  /** Makes random membership changes, one at a time, until `shouldStop` returns true. */
  async changeUntil(shouldStop: () => boolean): Promise<void> {
    while (!shouldStop()) {
      const pauseMs = this.#random.between(MIN_PAUSE_MS, MAX_PAUSE_MS);
      if (await waitUntil(shouldStop, pauseMs)) return;
      await this.#makeRandomChange(this.#voters);
    }
  }

  /**
   * Waits for removed servers to exit, then kills the rest. Returns those that should have exited.
   */
  async settle(timeoutMs: number): Promise<readonly Uid[]> {
    const overdueServers = () =>
      this.#removedServers.filter((server) => server.isRunning && knowsItWasRemoved(server));
    await waitUntil(() => overdueServers().length === 0, timeoutMs);
    const stillRunning = overdueServers().map(({ uid }) => uid);
    // A server that was down for too long is unknown to the others, so it cannot learn that it was
    // removed.
    await Promise.all(this.#removedServers.map((server) => server.kill()));
    this.forgetWhoLeft();
    return stillRunning;
  }

  /** Marks removed servers that have exited as gone. An abandoned change may still take effect. */
  forgetWhoLeft(): void {
    for (const server of this.#removedServers) server.isGone ||= !server.isRunning;
  }

  /** Stops the client and closes its socket. */
  leave(): void {
    this.#client.stop();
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

  get #removedServers(): readonly ChaosServer[] {
    const members = this.#membership?.members;
    if (members === undefined) return [];
    return this.#cluster.servers.filter(({ uid }) => !(uid in members));
  }

  get #voters(): readonly Uid[] {
    const members = this.#membership?.members;
    if (members === undefined) return this.#founders;
    return Object.keys(members).filter((uid) => members[uid]?.role === 'voting');
  }

  async #makeRandomChange(voters: readonly Uid[]): Promise<void> {
    const kinds: ChangeKind[] = [];
    if (voters.length < MAX_VOTERS) kinds.push('add');
    if (voters.length > MIN_VOTERS) kinds.push('remove');
    kinds.push('replace');
    const kind = this.#random.pick(kinds);
    const leavingUid = kind === 'add' ? null : this.#random.pick(voters);
    const newServer = kind === 'remove' ? null : await this.#startNewServer();
    if (kind !== 'remove' && newServer === null) return;
    this.#listener.tell(
      `${kind} ${[leavingUid, newServer?.uid].filter((uid) => uid).join(' by ')}`,
    );
    await this.#requestChange(leavingUid, newServer);
  }

  /** Starts a new server. Returns null if it was not admitted. */
  async #startNewServer(): Promise<ChaosServer | null> {
    const uid = SERVER_NAMES[this.#nextNameIndex];
    this.#nextNameIndex += 1;
    const contacts = this.#cluster.servers.filter(
      ({ isTaken, isRunning }) => !isTaken && isRunning,
    );
    if (uid === undefined || contacts.length === 0) return null;
    const server = await this.#cluster.newcomer(uid, this.#random.pick(contacts));
    server.isTaken = true;
    const hasJoined = await server.join();
    server.isTaken = false;
    this.#listener.count(hasJoined ? 'servers that joined' : 'servers that could not join');
    if (!hasJoined) return null;
    this.#cluster.add(server);
    this.#listener.joined(uid);
    return server;
  }

  async #requestChange(leavingUid: Uid | null, newServer: ChaosServer | null): Promise<void> {
    if (leavingUid !== null) this.#cluster.server(leavingUid).mayLeave = true;
    const vote: AddressesByUid = newServer === null ? {} : { [newServer.uid]: null };
    const remove = leavingUid === null ? [] : [leavingUid];
    const change = { remove, vote, join: {}, follow: {}, isForced: false };
    const server = this.#random.pick(this.#cluster.servers).uid;
    const options = { server, timeoutMs: CHANGE_TIMEOUT_MS, mayMove: true };
    const result = await this.#client.sendRequest({ type: 'change', ...change }, options);
    if (result.outcome === 'answered') return this.#listener.count('changes of members');
    this.#listener.count('changes of members given up');
  }
}

/** Whether a server should exit: its state has its removal, and a link chosen after that. */
function knowsItWasRemoved({ uid, state }: ChaosServer): boolean {
  const { membership, instanceNumber = 0 } = state ?? {};
  if (membership === undefined || uid in membership.members) return false;
  return instanceNumber > membership.since + 1;
}
