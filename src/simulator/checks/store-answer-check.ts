/**
 * Checks the replies of a key-value store against a model, which applies each chosen command once.
 * Without a leader there is no chain to model, so a command's first execution sets its answer.
 */

import type { RequestId } from '../../chain.ts';
import { writesOf } from '../../store/groups.ts';
import { validateCommand } from '../../store/machine/commands.ts';
import { parseExpireCommand, parseLockToken } from '../../store/machine/locks.ts';
import { validateQuery } from '../../store/machine/queries.ts';
import { splitWords } from '../../store/machine/state-machine.ts';
import type { AnsweredReply, FoundReply } from '../../store/messages/messages.ts';
import type { EventOf, TraceEvent } from '../../trace/events.ts';
import { splitAnswer, splitRequest } from '../../trace/groups.ts';
import { StoreModel } from '../clients/store-clients.ts';

/** Where a request took effect: an instance, or without a leader a version. */
interface Effect {
  readonly position: number;
  readonly answer: string | undefined;
}

export class StoreAnswerCheck {
  /** Null unless the servers run the key-value store with one order of commands. */
  #model: StoreModel | null = null;
  #hasStarted = false;
  #isLeaderless = false;
  #openInstance = 1;
  /** The command or query of each request. */
  readonly #texts = new Map<RequestId, string>();
  readonly #createOnlyRequests = new Set<RequestId>();
  readonly #effects = new Map<RequestId, Effect>();
  readonly #executedInstances = new Set<number>();

  /** Processes the next event. Returns a description of the violation, or null. */
  findViolation(event: TraceEvent): string | null {
    if (event.event === 'start' && !this.#hasStarted) this.#onFirstStart(event.layers);
    if (this.#model === null && !this.#isLeaderless) return null;
    if (event.event === 'advance') return this.#onAdvance(event);
    if (event.event === 'done') return this.#onExecuted(event);
    if (event.event !== 'receive' && event.event !== 'reply') return null;
    const { message } = event;
    if (message.type === 'request') {
      for (const { requestId, value } of splitRequest(message)) this.#texts.set(requestId, value);
    }
    if ('isCreateOnly' in message) this.#createOnlyRequests.add(message.requestId);
    if ('query' in message) this.#texts.set(message.requestId, message.query);
    if (message.type === 'answered') {
      const problems = splitAnswer(message).map((write) => this.#checkAnswer(event.server, write));
      return problems.find((problem) => problem !== null) ?? null;
    }
    return message.type === 'found' ? this.#checkResult(event.server, message) : null;
  }

  #onFirstStart(layers: readonly string[]): void {
    this.#hasStarted = true;
    this.#isLeaderless = layers.includes('Leaderless');
    if (layers.includes('Store') && !this.#isLeaderless) this.#model = new StoreModel();
  }

  #onAdvance({ instanceNumber, link }: EventOf<'advance'>): string | null {
    if (instanceNumber <= this.#openInstance) return null;
    const position = this.#openInstance;
    this.#openInstance = instanceNumber;
    // The model cannot follow a gap, or a state machine with other commands.
    const commands = link === null ? [] : writesOf(link);
    const isUnknown = commands.some(
      ({ update }) => validateCommand(update) !== null && parseExpireCommand(update) === null,
    );
    if (link === null || instanceNumber !== position + 1 || isUnknown) this.#model = null;
    if (link === null || this.#model === null) return null;
    const acquired = new Set<string | undefined>(); // the locks that this link has granted
    for (const command of this.#model.apply(link, position)) {
      if (!('request' in command)) continue;
      const answer = this.#model.answerTo(command.request);
      const why = this.#recordEffect(command.request, { position, answer });
      if (why !== null) return why;
      const token = parseLockToken(answer ?? '');
      if (token === null) continue;
      const name = splitWords(command.update)?.[1];
      if (this.#createOnlyRequests.has(command.request) && (token < position || acquired.has(name)))
        return `the create-only command ${this.#quote(command.request)} renews its lock`;
      acquired.add(name);
    }
    return null;
  }

  #onExecuted({ instanceNumber, version, requests, answers }: EventOf<'done'>): string | null {
    if (this.#executedInstances.has(instanceNumber)) return null;
    this.#executedInstances.add(instanceNumber);
    for (const [index, request] of requests.entries()) {
      const effect = { position: version, answer: answers[index] };
      const why = request === null ? null : this.#recordEffect(request, effect);
      if (why !== null) return why;
    }
    return null;
  }

  #recordEffect(request: RequestId, effect: Effect): string | null {
    const earlier = this.#effects.get(request);
    this.#effects.set(request, effect);
    if (earlier === undefined) return null;
    const positions = `in instances ${earlier.position} and ${effect.position}`;
    return `the command ${this.#quote(request)} took effect twice, ${positions}`;
  }

  /** A repeated request must get the same answer as the first time. */
  #checkAnswer(
    server: string,
    { requestId, instanceNumber, answer }: AnsweredReply,
  ): string | null {
    const effect = this.#effects.get(requestId);
    const command = this.#quote(requestId);
    if (effect?.position !== instanceNumber) {
      const actual = effect === undefined ? 'no instance' : `instance ${effect.position}`;
      const claim = `${server} says that ${command} was chosen in instance ${instanceNumber}`;
      return `${claim}, but it took effect in ${actual}`;
    }
    if (effect.answer === answer) return null;
    const claim = `${server} answers the command ${command} with ${JSON.stringify(answer)}`;
    return `${claim}, but the correct answer is ${JSON.stringify(effect.answer)}`;
  }

  /** Even a stale result must be one that the store had at that instance. */
  #checkResult(server: string, { requestId, instanceNumber, found }: FoundReply): string | null {
    const query = this.#texts.get(requestId);
    if (this.#model === null || query === undefined || validateQuery(query) !== null) return null;
    const expected = this.#model.queryAt(query, instanceNumber);
    if (expected === found) return null;
    const claim = `${server} answers ${JSON.stringify(query)} with ${JSON.stringify(found)}`;
    const subject = `the correct result before instance ${instanceNumber}`;
    return `${claim}, but ${subject} is ${JSON.stringify(expected)}`;
  }

  #quote(request: RequestId): string {
    return JSON.stringify(this.#texts.get(request) ?? request);
  }
}
