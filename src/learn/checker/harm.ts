/**
 * Defines a *harm*: a wrong result that can be seen from outside the servers.
 *
 *   - Servers announce different values for one instance, or hold different states.
 *   - A value appears that no client has sent.
 *   - A write is lost, or takes effect twice.
 *   - A client gets a wrong answer.
 *
 * Every other violation of a safety invariant is a broken *rule*, which a safe variant of Paxos may
 * break too. So this file counts no votes and reads no disks or proposal ids. It compares only what
 * clients send, what they are told, and what servers announce.
 */
import { applyLink, chainOf, digestOf, unbatchLink } from '../../beyond/store/links.ts';
import { parseExpireCommand } from '../../beyond/store/locks.ts';
import type { EventOf, TraceEvent } from '../../beyond/trace/events.ts';
import { type ChainState, isUpdate, type Link, type RequestId } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import { formatValue } from '../../trace/event-text.ts';
import { RecentMap } from '../../trace/recent.ts';
import { sentenceOf } from './invariants/all.ts';
import type { Violation } from './invariants/checker.ts';
import { describeLink, isSameLink } from './invariants/links.ts';
import { INVARIANT } from './invariants/numbers.ts';
import { MAX_REMEMBERED_ENTRIES } from './invariants/observed-run.ts';
import { comparableText, LeaderlessInvariants } from './invariants/one-order.ts';
import { StoreStateChecker } from './invariants/store-states.ts';

/** Returns the harm of answers that are not linearizable. `why` is the contradiction in them. */
export function wrongAnswer(why: string, event: TraceEvent | null = null): Violation {
  return harmOf(INVARIANT.correctReplies, why, event);
}

/** Picks what to report of one event: a rule that it breaks as well is the cause of its harm. */
export function causeOrHarm(violation: Violation | null, harm: Violation | null): Violation | null {
  if (violation === null || harm === null) return violation ?? harm;
  return violation.invariant === harm.invariant ? { ...violation, ...harm } : violation;
}

function harmOf(invariant: number, why: string, event: TraceEvent | null): Violation {
  return { invariant, sentence: sentenceOf(invariant), event, why, isHarm: true };
}

/** An invariant, and how its violation shows. */
type Finding = readonly [invariant: number, why: string];

interface Announcement {
  readonly server: Uid;
  readonly link: Link;
}

/** The state with which a server has reached an instance. `chain` is null if it is unknown. */
interface State {
  readonly server: Uid;
  readonly digest: string;
  readonly chain: ChainState | null;
}

/** What has become of a value that clients have sent. */
interface Fate {
  /** The number of writes of this value. The retries of a request count as one. */
  sent: number;
  /** How often the replicated value has changed to this one. */
  effects: number;
  isAnnounced: boolean;
}

/** Finds the first harm in the events of a run. The clients' answers need `wrongAnswer` too. */
export class HarmCheck {
  readonly #uids: readonly Uid[];
  #hasFoundHarm = false;
  /** If false, events are missing, so a value may have been sent or announced unnoticed. */
  #hasAllEvents = true;
  readonly #unseenUids: Set<Uid>;
  #isStore = false;
  /** In EPaxos, checks the order of execution. It sees no votes. */
  #executions: LeaderlessInvariants | null = null;
  readonly #storeStates = new StoreStateChecker();
  readonly #startedUids = new Set<Uid>();
  /** The first announcement, and the first state, of each instance. */
  readonly #links = new RecentMap<number, Announcement>(MAX_REMEMBERED_ENTRIES);
  readonly #states = new RecentMap<number, State>(MAX_REMEMBERED_ENTRIES);
  readonly #fates = new RecentMap<string, Fate>(MAX_REMEMBERED_ENTRIES);
  /** The value of each request, and the instance in which a store has applied it. */
  readonly #requests = new RecentMap<RequestId, { value: string; appliedIn?: number }>(
    MAX_REMEMBERED_ENTRIES,
  );
  /** The writes that were confirmed for an instance whose value no server has announced yet. */
  #earlyAnswers: EventOf<'reply'>[] = [];

  /** The `unseen` servers may be running without a trace, until an event shows their start. */
  constructor(uids: readonly Uid[], unseen: readonly Uid[] = []) {
    this.#uids = uids;
    this.#unseenUids = new Set(unseen);
  }

  /** Notes that clients may send values that no event shows. */
  missEvents(): void {
    this.#hasAllEvents = false;
  }

  /** Reads the next event. Returns the harm if this event is the first to show one, or null. */
  observe(event: TraceEvent): Violation | null {
    const finding = this.#hasFoundHarm ? null : this.#check(event);
    this.#hasFoundHarm ||= finding !== null;
    return finding && harmOf(...finding, event);
  }

  get #knowsAllWrites(): boolean {
    const hasEvicted = this.#fates.hasEvicted || this.#requests.hasEvicted;
    return this.#hasAllEvents && this.#unseenUids.size === 0 && !hasEvicted;
  }

  #check(event: TraceEvent): Finding | null {
    switch (event.event) {
      case 'start':
      case 'resume':
        return this.#onStart(event);
      case 'receive':
        return this.#onReceive(event);
      case 'reply':
        return this.#checkReply(event);
      case 'update':
        return event.what === 'chosen' ? this.#checkReportedAsChosen(event) : null;
      case 'chosen':
      case 'told':
        return this.#checkAnnouncement(event.server, event.instanceNumber, event.value);
      case 'advance':
        return this.#onAdvance(event);
      case 'apply':
        return this.#checkApply(event);
      case 'snapshot':
      case 'done':
        if (this.#executions !== null) return this.#executions.observe(event);
        return event.event === 'done' ? null : stateHarm(this.#storeStates.checkSnapshot(event));
      default:
        return null;
    }
  }

  #onStart(event: EventOf<'start' | 'resume'>): Finding | null {
    const { server, layers, state } = event;
    const hasPast = event.event === 'resume' || (event.restored && !this.#startedUids.has(server));
    // A node of the library gets its commands from its own program, which no event shows.
    if (hasPast || layers.includes('Relay')) this.missEvents();
    this.#startedUids.add(server);
    this.#unseenUids.delete(server);
    this.#isStore ||= layers.includes('Store');
    if (layers.includes('Leaderless')) {
      this.#executions ??= new LeaderlessInvariants(this.#uids, this.#knowsAllWrites);
      return this.#executions.observe(event);
    }
    const chain = chainOf(state);
    return this.#checkState(state.instanceNumber, { server, digest: digestOf(chain), chain });
  }

  #onReceive({ from, message }: EventOf<'receive'>): null {
    if (from !== null || (message.type !== 'propose' && message.type !== 'request')) return null;
    const { value } = message;
    if (message.type === 'request') {
      if (this.#requests.has(message.requestId)) return null;
      this.#requests.set(message.requestId, { value });
    }
    const fate = this.#fates.get(value) ?? { sent: 0, effects: 0, isAnnounced: false };
    fate.sent += 1;
    this.#fates.set(value, fate);
    return null;
  }

  #onAdvance({ server, instanceNumber, link, chain, digest }: EventOf<'advance'>): Finding | null {
    if (link === null) return this.#checkState(instanceNumber, { server, digest, chain });
    const finding = this.#checkAnnouncement(server, instanceNumber - 1, link);
    const first = this.#states.get(instanceNumber);
    if (finding !== null || first?.digest === digest) return finding;
    const before = this.#states.get(instanceNumber - 1)?.chain ?? null;
    const after = before === null ? null : applyLink(before, link, instanceNumber - 1);
    // An edited server may do something else with a link than `applyLink`.
    const state = { server, digest, chain: after && digestOf(after) === digest ? after : null };
    return this.#checkState(instanceNumber, state) ?? this.#checkEffect(before, state);
  }

  #checkAnnouncement(server: Uid, instanceNumber: number, link: Link): Finding | null {
    const first = this.#links.get(instanceNumber);
    if (first !== undefined) return this.#compareLinks(instanceNumber, first, { server, link });
    this.#links.set(instanceNumber, { server, link });
    for (const { update } of unbatchLink(link).filter(isUpdate)) {
      const fate = this.#fates.get(update);
      if (fate !== undefined) fate.isAnnounced = true;
      // Servers propose the expiry of a lock themselves.
      else if (this.#knowsAllWrites && parseExpireCommand(update) === null) {
        const why = `${server} announces ${quote(update)} as chosen, but no client has sent it`;
        return [INVARIANT.validity, why];
      }
    }
    const findings = this.#earlyAnswers.splice(0).map((answer) => this.#checkReply(answer));
    return findings.find((finding) => finding !== null) ?? null;
  }

  #compareLinks(instanceNumber: number, first: Announcement, second: Announcement): Finding | null {
    const isSame =
      this.#executions === null
        ? isSameLink(first.link, second.link)
        : comparableText(first.link) === comparableText(second.link);
    if (isSame) return null;
    const texts = [first, second].map(({ link }) => formatValue(link, quote));
    const describe = this.#executions === null ? describeLink : comparableText;
    const [old, now] = texts[0] === texts[1] ? [first.link, second.link].map(describe) : texts;
    const earlier = `${first.server} announced ${old} as chosen in instance ${instanceNumber}`;
    return [INVARIANT.agreement, `${earlier}, and now ${second.server} announces ${now}`];
  }

  #checkState(instanceNumber: number, state: State): Finding | null {
    const first = this.#states.get(instanceNumber);
    if (first === undefined) this.#states.set(instanceNumber, state);
    if (first === undefined || first.digest === state.digest) return null;
    const [old, now] = describeDifference(first, state);
    const earlier = `${first.server} reached instance ${instanceNumber} with ${old}`;
    return stateHarm(`${earlier}, and now ${state.server} reaches it with ${now}`);
  }

  /** Counts only changes of the value, because to write the current value again shows nowhere. */
  #checkEffect(before: ChainState | null, { server, chain }: State): Finding | null {
    const value = chain?.currentValue ?? null;
    if (before === null || value === null || value === before.currentValue) return null;
    const fate = this.#isStore || !this.#knowsAllWrites ? undefined : this.#fates.get(value);
    if (fate === undefined) return null;
    fate.effects += 1;
    if (fate.effects <= fate.sent) return null;
    const effect = `it takes effect again at ${server}, and replaces ${quote(before.currentValue)}`;
    const times = fate.sent === 1 ? 'once' : `${fate.sent} times`;
    return [INVARIANT.correctReplies, `${quote(value)} was written ${times}, but ${effect}`];
  }

  #checkApply(event: EventOf<'apply'>): Finding | null {
    const { server, instanceNumber, requests } = event;
    for (const id of requests) {
      const request = id === null ? undefined : this.#requests.get(id);
      if (request === undefined) continue;
      request.appliedIn ??= instanceNumber;
      if (request.appliedIn === instanceNumber) continue;
      const first = `${quote(request.value)} took effect in instance ${request.appliedIn}`;
      const again = `${server} applies it again in instance ${instanceNumber}`;
      return [INVARIANT.correctReplies, `${first}, and ${again}`];
    }
    return stateHarm(this.#storeStates.checkApply(event));
  }

  #checkReportedAsChosen({ server, value }: EventOf<'update'>): Finding | null {
    if (!this.#knowsAllWrites || this.#fates.get(value)?.isAnnounced !== false) return null;
    const report = `${server} reports that ${quote(value)} is in the chain`;
    return [
      INVARIANT.correctReplies,
      `${report}, but no instance has chosen it: the write is lost`,
    ];
  }

  #checkReply(event: EventOf<'reply'>): Finding | null {
    const { server, message } = event;
    if (!this.#knowsAllWrites) return null;
    if (message.type === 'value' && message.value !== null && !this.#fates.has(message.value)) {
      const why = `${server} answers a read with ${quote(message.value)}, which no client has sent`;
      return this.#isStore ? null : [INVARIANT.correctReplies, why];
    }
    if (message.type !== 'chosen' && message.type !== 'answered') return null;
    const value = this.#requests.get(message.requestId)?.value;
    if (value === undefined || this.#fates.get(value)?.isAnnounced !== false) return null;
    // A variant may know that a value is chosen before any server announces it.
    const announced = this.#links.get(message.instanceNumber)?.link;
    if (announced === undefined) {
      this.#earlyAnswers.push(event);
      return null;
    }
    const answer = `${quote(value)} is chosen in instance ${message.instanceNumber}`;
    const fact = `that instance has chosen ${formatValue(announced, quote)}: the write is lost`;
    return [INVARIANT.correctReplies, `${server} told a client that ${answer}, but ${fact}`];
  }
}

function stateHarm(why: string | null): Finding | null {
  return why === null ? null : [INVARIANT.sameState, why];
}

/** Describes two states by the first field in which they differ, or else by their digests. */
function describeDifference(a: State, b: State): readonly string[] {
  const fields = a.chain && b.chain ? (Object.keys(a.chain) as (keyof ChainState)[]) : [];
  const textOf = ({ chain }: State, name: keyof ChainState) => JSON.stringify(chain?.[name]);
  const field = fields.find((name) => textOf(a, name) !== textOf(b, name));
  return [a, b].map((state) => {
    if (field === undefined) return `the digest ${state.digest}`;
    return `${field === 'currentValue' ? 'the value' : field} ${textOf(state, field)}`;
  });
}

function quote(value: string | null): string {
  return JSON.stringify(value);
}
