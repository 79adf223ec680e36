/**
 * `Guards`: the base class's defences against faults that Paxos assumes away: a forged message, a
 * failed save, an invalid state, and a lost disk. In a healthy cluster they change nothing.
 *
 * They are a superclass of `ReplicatedValue`, and not a layer, so that no stack can lack them.
 */
import { EMPTY_CHAIN } from './chain.ts';
import { CheckedStorage } from './checked-storage.ts';
import { type Uid, UNTOUCHED } from './composable-paxos.ts';
import { digestOf } from './digest.ts';
import type { Storage } from './environment.ts';
import { ExtensionHooks } from './extension-hooks.ts';
import { layersOf } from './layer-names.ts';
import { clusterName, isPrepareOrAccept, type PeerMessage } from './messages.ts';
import { REASON } from './reasons.ts';
import { readServerState, type ServerState } from './state.ts';
import { FatalStateError } from './validation/cluster-check.ts';
import { PlausibilityCheck } from './validation/plausibility.ts';
import { isRecord } from './validation/shapes.ts';

export abstract class Guards extends ExtensionHooks {
  readonly #plausibility = new PlausibilityCheck();
  #storage: CheckedStorage | undefined;
  #votesFrom: number | null = 1;

  protected abstract save(): void;

  // Messages.

  /** The name of this server's cluster. Messages with another cluster name are rejected. */
  get cluster(): string {
    return clusterName(this.configuredServers, this.hasLeases);
  }

  /**
   * Whether a message must be forged or corrupt, or asks for a vote that this server does not have.
   * Traces why. Throws if the last save has failed: an answer from memory could then promise what
   * the disk lacks.
   */
  protected mustIgnore(from: Uid, message: PeerMessage): boolean {
    this.#storage?.throwIfFailed();
    if (from !== this.uid && !this.knownServers.includes(from)) {
      this.ignore('its sender is no server of this cluster');
      return true;
    }
    if (this.isImplausible(message)) return true;
    const needsVote = isPrepareOrAccept(message) && message.instanceNumber === this.instanceNumber;
    if (!needsVote || this.isAllowedToVote) return false;
    this.ignore(REASON.noVote);
    return true;
  }

  /** Whether a message has an instance or proposal number too high to be genuine. Traces why. */
  protected isImplausible(message: PeerMessage): boolean {
    const { highestNumber } = this.proposer.state;
    const why = this.#plausibility.whyImplausible(message, this.instanceNumber, highestNumber);
    if (why !== null) this.ignore(why);
    return why !== null;
  }

  // The saved state.

  /**
   * Returns a storage that refuses a state which `start` could not load. This is static, because a
   * layer that overrode it would get the disk.
   */
  static guardStorage(replica: Guards, storage: Storage): Storage {
    const checked = new CheckedStorage(storage, replica);
    replica.#storage ??= checked; // the base class calls first
    return checked;
  }

  /** Validates what the storage has loaded. Returns a new server's state if that is null. */
  protected validateState(stored: unknown): ServerState {
    const { uid, configuredServers: members } = this;
    if (stored === null) {
      return { uid, members, instanceNumber: 1, votesFrom: 1, ...EMPTY_CHAIN, ...UNTOUCHED };
    }
    const state = readServerState(stored, uid, members, this.knownServers);
    this.#votesFrom = state.votesFrom;
    return { ...state, kept: (stored as ServerState).kept };
  }

  /** Refuses data that no layer has taken, because the next save would lose it. */
  protected override restore(kept: unknown): void {
    if (kept !== undefined) throw new FatalStateError(UNKNOWN_FIELD_MESSAGE);
  }

  /** Traces the start with `state`, and completes a `stored` state that an early release wrote. */
  protected finishStart(stored: unknown, state: ServerState): void {
    const layers = layersOf(this, Guards);
    const restored = stored !== null;
    this.environment.trace({ event: 'start', uids: this.listeners, layers, restored, state });
    // Promises hold for one set of servers, so the file must name that set.
    if (isRecord(stored) && !('members' in stored)) this.save();
  }

  /** A short hash of the chain: equal chains have equal digests. See `digest-check.ts`. */
  get digest(): string {
    return digestOf(this.chain);
  }

  // A lost disk: see `layers/lost-disk/rejoin-strategy.ts`.

  /** The first instance in which this server may vote. After a disk loss, null until known. */
  get votesFrom(): number | null {
    return this.#votesFrom;
  }

  /** Whether this server may vote in the open instance. */
  get isAllowedToVote(): boolean {
    return this.#votesFrom !== null && this.instanceNumber >= this.#votesFrom;
  }

  /** Whether this server has lost its disk, and too few others seem able to vote. */
  get cannotRejoin(): boolean {
    return false;
  }

  /** Lets this server vote again from this instance on, and saves that. */
  protected setVotesFrom(instanceNumber: number): void {
    this.#votesFrom = instanceNumber;
    this.save();
  }

  /**
   * Saves the state, even an empty one, if the disk has none. Safety does not need this save, but
   * without it, the runs that users keep as playground URLs would replay differently.
   */
  protected saveIfStateless(): void {
    if (this.#storage?.isEmpty) this.save();
  }
}

/** The error for a valid state that was written by a server with other flags or layers. */
const UNKNOWN_FIELD_MESSAGE =
  'the saved state has data of a feature that is not enabled: start the server with the flags ' +
  'and layers that it had before';
