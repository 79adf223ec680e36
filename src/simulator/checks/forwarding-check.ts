/**
 * Checks that forwarding never duplicates a fire-and-forget value. A client sends such a value
 * (`propose`) without waiting for a reply, and a server forwards it to the master. The value must
 * not be chosen more often than it arrived from a client, however often servers forward it.
 */

import { isUpdate, type RequestId } from '../../chain.ts';
import { unbatchLink } from '../../store/messages/links.ts';
import type { EventOf, TraceEvent } from '../../trace/events.ts';

export class ForwardingCheck {
  /** For each value, how often a client sent it, and how often it was chosen. */
  readonly #counts = new Map<string, { sent: number; chosen: number }>();
  /**
   * The ids of requests that expect a reply. These are not counted, even if they carry the same
   * value as a `propose`.
   */
  readonly #requests = new Set<RequestId>();
  readonly #forwardedValues = new Set<string>();
  readonly #chosenInstances = new Set<number>();

  /** Processes the next event. Returns a description of the violation, or null. */
  findViolation(event: TraceEvent): string | null {
    if (event.event === 'chosen') return this.#onChosen(event);
    if (event.event === 'forward') this.#forwardedValues.add(event.value);
    if (event.event !== 'receive') return null;
    const { message } = event;
    if (message.type === 'request') this.#requests.add(message.requestId);
    if (message.type !== 'propose') return null;
    const count = this.#counts.get(message.value) ?? { sent: 0, chosen: 0 };
    count.sent += 1;
    this.#counts.set(message.value, count);
    return null;
  }

  #onChosen(event: EventOf<'chosen'>): string | null {
    if (this.#chosenInstances.has(event.instanceNumber)) return null;
    this.#chosenInstances.add(event.instanceNumber);
    for (const command of unbatchLink(event.value).filter(isUpdate)) {
      const count = this.#counts.get(command.update);
      if (count === undefined || ('request' in command && this.#requests.has(command.request))) {
        continue;
      }
      count.chosen += 1;
      if (count.chosen > count.sent && this.#forwardedValues.has(command.update)) {
        const value = JSON.stringify(command.update);
        const counts = `sent by clients: ${count.sent}, chosen: ${count.chosen}`;
        return `the forwarded value ${value} was chosen more often than it was sent (${counts})`;
      }
    }
    return null;
  }
}
