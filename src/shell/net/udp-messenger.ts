/**
 * The messenger of a server whose peers may be on other machines.
 *
 * It adds to `LocalMessenger`: authentication with a shared key, repeated DNS lookups,
 * fragmentation of long messages, and addresses that change with the membership.
 */

import type { KeyObject } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { type ChainState, isUpdate, type Link } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import { MAX_DATAGRAM_BYTES, releaseOf } from '../../wire/datagrams.ts';
import { encodedBytes } from '../../wire/fields.ts';
import {
  type Address,
  addressOf,
  type Cluster,
  canonicalHost,
  formatAddress,
  isLoopback,
  splitAddress,
} from '../config/cluster.ts';
import { describe, Failure, UsageError } from '../runtime/failure.ts';
import type { Turns } from '../runtime/turns.ts';
import { type AddressNews, type Lookup, systemLookup } from './address-book.ts';
import { type Envelope, UNSEALED } from './envelope.ts';
import { SHORT_PROBE } from './fragmentation.ts';
import { LocalMessenger, type NetworkFaults, type Receiver } from './loopback-messenger.ts';
import { familyOf } from './udp-socket.ts';
import { Post } from './udp-transport.ts';

export type { NetworkFaults, Receiver } from './loopback-messenger.ts';

/** The members as recorded in the chain, in a cluster that supports reconfiguration. */
type Roster = NonNullable<ChainState['membership']>['members'];

/** The settings that keep unauthorised senders out. */
export interface Protection {
  /** The key that servers and clients share, or null if there is none. */
  readonly key: KeyObject | null;
  /** Whether the server may listen on a non-loopback address without a key. */
  readonly trustsNetwork: boolean;
}

const NO_PROTECTION: Protection = { key: null, trustsNetwork: false };

export interface MessengerOptions {
  readonly faults: NetworkFaults;
  readonly protection?: Protection;
  /** The address to bind; null for the server's address in the cluster configuration. */
  readonly listen?: Address | null;
  readonly lookup?: Lookup;
}

/** An upper bound for the other fields of an accept message plus its envelope. */
const ROOM_BESIDE_VALUE_BYTES = 512;
const STARTUP_LOOKUP_TIMEOUT_MS = 1_000;
/** A server that has not answered probes for this long is assumed to be down. */
const PROBE_TIMEOUT_MS = 3_000;
/** The first protocol version that supports fragments and probes. */
const FIRST_RELEASE_WITH_PARTS = 2;

export class UdpMessenger extends LocalMessenger {
  /** The membership whose addresses were last passed to the transport. */
  #appliedRoster: Roster | null = null;
  /** Addresses in the chain that are known to be stale, and are ignored. */
  #outdated: ReadonlyMap<Uid, string> = new Map();
  /** The listen addresses. Binding the first one must succeed. */
  readonly #own: readonly Address[];
  readonly #post: Post;
  /** The protocol version of each peer from which a datagram has arrived. */
  readonly #releases = new Map<Uid, number>();
  /** When `unheard` first probed the peers, or null if it never has. */
  #askedAllAtMs: number | null = null;

  private constructor(
    uid: Uid,
    cluster: Cluster,
    own: readonly Address[],
    turns: Turns,
    envelope: Envelope,
    { faults, lookup = systemLookup }: MessengerOptions,
  ) {
    super(uid, cluster, turns, faults);
    this.#own = own;
    // A server does not send to itself over the network.
    const peers = new Map([...cluster].filter(([peer]) => peer !== uid));
    this.#post = new Post(peers, {
      ...this.ears,
      own,
      lookup,
      envelope,
      after: turns.after.bind(turns),
      tell: (news) => turns.run(() => this.#traceLookup(news)),
      heardParts: (peer) => {
        if (!this.#releases.has(peer)) this.#releases.set(peer, FIRST_RELEASE_WITH_PARTS);
      },
    });
    this.post = this.#post;
  }

  /**
   * Binds the port of server `uid`, which also prevents a second server with that uid from starting
   * on this machine. Peers whose names do not resolve yet are retried in the background. Throws a
   * `Failure` with advice if binding fails, and a `UsageError` if other machines could reach the
   * server although there is neither a key nor `--trust-network`.
   */
  static override async open(
    uid: Uid,
    cluster: Cluster,
    turns: Turns,
    options: MessengerOptions,
  ): Promise<UdpMessenger> {
    const { protection = NO_PROTECTION, lookup = systemLookup } = options;
    const own = await resolveOwnAddresses(uid, options.listen ?? addressOf(cluster, uid), lookup);
    for (const address of own) checkProtection(address, protection);
    const envelope = await envelopeFor(protection, uid);
    const messenger = new UdpMessenger(uid, cluster, own, turns, envelope, options);
    const post = messenger.#post;
    await post.openSockets();
    const why = own[0] === undefined ? 'no address to listen on' : post.whyNot(own[0]);
    if (why !== null) {
      messenger.close();
      throw new Failure(why);
    }
    // Slower lookups finish in the background while the server runs.
    await Promise.race([post.book.open(), pause(STARTUP_LOOKUP_TIMEOUT_MS, null, { ref: false })]);
    await post.openSockets();
    return messenger;
  }

  canCarry(link: Link): boolean {
    const { longestBytes } = this.#post;
    return longestBytes >= MAX_DATAGRAM_BYTES || isShortEnough(link, longestBytes);
  }

  olderThan(release: number): readonly Uid[] {
    const members = this.#members;
    const older = [...this.#releases].filter(([, theirs]) => theirs < release);
    return older.map(([uid]) => uid).filter((uid) => members === null || uid in members);
  }

  /**
   * Returns the peers whose version is still unknown, and probes them; after a timeout, returns
   * none. Version 1.0 ignores probes, so the caller must also send a message that it answers.
   */
  unheard(): readonly Uid[] {
    const members = this.#members;
    const voters = members === null ? [...this.servers.keys()] : Object.keys(members);
    const unheard = voters.filter((uid) => uid !== this.uid && !this.#releases.has(uid));
    if (unheard.length === 0) return [];
    this.#askedAllAtMs ??= performance.now();
    if (performance.now() > this.#askedAllAtMs + PROBE_TIMEOUT_MS) return [];
    for (const uid of unheard) this.#post.send(uid, SHORT_PROBE);
    return unheard;
  }

  /** Adds or updates the addresses of these servers, as learned from a peer or from the chain. */
  meet(cluster: Cluster): void {
    for (const [uid, address] of cluster) {
      if (uid !== this.uid) this.#post.book.meet(uid, address);
    }
    void this.#post.openSockets();
  }

  /** Applies the addresses in the chain. They override the cluster file, unless they are stale. */
  protected override moves(): void {
    const members = this.#members;
    if (members === null || members === this.#appliedRoster) return;
    if (this.#appliedRoster === null) this.#outdated = this.#outdatedIn(members);
    this.#appliedRoster = members;
    const places = Object.entries(members).flatMap(([uid, { address }]) => {
      if (this.#outdated.get(uid) === address) return [];
      const { host, port } = splitAddress(address);
      return [[uid, { host: canonicalHost(host), port }] as const];
    });
    this.meet(new Map(places));
  }

  /**
   * Returns the addresses in the chain that should be ignored. If this server's own address differs
   * from the chain's, the server was moved and its cluster file was updated. The file is then
   * trusted for the other servers too, because the chain cannot be corrected until they can reach
   * each other.
   */
  #outdatedIn(members: Roster): ReadonlyMap<Uid, string> {
    const peer = this.uid;
    const before = members[peer]?.address;
    const file = this.servers.get(peer);
    const isThere = [file, ...this.#own].some((one) => one && formatAddress(one) === before);
    if (before === undefined || file === undefined || isThere) return new Map();
    const address = formatAddress(file);
    const why = `moved: register with --add ${peer}=${address} (the membership has ${before})`;
    this.turns.trace({ event: 'address', peer, address, why });
    const moved = Object.entries(members).filter(([uid]) => this.servers.has(uid));
    return new Map(moved.map(([uid, member]) => [uid, member.address]));
  }

  /** Traces a lookup result. Before the server starts it is dropped; a failed lookup is retried. */
  #traceLookup({ peer, address, why, againMs }: AddressNews): void {
    if (this.receiver === null) return;
    const again = againMs === null ? '' : `; it is looked up again in ${againMs / 1_000} s`;
    this.turns.trace({ event: 'address', peer, address, why: `${why}${again}` });
  }

  /** The membership in the chain, or null if the cluster has no reconfiguration. */
  get #members(): Roster | null {
    return (
      (this.receiver as (Receiver & { readonly members?: Roster | null }) | null)?.members ?? null
    );
  }

  protected override heard(peer: Uid | null, body: Uint8Array): void {
    if (peer === null) return this.#post.book.doubt();
    this.#post.book.heard(peer);
    this.#releases.set(peer, releaseOf(body));
  }
}

/** Whether an authenticated accept message with this link fits into `longestBytes`. */
export function isShortEnough(link: Link, longestBytes: number): boolean {
  const carried = 'batch' in link ? link.batch : isUpdate(link) ? link.update : null;
  return carried === null || encodedBytes(carried) + ROOM_BESIDE_VALUE_BYTES <= longestBytes;
}

async function envelopeFor({ key }: Protection, uid: Uid): Promise<Envelope> {
  return key === null ? UNSEALED : (await import('./hmac-envelope.ts')).sealer(key, uid);
}

function checkProtection(address: Address, { key, trustsNetwork }: Protection): void {
  if (key !== null || trustsNetwork || isLoopback(address)) return;
  const where = formatAddress(address);
  const advice = 'give all servers and clients a key with --key-file, or pass --trust-network';
  const risk = `any program that reaches ${where} could change the value`;
  throw new UsageError(`${risk}: ${advice}`);
}

/** Resolves a server's listen address to at most one IP address of each family. */
async function resolveOwnAddresses(uid: Uid, address: Address, lookup: Lookup): Promise<Address[]> {
  const { host } = address;
  try {
    const hosts = (await lookup(host)).map(canonicalHost);
    const families = hosts.map(familyOf);
    const first = hosts.filter((one, index) => families.indexOf(familyOf(one)) === index);
    return first.map((one) => ({ ...address, host: one }));
  } catch (error) {
    const advice = 'fix that, or give the address to bind to with --listen';
    throw new Failure(
      `the host ${host} of server ${uid} cannot be resolved: ${describe(error)}; ${advice}`,
    );
  }
}
