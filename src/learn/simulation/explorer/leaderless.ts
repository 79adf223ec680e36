/**
 * A model checker for the leaderless protocol (EPaxos). It tries every schedule of a few commands:
 * messages arrive in any order, once, twice or never, and servers may recover an instance or crash.
 *
 * A global state consists of each server's state and all messages ever sent. The search is breadth
 * first, so a counterexample has the fewest possible steps.
 */
import type { Uid } from '../../../composable-paxos.ts';
import type { LeaderlessRule } from '../broken/leaderless.ts';
import {
  type Effect,
  ExploredReplica,
  type Input,
  Numbered,
  Pairs,
  Servers,
} from './leaderless-servers.ts';
import { Reached } from './reached.ts';

export interface LeaderlessWorld {
  /** The key that each server writes, once; null if it proposes nothing. */
  readonly keys: readonly (string | null)[];
  /** A server that proposes only after it has executed the commands of all others. */
  readonly late?: Uid;
  /** One of these may crash, once. */
  readonly mortal?: readonly Uid[];
  /** One of these servers may recover one of these instances, once. */
  readonly recovered?: { readonly by: readonly Uid[]; readonly instances: readonly number[] };
  /** Servers that also receive the messages that `matters` in `leaderless-servers.ts` prunes. */
  readonly told?: readonly Uid[];
  readonly maxStates?: number;
  /** Makes the servers break a rule. */
  readonly breaking?: LeaderlessRule['breaking'];
}

export interface LeaderlessExploration {
  readonly states: number;
  readonly isComplete: boolean;
  /** The number of states in which at least one command was proposed, and all were executed. */
  readonly carriedOut: number;
  readonly violation: { readonly why: string; readonly steps: readonly string[] } | null;
}

/** What any server has chosen or executed so far, and the violation in it, if any. */
interface Facts {
  readonly all: ReadonlyMap<string, string>;
  readonly why: string | null;
}

/** A global state. */
interface Node {
  readonly servers: readonly number[];
  /** For each server, the interned number of the set of messages ever sent to it. */
  readonly inboxes: readonly number[];
  readonly facts: number;
  /** One bit for each server that has proposed its command. */
  readonly begun: number;
  readonly crashes: number;
  readonly recoveries: number;
}

type Spent = Partial<Pick<Node, 'begun' | 'crashes' | 'recoveries'>>;

/** An input and its effect, with a crash before save `dies`; infinity means no crash. */
interface Turn {
  readonly input: Input;
  readonly dies: number;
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
export function exploreLeaderless(world: LeaderlessWorld): LeaderlessExploration {
  return new Exploration(world).explore();
}

class Exploration {
  readonly #world: LeaderlessWorld;
  readonly #servers: Servers;
  readonly #inboxes = new Numbered<readonly number[]>();
  readonly #facts = new Numbered<Facts>();
  /** Caches: the inbox after adding a message, and the turns for a state and an inbox. */
  readonly #extendedInboxes = new Pairs<number>();
  readonly #receipts = new Pairs<readonly Turn[]>();

  constructor(world: LeaderlessWorld) {
    this.#world = world;
    const uids = 'ABCDE'.slice(0, world.keys.length).split('');
    const broken = world.breaking?.(ExploredReplica) as typeof ExploredReplica | undefined;
    const { mortal = [], told = [] } = world;
    this.#servers = new Servers(uids, broken ?? ExploredReplica, mortal, told);
  }

  explore(): LeaderlessExploration {
    const { mortal = [], recovered, maxStates = MAX_STATES } = this.#world;
    const { uids } = this.#servers;
    const first: Node = {
      servers: uids.map((uid) => this.#servers.fresh(uid)),
      inboxes: uids.map(() => this.#inboxes.numberOf('', () => [])),
      facts: this.#factsOf(new Map()),
      begun: 0,
      crashes: Math.min(1, mortal.length),
      recoveries: recovered === undefined ? 0 : 1,
    };
    const reached = new Reached(first, keyOf, maxStates);
    let carriedOut = 0;
    for (const node of reached) {
      const { all, why } = this.#facts.all[node.facts] as Facts;
      if (why !== null) {
        const steps = reached.way((from) => this.#stepsFrom(from)).map(nameOfStep);
        const { states } = reached.progress;
        return { states, isComplete: false, carriedOut, violation: { why, steps } };
      }
      if (all.size > 0 && all.size === 2 * bitsOf(node.begun)) carriedOut += 1;
      for (const { to } of this.#stepsFrom(node)) reached.add(to);
    }
    const { states, frontier } = reached.progress;
    return { states, isComplete: frontier === 0, carriedOut, violation: null };
  }

  *#stepsFrom(node: Node): Generator<Step> {
    for (const index of node.servers.keys()) {
      const uid = this.#servers.uids[index] as Uid;
      const isMortal = node.crashes > 0 && this.#world.mortal?.includes(uid) === true;
      const [state = 0, inbox = 0] = [node.servers[index], node.inboxes[index]];
      const receipts = this.#receipts.of(state, inbox, () => {
        const messages = this.#inboxes.all[inbox] ?? [];
        return messages
          .flatMap((one) => this.#variants(state, this.#servers.messages.all[one] as Input))
          .filter(({ effect }) => {
            return effect.state !== state || effect.sent.length + effect.facts.length > 0;
          });
      });
      for (const turn of receipts) {
        if (!isMortal && turn.dies !== NO_CRASH) continue;
        if (!this.#isNews(node, state, turn)) continue;
        yield this.#after(node, index, turn, {});
      }
      for (const [input, spent] of this.#actsOf(node, index)) {
        for (const turn of this.#variants(state, this.#servers.act(input))) {
          if (isMortal || turn.dies === NO_CRASH) yield this.#after(node, index, turn, spent);
        }
      }
    }
  }

  #isNews({ inboxes }: Node, state: number, { effect, dies }: Turn): boolean {
    if (dies !== NO_CRASH || effect.state !== state || effect.facts.length > 0) return true;
    return effect.sent.some((message) => {
      const to = this.#servers.addresseeOf(message);
      return this.#with(inboxes[to] as number, message) !== inboxes[to];
    });
  }

  /** Returns the variants of a turn: complete, or with a crash before each of its saves. */
  #variants(state: number, input: Input): Turn[] {
    const whole = this.#servers.effectOf(state, input);
    const cuts = Array.from({ length: whole.saves }, (_, dies) => {
      return { input, dies, effect: this.#servers.effectOf(state, input, dies) };
    });
    return [{ input, dies: NO_CRASH, effect: whole }, ...cuts];
  }

  /**
   * Yields the inputs other than messages that are possible at a server, and the budget each uses.
   */
  *#actsOf(node: Node, index: number): Generator<readonly [Input, Spent]> {
    const { keys, recovered, mortal = [], late } = this.#world;
    const uid = this.#servers.uids[index] as Uid;
    const key = keys[index] ?? null;
    const bit = 1 << index;
    const hasBegun = (node.begun & bit) !== 0;
    const others = keys.filter((one) => one !== null).length - 1;
    const isTime = uid !== late || this.#servers.carriedOutIn(node.servers[index] ?? 0) === others;
    if (key !== null && !hasBegun && isTime) {
      yield [{ do: 'begin', key }, { begun: node.begun | bit }];
    }
    if (hasBegun) yield [{ do: 'hurry', instanceNumber: index + 1 }, {}];
    if (node.crashes > 0 && mortal.includes(uid)) yield [{ do: 'crash' }, { crashes: 0 }];
    if (node.recoveries === 0 || !recovered?.by.includes(uid)) return;
    for (const instanceNumber of recovered.instances) {
      if ((node.begun & (1 << (instanceNumber - 1))) === 0) continue;
      yield [{ do: 'recover', instanceNumber }, { recoveries: 0 }];
    }
  }

  #after(node: Node, index: number, turn: Turn, spent: Spent): Step {
    const { effect, dies } = turn;
    const inboxes = [...node.inboxes];
    for (const message of effect.sent) {
      const to = this.#servers.addresseeOf(message);
      inboxes[to] = this.#with(inboxes[to] as number, message);
    }
    const servers = node.servers.with(index, effect.state);
    const facts = effect.facts.length === 0 ? node.facts : this.#learn(node.facts, effect);
    const crashes = dies === NO_CRASH ? node.crashes : 0;
    const to = { ...node, crashes, ...spent, servers, inboxes, facts };
    return { uid: this.#servers.uids[index] as Uid, turn, to };
  }

  #with(inbox: number, message: number): number {
    return this.#extendedInboxes.of(inbox, message, () => {
      const before = this.#inboxes.all[inbox] ?? [];
      const all = [...new Set([...before, message])].sort((a, b) => a - b);
      return this.#inboxes.numberOf(all.join(), () => all);
    });
  }

  #learn(known: number, { facts }: Effect): number {
    const { all, why } = this.#facts.all[known] as Facts;
    if (why !== null) return known;
    const after = new Map(all);
    for (const fact of facts) {
      const [, about = '', is = ''] = /^(#\d+ \w+) (.*)$/.exec(fact) ?? [];
      const before = after.get(about) ?? is;
      if (before !== is) return this.#factsOf(after, `${about} ${is}, and it was ${before}`);
      after.set(about, is);
    }
    return after.size === all.size ? known : this.#factsOf(after, missedIn(after));
  }

  #factsOf(all: ReadonlyMap<string, string>, why: string | null = null): number {
    const text = `${[...all].map(String).sort().join(' ')} ${why}`;
    return this.#facts.numberOf(text, () => ({ all, why }));
  }
}

function keyOf({ servers, inboxes, facts, begun, crashes, recoveries }: Node): string {
  return `${servers} ${inboxes} ${facts} ${begun} ${crashes}${recoveries}`;
}

function bitsOf(begun: number): number {
  return begun.toString(2).replaceAll('0', '').length;
}

interface Chosen {
  readonly placed: { readonly update: string } | null;
  readonly after: readonly number[];
}

/** Checks that of two chosen commands on the same key, one depends (transitively) on the other. */
function missedIn(facts: ReadonlyMap<string, string>): string | null {
  const chosen = new Map<number, Chosen>();
  for (const [about, is] of facts) {
    const [, number] = /^#(\d+) chosen$/.exec(about) ?? [];
    if (number === undefined) continue;
    const [placed, after] = JSON.parse(is);
    chosen.set(Number(number), { placed, after });
  }
  const keyOf = (number: number) => chosen.get(number)?.placed?.update.split(' ')[1];
  for (const one of chosen.keys()) {
    for (const other of chosen.keys()) {
      if (one >= other || keyOf(one) === undefined || keyOf(one) !== keyOf(other)) continue;
      if (isReached(chosen, one, other) || isReached(chosen, other, one)) continue;
      return `neither of #${one} and #${other} comes after the other one`;
    }
  }
  return null;
}

/** Tests for a dependency path. Reaching an unchosen instance counts, since it may lead to `to`. */
function isReached(chosen: ReadonlyMap<number, Chosen>, from: number, to: number): boolean {
  const met = new Set([from]);
  for (const number of met) {
    if (number === to || !chosen.has(number)) return true;
    for (const next of chosen.get(number)?.after ?? []) met.add(next);
  }
  return false;
}

function nameOfStep({ uid, turn: { input, dies } }: Step): string {
  const end = dies === NO_CRASH ? '' : `, and dies before save ${dies + 1}`;
  return `${uid}: ${nameOf(input)}${end}`;
}

function nameOf(input: Input): string {
  if (input.do === 'begin') return `begins to change ${input.key}`;
  if (input.do === 'receive') {
    return `${input.message.type} #${input.message.instanceNumber} of ${input.from}`;
  }
  return 'instanceNumber' in input ? `${input.do} #${input.instanceNumber}` : 'dies';
}
