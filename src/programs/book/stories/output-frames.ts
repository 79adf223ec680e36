/**
 * Finds the frames of each line that a story prints. `ConsoleLines` merges the arrival of a message
 * with its outcome into one line, so a line's own event is not always the one that explains it.
 */
import type { TraceEvent } from '../../../beyond/trace/events.ts';
import type { Line } from '../../../learn/simulation/story/story.ts';
import { isOutcomeOf } from '../../../trace/console.ts';
import type { DecidingLines } from './deciding-line.ts';
import type { CodeLocation } from './results.ts';

/** Events that may come between a message and its outcome without ending the merged line. */
const INTERLEAVED_EVENTS = new Set(['save', 'lost']);

/** Returns the frames of a line of output. `events` are all events of the story so far. */
export function framesOfLine(
  { stamp }: Line,
  events: readonly TraceEvent[],
  decidingLines: DecidingLines,
): CodeLocation[] {
  // A line's stamp is the event that began the line. The story's own notes have none.
  const index = events.lastIndexOf(stamp as TraceEvent);
  const event = events[index];
  if (event === undefined) return [];
  const later = laterEventsOfTurn(events, index);

  if (event.event === 'receive' || event.event === 'recall') {
    const [next] = later;
    if (next === undefined) return [];
    const { type } = event.event === 'receive' ? event.message : event.question;
    const isExplained = isOutcomeOf(next.event, type) || next.event === 'reply';
    return isExplained ? decidingLines.ofEvent(next) : decidingLines.ofHandler(next);
  }
  if (event.event === 'promise' || event.event === 'accept') {
    // A server's own answer is merged with its count, which is only news if it completes a quorum.
    const outcome = later.find((next) => next.event !== 'send');
    const isQuorum = outcome?.event === 'lead' || outcome?.event === 'chosen';
    return isQuorum ? decidingLines.ofEvent(outcome) : decidingLines.ofOwnAnswer(event);
  }
  return decidingLines.ofEvent(event);
}

function laterEventsOfTurn(events: readonly TraceEvent[], index: number): TraceEvent[] {
  const later: TraceEvent[] = [];
  const first = events[index];
  for (let next = index + 1; next < events.length; next += 1) {
    const event = events[next];
    if (event === undefined || event.server !== first?.server || event.turn !== first.turn) break;
    if (!INTERLEAVED_EVENTS.has(event.event)) later.push(event);
  }
  return later;
}
