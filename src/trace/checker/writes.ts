/**
 * Finds the harms that show only in a run whose events are all known: a value that no client has
 * sent, and a write that is lost or takes effect more often than it was sent. See `harm.ts`.
 */

import { isUpdate, type Link, type RequestId } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import { ungroup } from '../../store/groups.ts';
import { parseExpireCommand } from '../../store/machine/locks.ts';
import { unbatchLink } from '../../store/messages/links.ts';
import type { EventOf, TraceEvent } from '../events.ts';
import { splitRequest } from '../groups.ts';
import type { Breach } from './invariants/invariant.ts';
import { formatLink } from './invariants/links.ts';
import { INVARIANT } from './invariants/numbers.ts';
import { valueKey } from './invariants/request-counter.ts';

/** What has become of a value that clients have sent. */
interface Fate {
  /** The number of writes of this value. The retries of a request count as one. */
  sent: number;
  /** How often the replicated value has changed to this one. */
  effects: number;
  isAnnounced: boolean;
}

export class WriteCheck {
  readonly #announcedIn: (instanceNumber: number) => Link | undefined;
  #isStore = false;
  #isLeaderless = false;
  readonly #fates = new Map<string, Fate>();
  /** The values that were sent under each request id. At most one of them takes effect. */
  readonly #requests = new Map<RequestId, readonly string[]>();
  /** The writes that were confirmed for an instance whose value no server has announced yet. */
  readonly #earlyAnswers: EventOf<'reply'>[] = [];

  /** `announcedIn` returns the first link that a server has announced for an instance. */
  constructor(announcedIn: (instanceNumber: number) => Link | undefined) {
    this.#announcedIn = announcedIn;
  }

  observe(event: TraceEvent): Breach | null {
    if (event.event === 'start') {
      this.#isStore ||= event.layers.includes('Store');
      this.#isLeaderless ||= event.layers.includes('Leaderless');
    }
    if (event.event === 'receive') this.#recordWrite(event);
    // In EPaxos, a server that dies while it saves a commit may execute it without announcing it.
    if (this.#isLeaderless) return null;
    if (event.event === 'reply') return this.#checkReply(event);
    const isReport = event.event === 'update' && event.what === 'chosen';
    return isReport ? this.#checkReportedAsChosen(event) : null;
  }

  /** Checks the first announcement of an instance's link. */
  checkAnnouncement(server: Uid, link: Link): Breach | null {
    const updates = unbatchLink(link).filter(isUpdate);
    for (const { update } of updates.flatMap((one) => [one, ...(ungroup(one) ?? [])])) {
      const fate = this.#fates.get(valueKey(update));
      if (fate !== undefined) fate.isAnnounced = true;
      // Servers propose the expiry of a lock themselves.
      else if (parseExpireCommand(update) === null) {
        const why = `${server} announces ${quote(update)} as chosen, but no client has sent it`;
        return [INVARIANT.validity, why];
      }
    }
    const breaches = this.#earlyAnswers.splice(0).map((answer) => this.#checkReply(answer));
    return breaches.find((breach) => breach !== null) ?? null;
  }

  /** Counts only changes of the value, because to write the current value again shows nowhere. */
  checkEffect(server: Uid, before: string | null, after: string | null): Breach | null {
    if (this.#isStore || after === null || after === before) return null;
    const fate = this.#fates.get(valueKey(after));
    if (fate === undefined) return null;
    fate.effects += 1;
    if (fate.effects <= fate.sent) return null;
    const effect = `it takes effect again at ${server}, and replaces ${quote(before)}`;
    const times = fate.sent === 1 ? 'once' : `${fate.sent} times`;
    return [INVARIANT.correctReplies, `${quote(after)} was written ${times}, but ${effect}`];
  }

  #recordWrite({ from, message }: EventOf<'receive'>): void {
    if (from !== null || (message.type !== 'propose' && message.type !== 'request')) return;
    if (message.type === 'propose') return this.#countSent(message.value);
    // A group counts as a value, and so does each of its writes, which may also be sent alone.
    for (const { requestId, value } of [message, ...splitRequest(message)]) {
      const values = this.#requests.get(requestId) ?? [];
      if (values.includes(value)) continue;
      this.#requests.set(requestId, [...values, value]);
      this.#countSent(value);
    }
  }

  #countSent(value: string): void {
    const fate = this.#fates.get(valueKey(value)) ?? { sent: 0, effects: 0, isAnnounced: false };
    fate.sent += 1;
    this.#fates.set(valueKey(value), fate);
  }

  #isUnannounced(value: string): boolean {
    return this.#fates.get(valueKey(value))?.isAnnounced === false;
  }

  #checkReportedAsChosen({ server, value }: EventOf<'update'>): Breach | null {
    if (!this.#isUnannounced(value)) return null;
    const report = `${server} reports that ${quote(value)} is in the chain`;
    const fact = 'no instance has chosen it: the write is lost';
    return [INVARIANT.correctReplies, `${report}, but ${fact}`];
  }

  #checkReply(event: EventOf<'reply'>): Breach | null {
    const { server, message } = event;
    if (
      message.type === 'value' &&
      message.value !== null &&
      !this.#fates.has(valueKey(message.value))
    ) {
      const why = `${server} answers a read with ${quote(message.value)}, which no client has sent`;
      return this.#isStore ? null : [INVARIANT.correctReplies, why];
    }
    if (message.type !== 'chosen' && message.type !== 'answered') return null;
    const values = this.#requests.get(message.requestId);
    if (!values?.every((value) => this.#isUnannounced(value))) return null;
    // A variant may know that a value is chosen before any server announces it.
    const announced = this.#announcedIn(message.instanceNumber);
    if (announced === undefined) {
      this.#earlyAnswers.push(event);
      return null;
    }
    const subject = values.map(quote).join(' or ');
    const answer = `${subject} is chosen in instance ${message.instanceNumber}`;
    const fact = `that instance has chosen ${formatLink(announced)}: the write is lost`;
    return [INVARIANT.correctReplies, `${server} told a client that ${answer}, but ${fact}`];
  }
}

function quote(value: string | null): string {
  return JSON.stringify(value);
}
