/**
 * Keeps a server from sending or logging an invalid link. Its peers would reject that link, so no
 * later value would be chosen. Links from the network and from the disk have been validated, so
 * only a layer can make such a link. `CheckedStorage` checks the rest of a state.
 */
import type { Link } from '../chain.ts';
import type { Uid } from '../composable-paxos.ts';
import type { ReplicaEvent } from '../events/replica-events.ts';
import { isLink, isValue } from '../fields.ts';
import { layerError } from '../helpers/checked-storage.ts';
import type { PeerMessage } from '../messages.ts';
import type { ServerState } from '../state.ts';
import { type Check, describeMismatch, type KnownServers } from '../validation/mismatch.ts';

/** Returns the links beside the chain of `state` that may have changed since the last save. */
export type KeptLinkFinder = (state: ServerState, lastState: ServerState | null) => Link[];

/** Checks one run of a server. */
export class LinkCheck {
  readonly #founders: readonly Uid[];
  readonly #knownServers: () => KnownServers;
  readonly #findKeptLinks: KeptLinkFinder;
  #lastState: ServerState | null = null;

  /** A server of part I keeps no chosen links, and so needs no `findKeptLinks`. */
  constructor(
    founders: readonly Uid[],
    knownServers: () => KnownServers,
    findKeptLinks: KeptLinkFinder = () => [],
  ) {
    this.#founders = founders;
    this.#knownServers = knownServers;
    this.#findKeptLinks = findKeptLinks;
  }

  /** Throws if a state to be saved has an invalid link in its log. */
  checkState(state: ServerState): void {
    for (const link of this.#findKeptLinks(state, this.#lastState)) this.#checkLink(link);
    this.#lastState = state;
  }

  /** Throws if a message of Paxos has an invalid link, for which the peers would reject it. */
  checkMessage(message: PeerMessage): void {
    let link = message.type === 'promise' ? message.lastAcceptedValue : null;
    if (message.type === 'accept' || message.type === 'accepted') link = message.proposalValue;
    if (link !== null && link !== this.#lastState?.acceptedValue) this.#checkLink(link);
  }

  /** Throws if the JSON of a queued value is no string: printing that value would crash first. */
  checkEvent(event: ReplicaEvent): void {
    if (event.event !== 'update' || event.what !== 'queued') return;
    if (typeof event.value !== 'string') this.#check(isValue, toJson(event.value), 'link.update');
  }

  #checkLink(link: Link): void {
    if (!isLink(link, this.#knownServers())) this.#check(isLink, toJson(link), 'link');
  }

  /** Gives JSON the last word, as a load does. It leaves out an `undefined` field, for example. */
  #check(isValid: Check, json: string, path: string): void {
    const value: unknown = JSON.parse(json);
    const uids = this.#knownServers();
    // A layer may have removed a founder whose links are still in the chain or in the log.
    if (isValid(value, uids) || isValid(value, this.#founders)) return;
    fail(describeMismatch(isValid, value, uids, path).text);
  }
}

function toJson(value: unknown): string {
  let text: string | undefined;
  try {
    text = JSON.stringify(value);
  } catch {
    fail('expected JSON data, got a BigInt or a cycle');
  }
  return text ?? fail(`expected JSON data, got ${typeof value}`);
}

function fail(problem: string): never {
  throw layerError(`an invalid link: ${problem}`);
}
