/**
 * For each line that a story (a scripted simulation) prints, finds the call stack that caused it.
 * The terminal output merges the arrival of a message with its outcome into one line, so a line's
 * own event is not always the one that explains it.
 */
import type { Stamp, TraceEvent } from '../../../beyond/trace/events.ts';
import type { Line } from '../../../learn/simulation/story/story.ts';
import type { Message } from '../../../messages.ts';
import { isOutcomeOf } from '../../../trace/console.ts';
import type { CauseFinder } from './cause-finder.ts';
import type { CodeLocation } from './results.ts';

/** Events that may come between a message and its outcome without ending the merged line. */
const INTERLEAVED_EVENTS = new Set(['save', 'lost']);

/** Finds the call stacks for the output of one story, after it has run. */
export class OutputStacks {
  readonly #causeFinder: CauseFinder;
  /** The events of each turn (one run of a server's event handler), by server and turn number. */
  readonly #turns = new Map<string, TraceEvent[]>();

  constructor(events: readonly TraceEvent[], causeFinder: CauseFinder) {
    this.#causeFinder = causeFinder;
    for (const event of events.filter(({ event }) => !INTERLEAVED_EVENTS.has(event))) {
      const turn = this.#turns.get(turnKey(event)) ?? [];
      turn.push(event);
      this.#turns.set(turnKey(event), turn);
    }
  }

  /**
   * Returns the call stack for a line of output, innermost frame first. The line's `stamp` is the
   * event that began it, or null if the line does not come from a server.
   */
  stackOf({ stamp }: Line): CodeLocation[] {
    const turn = stamp === null ? [] : (this.#turns.get(turnKey(stamp)) ?? []);
    const index = turn.indexOf(stamp as TraceEvent);
    const [event, ...later] = index < 0 ? [] : turn.slice(index);
    if (event === undefined) return [];
    if (event.event === 'receive') return this.#stackOfArrival(event, event.message, later[0]);
    if (event.event === 'recall') {
      // A request that arrived too early and was buffered is handled now.
      const { question: request } = event;
      return this.#stackOfArrival(event, request, later[0]);
    }
    const isOwnPromise = event.event === 'promise' && event.to === event.server;
    if (!isOwnPromise && event.event !== 'accept') return this.#causeFinder.findForEvent(event);

    // A server's reply to itself shares a line with the vote count. Point to the counting code only
    // if the reply completes a quorum: of promises (`lead`) or of votes (`chosen`).
    const outcome = later.find((next) => next.event !== 'send');
    const isQuorum = outcome?.event === 'lead' || outcome?.event === 'chosen';
    return isQuorum
      ? this.#causeFinder.findForEvent(outcome)
      : this.#causeFinder.findForReplyToSelf(event);
  }

  #stackOfArrival(
    arrival: TraceEvent,
    message: Message,
    next: TraceEvent | undefined,
  ): CodeLocation[] {
    if (next === undefined) return this.#causeFinder.findHandlerWithoutEvents(arrival);
    const isOutcome = isOutcomeOf(next.event, message.type) || next.event === 'reply';
    return isOutcome ? this.#causeFinder.findForEvent(next) : this.#causeFinder.findHandler(next);
  }
}

function turnKey({ server, turn }: Stamp): string {
  return `${server} ${turn}`;
}
