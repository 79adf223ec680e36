/**
 * A small model checker. It explores *every* order of events in a small model, and stops at
 * the first state that violates a property. So it needs no luck to find a bug, and its
 * counterexample is as short as possible.
 *
 * **What it checks** is a protocol for three servers that must agree on one value. Four decisions
 * define such a protocol: see `Protocol`. Everything else is the same for all of them. A proposer
 * asks whether it may propose. When enough servers have said yes, it proposes a value. When enough
 * servers have accepted the value, it is chosen.
 *
 * **What can happen.** A step is one of two things: a proposer asks enough servers and all of them
 * say yes, or one server accepts what was proposed, perhaps much later. A lost message is a step
 * that is never taken.
 *
 * **How it searches.** Breadth first: all states one step away, then all that are two steps away.
 * Most orders of events lead to a state that was seen before, which is not explored again. Two
 * rounds have hundreds of states, and four rounds have tens of thousands.
 */
import type { ProposalId, Uid } from '../../composable-paxos.ts';

/** A value that a server has accepted, and the id of that proposal. */
export interface Accepted {
  readonly id: number;
  readonly value: string;
}

/** The state that an acceptor remembers. A user's protocol may add fields of its own. */
export interface AcceptorMemory {
  /** The promised id, or 0 for none. The protocol decides what a promise means. */
  readonly promised: number;
  /** The proposal that the server accepted last. */
  readonly accepted: Accepted | null;
}

/** A short name for `AcceptorMemory`, for readers who write their own `Protocol` in a file. */
export type Memory = AcceptorMemory;

export const PREPARE_PHASE = 1;
export const ACCEPT_PHASE = 2;
export type Phase = typeof PREPARE_PHASE | typeof ACCEPT_PHASE;

/** The four decisions. `prepare` and `accept` return the server's new state, or null to refuse. */
export interface Protocol {
  /** Answers a proposer that asks: "may I propose under this id?" */
  prepare(memory: AcceptorMemory, id: number): AcceptorMemory | null;
  /** Answers a proposer that asks: "please accept this value". */
  accept(memory: AcceptorMemory, id: number, value: string): AcceptorMemory | null;
  /** Returns how many servers must say yes in this phase. */
  quorum(servers: number, phase?: Phase): number;
  /** Picks the value to propose. `accepted` lists what the servers that said yes had accepted. */
  propose(ownValue: string, accepted: readonly Accepted[]): string;
}

/** A round that has begun: the value it proposes, and the servers that have accepted it. */
export interface Round {
  readonly value: string;
  readonly acceptedBy: readonly Uid[];
}

/** The state of the whole cluster. */
export interface State {
  readonly memories: Readonly<Record<Uid, AcceptorMemory>>;
  /** Null for a round that has not begun. */
  readonly rounds: readonly (Round | null)[];
}

/** Phase 1 of a round: all servers in `asked` say yes, and the proposer picks its value. */
export interface PrepareStep {
  /** The index of the round, from 0. */
  readonly round: number;
  readonly asked: readonly Uid[];
}

/** One vote in phase 2 of a round: `acceptor` accepts the round's value. */
export interface AcceptStep {
  readonly round: number;
  readonly acceptor: Uid;
}

export type Step = PrepareStep | AcceptStep;

export function isPrepareStep(step: Step): step is PrepareStep {
  return 'asked' in step;
}

export const SERVERS: readonly Uid[] = ['A', 'B', 'C'];
/** The value that each server wants to get chosen. */
export const VALUE_BY_PROPOSER: Readonly<Record<Uid, string>> = { A: 'plum', B: 'pear', C: 'fig' };
export const INITIAL_MEMORY: AcceptorMemory = { promised: 0, accepted: null };
/** Ids start at 2, as in this project's real servers, which reserve 1 for a master. */
const DEFAULT_FIRST_ID = 2;

export interface ModelOptions {
  /** The default is A, B and C. */
  readonly servers?: readonly Uid[];
  /** The proposal number of the first round. */
  readonly firstId?: number;
}

/** The model: a few servers that follow one protocol, and a fixed list of possible rounds. */
export class ClusterModel {
  readonly protocol: Protocol;
  /**
   * One letter per round, which names its proposer. `ABA` means that A proposes with the number 2,
   * B with 3, and A again with 4. Rounds may overlap.
   */
  readonly proposers: string;
  readonly servers: readonly Uid[];
  readonly firstId: number;
  /** How many servers must promise before a value is proposed. */
  readonly prepareQuorum: number;
  /** How many servers must accept a value for it to be chosen. */
  readonly acceptQuorum: number;
  readonly initialState: State;

  constructor(protocol: Protocol, proposers: string, options: ModelOptions = {}) {
    this.protocol = protocol;
    this.proposers = proposers;
    this.servers = options.servers ?? SERVERS;
    this.firstId = options.firstId ?? DEFAULT_FIRST_ID;
    this.prepareQuorum = protocol.quorum(this.servers.length, PREPARE_PHASE);
    this.acceptQuorum = protocol.quorum(this.servers.length, ACCEPT_PHASE);
    const memories = Object.fromEntries(this.servers.map((uid) => [uid, INITIAL_MEMORY]));
    this.initialState = { memories, rounds: [...proposers].map(() => null) };
  }

  idOfRound(round: number): ProposalId {
    return { number: round + this.firstId, uid: this.proposers.charAt(round) };
  }

  /** Returns the same model with one more round, whose id is the highest. */
  withExtraRound(proposer: Uid): ClusterModel {
    const { servers, firstId } = this;
    return new ClusterModel(this.protocol, this.proposers + proposer, { servers, firstId });
  }

  /** Returns every step that could come next, provided that the servers say yes. */
  possibleSteps({ rounds }: State): Step[] {
    return rounds.flatMap((roundState, round): Step[] => {
      if (roundState === null) {
        return subsets(this.servers, this.prepareQuorum).map((asked) => ({ round, asked }));
      }
      const others = this.servers.filter((uid) => !roundState.acceptedBy.includes(uid));
      return others.map((acceptor) => ({ round, acceptor }));
    });
  }

  /** Returns the state after this step, or null if a server refuses. */
  applyStep({ memories, rounds }: State, step: Step): State | null {
    const { number, uid } = this.idOfRound(step.round);
    const roundState = rounds[step.round] ?? null;
    const servers = isPrepareStep(step) ? step.asked : [step.acceptor];
    const nextMemories = { ...memories };
    for (const server of servers) {
      const memory = memories[server] as AcceptorMemory;
      const answer =
        roundState === null
          ? this.protocol.prepare(memory, number)
          : this.protocol.accept(memory, number, roundState.value);
      if (answer === null) return null;
      nextMemories[server] = answer;
    }
    const accepted = servers.flatMap((server) => memories[server]?.accepted ?? []);
    const round =
      roundState === null
        ? {
            value: this.protocol.propose(VALUE_BY_PROPOSER[uid] as string, accepted),
            acceptedBy: [],
          }
        : { ...roundState, acceptedBy: [...roundState.acceptedBy, ...servers].sort() };
    return { memories: nextMemories, rounds: rounds.with(step.round, round) };
  }

  /** Returns the values that a quorum has accepted under one id. There must never be two. */
  chosenValues({ rounds }: State): string[] {
    const chosenRounds = rounds.filter(
      (round) => round !== null && round.acceptedBy.length >= this.acceptQuorum,
    );
    return [...new Set(chosenRounds.map((round) => (round as Round).value))];
  }

  /**
   * Returns a server whose crash would prevent any value from being chosen, or null. This assumes
   * the best case for the surviving servers: one of them proposes, alone and under the highest id,
   * and no message is lost.
   */
  findBlockingCrash(state: State): Uid | null {
    if (this.chosenValues(state).length > 0) return null;
    const isStuckWithout = (crashedServer: Uid) => {
      const survivors = this.servers.filter((uid) => uid !== crashedServer);
      return !survivors.some((uid) => this.#canFinish(state, uid, survivors));
    };
    return this.servers.find(isStuckWithout) ?? null;
  }

  #canFinish({ memories, rounds }: State, proposer: Uid, survivors: readonly Uid[]): boolean {
    const extendedModel = this.withExtraRound(proposer);
    const round = rounds.length;
    return subsets(survivors, this.prepareQuorum).some((asked) => {
      let state = extendedModel.applyStep(
        { memories, rounds: [...rounds, null] },
        { round, asked },
      );
      if (state === null) return false;
      for (const acceptor of survivors) {
        state = extendedModel.applyStep(state, { round, acceptor }) ?? state;
      }
      return extendedModel.chosenValues(state).length > 0;
    });
  }
}

/** The result of a search: the number of states seen, and a shortest counterexample. */
export interface SearchResult {
  readonly states: number;
  /** Each step and the state after it. Null if no state violates the property. */
  readonly schedule: readonly { readonly step: Step; readonly state: State }[] | null;
}

export interface SearchOptions {
  /**
   * Serialises a state, to detect states that were seen before. The default reads only the servers
   * A, B and C, and ignores any fields that a user's protocol has added to their memory.
   */
  readonly keyOf?: (state: State) => string;
  /** The search gives up when it has seen this many states. */
  readonly maxStates?: number;
}

/** Searches all reachable states, breadth first, for one in which `isViolation` holds. */
export function search(
  model: ClusterModel,
  isViolation: (state: State) => boolean,
  { keyOf = stateKey, maxStates = Number.POSITIVE_INFINITY }: SearchOptions = {},
): SearchResult {
  type SearchNode = { state: State; step: Step | null; from: SearchNode | null };
  const pathTo = ({ state, step, from }: SearchNode): { step: Step; state: State }[] =>
    step === null || from === null ? [] : [...pathTo(from), { step, state }];

  const seen = new Set([keyOf(model.initialState)]);
  const queue: SearchNode[] = [{ state: model.initialState, step: null, from: null }];
  // The queue grows while this loop reads it.
  for (const node of queue) {
    if (isViolation(node.state)) return { states: seen.size, schedule: pathTo(node) };
    if (seen.size >= maxStates) continue;
    for (const step of model.possibleSteps(node.state)) {
      const state = model.applyStep(node.state, step);
      if (state === null) continue;
      const key = keyOf(state);
      if (seen.has(key)) continue;
      seen.add(key);
      queue.push({ state, step, from: node });
    }
  }
  return { states: seen.size, schedule: null };
}

/** Serialises a state. Two states are equal if their keys are equal. */
function stateKey({ memories, rounds }: State): string {
  let key = '';
  for (const uid of SERVERS) {
    const { promised, accepted } = memories[uid] as AcceptorMemory;
    key += `${promised} ${accepted?.id} ${accepted?.value};`;
  }
  for (const round of rounds) key += `${round?.value} ${round?.acceptedBy.join('')};`;
  return key;
}

/** Returns all subsets of `servers` that have `size` elements. */
function subsets(servers: readonly Uid[], size: number): Uid[][] {
  if (size === 0) return [[]];
  return servers.flatMap((first, index) =>
    subsets(servers.slice(index + 1), size - 1).map((others) => [first, ...others]),
  );
}
