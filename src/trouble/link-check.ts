/**
 * Keeps a server from saving a link that it could not load again. Its peers would reject that link
 * too, so no later value would be chosen. Links from the network and from the disk have been
 * validated, so only a layer can make such a link.
 */
import type { Link } from '../chain.ts';
import { type Check, describeMismatch, type KnownServers } from '../checks/mismatch.ts';
import { CHAIN_SCHEMA, isLink, isValue } from '../fields.ts';
import type { PeerMessage } from '../messages.ts';
import type { ReplicaEvent } from '../replica-events.ts';
import type { ServerState } from '../state.ts';

/** Returns those of `parts` that no earlier call for this server has returned. */
export type SelectNew = <Part extends object>(parts: readonly Part[]) => Part[];

/** Other files may add functions that find the new links in a state's `kept`. */
export const KEPT_LINK_FINDERS: ((kept: unknown, selectNew: SelectNew) => Link[])[] = [];

/** Checks one run of a server. After an error no save passes, since a layer may catch it. */
export class LinkCheck {
  readonly #knownServers: () => KnownServers;
  readonly #seenParts = new WeakSet<object>();
  #lastState: ServerState | null = null;
  #error: Error | null = null;

  constructor(knownServers: () => KnownServers) {
    this.#knownServers = knownServers;
  }

  /** Throws if a state that is about to be saved has an invalid link, or the effect of one. */
  checkState(state: ServerState): void {
    if (this.#error !== null) throw this.#error;
    if (state.acceptedValue !== null) this.#check(isLink, state.acceptedValue, 'link');
    for (const findLinks of KEPT_LINK_FINDERS) {
      for (const link of findLinks(state.kept, this.#selectNew)) this.#check(isLink, link, 'link');
    }
    // A layer can also change a link after it was accepted. Then only the chain shows that.
    for (const name of ['currentValue', 'lease', 'latestUpdateIds'] as const) {
      if (state[name] !== this.#lastState?.[name])
        this.#check(CHAIN_SCHEMA[name], state[name], name);
    }
    if (state.requests !== this.#lastState?.requests) {
      this.#check(CHAIN_SCHEMA.requests, this.#selectNew(state.requests), 'requests');
    }
    this.#lastState = state;
  }

  /** Throws if a message of Paxos has an invalid link, for which the peers would reject it. */
  checkMessage(message: PeerMessage): void {
    let link = message.type === 'promise' ? message.lastAcceptedValue : null;
    if (message.type === 'accept' || message.type === 'accepted') link = message.proposalValue;
    const isChecked = link === null || link === this.#lastState?.acceptedValue;
    if (!isChecked) this.#check(isLink, link, 'link');
  }

  /** Throws if a link is queued whose value is no string: printing it would crash first. */
  checkEvent(event: ReplicaEvent): void {
    if (event.event !== 'update' || event.what !== 'queued') return;
    if (typeof event.value !== 'string') this.#check(isValue, event.value, 'link.update');
  }

  #check(isValid: Check, value: unknown, path: string): void {
    const uids = this.#knownServers();
    const problem = isValid(value, uids) ? null : validateAsJson(isValid, value, uids, path);
    if (problem === null) return;
    this.#error = new Error(`a layer has made an invalid link: ${problem}`);
    this.#error.stack = ''; // it would show the save, but the link may be from an earlier turn
    throw this.#error;
  }

  readonly #selectNew: SelectNew = (parts) => {
    const newParts = parts.filter((part) => !this.#seenParts.has(part));
    for (const part of newParts) this.#seenParts.add(part);
    return newParts;
  };
}

/** Returns why a value is invalid after a trip through JSON, which omits some fields, or null. */
function validateAsJson(
  isValid: Check,
  value: unknown,
  uids: KnownServers,
  path: string,
): string | null {
  let stored: unknown;
  try {
    stored = JSON.parse(JSON.stringify({ value })).value;
  } catch {
    return `invalid ${path}: expected JSON data, got a BigInt or a cycle`;
  }
  return isValid(stored, uids) ? null : describeMismatch(isValid, stored, uids, path).text;
}
