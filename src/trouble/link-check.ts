/**
 * Keeps a server from sending or saving a link that it could not load again. Its peers would reject
 * that link too, so no later value would be chosen. Links from the network and from the disk have
 * been validated, so only a layer can make such a link.
 */
import type { Link, LinkId } from '../chain.ts';
import { type Check, describeMismatch, type KnownServers } from '../checks/mismatch.ts';
import { CHAIN_SCHEMA, isLink, isValue } from '../fields.ts';
import type { PeerMessage } from '../messages.ts';
import type { ReplicaEvent } from '../replica-events.ts';
import type { ServerState } from '../state.ts';

/**
 * Returns the links that `state` keeps beside its chain, and that the last saved state did not.
 * Returns null if the state is not of the finder's kind.
 */
type KeptLinkFinder = (state: ServerState, lastState: ServerState | null) => Link[] | null;

/** Part I keeps no chosen links. Other files may add finders. */
export const KEPT_LINK_FINDERS: KeptLinkFinder[] = [];

const MAX_REMEMBERED_LINKS = 16;

/** Checks one run of a server. */
export class LinkCheck {
  readonly #knownServers: () => KnownServers;
  #lastState: ServerState | null = null;
  /**
   * The JSON of recent valid links, by id. A link is checked again at each step, because a layer
   * may mutate it, and comparing is five times as fast as validating.
   */
  readonly #validTexts = new Map<LinkId, string>();

  constructor(knownServers: () => KnownServers) {
    this.#knownServers = knownServers;
  }

  /** Throws if a state that is about to be saved has an invalid link, or the effect of one. */
  checkState(state: ServerState): void {
    if (state.acceptedValue !== null) this.#checkLink(state.acceptedValue);
    const keptLinks = KEPT_LINK_FINDERS.map((find) => find(state, this.#lastState)).find(Boolean);
    if (keptLinks) for (const link of keptLinks) this.#checkLink(link);
    else this.#checkChain(state);
    this.#lastState = state;
  }

  /** Throws if a message of Paxos has an invalid link, for which the peers would reject it. */
  checkMessage(message: PeerMessage): void {
    let link = message.type === 'promise' ? message.lastAcceptedValue : null;
    if (message.type === 'accept' || message.type === 'accepted') link = message.proposalValue;
    if (link !== null && link !== this.#lastState?.acceptedValue) this.#checkLink(link);
  }

  /** Throws if a link is queued whose value is no string: printing it would crash first. */
  checkEvent(event: ReplicaEvent): void {
    if (event.event !== 'update' || event.what !== 'queued') return;
    if (typeof event.value !== 'string') this.#check(isValue, event.value, 'link.update');
  }

  /** Spares the link of a validated accept a second validation, unless a layer changes it. */
  noteReceived(message: PeerMessage): void {
    if (message.type !== 'accept') return;
    this.#remember(message.proposalValue, JSON.stringify(message.proposalValue));
  }

  /** A layer can change a link after it was accepted. Then only the chain shows that. */
  #checkChain(state: ServerState): void {
    const last = this.#lastState;
    for (const name of ['currentValue', 'lease', 'latestUpdateIds'] as const) {
      if (state[name] !== last?.[name]) this.#check(CHAIN_SCHEMA[name], state[name], name);
    }
    const since = last?.instanceNumber ?? 1;
    const newRequests = state.requests.filter(({ instanceNumber }) => instanceNumber >= since);
    if (newRequests.length > 0) this.#check(CHAIN_SCHEMA.requests, newRequests, 'requests');
  }

  #checkLink(link: Link): void {
    const text = toJson(link, 'link');
    if (text === this.#validTexts.get(link.id)) return;
    this.#check(isLink, link, 'link');
    this.#remember(link, text);
  }

  #remember({ id }: Link, text: string): void {
    if (this.#validTexts.size === MAX_REMEMBERED_LINKS) this.#validTexts.clear();
    this.#validTexts.set(id, text);
  }

  #check(isValid: Check, value: unknown, path: string): void {
    const uids = this.#knownServers();
    if (isValid(value, uids)) return;
    // Only the JSON counts, which leaves out a field that is `undefined`, for example.
    const stored: unknown = JSON.parse(toJson(value, path));
    if (!isValid(stored, uids)) fail(describeMismatch(isValid, stored, uids, path).text);
  }
}

function toJson(value: unknown, path: string): string {
  let text: string | undefined;
  try {
    text = JSON.stringify(value);
  } catch {
    fail(`invalid ${path}: expected JSON data, got a BigInt or a cycle`);
  }
  return text ?? fail(`invalid ${path}: expected JSON data, got ${typeof value}`);
}

function fail(problem: string): never {
  const error = new Error(`a layer has made an invalid link: ${problem}`);
  error.stack = ''; // it would show the save, but the link may be from an earlier turn
  throw error;
}
