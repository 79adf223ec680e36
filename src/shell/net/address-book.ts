/**
 * DNS resolution for the servers of a cluster. A host in the cluster file may be a name that does
 * not resolve yet, or whose address changes. So names are resolved again while the program runs. An
 * unresolved name is retried with exponential backoff. A resolved name is looked up again when its
 * server has been silent for a while, or when a server-to-server message arrives from an unknown
 * address.
 */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import type { Uid } from '../../composable-paxos.ts';
import type { Timer } from '../../environment.ts';
import {
  type Address,
  type Cluster,
  canonicalHost,
  formatAddress,
  isLoopback,
} from '../config/cluster.ts';
import { describeError } from '../runtime/failure.ts';
import { familyOf } from './udp-socket.ts';

/** Resolves a host to all its IP addresses, the preferred one first. Throws if it has none. */
export type Lookup = (host: string) => Promise<readonly string[]>;

/** The result of a DNS lookup: the server's new address, or null if the lookup failed. */
export interface LookupReport {
  readonly peer: Uid;
  readonly address: string | null;
  /** Describes the new address or the failure, for the user. */
  readonly why: string;
  /** The delay until a failed lookup is retried; null if the lookup succeeded. */
  readonly againMs: number | null;
}

export interface AddressBookOptions {
  /** Starts a timer. */
  readonly after: (delayMs: number, callback: () => void) => Timer;
  readonly now: () => number;
  /** Tells the user that an address has changed, or that a lookup has failed. */
  readonly tell: (report: LookupReport) => void;
  readonly lookup?: Lookup;
}

export const MIN_LOOKUP_BACKOFF_MS = 1_000;
export const MAX_LOOKUP_BACKOFF_MS = 60_000;
/** A server counts as silent after this long without a message. A running one sends more often. */
export const SILENT_AFTER_MS = 15_000;
/** The minimum interval between lookups that a message from an unknown address triggers. */
export const MIN_REFRESH_INTERVAL_MS = 5_000;

interface Entry {
  readonly uid: Uid;
  readonly host: string;
  readonly port: number;
  /** The IP addresses in use for this server, the preferred one first. */
  addresses: readonly Address[];
  /** The result of the latest lookup, including addresses that belong to another server. */
  resolved: readonly string[];
  lastMessageAtMs: number;
  backoffMs: number;
  timer: Timer | null;
  isBeingLookedUp: boolean;
}

export class AddressBook {
  readonly #entries = new Map<Uid, Entry>();
  readonly #options: AddressBookOptions;
  readonly #lookup: Lookup;
  /** The server at each `host:port`. */
  #owners: ReadonlyMap<string, Uid> = new Map();
  #lastRefreshAtMs = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  /** Creates an entry for each server. Their names are not resolved until `open` is called. */
  constructor(servers: Cluster, options: AddressBookOptions) {
    this.#options = options;
    this.#lookup = options.lookup ?? systemLookup;
    for (const [uid, address] of servers) this.#entries.set(uid, createEntry(uid, address));
    this.#rebuildOwners();
  }

  /** Sets a server's address, and takes that address away from any other server that had it. */
  setAddress(uid: Uid, address: Address): void {
    const known = this.#entries.get(uid);
    if (known?.host === address.host && known.port === address.port) return;
    known?.timer?.cancel();
    const entry = createEntry(uid, address);
    this.#entries.set(uid, entry);
    this.#removeFromOtherEntries(entry);
    this.#rebuildOwners();
    if (entry.addresses.length === 0) void this.#lookUp(entry);
  }

  /** Resolves all host names now, and keeps them up to date until `close`. Never throws. */
  async open(): Promise<void> {
    const withHostNames = [...this.#entries.values()].filter(({ host }) => isIP(host) === 0);
    await Promise.all(withHostNames.map((entry) => this.#lookUp(entry)));
  }

  /** Stops all further lookups. */
  close(): void {
    this.#isClosed = true;
    for (const { timer } of this.#entries.values()) timer?.cancel();
  }

  /** Returns a server's IP addresses, the preferred one first. Empty if none is known. */
  addressesOf(uid: Uid): readonly Address[] {
    return this.#entries.get(uid)?.addresses ?? [];
  }

  /** Whether a lookup of the server's host name is in flight. */
  isResolving(uid: Uid): boolean {
    return this.#entries.get(uid)?.isBeingLookedUp === true;
  }

  /** Returns a server's configured host and port, unresolved, or null for an unknown server. */
  configuredAddressOf(uid: Uid): Address | null {
    return this.#entries.get(uid) ?? null;
  }

  /** Whether there is a server with this name. */
  has(name: string): boolean {
    return this.#entries.has(name);
  }

  /** The known IP addresses of all servers. */
  get allAddresses(): readonly Address[] {
    return [...this.#entries.values()].flatMap(({ addresses }) => addresses);
  }

  /** Returns the server at an address (in the form of `formatAddress`), or null. */
  ownerOf(address: string): Uid | null {
    return this.#owners.get(address) ?? null;
  }

  /** Records that a message from the server arrived, which confirms its address. */
  recordMessageFrom(uid: Uid): void {
    const entry = this.#entries.get(uid);
    if (entry === undefined) return;
    entry.lastMessageAtMs = this.#options.now();
    entry.backoffMs = MIN_LOOKUP_BACKOFF_MS;
  }

  /**
   * Resolves all host names again, subject to a rate limit. Call it when a server-to-server message
   * arrives from an unknown address: the sender may have moved.
   */
  refreshAll(): void {
    const now = this.#options.now();
    if (now < this.#lastRefreshAtMs + MIN_REFRESH_INTERVAL_MS) return;
    this.#lastRefreshAtMs = now;
    void this.open();
  }

  async #lookUp(entry: Entry): Promise<void> {
    if (entry.isBeingLookedUp) return;
    entry.isBeingLookedUp = true;
    try {
      const hosts = await this.#lookup(entry.host);
      if (!this.#isClosed) this.#applyLookup(entry, hosts);
    } catch (error) {
      if (!this.#isClosed) this.#reportFailure(entry, describeError(error));
    }
    entry.isBeingLookedUp = false;
    if (!this.#isClosed) this.#scheduleLookup(entry);
  }

  #scheduleLookup(entry: Entry): void {
    const isResolved = entry.addresses.length > 0;
    const waitMs = nextLookupDelayMs(entry);
    entry.backoffMs = Math.min(2 * entry.backoffMs, MAX_LOOKUP_BACKOFF_MS);
    entry.timer?.cancel();
    entry.timer = this.#options.after(waitMs, () => {
      const silentMs = this.#options.now() - entry.lastMessageAtMs;
      if (isResolved && silentMs < SILENT_AFTER_MS) return this.#scheduleLookup(entry);
      void this.#lookUp(entry);
    });
  }

  #applyLookup(entry: Entry, hosts: readonly string[]): void {
    const { uid, port } = entry;
    const found = hosts.map((candidate) => ({ host: canonicalHost(candidate), port }));
    entry.resolved = found.map(formatAddress);
    const unclaimed = found.filter((address) => !this.#isTaken(formatAddress(address), uid));
    const [first] = unclaimed;
    if (first === undefined) {
      const where = entry.resolved.join(' ');
      return this.#reportFailure(entry, `its only addresses (${where}) belong to other servers`);
    }
    const before = entry.addresses.map(formatAddress);
    entry.addresses = unclaimed;
    this.#removeFromOtherEntries(entry);
    this.#rebuildOwners();
    const isNew = !before.includes(formatAddress(first));
    if (!isNew) return;
    const address = formatAddress(first);
    const previously = before.length === 0 ? '' : `, no longer at ${before.join(' ')}`;
    const why = `server ${uid} is at ${address}${previously}`;
    this.#options.tell({ peer: uid, address, why, againMs: null });
  }

  /** Reports a failed lookup. The entry keeps its previous addresses. */
  #reportFailure(entry: Entry, reason: string): void {
    const { uid, host } = entry;
    const why = `the host ${host} of server ${uid} cannot be resolved: ${reason}`;
    this.#options.tell({ peer: uid, address: null, why, againMs: nextLookupDelayMs(entry) });
  }

  /** Whether another server has this address, and that server's latest lookup confirms it. */
  #isTaken(address: string, uid: Uid): boolean {
    return [...this.#entries.values()].some((other) => {
      const hasAddress = other.addresses.some((candidate) => formatAddress(candidate) === address);
      return other.uid !== uid && hasAddress && other.resolved.includes(address);
    });
  }

  #removeFromOtherEntries({ uid, addresses }: Entry): void {
    const taken = addresses.map(formatAddress);
    for (const other of this.#entries.values()) {
      if (other.uid === uid) continue;
      other.addresses = other.addresses.filter(
        (candidate) => !taken.includes(formatAddress(candidate)),
      );
    }
  }

  /**
   * Rebuilds the map from addresses to servers. A server at `127.0.0.1:PORT` is also listed under
   * `[::1]:PORT`, and vice versa. That is the source address of its datagrams to peers of the other
   * IP family.
   */
  #rebuildOwners(): void {
    const owners = new Map<string, Uid>();
    const entries = [...this.#entries.values()];
    for (const { uid, addresses } of entries) {
      for (const { host, port } of addresses.filter(isLoopback)) {
        const other = familyOf(host) === 4 ? '::1' : '127.0.0.1';
        owners.set(formatAddress({ host: other, port }), uid);
      }
    }
    for (const { uid, addresses } of entries) {
      for (const address of addresses) owners.set(formatAddress(address), uid);
    }
    this.#owners = owners;
  }
}

function createEntry(uid: Uid, { host, port }: Address): Entry {
  const addresses = isIP(host) === 0 ? [] : [{ host, port }];
  return {
    uid,
    host,
    port,
    addresses,
    resolved: addresses.map(formatAddress),
    lastMessageAtMs: Number.NEGATIVE_INFINITY,
    backoffMs: MIN_LOOKUP_BACKOFF_MS,
    timer: null,
    isBeingLookedUp: false,
  };
}

/**
 * Returns the delay until the next lookup. If the name is resolved, the delay is at least
 * `SILENT_AFTER_MS`, so that the server has time to send a message.
 */
function nextLookupDelayMs({ addresses, backoffMs }: Entry): number {
  return addresses.length > 0 ? Math.max(SILENT_AFTER_MS, backoffMs) : backoffMs;
}

/** Resolves a host with the operating system's resolver. */
export async function systemLookup(host: string): Promise<readonly string[]> {
  const found = await lookup(host, { all: true });
  return [...new Set(found.map(({ address }) => address))];
}
