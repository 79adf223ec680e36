/**
 * Checks that values which reach one server in order take effect in that order, or not at all.
 *
 * A value is *earlier* than another if all its copies reached one server before the first copy of
 * the other did. Without a leader, only commands that share a conflict key have an order.
 *
 * A server cannot recall a value that it has passed on: to the master, or without a leader to its
 * peers. Such a value may be late if the server has given it up, or if the client of the later
 * value went to another server without being sent there.
 */

import { isUpdate, type Link } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import { commandConflictKeys } from '../../store/machine/commands.ts';
import { parseExpireCommand } from '../../store/machine/locks.ts';
import { unbatchLink } from '../../store/messages/links.ts';
import type { EventOf, TraceEvent } from '../../trace/events.ts';

/** A value that a client has sent. */
interface Write {
  readonly value: string;
  /** Whether it has a request id. Otherwise equal values count as one. */
  readonly hasId: boolean;
  /** For each server that it has reached, the positions of its first and last arrival. */
  readonly arrivals: Map<Uid, { readonly first: number; readonly last: number }>;
  /** The servers that have sent its client to another one. */
  readonly redirectedBy: Set<Uid>;
  /** The position at which its server first forwarded it. */
  forwardedAt?: number;
  /** How many writes had taken effect when it last arrived. None of those can have overtaken it. */
  earlierEffects?: number;
  isAbandoned?: boolean;
  hasTakenEffect?: boolean;
}

export class OrderCheck {
  #isLeaderless = false;
  /** The number of events so far. A *position* is a value of this counter. */
  #position = 0;
  /** The writes, by request id, or by value if the client does not wait. */
  readonly #writes = new Map<string, Write>();
  /** The writes that have taken effect. */
  readonly #effects: Write[] = [];
  /** For each write that has taken effect, when each server applied it. */
  readonly #appliedAt = new Map<Write, Map<Uid, number>>();
  readonly #startedAt = new Map<Uid, number>();

  /** Processes the next event. Returns a description of the violation, or null. */
  findViolation(event: TraceEvent): string | null {
    this.#position += 1;
    if (event.event === 'start') this.#onStart(event);
    if (event.event === 'receive') this.#onReceive(event);
    if (event.event === 'forward') this.#onForward(event);
    if (event.event === 'reply') this.#onReply(event);
    if (event.event === 'done') return this.#onApplied(event.server, event.value);
    if (event.event !== 'advance' || event.link === null) return null;
    return this.#onApplied(event.server, event.link);
  }

  #onStart({ server, layers }: EventOf<'start'>): void {
    this.#startedAt.set(server, this.#position);
    this.#isLeaderless = layers.includes('Leaderless');
  }

  #onReceive({ server, message }: EventOf<'receive'>): void {
    if (message.type !== 'propose' && message.type !== 'request') return;
    const { value } = message;
    if (parseExpireCommand(value) !== null) return; // a server may propose the same text
    const key = message.type === 'request' ? message.requestId : value;
    const write: Write = this.#writes.get(key) ?? {
      value,
      hasId: message.type === 'request',
      arrivals: new Map(),
      redirectedBy: new Set(),
    };
    this.#writes.set(key, write);
    if (write.hasTakenEffect) return;
    const first = write.arrivals.get(server)?.first ?? this.#position;
    write.arrivals.set(server, { first, last: this.#position });
    write.earlierEffects = this.#effects.length;
  }

  #onForward({ what, value }: EventOf<'forward'>): void {
    const write = this.#writes.get(value);
    if (write === undefined) return;
    if (what === 'sent') write.forwardedAt ??= this.#position;
    if (what === 'abandoned') write.isAbandoned = true;
  }

  #onReply({ server, message }: EventOf<'reply'>): void {
    if (message.type !== 'refused' || message.master === null || message.master === server) return;
    const write = this.#writes.get(message.requestId);
    // A follower also redirects a write that is already chosen, which cannot change its place.
    if (write?.hasTakenEffect !== true) write?.redirectedBy.add(server);
  }

  #onApplied(server: Uid, link: Link): string | null {
    for (const update of unbatchLink(link).filter(isUpdate)) {
      const request = 'request' in update ? this.#writes.get(update.request) : undefined;
      const write = request ?? this.#writes.get(update.update);
      if (write === undefined) continue;
      const appliedAt = this.#appliedAt.get(write) ?? new Map<Uid, number>();
      if (!appliedAt.has(server)) appliedAt.set(server, this.#position);
      this.#appliedAt.set(write, appliedAt);
      if (write.hasTakenEffect) continue;
      write.hasTakenEffect = true;
      const violation = this.#findOvertaker(write);
      if (violation !== null) return violation;
      this.#effects.push(write);
    }
    return null;
  }

  /** Looks for a later value that has taken effect before `write`. */
  #findOvertaker(write: Write): string | null {
    const [arrival, ...atOtherServers] = write.arrivals;
    if (arrival === undefined || atOtherServers.length > 0) return null;
    const [server, { last }] = arrival;
    const overtaker = this.#effects.slice(write.earlierEffects).find(
      (other) =>
        (other.arrivals.get(server)?.first ?? 0) > last &&
        // Equal values at several servers may be separate writes, of which any has taken effect.
        (other.hasId || other.arrivals.size === 1) &&
        this.#haveOrder(write, other) &&
        !this.#wasBeyondRecall(write, other, server),
    );
    if (overtaker === undefined) return null;
    const [earlier, later] = [write, overtaker].map(({ value }) => JSON.stringify(value));
    return `${earlier} reached server ${server} before ${later}, but took effect after it`;
  }

  #haveOrder(write: Write, other: Write): boolean {
    if (!this.#isLeaderless) return true;
    const keys = commandConflictKeys(write.value);
    return commandConflictKeys(other.value).some((key) => keys.includes(key));
  }

  #wasBeyondRecall(write: Write, later: Write, server: Uid): boolean {
    const hasLeftUnasked = later.arrivals.size > 1 && !later.redirectedBy.has(server);
    if (this.#isLeaderless) return hasLeftUnasked;
    const learnedAt = this.#appliedAt.get(later)?.get(server) ?? this.#position;
    if (write.forwardedAt === undefined || write.forwardedAt > learnedAt) return false;
    const hasRestarted = (this.#startedAt.get(server) ?? 0) > write.forwardedAt;
    return hasLeftUnasked || hasRestarted || write.isAbandoned === true;
  }
}
