/**
 * For each line that a story prints, finds the call stack that caused it. One line may merge two
 * events: the arrival of a message, and its outcome (such as a promise). The line then refers to
 * the arrival, but the useful call stack is that of the outcome.
 */

import type { Message } from '../../../messages.ts';
import type { Line } from '../../../simulator/stories/output-line.ts';
import { isOutcomeOf } from '../../../trace/console.ts';
import type { Stamp, TraceEvent } from '../../../trace/events.ts';
import type { CauseFinder } from './cause-finder.ts';
import type { CodeLocation } from './results.ts';

/** The events (a disk write, a lost datagram) that may come between a message and its outcome. */
const INTERLEAVED_EVENTS = new Set(['save', 'lost']);

/** Finds the call stacks for the output of one story, after it has run. */
export class OutputStacks {
  readonly #causeFinder: CauseFinder;
  /** The events of each turn, by server and turn number. */
  readonly #turns = new Map<string, TraceEvent[]>();
  /** The `recall` events whose first line has been passed to `stackOf`. */
  readonly #recalls = new Set<TraceEvent>();

  constructor(events: readonly TraceEvent[], causeFinder: CauseFinder) {
    this.#causeFinder = causeFinder;
    for (const event of events.filter(({ event }) => !INTERLEAVED_EVENTS.has(event))) {
      const turn = this.#turns.get(turnKey(event)) ?? [];
      turn.push(event);
      this.#turns.set(turnKey(event), turn);
    }
  }

  /**
   * Returns the call stack for a line of output, innermost frame first. `stamp` is the event that
   * began the line, or null if the line does not come from a server. Pass the lines in order.
   */
  stackOf({ stamp }: Line): CodeLocation[] {
    const turn = stamp === null ? [] : (this.#turns.get(turnKey(stamp)) ?? []);
    const index = turn.indexOf(stamp as TraceEvent);
    const [event, ...later] = index < 0 ? [] : turn.slice(index);
    if (event === undefined) return [];
    if (event.event === 'receive') return this.#stackOfArrival(event, event.message, later[0]);
    if (event.event === 'recall') {
      // A buffered request has two lines: the first says that it is handled now, the second how.
      if (this.#recalls.has(event)) return this.#stackOfArrival(event, event.question, later[0]);
      this.#recalls.add(event);
    }
    const isOwnPromise = event.event === 'promise' && event.to === event.server;
    if (!isOwnPromise && event.event !== 'accept') return this.#causeFinder.findForEvent(event);

    // A server's own promise or acceptance is printed on one line with the resulting vote count.
    // Use the stack of the code that counts votes only if this vote completes a quorum. The event
    // `lead` reports a quorum of promises, and `chosen` a quorum of acceptances.
    const outcome = later.find((next) => next.event !== 'send');
    const isQuorum = outcome?.event === 'lead' || outcome?.event === 'chosen';
    return isQuorum
      ? this.#causeFinder.findForEvent(outcome)
      : this.#causeFinder.findForReplyToSelf(event);
  }

  /**
   * Returns the call stack for a message's arrival. If the following event (`next`) is the
   * message's outcome, this is the stack of that event. Otherwise it is that of the message
   * handler.
   */
  #stackOfArrival(
    arrival: TraceEvent,
    message: Message,
    next: TraceEvent | undefined,
  ): CodeLocation[] {
    // If the handler traced no event, use the line at which it returned.
    if (next === undefined) return this.#causeFinder.findHandlerWithoutEvents(arrival);
    const isOutcome = isOutcomeOf(next.event, message.type) || next.event === 'reply';
    return isOutcome ? this.#causeFinder.findForEvent(next) : this.#causeFinder.findHandler(next);
  }
}

function turnKey({ server, turn }: Stamp): string {
  return `${server} ${turn}`;
}
