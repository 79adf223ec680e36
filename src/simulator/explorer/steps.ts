/**
 * The transitions of the model checker: the events at one server and their outcomes. Every server
 * state and every message is interned as a small number. A transition is then a few numbers, and is
 * computed with the real classes only the first time that it is needed.
 *
 * The *effects* of a turn are its saves and sends. A *step* is a whole turn, or a turn that a crash
 * cuts short.
 */
import { askerOf, type Link } from '../../chain.ts';
import { type AcceptorState, type Uid, UNTOUCHED } from '../../composable-paxos.ts';
import type { InstanceMessage } from '../../messages.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { compareIds } from '../../trace/checker/specification.ts';
import { isError } from '../../validation/built-ins.ts';
import {
  crashText,
  effectText,
  idText,
  messageText,
  receiveText,
  roundText,
  stateText,
} from './format.ts';
import { InternTable } from './intern-table.ts';
import {
  type Effect,
  type ExploredServer,
  type ExploredServerState,
  ignoresForever,
  ignoresLateReplies,
  isAtLeastAsRecent,
  type Turn,
} from './server.ts';

/** A violation of an invariant. */
export interface StepViolation {
  readonly invariant: number;
  readonly why: string;
  /** What the code threw, if the violation is an exception. */
  readonly error?: unknown;
}

/** Coverage points: the cases that a meaningful exploration must reach. */
export type CoveragePoint =
  | 'a nack'
  | 'a promise that names an accepted value'
  | 'a crash between save and send'
  | 'a value finished by another proposer'; // a proposer adopts another server's value

/** A message in flight. Once it is sent, it can arrive any number of times. */
export interface SentMessage {
  readonly from: Uid;
  /**
   * The indexes of its receivers. Empty for an `accepted` message: only learners receive those, and
   * `learner.ts` checks the learners separately.
   */
  readonly to: readonly number[];
  readonly message: InstanceMessage;
  /** For a promise or a nack, the index of its only receiver: the proposer. Otherwise null. */
  readonly asker: number | null;
}

/** The result of one step. */
export interface Outcome {
  /** The interned number of the server's next state. */
  readonly memory: number;
  /** The interned numbers of the messages sent. */
  readonly sent: readonly number[];
  readonly isCrash: boolean;
  /** The coverage points that the step reaches. */
  readonly sights: readonly CoveragePoint[];
  /** The invariants that the step violates. */
  readonly wrongs: readonly StepViolation[];
  /** A description of the event, followed by one line for each effect. */
  readonly lines: readonly string[];
}

/** An event is the interned number of an arriving message, or one of these negative numbers. */
export const START_ROUND = -1;
export const CRASH = -2;

/** The cached transitions of all servers, on interned states and messages. */
export class ExploredSteps {
  readonly #servers: readonly ExploredServer[];
  readonly #serverStates: readonly InternTable<ExploredServerState>[];
  readonly #messages = new InternTable<SentMessage>();
  /** A nack has the same effect no matter which server sends it, unless `Proposer` is edited. */
  readonly #mergesNacks = ignoresLateReplies();
  // Lazily filled caches, indexed by server, state, and event or message.
  readonly #outcomes: Outcome[][][][];
  readonly #ignored: boolean[][][];

  constructor(servers: readonly ExploredServer[]) {
    this.#servers = servers;
    this.#serverStates = servers.map(() => new InternTable<ExploredServerState>());
    this.#outcomes = servers.map(() => []);
    this.#ignored = servers.map(() => []);
  }

  /** Returns the initial state of each server. */
  initialStates(): number[] {
    return this.#servers.map((server, i) => this.#internState(i, server.initialState()));
  }

  /** Returns the message with this interned number. */
  messageById(messageId: number): SentMessage {
    return this.#messages.item(messageId);
  }

  /** Tests whether a message can be pruned: only one server could act on it, and it never will. */
  canPrune(messageId: number, stateIds: readonly number[]): boolean {
    const { asker, message } = this.#messages.item(messageId);
    if (asker === null) return false;
    const stateId = stateIds[asker] as number;
    const cache = this.#ignored[asker] as boolean[][];
    cache[stateId] ??= [];
    const ignored = cache[stateId];
    // An edited server may use a reply that it should ignore, so try that too.
    ignored[messageId] ??=
      ignoresForever(this.#serverState(asker, stateId), message) &&
      this.outcomes(asker, stateId, messageId).length === 0;
    return ignored[messageId];
  }

  /** Returns all outcomes of an event at this server: the whole turn, or a crash within it. */
  outcomes(server: number, stateId: number, event: number): readonly Outcome[] {
    const cache = this.#outcomes[server] as Outcome[][][];
    cache[stateId] ??= [];
    const outcomes = cache[stateId];
    const index = event - CRASH; // no event is lower
    outcomes[index] ??= this.#compute(server, stateId, event);
    return outcomes[index];
  }

  #compute(server: number, stateId: number, event: number): Outcome[] {
    const exploredServer = this.#server(server);
    const { uid } = exploredServer;
    const state = this.#serverState(server, stateId);
    if (event === CRASH) return this.#crashOutcomes(server, stateId, state, [], null, []);
    if (event === START_ROUND) {
      if (!exploredServer.mayStartRound(state)) return [];
      const turn = exploredServer.startRound(state);
      return this.#turnOutcomes(server, stateId, turn, roundText(uid));
    }
    const { from, to, message } = this.messageById(event);
    if (!to.includes(server)) return [];
    const turn = exploredServer.receive(state, from, message);
    return this.#turnOutcomes(server, stateId, turn, receiveText(uid, message, from));
  }

  /** Returns the whole turn, and the turn cut short by a crash after each effect but the last. */
  #turnOutcomes(
    server: number,
    stateId: number,
    { effects, after, failure }: Turn,
    description: string,
  ): Outcome[] {
    const before = this.#serverState(server, stateId);
    const nextStateId = this.#internState(server, after);
    const sent = this.#sentMessages(server, effects);
    if (nextStateId === stateId && sent.length === 0 && failure === undefined) return [];

    const lines = [description, ...effects.map(effectText)];
    const coveragePoints = this.#coveragePoints(server, effects);
    const violations = this.#checkEffects(server, before, effects);
    if (failure !== undefined) violations.push(failureOf(this.#server(server).uid, failure.error));
    const completed = {
      memory: nextStateId,
      sent,
      isCrash: false,
      sights: coveragePoints,
      wrongs: violations,
      lines,
    };
    const crashes = effects.slice(1).flatMap((next, i) => {
      // A crash just before this send equals one just after it, with every copy lost.
      if (next.kind === 'send' && next.message.type === 'accepted') return [];
      const stateAtCrash = { ...before, roundsLeft: after.roundsLeft };
      const earlierEffects = effects.slice(0, i + 1);
      return this.#crashOutcomes(
        server,
        stateId,
        stateAtCrash,
        earlierEffects,
        next,
        lines.slice(0, i + 2),
      );
    });
    return [completed, ...crashes];
  }

  /** Returns the outcome of a crash after `effects` and before `next`, if it changes anything. */
  #crashOutcomes(
    server: number,
    stateId: number,
    before: ExploredServerState,
    effects: readonly Effect[],
    next: Effect | null,
    lines: readonly string[],
  ): Outcome[] {
    const saved = effects.findLast((effect) => effect.kind === 'save');
    const disk = saved?.state ?? before.disk;
    const { uid } = this.#server(server);
    let after: ExploredServerState | null;
    try {
      after = this.#server(server).restarted(disk, before.roundsLeft);
    } catch (error) {
      const wrongs = [failureOf(uid, error)];
      const description = [...lines, crashText(uid)];
      return [{ memory: stateId, sent: [], isCrash: true, sights: [], wrongs, lines: description }];
    }
    if (after === null) return [];

    const nextStateId = this.#internState(server, after);
    const sent = this.#sentMessages(server, effects);
    // The search allows only a limited number of crashes, so skip a crash that changes nothing.
    if (nextStateId === stateId && sent.length === 0) return [];
    const isBetweenSaveAndSend = effects.at(-1)?.kind === 'save' && next?.kind === 'send';
    const violations = [
      ...this.#checkEffects(server, before, effects),
      ...this.#checkRestart(server, disk, after.acceptor),
    ];
    const coveragePoints: CoveragePoint[] = isBetweenSaveAndSend
      ? ['a crash between save and send']
      : [];
    const crash = crashText(uid);
    return [
      {
        memory: nextStateId,
        sent,
        isCrash: true,
        sights: coveragePoints,
        wrongs: violations,
        lines: [...lines, crash],
      },
    ];
  }

  /** Returns the messages that these effects put in flight. */
  #sentMessages(server: number, effects: readonly Effect[]): number[] {
    const sent = new Set<number>();
    for (const effect of effects) {
      if (effect.kind !== 'send') continue;
      sent.add(this.#internMessage(this.#server(server).uid, effect.to, effect.message));
    }
    return [...sent].sort((a, b) => a - b);
  }

  #internMessage(from: Uid, uids: readonly Uid[], message: InstanceMessage): number {
    const { type } = message;
    const isReceiver = ({ uid }: ExploredServer) => type !== 'accepted' && uids.includes(uid);
    const to = this.#servers.flatMap((server, i) => (isReceiver(server) ? [i] : []));
    const senderKey = type === 'nack' && this.#mergesNacks ? '' : from;
    const soleReceiver = type === 'promise' || type === 'nack' ? (to[0] ?? null) : null;
    const sentMessage = { from, to, message, asker: soleReceiver };
    return this.#messages.numberOf(sentMessage, `${senderKey} ${JSON.stringify(message)}`);
  }

  #internState(server: number, state: ExploredServerState): number {
    return (this.#serverStates[server] as InternTable<ExploredServerState>).numberOf(state);
  }

  #serverState(server: number, stateId: number): ExploredServerState {
    return (this.#serverStates[server] as InternTable<ExploredServerState>).item(stateId);
  }

  #server(server: number): ExploredServer {
    return this.#servers[server] as ExploredServer;
  }

  #coveragePoints(server: number, effects: readonly Effect[]): CoveragePoint[] {
    const { uid } = this.#server(server);
    return effects.flatMap((effect): CoveragePoint[] => {
      if (effect.kind === 'save') return [];
      const { message } = effect;
      if (message.type === 'nack') return ['a nack'];
      if (message.type === 'promise' && message.lastAcceptedId !== null) {
        return ['a promise that names an accepted value'];
      }
      const isAdopted = message.type === 'accept' && askerOf(message.proposalValue) !== uid;
      return isAdopted ? ['a value finished by another proposer'] : [];
    });
  }

  #checkEffects(
    server: number,
    before: ExploredServerState,
    effects: readonly Effect[],
  ): StepViolation[] {
    const { uid } = this.#server(server);
    let { disk } = before;
    return effects.flatMap((effect) => {
      if (effect.kind === 'send') return checkSend(uid, disk, effect.message);
      const previousDisk = disk;
      disk = effect.state;
      return checkSave(uid, previousDisk, disk);
    });
  }

  #checkRestart(
    server: number,
    disk: AcceptorState<Link>,
    acceptor: AcceptorState<Link>,
  ): StepViolation[] {
    if (isAtLeastAsRecent(acceptor, disk)) return [];
    const { uid } = this.#server(server);
    const why =
      `${uid} restarts with an older state (${stateText(acceptor)}) ` +
      `than it had saved (${stateText(disk)})`;
    return [{ invariant: INVARIANT.promisesOnlyGrow, why }];
  }
}

/** Returns the violation for an exception in a server or learner, with the line that threw. */
export function failureOf(subject: string, error: unknown): StepViolation {
  const lines = isError(error) ? [error.message, ...(error.stack?.match(/^ +at .*/m) ?? [])] : [];
  const why = `${subject} stops with an error: ${lines.join('\n') || String(error)}`;
  return { invariant: INVARIANT.noServerFails, why, error };
}

function checkSave(
  uid: Uid,
  before: AcceptorState<Link>,
  after: AcceptorState<Link>,
): StepViolation[] {
  if (!isAtLeastAsRecent(after, before)) {
    return [
      {
        invariant: INVARIANT.promisesOnlyGrow,
        why:
          `${uid} replaces its saved state (${stateText(before)}) ` +
          `with an older one (${stateText(after)})`,
      },
    ];
  }
  if (compareIds(after.promisedId, after.acceptedId) >= 0) return [];
  const why = `${uid} saves ${idText(after.acceptedId)} as accepted, without having promised it`;
  return [{ invariant: INVARIANT.promisesOnlyGrow, why }];
}

function checkSend(uid: Uid, disk: AcceptorState<Link>, message: InstanceMessage): StepViolation[] {
  const { type, proposalId } = message;
  if (type !== 'promise' && type !== 'accepted') return [];
  const acceptedId = type === 'accepted' ? proposalId : message.lastAcceptedId;
  if (isAtLeastAsRecent(disk, { ...UNTOUCHED, promisedId: proposalId, acceptedId })) {
    return [];
  }
  const why =
    `${uid} sends ${messageText(message)} before saving that vote: ` +
    `its disk has only ${stateText(disk)}`;
  return [{ invariant: INVARIANT.saveBeforeSend, why }];
}
