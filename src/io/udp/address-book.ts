/**
 * DNS resolution for the servers of a cluster. A host in the cluster file may be a name that does
 * not resolve yet, or whose address changes. So lookups are repeated.
 *
 * They have a cost. Node runs only two at once, so a hanging lookup delays those of a program that
 * embeds a node. Nor can it be cancelled: even `process.exit` waits for it, and so does a second
 * Ctrl-C. So a server looks up only a peer that is silent or sends from a new address, or all peers
 * after a message from an unknown sender. A client cannot tell which server has answered, so it
 * keeps looking up every name.
 */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import type { Uid } from '../../composable-paxos.ts';
import type { Timer } from '../../environment.ts';
import { describeError } from '../cli/failure.ts';
import {
  type Address,
  type Cluster,
  canonicalHost,
  formatAddress,
  isLoopback,
} from '../cluster.ts';
import { familyOf } from './open-socket.ts';

/** Resolves a host to all its IP addresses, the preferred one first. Throws if it has none. */
export type Lookup = (host: string) => Promise<readonly string[]>;

/** The result of a DNS lookup: the server's new address, or null if the lookup failed. */
export interface LookupReport {
  readonly peer: Uid;
  readonly address: string | null;
  /** Describes the new address or the failure, for the user. */
  readonly why: string;
  /** The backoff before a failed lookup is retried; null if the lookup succeeded. */
  readonly againMs: number | null;
}

export interface AddressBookOptions {
  /** Starts a timer. */
  readonly after: (delayMs: number, callback: () => void) => Timer;
  readonly now: () => number;
  /** Tells the user that a server has moved, or that a lookup has failed. */
  readonly tell: (report: LookupReport) => void;
  /** Called when a lookup adds an address, even if that is not reported. */
  readonly onNewAddress?: () => void;
  readonly lookup?: Lookup;
  /**
   * If set, only the lookups of silent servers are repeated. The caller must then call `refreshAll`
   * when a message shows that an address has another sender.
   */
  readonly checksSenders?: boolean;
}

export const MIN_LOOKUP_BACKOFF_MS = 1_000;
/** The pause between lookups of a name. Only a name that has never resolved starts below it. */
export const MAX_LOOKUP_BACKOFF_MS = 5_000;
/** A server counts as silent after this long without a message. An idle one often does. */
export const SILENT_AFTER_MS = 15_000;
/** The minimum interval between lookups that a message from an unknown address triggers. */
export const MIN_REFRESH_INTERVAL_MS = 5_000;
/** Failed lookups that are less than this far apart count as one outage, which is reported once. */
const OUTAGE_GAP_MS = 60_000;
/** Bounds the extra pause after a slow lookup. In a suspended process, one can last for hours. */
const MAX_EXTRA_PAUSE_MS = 10_000;

interface Entry extends Address {
  readonly uid: Uid;
  /** The IP addresses in use for this server, the preferred one first. */
  addresses: readonly Address[];
  /** The result of the latest lookup. Another server may take any address that is not in it. */
  resolved: readonly Address[];
  backoffMs: number;
  /** A retired entry is never looked up again. */
  status: 'idle' | 'resolving' | 'retired';
  lastMessageAtMs?: number;
  /** The latest address from which the server has sent, although it is not among `addresses`. */
  otherSource?: { readonly address: string; readonly atMs: number };
  lastFailureAtMs?: number;
  timer?: Timer;
}

export class AddressBook {
  readonly #entries = new Map<Uid, Entry>();
  readonly #options: AddressBookOptions;
  /** The server at each `host:port`. */
  readonly #owners = new Map<string, Uid>();
  #lastRefreshAtMs = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  /** Creates an entry for each server. Their names are not resolved until `open` is called. */
  constructor(servers: Cluster, options: AddressBookOptions) {
    this.#options = options;
    for (const [uid, address] of servers) this.#entries.set(uid, createEntry(uid, address));
    this.#rebuildOwners();
  }

  /** Sets a server's address, and takes that address away from any other server that had it. */
  setAddress(uid: Uid, address: Address): void {
    const known = this.#entries.get(uid);
    if (known !== undefined && known.status !== 'retired' && contains([known], address)) return;
    for (const other of this.#entries.values()) {
      if (other !== known && !contains([other], address)) continue;
      other.status = 'retired';
      other.resolved = [];
      other.timer?.cancel();
    }
    const entry = createEntry(uid, address);
    this.#entries.set(uid, entry);
    this.#assign(entry, entry.addresses);
    void this.#lookUp(entry);
  }

  /** Resolves all host names now, and keeps them up to date until `close`. Never throws. */
  async open(): Promise<void> {
    await Promise.all([...this.#entries.values()].map((entry) => this.#lookUp(entry)));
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
    return this.#entries.get(uid)?.status === 'resolving';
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

  /** Records a server's message, and prefers `source`. Checks for a move if that is not its own. */
  recordMessageFrom(uid: Uid, source?: Address): void {
    const entry = this.#entries.get(uid);
    if (entry === undefined) return;
    if (source !== undefined && !contains(entry.addresses, source)) {
      return this.#checkForMove(entry, formatAddress(source));
    }
    entry.lastMessageAtMs = this.#options.now();
    if (source !== undefined && entry.addresses.length > 1) {
      entry.addresses = putFirst(source, entry.addresses);
    }
  }

  /**
   * Looks up a server that has sent an authenticated message from another address, and the server
   * that had that address. DNS may lag, so both count as silent until they send from their own.
   * Behind NAT, the other address stays, and only its first message causes a lookup.
   */
  #checkForMove(entry: Entry, address: string): void {
    const { otherSource: before } = entry;
    if (!this.#options.checksSenders || before?.address === address) return;
    const atMs = this.#options.now();
    if (before !== undefined && atMs < before.atMs + MIN_REFRESH_INTERVAL_MS) return;
    entry.otherSource = { address, atMs };
    for (const each of this.#entries.values()) {
      if (each !== entry && each.uid !== this.ownerOf(address)) continue;
      each.lastMessageAtMs = Number.NEGATIVE_INFINITY;
      void this.#lookUp(each);
    }
  }

  /** Resolves all host names early, subject to a rate limit. Call it if a server may have moved. */
  refreshAll(): void {
    const now = this.#options.now();
    if (now < this.#lastRefreshAtMs + MIN_REFRESH_INTERVAL_MS) return;
    this.#lastRefreshAtMs = now;
    void this.open();
  }

  /** Schedules the next lookup. With `checksSenders`, postpones it while the server sends. */
  #lookUpOnceSilent(entry: Entry, delayMs: number): void {
    entry.timer = this.#options.after(delayMs, () => {
      if (!this.#options.checksSenders || this.#isSilent(entry)) void this.#lookUp(entry);
      else this.#lookUpOnceSilent(entry, entry.backoffMs);
    });
  }

  #isSilent({ lastMessageAtMs = Number.NEGATIVE_INFINITY }: Entry): boolean {
    return this.#options.now() - lastMessageAtMs >= SILENT_AFTER_MS;
  }

  async #lookUp(entry: Entry): Promise<void> {
    if (this.#isClosed || entry.status !== 'idle' || isIP(entry.host) !== 0) return;
    const { lookup = systemLookup } = this.#options;
    entry.status = 'resolving';
    entry.timer?.cancel();
    // The lookup of a stopped server may hang, while another server already has its address.
    entry.timer = this.#options.after(MAX_LOOKUP_BACKOFF_MS, () => (entry.resolved = []));
    const startMs = this.#options.now();
    let hosts: readonly string[] = [];
    let failure: string | null = null;
    try {
      hosts = await lookup(entry.host);
    } catch (error) {
      failure = describeError(error);
    }
    if (this.#isClosed || entry.status !== 'resolving') return;
    entry.status = 'idle';
    entry.resolved = hosts.map((host) => ({ host: canonicalHost(host), port: entry.port }));
    const isUsable = this.#freeAddressesOf(entry).length > 0;
    if (isUsable) entry.backoffMs = MAX_LOOKUP_BACKOFF_MS;
    entry.timer.cancel();
    // A slow resolver gets a longer pause, so that our lookups do not keep it busy all the time.
    const extraPauseMs = Math.min(this.#options.now() - startMs, MAX_EXTRA_PAUSE_MS);
    this.#lookUpOnceSilent(entry, entry.backoffMs + extraPauseMs);
    failure ??= `its only addresses (${entry.resolved.map(formatAddress)}) belong to other servers`;
    if (!isUsable) this.#reportFailure(entry, failure);
    for (const each of this.#entries.values()) {
      // Another server may have waited for an address that this name has just given up.
      if (each === entry || !containsAll(each.addresses, each.resolved)) this.#applyLookup(each);
    }
  }

  /**
   * Updates a server's addresses. A resolver may reorder a name's addresses, or omit some. So a
   * server keeps the address from which it sends, until it falls silent. But an answer with none of
   * the known addresses counts as a *move*, and takes effect at once.
   */
  #applyLookup(entry: Entry): void {
    const { uid, addresses: before } = entry;
    const found = this.#freeAddressesOf(entry);
    const [first] = found;
    if (first === undefined) return;
    const hasMoved = !found.some((address) => contains(before, address));
    const [inUse = first] = hasMoved || this.#isSilent(entry) ? found : before;
    this.#assign(entry, putFirst(inUse, found));
    if (!containsAll(before, found)) this.#options.onNewAddress?.();
    if (!hasMoved) return;
    const address = formatAddress(first);
    const previously = before.length === 0 ? '' : `, no longer at ${before.map(formatAddress)}`;
    const why = `server ${uid} is at ${address}${previously}`;
    this.#options.tell({ peer: uid, address, why, againMs: null });
  }

  /** Reports the first failures of an outage. The entry keeps its addresses, which may work. */
  #reportFailure(entry: Entry, reason: string): void {
    const { uid, host, backoffMs, lastFailureAtMs = Number.NEGATIVE_INFINITY } = entry;
    entry.backoffMs = Math.min(2 * backoffMs, MAX_LOOKUP_BACKOFF_MS);
    entry.lastFailureAtMs = this.#options.now();
    const isSameOutage = entry.lastFailureAtMs - lastFailureAtMs < OUTAGE_GAP_MS;
    if (isSameOutage && backoffMs === MAX_LOOKUP_BACKOFF_MS) return;
    const why = `the host ${host} of server ${uid} cannot be resolved: ${reason}`;
    this.#options.tell({ peer: uid, address: null, why, againMs: backoffMs });
  }

  /**
   * Returns the resolved addresses, except those that their owner's latest lookup confirms.
   *
   * So after a failed lookup, a server keeps its address only if no other name resolves to it. If a
   * stopped server's DNS record still has that address and port, one failed lookup gives it to the
   * stopped server. The remedy is to remove that record.
   */
  #freeAddressesOf({ uid, resolved }: Entry): readonly Address[] {
    return resolved.filter((address) => {
      const owner = this.ownerOf(formatAddress(address)) ?? uid;
      return owner === uid || !contains(this.#entries.get(owner)?.resolved ?? [], address);
    });
  }

  /** Gives these addresses to one server, and takes them away from all others. */
  #assign(entry: Entry, addresses: readonly Address[]): void {
    for (const other of this.#entries.values()) {
      other.addresses = other.addresses.filter((address) => !contains(addresses, address));
    }
    entry.addresses = addresses;
    // The move is complete. The server may leave this address and return to it later.
    const source = entry.otherSource?.address;
    if (addresses.some((address) => formatAddress(address) === source)) delete entry.otherSource;
    this.#rebuildOwners();
  }

  /**
   * Rebuilds the map from addresses to servers. A server at `127.0.0.1:PORT` is also listed under
   * `[::1]:PORT`, and vice versa. That is the source address of its datagrams to peers of the other
   * IP family.
   */
  #rebuildOwners(): void {
    this.#owners.clear();
    for (const { uid, addresses } of this.#entries.values()) {
      for (const { host, port } of addresses.filter(isLoopback)) {
        const alias = formatAddress({ host: familyOf(host) === 4 ? '::1' : '127.0.0.1', port });
        if (!this.#owners.has(alias)) this.#owners.set(alias, uid);
      }
      for (const address of addresses) this.#owners.set(formatAddress(address), uid);
    }
  }
}

function createEntry(uid: Uid, { host, port }: Address): Entry {
  const addresses = isIP(host) === 0 ? [] : [{ host, port }];
  const backoffMs = MIN_LOOKUP_BACKOFF_MS;
  return { uid, host, port, addresses, resolved: addresses, backoffMs, status: 'idle' };
}

function contains(addresses: readonly Address[], { host, port }: Address): boolean {
  return addresses.some((address) => address.host === host && address.port === port);
}

function containsAll(addresses: readonly Address[], others: readonly Address[]): boolean {
  return others.every((address) => contains(addresses, address));
}

function putFirst(first: Address, addresses: readonly Address[]): readonly Address[] {
  return [first, ...addresses.filter(({ host }) => host !== first.host)];
}

/** Resolves a host with the operating system's resolver. */
export async function systemLookup(host: string): Promise<readonly string[]> {
  const found = await lookup(host, { all: true });
  return [...new Set(found.map(({ address }) => address))];
}
