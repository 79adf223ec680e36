/**
 * The per-server transitions for the leaderless model checker in `leaderless.ts`.
 *
 * A turn depends only on the server's state and its input. So each turn is computed once and
 * cached: a new replica replays the shortest known path to that state, and then gets the input.
 */

import type { Uid } from '../../composable-paxos.ts';
import type { Environment } from '../../environment.ts';
import { type InstancePages, LeaderlessInstance } from '../../epaxos/instance.ts';
import { Leaderless } from '../../epaxos/leaderless.ts';
import type { Command, EpaxosLink } from '../../epaxos/links.ts';
import type { PeerMessage } from '../../messages.ts';
import type { ServerState } from '../../state.ts';
import { isRecord } from '../../validation/shapes.ts';

/** An event at one server. */
export type Input =
  /** The server proposes a write to `key`. */
  | { readonly do: 'begin'; readonly key: string }
  | { readonly do: 'receive'; readonly from: Uid; readonly message: PeerMessage }
  /** A timeout: the server falls back to the slow path (`hurry`), or recovers the instance. */
  | { readonly do: 'hurry' | 'recover'; readonly instanceNumber: number }
  /** The server crashes, and restarts from its disk. */
  | { readonly do: 'crash' };

/**
 * An input, and an optional crash while the server handles it. `crashBeforeSave` is the number of
 * saves that succeed before the crash. Infinity means no crash.
 */
interface Turn {
  readonly input: Input;
  readonly crashBeforeSave: number;
}

/** The result of a turn: the next state, the messages sent, and what was chosen and executed. */
export interface Effect {
  /** The interned number of the next state. */
  readonly state: number;
  /** The interned numbers of the messages sent. */
  readonly sent: readonly number[];
  /** How often the server saved its state. */
  readonly saves: number;
  /**
   * One line for each instance that was chosen (`#1 chosen …`) or executed (`#1 version 2`) in this
   * turn. The *version* is a number that a command gets when it is executed. It must be the same at
   * every server.
   */
  readonly facts: readonly string[];
}

/** Thrown to crash a server in the middle of a turn. */
class InjectedCrashError extends Error {}

class ExploredInstance extends LeaderlessInstance {
  /** Only the state that affects future behaviour, so that equivalent states compare equal. */
  get canonicalState(): unknown {
    const { state, proposer, learner, reportedDependencies } = this;
    if (state.chosen !== null) return state.chosen;
    const sortedEntries = (map: ReadonlyMap<string, unknown> | null) => map && [...map].sort();
    const accepted = learner.state.acceptances
      .map((acceptance) => JSON.stringify(acceptance))
      .sort();
    const { proposalId, highestNumber, proposedValue, highestAcceptedValue } = proposer.state;
    const isPreparing = proposalId !== null && proposedValue === null;
    const roundProgress = isPreparing
      ? [sortedEntries(this.preAcceptRecordsByPromiser), highestAcceptedValue]
      : proposedValue;
    const preAcceptReplies = this.hasPromised ? null : sortedEntries(reportedDependencies);
    return [state, proposalId, highestNumber, roundProgress, accepted, preAcceptReplies];
  }
}

/** A replica without timers. The model checker supplies timeouts as inputs instead. */
export class ExploredReplica extends Leaderless {
  /** The instances that this replica has seen chosen or has executed, as in `Effect.facts`. */
  readonly facts: string[] = [];

  /** Returns the id for a new command. A constant will do: each server proposes only once. */
  protected override newLinkId(): string {
    return `${this.uid}-00000000-1`;
  }

  protected override get kept(): unknown {
    return { instances: this.instancePages };
  }

  protected override restore(stored: unknown): void {
    if (isRecord(stored)) this.restoreInstancePages(stored['instances'] as InstancePages);
  }

  protected override get instanceClass(): typeof LeaderlessInstance {
    return ExploredInstance;
  }

  protected override onInstanceCommitted(
    instanceNumber: number,
    { placed, after }: EpaxosLink,
  ): void {
    this.facts.push(`#${instanceNumber} chosen ${JSON.stringify([placed, after])}`);
  }

  protected override executeCommitted(instanceNumber: number, _: Command, version: number): void {
    this.facts.push(`#${instanceNumber} version ${version}`);
  }

  handleInput(input: Input): void {
    switch (input.do) {
      case 'begin':
        this.proposeCommand({ update: `set ${input.key} ${this.uid}`, id: this.newLinkId() });
        return;
      case 'receive':
        return this.receive(input.from, input.message);
      case 'hurry':
        return this.fallBackToSlowPath(input.instanceNumber);
      case 'recover':
        return this.recover(input.instanceNumber);
    }
  }

  get executedInstanceCount(): number {
    return [...this.instancesInMemory.keys()].filter((number) => this.executedInstances.has(number))
      .length;
  }

  /** The state of all instances, serialised for comparison. */
  get canonicalState(): string {
    const instances = [...this.instancesInMemory].sort(([a], [b]) => a - b);
    return JSON.stringify(
      instances.map(([number, instance]) => [
        number,
        (instance as ExploredInstance).canonicalState,
      ]),
    );
  }
}

/** An interning table: assigns one number to each distinct key. */
export class KeyedInternTable<T> {
  readonly items: T[] = [];
  readonly #numbers = new Map<string, number>();

  numberOf(key: string, create: () => T): number {
    const value = this.#numbers.get(key);
    if (value !== undefined) return value;
    this.#numbers.set(key, this.items.length);
    return this.items.push(create()) - 1;
  }

  /** Returns the item with this number. Throws if there is none. */
  item(number: number): T {
    const item = this.items[number];
    if (item === undefined) throw new Error(`the interning table has no item ${number}`);
    return item;
  }
}

/** A cache keyed by a pair of numbers. */
export class PairCache<T> {
  readonly #innerMaps = new Map<number, Map<number, T>>();

  /** Returns the cached value for the pair. Calls `create` if there is none yet. */
  getOrCreate(first: number, second: number, create: () => T): T {
    const innerMap = this.#innerMaps.get(first) ?? new Map<number, T>();
    if (innerMap.size === 0) this.#innerMaps.set(first, innerMap);
    const value = innerMap.get(second) ?? create();
    innerMap.set(second, value);
    return value;
  }
}

/** A state of one server, with the shortest known path to it. */
interface StateRecord {
  readonly uid: Uid;
  readonly turns: readonly Turn[];
  /** The number of commands that it has executed. */
  readonly executedCount: number;
}

/** An upper bound on the number of saves in one turn. */
const MAX_SAVES = 100;

/** The interned states and the cached transitions of all servers. */
export class LeaderlessServers {
  readonly uids: readonly Uid[];
  /** All messages sent so far. Each may arrive at any time, and more than once. */
  readonly messages = new KeyedInternTable<Input>();
  /** The index of each message's receiver. */
  readonly #receivers: number[] = [];
  readonly #states = new KeyedInternTable<StateRecord>();
  readonly #effects = new Map<Input, Map<number, Effect>>();
  readonly #inputs = new KeyedInternTable<Input>();
  readonly #replicaClass: typeof ExploredReplica;
  readonly #mortal: readonly Uid[];
  readonly #told: readonly Uid[];

  /** `mortal` and `told` are as in `LeaderlessScenario`. */
  constructor(
    uids: readonly Uid[],
    replicaClass: typeof ExploredReplica,
    mortal: readonly Uid[],
    told: readonly Uid[],
  ) {
    this.uids = uids;
    this.#replicaClass = replicaClass;
    this.#mortal = mortal;
    this.#told = told;
  }

  /** Returns the canonical object for an input, so that it can serve as a map key. */
  internInput(input: Input): Input {
    return this.#inputs.item(this.#inputs.numberOf(JSON.stringify(input), () => input));
  }

  /** Returns the index of the server that a message is sent to. */
  receiverOf(message: number): number {
    const receiver = this.#receivers[message];
    if (receiver === undefined) throw new Error(`message ${message} was never sent`);
    return receiver;
  }

  /** Returns the state of a server that has never run. */
  initialState(uid: Uid): number {
    const replica = this.#startReplica(uid, { disk: null }, () => {});
    return this.#internState(replica, null, []);
  }

  /** Returns how many commands a server in this state has executed. */
  executedCountIn(state: number): number {
    return this.#states.item(state).executedCount;
  }

  /** Returns the result of an input in this state, optionally with a crash before a save. */
  effectOf(state: number, input: Input, crashBeforeSave = Number.POSITIVE_INFINITY): Effect {
    const effects = this.#effects.get(input) ?? new Map<number, Effect>();
    this.#effects.set(input, effects);
    // Pack the state and the crash point into one number.
    const key = state * MAX_SAVES + Math.min(crashBeforeSave, MAX_SAVES - 1);
    const effect = effects.get(key) ?? this.#compute(state, { input, crashBeforeSave });
    effects.set(key, effect);
    return effect;
  }

  #compute(state: number, turn: Turn): Effect {
    const { uid, turns } = this.#states.item(state);
    const storage: { disk: ServerState | null } = { disk: null };
    const sent: number[] = [];
    let isNewTurn = false;
    let saves = 0;
    let crashBeforeSave = Number.POSITIVE_INFINITY;
    const send = (to: readonly Uid[], message: PeerMessage) => {
      if (isNewTurn) sent.push(...this.#internMessages(uid, to, message));
    };
    const save = () => {
      if (saves === crashBeforeSave) throw new InjectedCrashError();
      saves += 1;
    };
    let replica = this.#startReplica(uid, storage, send, save);
    for (const [index, replayed] of [...turns, turn].entries()) {
      const { input } = replayed;
      isNewTurn = index === turns.length;
      saves = 0;
      crashBeforeSave = replayed.crashBeforeSave;
      if (isNewTurn) replica.facts.length = 0;
      try {
        replica.handleInput(input);
        if (input.do !== 'crash') continue;
      } catch (error) {
        if (!(error instanceof InjectedCrashError)) throw error;
      }
      // The server has crashed: restart it from its disk, and carry over what it has reported.
      crashBeforeSave = Number.POSITIVE_INFINITY;
      const { facts } = replica;
      replica = this.#startReplica(uid, storage, send, save);
      replica.facts.unshift(...facts);
    }
    const nextState = this.#internState(replica, storage.disk, [...turns, turn]);
    return { state: nextState, sent, saves, facts: [...new Set(replica.facts)] };
  }

  #internMessages(from: Uid, to: readonly Uid[], message: PeerMessage): number[] {
    const input: Input = { do: 'receive', from, message };
    const key = JSON.stringify(input);
    return to
      .filter((uid) => this.#told.includes(uid) || mayCauseViolation(message, uid))
      .map((uid) => {
        const number = this.messages.numberOf(`${uid} ${key}`, () => input);
        this.#receivers[number] = this.uids.indexOf(uid);
        return number;
      });
  }

  /**
   * Interns a state. The disk can differ from memory, so the key includes the contents of the disk
   * if the server may crash.
   */
  #internState(replica: ExploredReplica, disk: ServerState | null, turns: readonly Turn[]): number {
    const { uid, executedInstanceCount } = replica;
    const stored = this.#mortal.includes(uid) ? JSON.stringify(disk?.kept) : '';
    const key = `${uid} ${replica.canonicalState} ${stored}`;
    return this.#states.numberOf(key, () => ({ uid, turns, executedCount: executedInstanceCount }));
  }

  #startReplica(
    uid: Uid,
    storage: { disk: ServerState | null },
    send: (to: readonly Uid[], message: PeerMessage) => void,
    save: () => void = () => {},
  ): ExploredReplica {
    const environment: Environment = {
      clock: { now: () => 0, wallNow: () => 0, after: () => ({ cancel: () => {} }) },
      random: () => 0,
      messenger: { send, reply: () => {} },
      storage: {
        load: () => storage.disk,
        save: (state) => {
          save();
          storage.disk = state;
        },
      },
      trace: () => {},
    };
    const replica = new this.#replicaClass(uid, this.uids, environment);
    replica.start();
    return replica;
  }
}

/**
 * Tests whether a message can contribute to a violation. Commits, nacks, and `accepted` messages to
 * servers other than the proposer cannot. Such messages only make the receiver stop answering, and
 * message loss already covers that.
 */
function mayCauseViolation(message: PeerMessage, to: Uid): boolean {
  if (message.type === 'accepted') return message.proposalId.uid === to;
  return message.type !== 'commit' && message.type !== 'nack';
}
