/**
 * The per-server transitions for the model checker in `leaderless.ts`.
 *
 * A turn depends only on the server's state and the input, so it is computed once and cached. To
 * compute it, a new replica replays the shortest known path to that state and then gets the input.
 */

import { LeaderlessInstance, type States } from '../../../beyond/leaderless/instance.ts';
import { Leaderless } from '../../../beyond/leaderless/leaderless.ts';
import type { Command, PlacedLink } from '../../../beyond/leaderless/links.ts';
import type { Uid } from '../../../composable-paxos.ts';
import type { Environment } from '../../../environment.ts';
import type { PeerMessage } from '../../../messages.ts';
import type { ServerState } from '../../../state.ts';
import { isRecord } from '../../../wire/shapes.ts';

/** An event at one server. */
export type Input =
  | { readonly do: 'begin'; readonly key: string }
  | { readonly do: 'receive'; readonly from: Uid; readonly message: PeerMessage }
  | { readonly do: 'hurry' | 'recover'; readonly instanceNumber: number }
  | { readonly do: 'crash' };

/** An input, with a crash right before save number `dies` (from 0); infinity means no crash. */
interface Turn {
  readonly input: Input;
  readonly dies: number;
}

/** The result of a turn: the next state, the messages sent, and what was chosen and executed. */
export interface Effect {
  readonly state: number;
  readonly sent: readonly number[];
  readonly saves: number;
  readonly facts: readonly string[];
}

/** Thrown to crash a server in the middle of a turn. */
class Killed extends Error {}

class ExploredInstance extends LeaderlessInstance {
  /** Only the state that affects future behaviour, so that equivalent states compare equal. */
  get memory(): unknown {
    const { state, proposer, learner, answers, promised } = this;
    if (state.chosen !== null) return state.chosen;
    const inTurn = (map: ReadonlyMap<string, unknown> | null) => map && [...map].sort();
    const accepted = learner.state.acceptances.map((one) => JSON.stringify(one)).sort();
    const { proposalId, highestNumber, proposedValue, highestAcceptedValue } = proposer.state;
    const isAsking = proposalId !== null && proposedValue === null;
    const round = isAsking ? [inTurn(promised), highestAcceptedValue] : proposedValue;
    const heard = this.hasPromised ? null : inTurn(answers);
    return [state, proposalId, highestNumber, round, accepted, heard];
  }
}

/** A replica without timers. The explorer triggers what its layers would do after a timeout. */
export class ExploredReplica extends Leaderless {
  readonly facts: string[] = [];

  protected override newLinkId(): string {
    return `${this.uid}-00000000-1`;
  }

  protected override get kept(): unknown {
    return { instances: this.states };
  }

  protected override restore(kept: unknown): void {
    if (isRecord(kept)) this.restoreStates(kept['instances'] as States);
  }

  protected override get instanceClass(): typeof LeaderlessInstance {
    return ExploredInstance;
  }

  protected override closed(instanceNumber: number, { placed, after }: PlacedLink): void {
    this.facts.push(`#${instanceNumber} chosen ${JSON.stringify([placed, after])}`);
  }

  protected override carryOut(instanceNumber: number, _: Command, version: number): void {
    this.facts.push(`#${instanceNumber} version ${version}`);
  }

  act(input: Input): void {
    switch (input.do) {
      case 'begin':
        this.begin({ update: `set ${input.key} ${this.uid}`, id: this.newLinkId() });
        return;
      case 'receive':
        return this.receive(input.from, input.message);
      case 'hurry':
        return this.hurry(input.instanceNumber);
      case 'recover':
        return this.recover(input.instanceNumber);
    }
  }

  /** The number of executed instances. */
  get carriedOut(): number {
    return [...this.all.keys()].filter((number) => this.finished.has(number)).length;
  }

  get memory(): string {
    const all = [...this.all].sort(([a], [b]) => a - b);
    return JSON.stringify(all.map(([number, one]) => [number, (one as ExploredInstance).memory]));
  }
}

/** An interning table: assigns one number to each distinct key. */
export class Numbered<T> {
  readonly all: T[] = [];
  readonly #numbers = new Map<string, number>();

  numberOf(text: string, make: () => T): number {
    const known = this.#numbers.get(text);
    if (known !== undefined) return known;
    this.#numbers.set(text, this.all.length);
    return this.all.push(make()) - 1;
  }
}

/** A cache keyed by a pair of numbers. */
export class Pairs<T> {
  readonly #all = new Map<number, Map<number, T>>();

  of(one: number, other: number, make: () => T): T {
    const some = this.#all.get(one) ?? new Map<number, T>();
    if (some.size === 0) this.#all.set(one, some);
    const known = some.get(other) ?? make();
    some.set(other, known);
    return known;
  }
}

/** A state of one server, with the shortest known path to it. */
interface Known {
  readonly uid: Uid;
  readonly turns: readonly Turn[];
  readonly carriedOut: number;
}

/** An upper bound on the number of saves in one turn. */
const MAX_SAVES = 100;

export class Servers {
  readonly uids: readonly Uid[];
  /** All messages sent so far. Each may arrive at any time, and more than once. */
  readonly messages = new Numbered<Input>();
  /** The index of each message's receiver. */
  readonly #addressees: number[] = [];
  readonly #states = new Numbered<Known>();
  readonly #effects = new Map<Input, Map<number, Effect>>();
  readonly #acts = new Numbered<Input>();
  readonly #replicaClass: typeof ExploredReplica;
  readonly #mortal: readonly Uid[];
  readonly #told: readonly Uid[];

  /**
   * `mortal` lists the servers that may crash. `told` lists those that also receive the messages
   * that `matters` would prune.
   */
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
  act(input: Input): Input {
    return this.#acts.all[this.#acts.numberOf(JSON.stringify(input), () => input)] as Input;
  }

  addresseeOf(message: number): number {
    return this.#addressees[message] ?? 0;
  }

  /** Returns the state of a server that has never run. */
  fresh(uid: Uid): number {
    const replica = this.#start(uid, { disk: null }, () => {});
    return this.#stateOf(replica, null, []);
  }

  /** Returns how many commands a server in this state has executed. */
  carriedOutIn(state: number): number {
    return this.#states.all[state]?.carriedOut ?? 0;
  }

  effectOf(state: number, input: Input, dies = Number.POSITIVE_INFINITY): Effect {
    const effects = this.#effects.get(input) ?? new Map<number, Effect>();
    this.#effects.set(input, effects);
    const key = state * MAX_SAVES + Math.min(dies, MAX_SAVES - 1);
    const effect = effects.get(key) ?? this.#compute(state, { input, dies });
    effects.set(key, effect);
    return effect;
  }

  #compute(state: number, turn: Turn): Effect {
    const { uid, turns } = this.#states.all[state] as Known;
    const memory: { disk: ServerState | null } = { disk: null };
    const sent: number[] = [];
    let [isLast, saves, dies] = [false, 0, Number.POSITIVE_INFINITY];
    const send = (to: readonly Uid[], message: PeerMessage) => {
      if (isLast) sent.push(...this.#numbersOf(uid, to, message));
    };
    const save = () => {
      if (saves === dies) throw new Killed();
      saves += 1;
    };
    let replica = this.#start(uid, memory, send, save);
    for (const [index, { input, dies: at }] of [...turns, turn].entries()) {
      isLast = index === turns.length;
      [saves, dies] = [0, at];
      if (isLast) replica.facts.length = 0;
      try {
        replica.act(input);
        if (input.do !== 'crash') continue;
      } catch (error) {
        if (!(error instanceof Killed)) throw error;
      }
      dies = Number.POSITIVE_INFINITY;
      const { facts } = replica;
      replica = this.#start(uid, memory, send, save);
      replica.facts.unshift(...facts);
    }
    const after = this.#stateOf(replica, memory.disk, [...turns, turn]);
    return { state: after, sent, saves, facts: [...new Set(replica.facts)] };
  }

  #numbersOf(from: Uid, to: readonly Uid[], message: PeerMessage): number[] {
    const input: Input = { do: 'receive', from, message };
    const text = JSON.stringify(input);
    return to
      .filter((uid) => this.#told.includes(uid) || matters(message, uid))
      .map((uid) => {
        const number = this.messages.numberOf(`${uid} ${text}`, () => input);
        this.#addressees[number] = this.uids.indexOf(uid);
        return number;
      });
  }

  /** Interns a state. The disk may lag behind memory, so it counts if the server may crash. */
  #stateOf(replica: ExploredReplica, disk: ServerState | null, turns: readonly Turn[]): number {
    const { uid, carriedOut } = replica;
    const kept = this.#mortal.includes(uid) ? JSON.stringify(disk?.kept) : '';
    const text = `${uid} ${replica.memory} ${kept}`;
    return this.#states.numberOf(text, () => ({ uid, turns, carriedOut }));
  }

  #start(
    uid: Uid,
    memory: { disk: ServerState | null },
    send: (to: readonly Uid[], message: PeerMessage) => void,
    save: () => void = () => {},
  ): ExploredReplica {
    const environment: Environment = {
      clock: { now: () => 0, wallNow: () => 0, after: () => ({ cancel: () => {} }) },
      random: () => 0,
      messenger: { send, reply: () => {} },
      storage: {
        load: () => memory.disk,
        save: (state) => {
          save();
          memory.disk = state;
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
 * Tests whether a message can contribute to a violation. A server that learns the chosen value, or
 * that its round is over, only stops answering, which equals losing its later messages.
 */
function matters(message: PeerMessage, to: Uid): boolean {
  if (message.type === 'accepted') return message.proposalId.uid === to;
  return message.type !== 'commit' && message.type !== 'nack';
}
