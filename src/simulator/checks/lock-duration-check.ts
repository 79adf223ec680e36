/**
 * Checks that a lock lasts as long as was asked: no server proposes its expiry too early.
 *
 * The time counts from when the request first reached a server, because no server can begin to
 * count earlier. It is measured at the rate of the proposer's clock, so the check holds for any
 * drift. Pauses, sleeps and restarts only delay an expiry. A renewal replaces the duration, even
 * with a shorter one.
 *
 * An early proposal breaks a rule. It becomes a harm if it is also chosen early, and ends the lock.
 */

import { isUpdate, type Link, type RequestId } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import { formatExpireCommand, parseExpireCommand } from '../../store/machine/locks.ts';
import { parseResult } from '../../store/machine/results.ts';
import { splitWords } from '../../store/machine/state-machine.ts';
import type { EventOf, TraceEvent } from '../../trace/events.ts';
import { splitRequest } from '../../trace/groups.ts';

const ROUNDING_ERROR_MS = 0.001;

/** A request to acquire, renew or release a lock. For a release, `forMs` is 0. */
interface LockRequest {
  readonly name: string;
  readonly forMs: number;
  readonly arrivedAtMs: number;
}

export class LockDurationCheck {
  readonly #clockRates: Readonly<Record<Uid, number>>;
  readonly #requests = new Map<RequestId, LockRequest>();
  /** The granted requests, by the `expire` command that ends them. */
  readonly #grants = new Map<string, LockRequest>();
  /** The instance of each lock's latest grant. */
  readonly #latestGrants = new Map<string, number>();
  /** The `expire` commands that came too early, with the clock rate of their proposer. */
  readonly #earlyExpiries = new Map<string, number>();
  /** The locks that were requested without an id. No event says when such a request is granted. */
  readonly #uncheckedLocks = new Set<string>();

  constructor(clockRates: Readonly<Record<Uid, number>>) {
    this.#clockRates = clockRates;
  }

  /** Processes the next event. Returns a description of the broken rule, or null. */
  findViolation(event: TraceEvent): string | null {
    if (event.event === 'receive') this.#onReceive(event);
    if (event.event === 'apply') this.#onApplied(event, event.instanceNumber);
    if (event.event === 'done') this.#onApplied(event, event.version);
    return event.event === 'update' && event.what === 'queued' ? this.#checkProposal(event) : null;
  }

  /** Returns a description of the harm, or null. Pass the event to `findViolation` too. */
  findHarm(event: TraceEvent): string | null {
    if (event.event === 'advance') return this.#checkChosen(event.link, event.at);
    return event.event === 'done' ? this.#checkChosen(event.value, event.at) : null;
  }

  #onReceive({ message, at }: EventOf<'receive'>): void {
    if (message.type !== 'request' && message.type !== 'propose') return;
    for (const write of message.type === 'request' ? splitRequest(message) : [message]) {
      const [verb, name = '', , ms = 0] = splitWords(write.value) ?? [];
      if (verb !== 'lock' && verb !== 'renew' && verb !== 'unlock') continue;
      if (write.type === 'propose') this.#uncheckedLocks.add(name);
      else if (!this.#requests.has(write.requestId))
        this.#requests.set(write.requestId, { name, forMs: Number(ms), arrivedAtMs: at });
    }
  }

  #onApplied({ requests, answers }: EventOf<'apply' | 'done'>, since: number): void {
    for (const [index, id] of requests.entries()) {
      const request = id === null ? undefined : this.#requests.get(id);
      if (request === undefined) continue;
      const code = parseResult(answers[index] ?? '')?.code;
      if (code !== 'token' && code !== 'done') continue;
      const { name } = request;
      this.#grants.set(formatExpireCommand({ name, since }), request);
      this.#latestGrants.set(name, Math.max(since, this.#latestGrants.get(name) ?? 0));
    }
  }

  #checkProposal({ server, value, at }: EventOf<'update'>): string | null {
    const clockRate = this.#clockRates[server] ?? 1;
    const early = this.#describeIfEarly(value, at, clockRate);
    if (early === null) return null;
    this.#earlyExpiries.set(value, clockRate);
    return `server ${server} proposes to end ${early}`;
  }

  /** Ignores batches, in which an earlier command may have renewed the lock. */
  #checkChosen(link: Link | null, atMs: number): string | null {
    if (link === null || !isUpdate(link)) return null;
    const clockRate = this.#earlyExpiries.get(link.update);
    if (clockRate === undefined) return null;
    const expiry = parseExpireCommand(link.update);
    if (expiry === null || this.#latestGrants.get(expiry.name) !== expiry.since) return null;
    const early = this.#describeIfEarly(link.update, atMs, clockRate);
    return early && `the store ends ${early}, while its holder may still rely on it`;
  }

  /** If this command would end a lock early, returns words such as "the lock a after 1 of 5 ms". */
  #describeIfEarly(command: string, atMs: number, clockRate: number): string | null {
    const grant = this.#grants.get(command);
    if (grant === undefined || this.#uncheckedLocks.has(grant.name)) return null;
    const lastedMs = (atMs - grant.arrivedAtMs) * clockRate;
    if (lastedMs + ROUNDING_ERROR_MS >= grant.forMs) return null;
    return `the lock ${grant.name} after ${Math.round(lastedMs)} of ${grant.forMs} ms`;
  }
}
