/**
 * Compares what the servers of an EPaxos cluster execute: the results, and the order.
 *
 * Each server's events show which command it executes *right after* which. Only these pairs are
 * compared, so the verdict holds even if the events of other servers or runs are missing.
 */

import type { RequestId } from '../../../chain.ts';
import type { Uid } from '../../../composable-paxos.ts';
import { conflictKeysOf } from '../../../epaxos/interference.ts';
import { isBarrier } from '../../../epaxos/links.ts';
import type { EventOf, TraceEvent } from '../../events.ts';
import type { Breach } from './invariant.ts';
import { formatLink } from './links.ts';
import { INVARIANT } from './numbers.ts';

/** Above this many instances the checker forgets them all, as if the trace began mid-run. */
export const MAX_EPAXOS_INSTANCES = 50_000;

/** The conflict key of barriers. */
const BARRIER_KEY = 'barriers';

/** An instance in the order of one conflict key. A neighbour is null until a server shows it. */
interface Place {
  readonly instanceNumber: number;
  readonly conflictKey: string;
  previous: Place | null;
  next: Place | null;
}

/** The result at the first server to execute an instance, and one place for each of its keys. */
interface Execution {
  readonly result: string;
  readonly places: readonly Place[];
}

export class ExecutionChecker {
  readonly #executions = new Map<number, Execution>();
  readonly #instanceOfRequest = new Map<RequestId, number>();
  /** For each server and conflict key, the instance that the server has executed last. */
  readonly #lastPlaces = new Map<Uid, Map<string, Place>>();

  observe(event: TraceEvent): Breach | null {
    if (event.event === 'done') return this.#checkExecution(event);
    // Such a server executes commands again, or skips some.
    const isStart = event.event === 'start' || event.event === 'resume';
    const hasJumped = isStart || (event.event === 'snapshot' && event.what === 'installed');
    if (hasJumped) this.#lastPlaces.delete(event.server);
    return null;
  }

  #checkExecution(event: EventOf<'done'>): Breach | null {
    if (this.#executions.size > MAX_EPAXOS_INSTANCES) {
      for (const map of [this.#executions, this.#instanceOfRequest, this.#lastPlaces]) map.clear();
    }
    const { server, instanceNumber } = event;
    const answers = JSON.stringify(event.answers.join(', '));
    const isOfBarrier = isBarrier(event.value);
    const kind = isOfBarrier ? 'digest' : 'answer';
    const result = `version ${event.version} and the ${kind} ${answers}`;
    const first = this.#executions.get(instanceNumber) ?? { result, places: createPlaces(event) };
    this.#executions.set(instanceNumber, first);
    if (first.result !== result) {
      const command = isOfBarrier ? 'the barrier' : formatLink(event.value);
      const why =
        `${command} in instance ${instanceNumber} gets ${result} at ${server}, ` +
        `but it got ${first.result} when a server first executed it`;
      return [INVARIANT.sameExecutionOrder, why];
    }
    return this.#checkRequests(event) ?? this.#checkOrder(server, first.places);
  }

  #checkRequests({ instanceNumber, requests, value }: EventOf<'done'>): Breach | null {
    for (const request of requests) {
      if (request === null) continue;
      const firstInstance = this.#instanceOfRequest.get(request) ?? instanceNumber;
      this.#instanceOfRequest.set(request, firstInstance);
      if (firstInstance === instanceNumber) continue;
      const instances = `instances ${firstInstance} and ${instanceNumber}`;
      const subject = `${requests.length > 1 ? 'a command in ' : ''}${formatLink(value)}`;
      return [INVARIANT.correctReplies, `${subject} took effect twice, in ${instances}`];
    }
    return null;
  }

  #checkOrder(server: Uid, places: readonly Place[]): Breach | null {
    const lastPlaces = this.#lastPlaces.get(server) ?? new Map<string, Place>();
    this.#lastPlaces.set(server, lastPlaces);
    for (const place of places) {
      const last = lastPlaces.get(place.conflictKey);
      lastPlaces.set(place.conflictKey, place);
      const conflict = last === undefined ? null : join(last, place);
      if (conflict === null) continue;
      const step = `instance ${place.instanceNumber} right after instance ${last?.instanceNumber}`;
      const why = `for ${place.conflictKey}, server ${server} executes ${step}, but ${conflict}`;
      return [INVARIANT.sameExecutionOrder, why];
    }
    return null;
  }
}

function createPlaces({ instanceNumber, value }: EventOf<'done'>): Place[] {
  const keys = isBarrier(value) ? [BARRIER_KEY] : [...conflictKeysOf(value)];
  return keys.map((conflictKey) => ({ instanceNumber, conflictKey, previous: null, next: null }));
}

/** Records that `second` comes right after `first`. Returns what contradicts that, or null. */
function join(first: Place, second: Place): string | null {
  if (first.next === second) return null;
  if (first.next !== null) {
    return `the next instance in the order seen so far is ${first.next.instanceNumber}`;
  }
  if (second.previous !== null) {
    return `in the order seen so far, it follows instance ${second.previous.instanceNumber}`;
  }
  for (let later: Place | null = second; later !== null; later = later.next) {
    if (later === first) return 'in the order seen so far, it comes earlier';
  }
  first.next = second;
  second.previous = first;
  return null;
}
