/**
 * The messages of a real server, to any machine.
 *
 * With a shared key, every datagram is sealed, and the seal names the sender. Names of hosts are
 * looked up again and again, long messages travel in parts where a network drops them, and members
 * may move.
 */

import type { KeyObject } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { type ChainState, isUpdate, type Link } from '../chain.ts';
import type { Uid } from '../composable-paxos.ts';
import { MAX_DATAGRAM_BYTES, releaseOf } from '../wire/datagrams.ts';
import { encodedBytes } from '../wire/fields.ts';
import { type AddressNews, type Lookup, systemLookup } from './address-book.ts';
import {
  type Address,
  addressOf,
  type Cluster,
  canonicalHost,
  formatAddress,
  isLoopback,
  splitAddress,
} from './cluster.ts';
import { type Envelope, UNSEALED } from './envelope.ts';
import { describe, Failure, UsageError } from './failure.ts';
import { LocalMessenger, type NetworkFaults, type Receiver } from './local-messenger.ts';
import { SHORT_PROBE } from './parts.ts';
import { Post } from './post.ts';
import type { Turns } from './turns.ts';
import { familyOf } from './udp-socket.ts';

export type { NetworkFaults, Receiver } from './local-messenger.ts';

/** The members by the chain, where those can change. */
type Roster = NonNullable<ChainState['membership']>['members'];

/** What keeps strangers out. */
export interface Protection {
  /** The key that servers and clients share; null: there is none. */
  readonly key: KeyObject | null;
  /** Without a key: may it listen where other machines can reach it? */
  readonly trustsNetwork: boolean;
}

const NO_PROTECTION: Protection = { key: null, trustsNetwork: false };

export interface MessengerOptions {
  readonly faults: NetworkFaults;
  readonly protection?: Protection;
  /** Where to listen, if that is not where the others send to; null: it is. */
  readonly listen?: Address | null;
  readonly lookup?: Lookup;
}

/** What an accept holds beside the value, and its seal, take less than this. */
const ROOM_BESIDE_VALUE_BYTES = 512;
const LOOKUP_PATIENCE_MS = 1_000;
/** A server that has not answered for this long, although it was asked, does not run. */
const ALL_ARE_HEARD_AFTER_MS = 3_000;
/** The release since which servers know parts and probes. */
const KNOWS_PARTS = 2;

export class UdpMessenger extends LocalMessenger {
  /** Where the servers are by the chain, as far as the post knows … */
  #met: Roster | null = null;
  /** … and addresses in the chain that are out of date. */
  #outdated: ReadonlyMap<Uid, string> = new Map();
  /** Where it listens, the address at which it must first of all. */
  readonly #own: readonly Address[];
  readonly #post: Post;
  /** The releases of the servers that were heard. */
  readonly #releases = new Map<Uid, number>();
  /** When the servers that were not heard were first asked; null: they never were. */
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
      tell: (news) => turns.run(() => this.#hearNews(news)),
      heardParts: (peer) => {
        if (!this.#releases.has(peer)) this.#releases.set(peer, KNOWS_PARTS);
      },
    });
    this.post = this.#post;
  }

  /**
   * Binds the port of server `uid`, so that no second server can run under this uid here. Peers
   * whose names nobody knows yet are looked up again while it runs. Throws a `Failure` with what
   * to do next; a `UsageError` if strangers could reach it and nothing would keep them out.
   */
  static override async open(
    uid: Uid,
    cluster: Cluster,
    turns: Turns,
    options: MessengerOptions,
  ): Promise<UdpMessenger> {
    const { protection = NO_PROTECTION, lookup = systemLookup } = options;
    const own = await ownAddresses(uid, options.listen ?? addressOf(cluster, uid), lookup);
    for (const address of own) checkProtection(address, protection);
    const envelope = await envelopeFor(protection, uid);
    const messenger = new UdpMessenger(uid, cluster, own, turns, envelope, options);
    const post = messenger.#post;
    await post.openSockets();
    const why = own[0] === undefined ? 'a server listens somewhere' : post.whyNot(own[0]);
    if (why !== null) {
      messenger.close();
      throw new Failure(why);
    }
    // Names that take longer than this become known while the server runs.
    await Promise.race([post.book.open(), pause(LOOKUP_PATIENCE_MS, null, { ref: false })]);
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
   * Also probes them: a newer server answers at once. To hear an older one, the caller must send it
   * a message that it answers.
   */
  unheard(): readonly Uid[] {
    const members = this.#members;
    const voters = members === null ? [...this.servers.keys()] : Object.keys(members);
    const unheard = voters.filter((uid) => uid !== this.uid && !this.#releases.has(uid));
    if (unheard.length === 0) return [];
    this.#askedAllAtMs ??= performance.now();
    if (performance.now() > this.#askedAllAtMs + ALL_ARE_HEARD_AFTER_MS) return [];
    for (const uid of unheard) this.#post.send(uid, SHORT_PROBE);
    return unheard;
  }

  /** These servers are there, by the word of one that was asked. */
  meet(cluster: Cluster): void {
    for (const [uid, address] of cluster) {
      if (uid !== this.uid) this.#post.book.meet(uid, address);
    }
    void this.#post.openSockets();
  }

  /** What the chain says of addresses comes before what a file says, unless it is out of date. */
  protected override moves(): void {
    const members = this.#members;
    if (members === null || members === this.#met) return;
    if (this.#met === null) this.#outdated = this.#outdatedIn(members);
    this.#met = members;
    const places = Object.entries(members).flatMap(([uid, { address }]) => {
      if (this.#outdated.get(uid) === address) return [];
      const { host, port } = splitAddress(address);
      return [[uid, { host: canonicalHost(host), port }] as const];
    });
    this.meet(new Map(places));
  }

  /**
   * A server that is elsewhere than the chain says was moved, and its cluster file was changed for
   * that. So the file also knows where the others are: the chain cannot change before they meet.
   */
  #outdatedIn(members: Roster): ReadonlyMap<Uid, string> {
    const peer = this.uid;
    const before = members[peer]?.address;
    const file = this.servers.get(peer);
    const isThere = [file, ...this.#own].some((one) => one && formatAddress(one) === before);
    if (before === undefined || file === undefined || isThere) return new Map();
    const address = formatAddress(file);
    const why = `moved: tell the chain, --add ${peer}=${address} (there it is at ${before})`;
    this.turns.trace({ event: 'address', peer, address, why });
    const moved = Object.entries(members).filter(([uid]) => this.servers.has(uid));
    return new Map(moved.map(([uid, member]) => [uid, member.address]));
  }

  /** What is missing before the server starts is looked up, and told, again. */
  #hearNews({ peer, address, why, againMs }: AddressNews): void {
    if (this.receiver === null) return;
    const again = againMs === null ? '' : `; it is looked up again in ${againMs / 1_000} s`;
    this.turns.trace({ event: 'address', peer, address, why: `${why}${again}` });
  }

  /** Where the members are, if they may be elsewhere than the cluster file says. */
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

/** Whether an accept with this link fits into a datagram of this many bytes, with its seal. */
export function isShortEnough(link: Link, longestBytes: number): boolean {
  const carried = 'batch' in link ? link.batch : isUpdate(link) ? link.update : null;
  return carried === null || encodedBytes(carried) + ROOM_BESIDE_VALUE_BYTES <= longestBytes;
}

async function envelopeFor({ key }: Protection, uid: Uid): Promise<Envelope> {
  return key === null ? UNSEALED : (await import('./sealed-datagrams.ts')).sealer(key, uid);
}

function checkProtection(address: Address, { key, trustsNetwork }: Protection): void {
  if (key !== null || trustsNetwork || isLoopback(address)) return;
  const where = formatAddress(address);
  const advice = 'give all servers and clients a key with --key-file, or say --trust-network';
  const risk = `any program that reaches ${where} could change the value`;
  throw new UsageError(`${risk}: ${advice}`);
}

/** Where a server is to listen, at most one address of each family. */
async function ownAddresses(uid: Uid, address: Address, lookup: Lookup): Promise<Address[]> {
  const { host } = address;
  try {
    const hosts = (await lookup(host)).map(canonicalHost);
    const families = hosts.map(familyOf);
    const first = hosts.filter((one, index) => families.indexOf(familyOf(one)) === index);
    return first.map((one) => ({ ...address, host: one }));
  } catch (error) {
    const advice = 'mend that, or say with --listen where it is to listen';
    throw new Failure(
      `the host ${host} of server ${uid} is not found: ${describe(error)}; ${advice}`,
    );
  }
}
