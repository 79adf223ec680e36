/**
 * Checks that forwarding never duplicates a fired (fire-and-forget) value. Such a value is chosen
 * at most once for each client datagram that delivered it, however often servers forward it.
 */
import { singlesOf } from '../../beyond/store/links.ts';
import { isUpdate, type RequestId } from '../../chain.ts';
import type { EventOf, TraceEvent } from '../../trace/events.ts';

export class FiredValues {
  /** For each value, how often a client fired it, and how often it was chosen. */
  readonly #counts = new Map<string, { fired: number; chosen: number }>();
  /** The requests of clients that wait for an answer. Their values may equal fired ones. */
  readonly #requests = new Set<RequestId>();
  readonly #forwarded = new Set<string>();
  readonly #instances = new Set<number>();

  /** Processes the next event. Returns a description of the violation, or null. */
  wrongIn(event: TraceEvent): string | null {
    if (event.event === 'chosen') return this.#choose(event);
    if (event.event === 'forward') this.#forwarded.add(event.value);
    if (event.event !== 'receive') return null;
    const { message } = event;
    if (message.type === 'request') this.#requests.add(message.requestId);
    if (message.type !== 'propose') return null;
    const count = this.#counts.get(message.value) ?? { fired: 0, chosen: 0 };
    count.fired += 1;
    this.#counts.set(message.value, count);
    return null;
  }

  #choose({ instanceNumber, value: link }: EventOf<'chosen'>): string | null {
    if (this.#instances.has(instanceNumber)) return null;
    this.#instances.add(instanceNumber);
    for (const one of singlesOf(link).filter(isUpdate)) {
      const count = this.#counts.get(one.update);
      if (count === undefined || ('request' in one && this.#requests.has(one.request))) continue;
      count.chosen += 1;
      if (count.chosen > count.fired && this.#forwarded.has(one.update)) {
        return `the forwarded value ${JSON.stringify(one.update)} is chosen more often than sent`;
      }
    }
    return null;
  }
}
