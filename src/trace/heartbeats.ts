/** Keeps heartbeats, of which there are dozens a second, out of a recorded trace. */
import type {} from '../heartbeat-strategy.ts'; // adds the heartbeat messages to `Message`
import type { Message } from '../messages.ts';
import type { TraceEvent } from './environment-events.ts';
import { RecentMap } from './recent.ts';

/** How many recent heartbeats and answers are remembered, to recognise their loss. */
const REMEMBERED_DATAGRAMS = 256;

/** Returns whether a message is a heartbeat, or the answer to one. */
export function isHeartbeat({ type }: Message): boolean {
  return type === 'heartbeat' || type === 'heartbeat_answer';
}

/**
 * Filters the events of one server. It drops the datagrams of heartbeats. Of several extensions of
 * the lease in a row it keeps the last, so the trace shows for each event whether the server was
 * master.
 */
export class HeartbeatFilter {
  readonly #droppedSeqs = new RecentMap<number, true>(REMEMBERED_DATAGRAMS);
  #heldExtension: TraceEvent | null = null;

  /** Takes the server's next event, and returns the events to record now. */
  pass(event: TraceEvent): readonly TraceEvent[] {
    if ('message' in event && isHeartbeat(event.message)) {
      if (event.event === 'send') this.#droppedSeqs.set(event.seq, true);
      return [];
    }
    const isOwnLoss = event.event === 'lost' && !event.to.includes(event.server);
    if (isOwnLoss && this.#droppedSeqs.get(event.seq) === true) return [];
    const held = this.#heldExtension;
    const isExtension = event.event === 'lease' && event.what === 'extended';
    this.#heldExtension = isExtension ? event : null;
    if (isExtension) return [];
    return held === null ? [event] : [held, event];
  }
}

/** Filters the events of a whole cluster, and keeps their order. */
export function withoutHeartbeats(events: readonly TraceEvent[]): TraceEvent[] {
  const kept = new Set<TraceEvent>();
  const filters = new Map<string, HeartbeatFilter>();
  for (const event of events) {
    // A restarted server numbers its datagrams anew.
    const known = event.event === 'start' ? undefined : filters.get(event.server);
    const filter = known ?? new HeartbeatFilter();
    filters.set(event.server, filter);
    for (const passed of filter.pass(event)) kept.add(passed);
  }
  return events.filter((event) => kept.has(event));
}
