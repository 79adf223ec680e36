/**
 * Defines a *harm*: a wrong result that can be seen from outside the servers.
 *
 *   - Servers announce different values for one instance, or hold different states.
 *   - A value appears that no client has sent.
 *   - A write is lost, or takes effect twice.
 *   - A client gets a wrong answer, or loses its lock early.
 *
 * Every other violation of a safety invariant is a broken *rule*, which a safe variant of Paxos may
 * break too. So this file counts no votes and reads no disks or proposal ids. It compares only what
 * clients send, what they are told, and what servers announce.
 *
 * Most checks in this file find two events that contradict each other, so they hold even if other
 * events are missing. But in EPaxos, a missing execution looks like one that the server skipped.
 * The checks in `writes.ts` need all events, which only a simulation has.
 */

import type { ChainState, Link, RequestId } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import { FNV_OFFSET, mixText } from '../../helpers/digest.ts';
import { writesOf } from '../../store/groups.ts';
import { applyLink, chainOf, digestOf } from '../../store/messages/links.ts';
import type { EventOf, TraceEvent } from '../events.ts';
import { RecentMap } from '../recent.ts';
import { sentenceOf } from './invariants/all.ts';
import type { Violation } from './invariants/checker.ts';
import { ExecutionChecker } from './invariants/executions.ts';
import { MAX_INSTANCES } from './invariants/instances.ts';
import type { Breach } from './invariants/invariant.ts';
import { describeLink, formatLink, formatLinks, isSameLink } from './invariants/links.ts';
import { INVARIANT } from './invariants/numbers.ts';
import { comparableText } from './invariants/one-order.ts';
import { StoreStateChecker } from './invariants/store-states.ts';
import { WriteCheck } from './writes.ts';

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

/** Of a trace, whose values may be large, only this many instances are kept whole. */
const WHOLE_INSTANCES_OF_TRACE = 16;

/** The first server to report a link or a state for an instance, and the digest of that report. */
interface Report<Digest> {
  readonly server: Uid;
  readonly digest: Digest;
}

/** Finds the first harm in the events of a run. The clients' answers need `wrongAnswer` too. */
export class HarmCheck {
  #hasFoundHarm = false;
  /** Null if events may be missing. */
  #writes: WriteCheck | null;
  /** Null unless the servers run EPaxos. */
  #executions: ExecutionChecker | null = null;
  readonly #storeStates = new StoreStateChecker();
  readonly #unstartedUids: Set<Uid>;
  readonly #announcements = new RecentMap<number, Report<number>>(MAX_INSTANCES);
  readonly #states = new RecentMap<number, Report<string>>(MAX_INSTANCES);
  /** The links and states behind the latest of those digests. */
  readonly #links: RecentMap<number, Link>;
  readonly #chains: RecentMap<number, ChainState>;
  /** The instance in which a store has applied each request. */
  readonly #appliedIn = new RecentMap<RequestId, number>(MAX_INSTANCES);

  /**
   * The `unseen` servers may at times run without a trace. That is true of every real server,
   * because its trace does not show what it has done between two traced runs.
   */
  constructor(uids: readonly Uid[], unseen: readonly Uid[] = []) {
    const isTrace = unseen.length > 0;
    const capacity = isTrace ? WHOLE_INSTANCES_OF_TRACE : MAX_INSTANCES;
    this.#unstartedUids = new Set(uids);
    this.#links = new RecentMap(capacity);
    this.#chains = new RecentMap(capacity);
    this.#writes = isTrace ? null : new WriteCheck((number) => this.#links.get(number));
  }

  /** Notes that clients may send values that no event shows. */
  missEvents(): void {
    this.#writes = null;
  }

  /** Reads the next event. Returns the harm if this event is the first to show one, or null. */
  observe(event: TraceEvent): Violation | null {
    if (this.#hasFoundHarm) return null;
    const breach = this.#check(event) ?? this.#writes?.observe(event) ?? null;
    this.#hasFoundHarm = breach !== null;
    return breach && harmOf(...breach, event);
  }

  #check(event: TraceEvent): Breach | null {
    switch (event.event) {
      case 'start':
      case 'resume':
        return this.#onStart(event);
      case 'chosen':
      case 'told':
        return this.#checkAnnouncement(event.server, event.instanceNumber, event.value);
      case 'advance':
        this.#storeStates.recordAdvance(event);
        return this.#onAdvance(event);
      case 'apply':
        return this.#checkApply(event);
      case 'done':
        return this.#executions?.observe(event) ?? null;
      case 'snapshot':
        if (this.#executions !== null) return this.#executions.observe(event);
        return stateHarm(this.#storeStates.checkSnapshot(event, this.#writes !== null));
      default:
        return null;
    }
  }

  #onStart(event: EventOf<'start' | 'resume'>): Breach | null {
    const { server, layers, state } = event;
    const isFirst = this.#unstartedUids.delete(server);
    const hasPast = event.event === 'resume' || (event.restored && isFirst);
    // A node of the library gets its commands from its own program, which no event shows.
    if (hasPast || layers.includes('Relay')) this.missEvents();
    if (layers.includes('Leaderless')) {
      this.#executions ??= new ExecutionChecker();
      return this.#executions.observe(event);
    }
    const chain = chainOf(state);
    return this.#checkState(state.instanceNumber, { server, digest: digestOf(chain) }, chain);
  }

  #onAdvance({ server, instanceNumber, link, chain, digest }: EventOf<'advance'>): Breach | null {
    if (link === null) return this.#checkState(instanceNumber, { server, digest }, chain);
    const breach = this.#checkAnnouncement(server, instanceNumber - 1, link);
    if (breach !== null || this.#states.get(instanceNumber)?.digest === digest) return breach;
    const before = this.#chains.get(instanceNumber - 1);
    const applied = before && applyLink(before, link, instanceNumber - 1);
    // An edited server may do something else with a link than `applyLink`.
    const after = applied && digestOf(applied) === digest ? applied : null;
    const stateBreach = this.#checkState(instanceNumber, { server, digest }, after);
    if (stateBreach !== null || before === undefined || after === null) return stateBreach;
    return this.#writes?.checkEffect(server, before.currentValue, after.currentValue) ?? null;
  }

  #checkAnnouncement(server: Uid, instanceNumber: number, link: Link): Breach | null {
    const first = this.#announcements.get(instanceNumber);
    if (first !== undefined) return this.#compareLinks(instanceNumber, first, server, link);
    this.#announcements.set(instanceNumber, { server, digest: this.#digestOfLink(link) });
    this.#links.set(instanceNumber, link);
    // An instance that is forgotten would count as new, if a server announced it again.
    if (this.#announcements.hasEvicted) this.missEvents();
    return this.#writes?.checkAnnouncement(server, link) ?? null;
  }

  #compareLinks(instanceNumber: number, first: Report<number>, server: Uid, link: Link) {
    const firstLink = this.#links.get(instanceNumber);
    const isSame =
      firstLink !== undefined && this.#executions === null
        ? isSameLink(firstLink, link)
        : first.digest === this.#digestOfLink(link);
    if (isSame) return null;
    const [old, now] = firstLink
      ? formatLinks(firstLink, link)
      : ['another value', formatLink(link)];
    const earlier = `${first.server} announced ${old} as chosen in instance ${instanceNumber}`;
    return [INVARIANT.agreement, `${earlier}, and now ${server} announces ${now}`] as const;
  }

  #digestOfLink(link: Link): number {
    const text = this.#executions === null ? describeLink(link) : comparableText(link);
    return mixText(FNV_OFFSET, text);
  }

  /** `chain` is the state behind the digest, or null if it is unknown. */
  #checkState(instanceNumber: number, state: Report<string>, chain: ChainState | null) {
    const first = this.#states.get(instanceNumber);
    if (first === undefined) {
      this.#states.set(instanceNumber, state);
      if (chain !== null) this.#chains.set(instanceNumber, chain);
    }
    if (first === undefined || first.digest === state.digest) return null;
    const [old, now] = describeDifference(this.#chains.get(instanceNumber) ?? null, chain);
    const earlier = `${first.server} reached instance ${instanceNumber} with ${old}`;
    return stateHarm(`${earlier}, and now ${state.server} reaches it with ${now}`);
  }

  #checkApply(event: EventOf<'apply'>): Breach | null {
    const { server, instanceNumber, requests } = event;
    for (const id of requests) {
      if (id === null) continue;
      const firstInstance = this.#appliedIn.get(id) ?? instanceNumber;
      this.#appliedIn.set(id, firstInstance);
      if (firstInstance === instanceNumber) continue;
      const request = this.#describeRequest(id, firstInstance);
      const first = `${request} took effect in instance ${firstInstance}`;
      const again = `${server} applies it again in instance ${instanceNumber}`;
      const rule = 'it is the same request, whose retry must only get the first answer';
      return [INVARIANT.correctReplies, `${first}, and ${again}: ${rule}`];
    }
    return stateHarm(this.#storeStates.checkApply(event));
  }

  #describeRequest(id: RequestId, instanceNumber: number): string {
    const link = this.#links.get(instanceNumber);
    const command = link && writesOf(link).find((one) => 'request' in one && one.request === id);
    return command ? formatLink(command) : `request ${id}`;
  }
}

function stateHarm(why: string | null): Breach | null {
  return why === null ? null : [INVARIANT.sameState, why];
}

/** What the fields of a chain's state hold, apart from the value and the lease. */
const FIELD_NAMES: Readonly<Partial<Record<string, string>>> = {
  latestUpdateIds: 'record of each server’s latest value',
  requests: 'record of the clients’ requests',
  forgottenUpTo: 'record of the clients’ requests',
  membership: 'list of members',
};

/** Describes two states by the first field in which they differ. A state is null if unknown. */
function describeDifference(a: ChainState | null, b: ChainState | null): readonly string[] {
  if (a === null || b === null) return ['one state', 'another'];
  const fields = Object.keys(a) as (keyof ChainState)[];
  const field = fields.find((name) => JSON.stringify(a[name]) !== JSON.stringify(b[name]));
  if (field === 'currentValue') {
    return [a, b].map(({ currentValue: value }) =>
      value === null ? 'no value' : `the value ${JSON.stringify(value)}`,
    );
  }
  if (field === 'lease' && a.lease?.holder !== b.lease?.holder) {
    return [a, b].map(({ lease }) => (lease === null ? 'no lease' : `a lease for ${lease.holder}`));
  }
  return [`one ${FIELD_NAMES[field ?? ''] ?? 'state'}`, 'another'];
}
