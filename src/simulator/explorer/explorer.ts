/**
 * The explorer, a model checker: it tries every schedule instead of random ones. It visits all
 * states that a small system can reach, breadth first, so that the first violation it meets is also
 * one of the shortest. It runs the real code: `ReplicatedValue` and the roles in
 * `composable-paxos.ts`. Only their environment is replaced.
 *
 * **The system** has one Paxos instance. Some servers are proposers and may start a few rounds
 * each, with a different value every time. In a turn, a server starts a round or receives a
 * message. A *step* is a whole turn, or a crash within a turn or between two. A crashed server
 * restarts at once, because staying down is the same as losing all messages to it.
 *
 * **The network** is the set of all messages that were ever sent; any of them may arrive at any
 * time, any number of times, or never. That is delay, reordering, duplication and loss at once.
 *
 * Why the reduced state space covers all behaviours:
 *
 *   - *A turn is one step*, although other servers run while a server handles a message. Their
 *     actions do not affect this server during the turn. Its own actions reach them only as
 *     messages, which may be delayed until the turn ends. So overlapping turns are equivalent to
 *     turns that run one after another.
 *   - *A crash within a turn* is tried after each save and each send. An interrupted broadcast
 *     needs no step of its own: the copies that were never sent count as lost. A crash within a
 *     save leaves the old file or the new one, which equals a crash just before or just after the
 *     save. The important crashes are those where the disk lags behind the network, as when an
 *     accept has been sent and the proposer's own acceptance is not yet saved.
 *   - *A crash that changes nothing* is skipped: it would only use up one of the allowed crashes.
 *   - *Which servers propose* does not matter, only how many. Server names (uids) affect the
 *     protocol only through the order of proposal ids, which contain only proposers' names. So the
 *     first servers are made the proposers.
 *   - *Learners* change nothing in the instance: see `learner.ts`. A real server leaves the
 *     instance when it has learned the value, which is the same as losing all later messages to it.
 *   - *A real server abandons a round* only when the round was refused, or had nothing to propose.
 *     Here a proposer may start the next round at any time before a quorum has promised, which
 *     allows more behaviours than real servers have.
 *   - *State that can no longer matter is pruned*: see `prune` and `ignoresForever` in `server.ts`.
 *     These two reductions rely on rules of the proposer, so by default they are off if an edit or
 *     a deliberate bug has removed one of them from `Proposer`. If an edited replica reacts to a
 *     reply in phase 2, that shows only in a round that is not the proposer's last.
 *
 * With three servers and two proposers no two servers are alike, so symmetry would gain nothing.
 * The model omits other instances, catch-up, the master's skipping of phase 1, and the replica's
 * `receiveAccepted`. Between two turns, a proposer or acceptor keeps only its `state`.
 */
import type { Uid } from '../../composable-paxos.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { majorityOf } from '../../trace/checker/specification.ts';
import { formatId } from '../../trace/text-providers.ts';
import { CORRECT_RULES, type Rules } from '../bugs/roles.ts';
import { type AcceptanceAnalysis, analyseAcceptances } from './acceptances.ts';
import { BreadthFirstSearch, type HasRoom, type Progress } from './breadth-first-search.ts';
import { valueText } from './format.ts';
import { type AcceptedInFlight, ExploredLearner } from './learner.ts';
import { ExploredServer, ignoresLateReplies } from './server.ts';
import {
  type CoveragePoint,
  CRASH,
  ExploredSteps,
  type Outcome,
  START_ROUND,
  type StepViolation,
} from './steps.ts';

/** The system to explore, and the limits of the search. */
export interface ExplorerOptions {
  /** How many servers there are, from 2 to 9. */
  readonly servers: number;
  /** How many of them start rounds. */
  readonly proposers: number;
  /** How many rounds each proposer may start, counted across restarts. */
  readonly proposals: number;
  /** The maximum number of crashes, over all servers. */
  readonly crashes: number;
  /** The exploration gives up after this many states; at most `MAX_EXPLORER_STATES`. */
  readonly maxStates?: number;
  readonly hasRoom?: HasRoom;
  /** The proposer, acceptor and learner code: correct by default, or deliberately broken. */
  readonly rules?: Rules;
  /**
   * The invariants to check. The default is all of `INVARIANTS`. Without `noServerFails`, the
   * search goes on after an exception, and reports it if it finds nothing else.
   */
  readonly invariants?: readonly number[];
  /** Whether to prune irrelevant state. False is slower, and serves to validate the pruning. */
  readonly isTidy?: boolean;
}

/** A JavaScript `Set` holds at most some 16.7 million entries. */
export const MAX_EXPLORER_STATES = 16_000_000;
/** The invariants that the explorer can check. `src/docs/traces.adoc` explains them. */
const INVARIANTS: readonly number[] = [
  INVARIANT.noServerFails,
  INVARIANT.agreement, // learners never announce two values
  INVARIANT.stability, // a learner announces only a chosen value
  INVARIANT.oneValuePerId,
  INVARIANT.promisesOnlyGrow, // also on disk, and across a restart
  INVARIANT.saveBeforeSend,
];

export interface Violation extends StepViolation {
  /** A shortest counterexample. Each step's first line is the event; the others are its effects. */
  readonly schedule: readonly (readonly string[])[];
}

/** The result of a search. */
export interface Exploration extends Progress {
  /** True if every reachable state was visited and none violates an invariant. */
  readonly isComplete: boolean;
  /** In how many states a value is chosen. */
  readonly chosen: number;
  /** How many different sets of `accepted` messages the search has met. */
  readonly histories: number;
  /** For each coverage point (a case that the search should reach), how many steps reached it. */
  readonly sights: Readonly<Record<CoveragePoint, number>>;
  readonly violation: Violation | null;
}

/** A transition from the state that is being expanded. */
interface Step {
  /** What the step does at one server: its next state, the messages sent, and any violations. */
  readonly outcome: Outcome;
  /** The encoded state after the step. */
  readonly to: string;
  /** The ids of the messages in flight after the step. */
  readonly messages: readonly number[];
}

/** A breadth-first model checker for one configuration. Use an object for one exploration only. */
export class Explorer {
  readonly #options: ExplorerOptions;
  readonly #isTidy: boolean;
  readonly #majority: number;
  readonly #steps: ExploredSteps;
  readonly #learner: ExploredLearner;
  readonly #invariants: readonly number[];

  /**
   * A state is a string with one small number in each character: the crashes that are left, the
   * state of each server, and the messages in flight, in ascending order.
   */
  readonly #search: BreadthFirstSearch<string>;
  readonly #analyses = new Map<string, AcceptanceAnalysis>();
  readonly #sights: Record<CoveragePoint, number> = {
    'a nack': 0,
    'a promise that names an accepted value': 0,
    'a crash between save and send': 0,
    'a value finished by another proposer': 0, // a proposer adopts another server's value
  };
  #chosenCount = 0;
  #firstFailure: Violation | null = null;

  /** Throws a `RangeError` if an option is out of range. */
  constructor(options: ExplorerOptions) {
    checkRanges(options);
    const {
      servers,
      proposers,
      proposals,
      rules = CORRECT_RULES,
      isTidy = ignoresLateReplies(rules),
    } = options;
    const { crashes, maxStates = MAX_EXPLORER_STATES } = options;
    const uids: readonly Uid[] = [...'ABCDEFGHI'].slice(0, servers);
    const exploredServers = uids.map(
      (uid, i) => new ExploredServer(uid, uids, rules, i < proposers ? proposals : 0, isTidy),
    );
    this.#options = options;
    this.#isTidy = isTidy;
    this.#majority = majorityOf(servers);
    this.#steps = new ExploredSteps(exploredServers);
    this.#search = new BreadthFirstSearch(
      encodeState(crashes, this.#steps.initialStates(), []),
      (state) => state,
      maxStates,
      options.hasRoom,
    );
    this.#learner = new ExploredLearner((exploredServers[0] as ExploredServer).learnerFactory());
    this.#invariants = options.invariants ?? INVARIANTS;
  }

  /** Runs the exploration, and yields its progress after every `statesPerReport` new states. */
  *explore(statesPerReport = 100_000): Generator<Progress, Exploration> {
    const search = this.#search;
    let violation: Violation | null = null;
    let reportAt = statesPerReport;
    for (const state of search) {
      violation = this.#expand(state);
      if (violation !== null) break;
      const { progress } = search;
      if (progress.states < reportAt) continue;
      reportAt = progress.states + statesPerReport;
      yield progress;
    }
    violation ??= this.#firstFailure;
    const { progress } = search;
    return {
      ...progress,
      isComplete: violation === null && progress.frontier === 0,
      chosen: this.#chosenCount,
      histories: this.#analyses.size,
      sights: this.#sights,
      violation,
    };
  }

  /** Follows every transition from one state. Returns the first violation, or null. */
  #expand(state: string): Violation | null {
    const search = this.#search;
    for (const { outcome, to, messages } of this.#stepsFrom(state)) {
      for (const point of outcome.sights) this.#sights[point] += 1;
      const violations = search.has(to) ? outcome.wrongs : this.#violationsAt(messages, outcome);
      const violation = violations.find(({ invariant }) => this.#invariants.includes(invariant));
      if (violation !== undefined) return this.#withSchedule(violation, outcome);
      const failure = violations.find(({ invariant }) => invariant === INVARIANT.noServerFails);
      if (failure !== undefined) this.#firstFailure ??= this.#withSchedule(failure, outcome);
      search.add(to);
    }
    return null;
  }

  /** Adds the path to the state that is being expanded, and then the last step. */
  #withSchedule(violation: StepViolation, last: Outcome): Violation {
    const path = this.#search.pathToCurrent((from) => this.#stepsFrom(from));
    return { ...violation, schedule: [...path.map((step) => step.outcome.lines), last.lines] };
  }

  /** Returns the transitions from a state, except those that change nothing. */
  #stepsFrom(state: string): Step[] {
    const codes = decodeState(state);
    const { servers } = this.#options;
    const crashesLeft = codes[0] as number;
    const serverStates = codes.slice(1, servers + 1);
    const messages = codes.slice(servers + 1);
    const events = [START_ROUND, ...messages, CRASH];

    const steps: Step[] = [];
    for (let server = 0; server < servers; server += 1) {
      const serverState = serverStates[server] as number;
      for (const event of events) {
        for (const outcome of this.#steps.outcomes(server, serverState, event)) {
          if (outcome.isCrash && crashesLeft === 0) continue;
          const isRepetition =
            outcome.memory === serverState &&
            outcome.wrongs.length === 0 &&
            outcome.sent.every((id) => messages.includes(id) || this.#canPrune(id, serverStates));
          if (isRepetition) continue;
          steps.push(this.#step(outcome, server, crashesLeft, serverStates, messages));
        }
      }
    }
    return steps;
  }

  #step(
    outcome: Outcome,
    server: number,
    crashesLeft: number,
    serverStates: readonly number[],
    messages: readonly number[],
  ): Step {
    const nextStates = serverStates.with(server, outcome.memory);
    const nextMessages = union(messages, outcome.sent).filter(
      (messageId) => !this.#canPrune(messageId, nextStates),
    );
    const to = encodeState(
      outcome.isCrash ? crashesLeft - 1 : crashesLeft,
      nextStates,
      nextMessages,
    );
    return { outcome, to, messages: nextMessages };
  }

  /** Tests whether a message can no longer have any effect, and may be left out of a state. */
  #canPrune(messageId: number, serverStates: readonly number[]): boolean {
    return this.#isTidy && this.#steps.canPrune(messageId, serverStates);
  }

  /** Returns the violations in a new state and in the step that led to it. */
  #violationsAt(messages: readonly number[], { sent, wrongs }: Outcome): readonly StepViolation[] {
    const analysis = this.#analyseAcceptances(messages);
    if (analysis.isChosen) this.#chosenCount += 1;
    const sendsValue = sent.some((id) => 'proposalValue' in this.#steps.messageById(id).message);
    if (!sendsValue) return wrongs;
    return [...wrongs, ...analysis.violations, ...this.#checkOneValuePerId(messages)];
  }

  /** Checks that all `accept` and `accepted` messages with one id carry the same value. */
  #checkOneValuePerId(messages: readonly number[]): StepViolation[] {
    const values = new Map<string, string>();
    for (const messageId of messages) {
      const { message } = this.#steps.messageById(messageId);
      if (message.type !== 'accept' && message.type !== 'accepted') continue;
      const id = formatId(message.proposalId);
      const text = valueText(message.proposalId, message.proposalValue);
      const other = values.get(id) ?? text;
      if (other !== text) {
        const why = `proposal ${id} was sent with two different values, ${other} and ${text}`;
        return [{ invariant: INVARIANT.oneValuePerId, why }];
      }
      values.set(id, text);
    }
    return [];
  }

  #analyseAcceptances(messages: readonly number[]): AcceptanceAnalysis {
    const steps = this.#steps;
    const numbers = messages.filter((id) => steps.messageById(id).message.type === 'accepted');
    const key = String.fromCharCode(...numbers);
    const cached = this.#analyses.get(key);
    if (cached !== undefined) return cached;

    const accepted = numbers.map((number) => ({ number, ...steps.messageById(number) }));
    const analysis = analyseAcceptances(
      accepted as AcceptedInFlight[],
      this.#learner,
      this.#majority,
    );
    this.#analyses.set(key, analysis);
    return analysis;
  }
}

function checkRanges(options: ExplorerOptions): void {
  const { servers, proposers, proposals, crashes, maxStates = MAX_EXPLORER_STATES } = options;
  checkRange('servers', servers, 2, 9);
  checkRange('proposers', proposers, 1, servers);
  checkRange('proposals', proposals, 1, 9);
  checkRange('crashes', crashes, 0, 9);
  checkRange('maxStates', maxStates, 1, MAX_EXPLORER_STATES);
}

function checkRange(name: string, value: number, min: number, max: number): void {
  if (Number.isInteger(value) && value >= min && value <= max) return;
  throw new RangeError(`${name} must be a whole number from ${min} to ${max}, not ${value}`);
}

/** Returns a sorted list of messages, with those of `added` that it lacks. */
function union(messages: readonly number[], added: readonly number[]): readonly number[] {
  let all = messages;
  for (const messageId of added) {
    if (all.includes(messageId)) continue;
    all = all.toSpliced(all.findLastIndex((other) => other < messageId) + 1, 0, messageId);
  }
  return all;
}

function encodeState(
  crashesLeft: number,
  serverStates: readonly number[],
  messages: readonly number[],
): string {
  return String.fromCharCode(crashesLeft, ...serverStates, ...messages);
}

function decodeState(state: string): number[] {
  const codes: number[] = [];
  for (let i = 0; i < state.length; i += 1) codes.push(state.charCodeAt(i));
  return codes;
}
