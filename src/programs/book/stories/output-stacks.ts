/**
 * Finds the frames of each line that a story prints. `ConsoleLines` merges the arrival of a message
 * with its outcome into one line, so a line's own event is not always the one that explains it.
 */
import type { Stamp, TraceEvent } from '../../../beyond/trace/events.ts';
import type { Line } from '../../../learn/simulation/story/story.ts';
import type { Message } from '../../../messages.ts';
import { isOutcomeOf } from '../../../trace/console.ts';
import type { CauseFinder } from './cause-finder.ts';
import type { CodeLocation } from './results.ts';

/** Events that may come between a message and its outcome without ending the merged line. */
const INTERLEAVED_EVENTS = new Set(['save', 'lost']);

/** Finds the frames of the lines of one story, after it has run. */
export class OutputStacks {
  readonly #decidingLines: CauseFinder;
  /** The events of each turn, by server and turn number. */
  readonly #turns = new Map<string, TraceEvent[]>();

  constructor(events: readonly TraceEvent[], decidingLines: CauseFinder) {
    this.#decidingLines = decidingLines;
    for (const event of events.filter(({ event }) => !INTERLEAVED_EVENTS.has(event))) {
      const turn = this.#turns.get(turnKey(event)) ?? [];
      turn.push(event);
      this.#turns.set(turnKey(event), turn);
    }
  }

  /** Returns the frames of a line. Its stamp is the event that began it, or null for a note. */
  stackOf({ stamp }: Line): CodeLocation[] {
    const turn = stamp === null ? [] : (this.#turns.get(turnKey(stamp)) ?? []);
    const index = turn.indexOf(stamp as TraceEvent);
    const [event, ...later] = index < 0 ? [] : turn.slice(index);
    if (event === undefined) return [];
    if (event.event === 'receive') return this.#ofArrival(event, event.message, later[0]);
    if (event.event === 'recall') return this.#ofArrival(event, event.question, later[0]);
    const isOwnPromise = event.event === 'promise' && event.to === event.server;
    if (!isOwnPromise && event.event !== 'accept') return this.#decidingLines.findForEvent(event);

    // A server's own answer is merged with its count, which is only news if it completes a quorum.
    const outcome = later.find((next) => next.event !== 'send');
    const isQuorum = outcome?.event === 'lead' || outcome?.event === 'chosen';
    return isQuorum
      ? this.#decidingLines.findForEvent(outcome)
      : this.#decidingLines.findForReplyToSelf(event);
  }

  #ofArrival(arrival: TraceEvent, message: Message, next: TraceEvent | undefined): CodeLocation[] {
    if (next === undefined) return this.#decidingLines.findHandlerWithoutEvents(arrival);
    const isOutcome = isOutcomeOf(next.event, message.type) || next.event === 'reply';
    return isOutcome
      ? this.#decidingLines.findForEvent(next)
      : this.#decidingLines.findHandler(next);
  }
}

function turnKey({ server, turn }: Stamp): string {
  return `${server} ${turn}`;
}
