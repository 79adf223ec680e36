/**
 * Plays a schedule under any of the consensus protocols of the tutorial "Invent it", one message at
 * a time. The result is a *playback*.
 *
 * In the model checker, one step sends a prepare to a whole quorum, and only steps that succeed are
 * explored. A playback also records refusals. So if a schedule made one protocol fail, a playback
 * can show which of its requests an improved protocol refuses.
 *
 * A playback uses one quorum size, the model's `acceptQuorum`, for both prepares and accepts.
 */
import type { Uid } from '../../composable-paxos.ts';
import {
  type AcceptorMemory,
  ClusterModel,
  isPrepareStep,
  type Protocol,
  SERVERS,
  type State,
  type Step,
} from './checker.ts';
import type { Counterexample } from './trials.ts';

/** An order of events that does not depend on a protocol. */
export interface Schedule {
  /** One letter per round, which names its proposer: `ABA` means A, then B, then A again. */
  readonly proposers: string;
  readonly steps: readonly Step[];
  /** The server that crashes after the last step, or null. */
  readonly crashedServer: Uid | null;
}

/** One thing that one server does. */
export interface PlaybackEvent {
  /**
   * `prepare` and `accept`: the server answers that request. `propose`: the proposer has a quorum
   * and picks a value. `blocked`: it has no quorum. `crash`: the server goes down.
   */
  readonly kind: 'prepare' | 'propose' | 'blocked' | 'accept' | 'crash';
  /**
   * The index of the round in the schedule's `proposers`. Equals `proposers.length` for a crash,
   * and for the extra round after the schedule.
   */
  readonly round: number;
  readonly server: Uid;
  readonly isRefused: boolean;
  /** The index in the schedule's `steps`. Equals `steps.length` for events after the last step. */
  readonly stepIndex: number;
  readonly stateBefore: State;
  readonly stateAfter: State;
}

/** How a playback ends: with one chosen value, with two, or with none and no way to choose one. */
export type Ending = 'agreed' | 'conflict' | 'stuck';

export interface Playback {
  readonly schedule: Schedule;
  /** The model of the cluster. It has one extra round, for a last attempt to choose a value. */
  readonly model: ClusterModel;
  readonly events: readonly PlaybackEvent[];
  readonly ending: Ending;
}

/** Extracts the schedule from a counterexample of the model checker. */
export function scheduleOf({ world, schedule, down }: Counterexample): Schedule {
  return {
    proposers: world.proposers,
    steps: schedule.map(({ step }) => step),
    crashedServer: down,
  };
}

/**
 * Plays the schedule. If it leaves no value chosen, each surviving server is tried as the proposer
 * of one final round, and the first playback that chooses a value is returned.
 */
export function play(protocol: Protocol, schedule: Schedule): Playback {
  const playbacks = SERVERS.filter((uid) => uid !== schedule.crashedServer).map((finalProposer) =>
    new Player(protocol, schedule, finalProposer).play(),
  );
  return playbacks.find(({ ending }) => ending !== 'stuck') ?? (playbacks[0] as Playback);
}

/** Returns the values that these events have chosen, in the order they were chosen. */
export function chosenValues(model: ClusterModel, events: readonly PlaybackEvent[]): string[] {
  return [...new Set(events.flatMap(({ stateAfter }) => model.chosenValues(stateAfter)))];
}

/** Returns whether this event is the vote that completes a quorum. */
export function completesQuorum(model: ClusterModel, event: PlaybackEvent): boolean {
  const { kind, isRefused, stateAfter, round } = event;
  return (
    kind === 'accept' &&
    !isRefused &&
    stateAfter.rounds[round]?.acceptedBy.length === model.acceptQuorum
  );
}

function endingFor(chosenCount: number): Ending {
  if (chosenCount === 0) return 'stuck';
  return chosenCount === 1 ? 'agreed' : 'conflict';
}

class Player {
  readonly #schedule: Schedule;
  readonly #model: ClusterModel;
  readonly #events: PlaybackEvent[] = [];
  #state: State;
  #stepIndex = 0;

  constructor(protocol: Protocol, schedule: Schedule, finalProposer: Uid) {
    this.#schedule = schedule;
    this.#model = new ClusterModel(protocol, schedule.proposers + finalProposer);
    this.#state = this.#model.initialState;
  }

  play(): Playback {
    const { steps, crashedServer, proposers } = this.#schedule;
    for (const step of steps) {
      if (isPrepareStep(step))
        this.#prepare(step.round, this.#resizeQuorum(step.round, step.asked));
      else this.#accept(step.round, step.acceptor);
      this.#stepIndex += 1;
    }
    const finalRound = proposers.length;
    if (crashedServer === null) {
      for (let round = finalRound - 1; round >= 0; round -= 1) this.#finishRound(round, SERVERS);
    } else {
      this.#record('crash', finalRound, crashedServer, this.#state);
    }
    const survivors = SERVERS.filter((uid) => uid !== crashedServer);
    if (this.#chosenCount === 0) this.#prepare(finalRound, survivors);
    this.#finishRound(finalRound, survivors);
    const ending = endingFor(this.#chosenCount);
    return { schedule: this.#schedule, model: this.#model, events: this.#events, ending };
  }

  get #chosenCount(): number {
    return this.#model.chosenValues(this.#state).length;
  }

  /**
   * Extends or shortens `asked`, the recipients of a prepare, to exactly a quorum. The
   * schedule may come from a protocol with another quorum size.
   */
  #resizeQuorum(round: number, asked: readonly Uid[]): Uid[] {
    const preferred = [
      ...this.#proposerFirst(round, asked),
      ...this.#proposerFirst(round, SERVERS),
    ];
    return [...new Set(preferred)].slice(0, this.#model.acceptQuorum);
  }

  #proposerFirst(round: number, servers: readonly Uid[]): Uid[] {
    const { uid } = this.#model.idOfRound(round);
    return servers.toSorted((a, b) => Number(b === uid) - Number(a === uid));
  }

  /** Sends each server a prepare until a quorum has promised. The proposer is asked last. */
  #prepare(round: number, servers: readonly Uid[]): void {
    const { number, uid } = this.#model.idOfRound(round);
    const stateBeforePrepares = this.#state;
    const promisers: Uid[] = [];
    for (const server of servers.toSorted((a, b) => Number(a === uid) - Number(b === uid))) {
      const { memories, rounds } = this.#state;
      const memory = this.#model.protocol.prepare(memories[server] as AcceptorMemory, number);
      const nextState = memory && { memories: { ...memories, [server]: memory }, rounds };
      this.#record('prepare', round, server, nextState);
      if (nextState !== null) promisers.push(server);
      if (promisers.length === this.#model.acceptQuorum) {
        const prepareStep = { round, asked: promisers.toSorted() };
        const stateAfterProposal = this.#model.applyStep(stateBeforePrepares, prepareStep);
        return this.#record('propose', round, uid, stateAfterProposal);
      }
    }
    this.#record('blocked', round, uid, this.#state);
  }

  /** Delivers a proposal. Does nothing if the round has none, or the server has already seen it. */
  #accept(round: number, acceptor: Uid): void {
    const hasAnswered = this.#events.some(
      (event) => event.kind === 'accept' && event.round === round && event.server === acceptor,
    );
    if (this.#state.rounds[round] === null || hasAnswered) return;
    this.#record(
      'accept',
      round,
      acceptor,
      this.#model.applyStep(this.#state, { round, acceptor }),
    );
  }

  /**
   * Delivers a round's proposal until some value is chosen. The proposer gets it first, and then
   * the other servers in reverse alphabetical order. So server C, which rarely proposes, gets the
   * proposal before a rival proposer does.
   */
  #finishRound(round: number, servers: readonly Uid[]): void {
    for (const server of this.#proposerFirst(round, servers.toReversed())) {
      if (this.#chosenCount === 0) this.#accept(round, server);
    }
  }

  /** Appends an event. `nextState` is null if the server refuses. */
  #record(kind: PlaybackEvent['kind'], round: number, server: Uid, nextState: State | null): void {
    const before = this.#state;
    this.#state = nextState ?? before;
    const isRefused = nextState === null;
    this.#events.push({
      kind,
      round,
      server,
      isRefused,
      stepIndex: this.#stepIndex,
      stateBefore: before,
      stateAfter: this.#state,
    });
  }
}
