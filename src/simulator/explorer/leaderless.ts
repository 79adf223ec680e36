/**
 * A model checker for the leaderless protocol (EPaxos). It tries every schedule of a few commands:
 * messages arrive in any order, once, twice or never, and servers may recover an instance or crash.
 *
 * A global state consists of each server's state and all messages ever sent. The search is breadth
 * first, so a counterexample has the fewest possible steps. To save memory, server states, messages
 * and sets of them are interned.
 */

import type { Uid } from '../../composable-paxos.ts';
import type { Breach } from '../../trace/checker/invariants/invariant.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { formatConflict } from '../../trace/checker/invariants/one-order.ts';
import type { LeaderlessBug } from '../bugs/leaderless.ts';
import { BreadthFirstSearch, type HasRoom } from './breadth-first-search.ts';
import {
  type Effect,
  ExploredReplica,
  type Input,
  KeyedInternTable,
  LeaderlessServers,
  PairCache,
} from './leaderless-servers.ts';

/** The commands and the faults to explore. */
export interface LeaderlessScenario {
  /** The key that each server writes, once; null if it proposes nothing. */
  readonly keys: readonly (string | null)[];
  /** A server that proposes only after it has executed the commands of all others. */
  readonly late?: Uid;
  /** The servers that may crash. A schedule contains at most one crash. */
  readonly mortal?: readonly Uid[];
  /** One of these servers may recover one of these instances, once. */
  readonly recovered?: { readonly by: readonly Uid[]; readonly instances: readonly number[] };
  /**
   * The servers that receive every message. To keep the search small, the others receive no
   * commits or nacks, and `accepted` messages only for their own proposals.
   */
  readonly told?: readonly Uid[];
  readonly maxStates?: number;
  readonly hasRoom?: HasRoom;
  /** A layer that adds a deliberate bug to the servers. */
  readonly breaking?: LeaderlessBug['breaking'];
}

/** The result of a search. */
export interface LeaderlessExploration {
  /** The number of states visited. */
  readonly states: number;
  /** Whether every reachable state was visited without a violation. */
  readonly isComplete: boolean;
  /** The number of states in which at least one command was proposed, and all were executed. */
  readonly carriedOut: number;
  readonly violation: {
    readonly invariant?: number;
    readonly why: string;
    readonly steps: readonly string[];
  } | null;
}

/** What the servers have chosen and executed so far, and any violation that this shows. */
interface Facts {
  /**
   * Maps `#1 chosen` to the value chosen in instance 1, and `#1 version` to the version of the
   * store after executing that instance. All servers must agree on both.
   */
  readonly results: ReadonlyMap<string, string>;
  readonly violation: Breach | null;
}

/** A global state. */
interface Node {
  /** The interned number of each server's state. */
  readonly servers: readonly number[];
  /** For each server, the interned number of the set of messages ever sent to it. */
  readonly inboxes: readonly number[];
  /** The interned number of its `Facts`. */
  readonly facts: number;
  /** One bit for each server that has proposed its command. */
  readonly proposedMask: number;
  /** How many crashes and recoveries may still happen. */
  readonly crashes: number;
  readonly recoveries: number;
}

/**
 * The fields that a step changes when it uses up a limited action. A schedule allows one command
 * per server, one crash and one recovery.
 */
type BudgetChange = Partial<Pick<Node, 'proposedMask' | 'crashes' | 'recoveries'>>;

/** One server's handling of one input, such as a message. */
interface Turn {
  readonly input: Input;
  /**
   * The server crashes before this write to its disk, counted from 0. `NO_CRASH` if it does not.
   */
  readonly crashBeforeSave: number;
  readonly effect: Effect;
}

/** A turn of one server, and the resulting global state. */
interface Step {
  readonly uid: Uid;
  readonly turn: Turn;
  readonly to: Node;
}

const MAX_STATES = 4_000_000;
const NO_CRASH = Number.POSITIVE_INFINITY;

/** Explores until it finds a violation, runs out of new states, or reaches `maxStates`. */
export function exploreLeaderless(scenario: LeaderlessScenario): LeaderlessExploration {
  return new Exploration(scenario).explore();
}

class Exploration {
  readonly #scenario: LeaderlessScenario;
  readonly #mortal: readonly Uid[];
  readonly #servers: LeaderlessServers;
  readonly #inboxes = new KeyedInternTable<readonly number[]>();
  readonly #facts = new KeyedInternTable<Facts>();
  /** Caches the inbox that results from adding a message to an inbox. */
  readonly #extendedInboxes = new PairCache<number>();
  /** Caches the turns that a server in a given state can take with the messages in its inbox. */
  readonly #receiveTurns = new PairCache<readonly Turn[]>();

  constructor(scenario: LeaderlessScenario) {
    const { mortal = [], told = [] } = scenario;
    this.#scenario = scenario;
    this.#mortal = mortal;
    const uids = 'ABCDE'.slice(0, scenario.keys.length).split('');
    const replicaClass = (scenario.breaking?.(ExploredReplica) ??
      ExploredReplica) as typeof ExploredReplica;
    this.#servers = new LeaderlessServers(uids, replicaClass, this.#mortal, told);
  }

  explore(): LeaderlessExploration {
    const { uids } = this.#servers;
    const first: Node = {
      servers: uids.map((uid) => this.#servers.initialState(uid)),
      inboxes: uids.map(() => this.#inboxes.numberOf('', () => [])),
      facts: this.#internFacts(new Map()),
      proposedMask: 0,
      crashes: Math.min(1, this.#mortal.length),
      recoveries: this.#scenario.recovered === undefined ? 0 : 1,
    };
    const { maxStates = MAX_STATES, hasRoom } = this.#scenario;
    const search = new BreadthFirstSearch(first, keyOf, maxStates, hasRoom);
    let carriedOut = 0;
    for (const node of search) {
      const { results, violation } = this.#facts.item(node.facts);
      if (violation !== null) {
        const steps = search.pathToCurrent((from) => this.#stepsFrom(from)).map(describeStep);
        const { states } = search.progress;
        return {
          states,
          isComplete: false,
          carriedOut,
          violation: { invariant: violation[0], why: violation[1], steps },
        };
      }
      // Each command yields two facts: it is chosen, and it is executed.
      const isAllExecuted = results.size > 0 && results.size === 2 * countBits(node.proposedMask);
      if (isAllExecuted) carriedOut += 1;
      for (const { to } of this.#stepsFrom(node)) search.add(to);
    }
    const { states, frontier } = search.progress;
    return { states, isComplete: frontier === 0, carriedOut, violation: null };
  }

  *#stepsFrom(node: Node): Generator<Step> {
    for (const index of node.servers.keys()) {
      const uid = this.#servers.uids[index] as Uid;
      const mayCrash = node.crashes > 0 && this.#mortal.includes(uid);
      const state = node.servers[index] ?? 0;
      const inbox = node.inboxes[index] as number;
      const receiveTurns = this.#receiveTurns.getOrCreate(state, inbox, () => {
        const messages = this.#inboxes.item(inbox);
        return messages
          .flatMap((message) => this.#possibleTurns(state, this.#servers.messages.item(message)))
          .filter(({ effect }) => {
            return effect.state !== state || effect.sent.length + effect.facts.length > 0;
          });
      });
      for (const turn of receiveTurns) {
        if (!mayCrash && turn.crashBeforeSave !== NO_CRASH) continue;
        if (!this.#changesState(node, state, turn)) continue;
        yield this.#applyTurn(node, index, turn, {});
      }
      for (const [input, budgetChange] of this.#localInputs(node, index)) {
        for (const turn of this.#possibleTurns(state, this.#servers.internInput(input))) {
          if (mayCrash || turn.crashBeforeSave === NO_CRASH) {
            yield this.#applyTurn(node, index, turn, budgetChange);
          }
        }
      }
    }
  }

  #changesState({ inboxes }: Node, state: number, { effect, crashBeforeSave }: Turn): boolean {
    if (crashBeforeSave !== NO_CRASH || effect.state !== state || effect.facts.length > 0) {
      return true;
    }
    return effect.sent.some((message) => {
      const to = this.#servers.receiverOf(message);
      return this.#addToInbox(inboxes[to] as number, message) !== inboxes[to];
    });
  }

  /** Returns the ways to handle an input: completely, or with a crash before one of the saves. */
  #possibleTurns(state: number, input: Input): Turn[] {
    const complete = this.#servers.effectOf(state, input);
    const interrupted = Array.from({ length: complete.saves }, (_, crashBeforeSave) => {
      return {
        input,
        crashBeforeSave,
        effect: this.#servers.effectOf(state, input, crashBeforeSave),
      };
    });
    return [{ input, crashBeforeSave: NO_CRASH, effect: complete }, ...interrupted];
  }

  /**
   * Yields the inputs other than messages that are possible at a server, and the budget each uses.
   */
  *#localInputs(node: Node, index: number): Generator<readonly [Input, BudgetChange]> {
    const { keys, late, recovered } = this.#scenario;
    const uid = this.#servers.uids[index] as Uid;
    const key = keys[index] ?? null;
    const bit = 1 << index;
    const hasProposed = (node.proposedMask & bit) !== 0;
    const otherCommandCount = keys.filter((candidate) => candidate !== null).length - 1;
    const mayPropose =
      uid !== late || this.#servers.executedCountIn(node.servers[index] ?? 0) === otherCommandCount;
    if (key !== null && !hasProposed && mayPropose) {
      yield [{ do: 'begin', key }, { proposedMask: node.proposedMask | bit }];
    }
    // The first instance of the server at `index` has the number `index + 1`.
    if (hasProposed) yield [{ do: 'hurry', instanceNumber: index + 1 }, {}];
    if (node.crashes > 0 && this.#mortal.includes(uid)) {
      yield [{ do: 'crash' }, { crashes: 0 }];
    }
    if (node.recoveries === 0 || !recovered?.by.includes(uid)) return;
    for (const instanceNumber of recovered.instances) {
      if ((node.proposedMask & (1 << (instanceNumber - 1))) === 0) continue;
      yield [{ do: 'recover', instanceNumber }, { recoveries: 0 }];
    }
  }

  #applyTurn(node: Node, index: number, turn: Turn, budgetChange: BudgetChange): Step {
    const { effect, crashBeforeSave } = turn;
    const inboxes = [...node.inboxes];
    for (const message of effect.sent) {
      const to = this.#servers.receiverOf(message);
      inboxes[to] = this.#addToInbox(inboxes[to] as number, message);
    }
    const servers = node.servers.with(index, effect.state);
    const facts = effect.facts.length === 0 ? node.facts : this.#addFacts(node.facts, effect);
    const crashes = crashBeforeSave === NO_CRASH ? node.crashes : 0;
    const to = { ...node, crashes, ...budgetChange, servers, inboxes, facts };
    return { uid: this.#servers.uids[index] as Uid, turn, to };
  }

  #addToInbox(inbox: number, message: number): number {
    return this.#extendedInboxes.getOrCreate(inbox, message, () => {
      const before = this.#inboxes.item(inbox);
      const messages = [...new Set([...before, message])].sort((a, b) => a - b);
      return this.#inboxes.numberOf(messages.join(), () => messages);
    });
  }

  #addFacts(factsId: number, { facts }: Effect): number {
    const { results, violation } = this.#facts.item(factsId);
    if (violation !== null) return factsId;
    const merged = new Map(results);
    for (const fact of facts) {
      // A fact is `#1 chosen VALUE` or `#1 version NUMBER`.
      const [, subject = '', value = ''] = /^(#\d+ \w+) (.*)$/.exec(fact) ?? [];
      const before = merged.get(subject) ?? value;
      if (before !== value) {
        return this.#internFacts(merged, describeConflict(subject, before, value));
      }
      merged.set(subject, value);
    }
    return merged.size === results.size
      ? factsId
      : this.#internFacts(merged, findMissingDependency(merged));
  }

  #internFacts(results: ReadonlyMap<string, string>, violation: Breach | null = null): number {
    const text = `${[...results].map(String).sort().join(' ')} ${violation}`;
    return this.#facts.numberOf(text, () => ({ results, violation }));
  }
}

function keyOf({ servers, inboxes, facts, proposedMask, crashes, recoveries }: Node): string {
  return `${servers} ${inboxes} ${facts} ${proposedMask} ${crashes}${recoveries}`;
}

function countBits(mask: number): number {
  return mask.toString(2).replaceAll('0', '').length;
}

/** Describes two facts that have one subject, such as `#1 chosen`, and different values. */
function describeConflict(subject: string, first: string, second: string): Breach {
  const [instance, kind] = subject.split(' ');
  if (kind === 'chosen') {
    const values = formatConflict(first, second);
    return [INVARIANT.agreement, `two values are chosen in ${instance}: ${values}`];
  }
  const versions = `as version ${first}, and also as version ${second}`;
  return [INVARIANT.sameExecutionOrder, `the command in ${instance} is executed ${versions}`];
}

/** The value chosen in an instance. */
interface ChosenValue {
  /** The command, or null for a no-op. */
  readonly command: { readonly update: string } | null;
  /** The instances that it depends on. */
  readonly dependencies: readonly number[];
}

/**
 * Looks for two chosen commands that write the same key although neither depends on the other, even
 * transitively. Returns a description of that violation, or null.
 */
function findMissingDependency(facts: ReadonlyMap<string, string>): Breach | null {
  const chosen = new Map<number, ChosenValue>();
  for (const [subject, value] of facts) {
    const [, number] = /^#(\d+) chosen$/.exec(subject) ?? [];
    if (number === undefined) continue;
    const [command, dependencies] = JSON.parse(value);
    chosen.set(Number(number), { command, dependencies });
  }
  // Every command is `set KEY VALUE`.
  const storeKeyOf = (number: number) => chosen.get(number)?.command?.update.split(' ')[1];
  for (const first of chosen.keys()) {
    for (const second of chosen.keys()) {
      if (
        first >= second ||
        storeKeyOf(first) === undefined ||
        storeKeyOf(first) !== storeKeyOf(second)
      )
        continue;
      if (hasDependencyPath(chosen, first, second) || hasDependencyPath(chosen, second, first)) {
        continue;
      }
      const why = `#${first} and #${second} write the same key, but neither depends on the other`;
      return [INVARIANT.sameExecutionOrder, why];
    }
  }
  return null;
}

/**
 * Returns whether instance `from` depends on `to`, directly or transitively. Also returns true if
 * the search reaches an instance that is not chosen yet, because that instance may come to depend
 * on `to`.
 */
function hasDependencyPath(
  chosen: ReadonlyMap<number, ChosenValue>,
  from: number,
  to: number,
): boolean {
  const visited = new Set([from]);
  for (const number of visited) {
    if (number === to || !chosen.has(number)) return true;
    for (const next of chosen.get(number)?.dependencies ?? []) visited.add(next);
  }
  return false;
}

function describeStep({ uid, turn: { input, crashBeforeSave } }: Step): string {
  const end =
    crashBeforeSave === NO_CRASH ? '' : `, and crashes before save ${crashBeforeSave + 1}`;
  return `${uid}: ${describeInput(input)}${end}`;
}

function describeInput(input: Input): string {
  if (input.do === 'begin') return `proposes a write to ${input.key}`;
  if (input.do === 'hurry') return `falls back to the slow path in #${input.instanceNumber}`;
  if (input.do === 'receive') {
    return `receives ${input.message.type} #${input.message.instanceNumber} from ${input.from}`;
  }
  return 'instanceNumber' in input ? `recovers #${input.instanceNumber}` : 'crashes';
}
