/**
 * `LeaderlessInstance`: one instance of EPaxos. Without a leader, the servers agree on a command
 * and its dependencies, in one round trip if there is no conflict.
 *
 * In Multi-Paxos, an instance is a position in one log, and a server must win it before it can fill
 * it. Here every server owns instances: with three servers, A owns 1, 4, 7 …, B owns 2, 5, 8 …, and
 * C owns 3, 6, 9 … The *owner* (the paper's command leader) proposes its clients' commands there,
 * and no other server competes for them. But instance numbers no longer give the order. So an
 * instance decides two things: the command, and its *dependencies*, the instances that it comes
 * after (the field `after`). The two together are the instance's value, an `EpaxosLink`. Order
 * matters only for commands that *interfere*, such as two that change the same key.
 *
 *   1. **Pre-accept.** The owner sends the command and the dependencies that it knows. Each server
 *      adds the interfering instances that it knows of, saves its answer, and sends it.
 *   2. If all servers but one, a *fast quorum*, add nothing, the command is chosen (committed).
 *      This is the *fast path*: one round trip. If not, the owner takes the *slow path* and
 *      proposes the command with the union of all reported dependencies. It uses phase 2 of Paxos,
 *      under a proposal number that is reserved for the owner and needs no phase 1: two round
 *      trips.
 *
 * Why does at least one of two interfering commands depend on the other? A quorum is asked about
 * each, and two quorums share a server. That server was asked about one command first, and reports
 * it as a dependency when it is asked about the other.
 *
 * **Recovery.** If the owner falls silent, another server asks for promises, as in plain Paxos.
 * Each promise reports what its server has accepted, and also its answer to pre-accept.
 *
 *   - If a promise reports an accepted value, that value is proposed again.
 *   - If none does, the command can only have been chosen on the fast path. In that case, every
 *     promise, with at most one exception, reports a pre-accept answer that added no dependency. So
 *     if the promises look like that, the command may have been chosen, and is proposed with the
 *     owner's dependencies. That is safe even if it was not chosen, because those servers and the
 *     owner form a quorum that added no dependency.
 *   - Otherwise the command is not chosen, and never will be. The instance is committed as a
 *     *no-op*, and the owner proposes the command again in its next instance.
 */
import type { Link } from '../chain.ts';
import {
  Acceptor,
  type AcceptorState,
  Learner,
  type NackMessage,
  PaxosInstance,
  type PrepareMessage,
  type PromiseMessage,
  Proposer,
  quorumOf,
  type Uid,
} from '../composable-paxos.ts';
import { isLargePositiveInteger, isLargeProposalId, isLink } from '../fields.ts';
import type { PeerMessage, Promised } from '../messages.ts';
import type { ServerState } from '../state.ts';
import { IMPLAUSIBLE_PREFIX, PlausibilityCheck } from '../validation/plausibility.ts';
import { isObjectOf, isRecord, orNull, type Shape } from '../validation/shapes.ts';
import { type EpaxosLink, isEpaxosLink, sortedUnique } from './links.ts';
import { isPreAcceptRecord, isValidEpaxosLink, type PreAcceptRecord } from './messages.ts';

/** The durable state of one instance. */
export interface InstanceState extends AcceptorState<Link> {
  /** This server's answer to pre-accept; null if it has not seen a pre-accept. */
  readonly seen: PreAcceptRecord | null;
  /** The committed value; null until this server knows it. */
  readonly chosen: EpaxosLink | null;
}

/**
 * Returns how many servers may be missing from a fast quorum: normally 1, but 0 if even an ordinary
 * quorum needs all servers.
 */
export function fastQuorumSlack(servers: number): number {
  return Math.min(1, servers - quorumOf(servers));
}

/**
 * The saved form of all instances: their states by page number and then by instance number. A
 * *page* is a group of `INSTANCES_PER_PAGE` consecutive instances.
 */
export type InstancePages = Readonly<Record<string, Readonly<Record<string, InstanceState>>>>;
export const INSTANCES_PER_PAGE = 50;

const isInstanceState = isObjectOf({
  promisedId: orNull(isLargeProposalId),
  acceptedId: orNull(isLargeProposalId),
  acceptedValue: orNull(isLink),
  seen: orNull(isPreAcceptRecord),
  chosen: orNull(isValidEpaxosLink),
}) satisfies Shape<InstanceState>;

export const isInstancePages: Shape<InstancePages> = (value, uids): value is InstancePages =>
  isRecord(value) &&
  Object.values(value).every((page) => {
    if (!isRecord(page)) return false;
    const isValidEntry = ([number, state]: [string, unknown]) =>
      isLargePositiveInteger(Number(number)) && isInstanceState(state, uids);
    return Object.entries(page).every(isValidEntry);
  });

/** The owner's possible next steps after an answer to pre-accept. */
export const NEXT_STEP = { fastPath: 'choose', slowPath: 'propose', wait: 'wait' } as const;
export type PreAcceptVerdict = (typeof NEXT_STEP)[keyof typeof NEXT_STEP];

/** One instance, as one server sees it. */
export class LeaderlessInstance extends PaxosInstance<Link> {
  readonly owner: Uid;
  /** The number of servers in the cluster. */
  readonly servers: number;
  preAcceptRecord: PreAcceptRecord | null;
  chosen: EpaxosLink | null;
  #state: InstanceState;
  readonly #plausibility = new PlausibilityCheck();
  /** Each server's answer to our pre-accept; null if we have sent no pre-accept since startup. */
  protected reportedDependencies: Map<Uid, readonly number[]> | null = null;
  /** The pre-accept answer that each promise of this round reports, by sender. */
  protected readonly preAcceptRecordsByPromiser = new Map<Uid, PreAcceptRecord | null>();

  constructor(uid: Uid, owner: Uid, servers: number, restored: InstanceState) {
    const quorum = quorumOf(servers);
    const { seen, chosen, ...acceptor } = restored;
    super(
      new Proposer(uid, quorum, acceptor.promisedId),
      new Acceptor(acceptor),
      new Learner(quorum),
    );
    this.owner = owner;
    this.servers = servers;
    this.preAcceptRecord = seen;
    this.chosen = chosen;
    this.#state = restored;
  }

  /** The state to save. It is the same object as long as nothing has changed. */
  get state(): InstanceState {
    const { preAcceptRecord, chosen } = this;
    const { promisedId, acceptedId } = this.acceptor.state;
    const cached = this.#state;
    const isUnchanged =
      cached.seen === preAcceptRecord &&
      cached.chosen === chosen &&
      cached.promisedId === promisedId &&
      cached.acceptedId === acceptedId;
    if (!isUnchanged) this.#state = { ...this.acceptor.state, seen: preAcceptRecord, chosen };
    return this.#state;
  }

  get fastQuorumSlack(): number {
    return fastQuorumSlack(this.servers);
  }

  /** Validates a message. Returns why no correct server could have sent it, or null. */
  whyImplausible(message: PeerMessage): string | null {
    const link = proposedValueOf(message);
    if (link !== null && !isEpaxosLink(link))
      return `${IMPLAUSIBLE_PREFIX}: the value is not an EPaxos command`;
    return this.#plausibility.whyImplausible(
      message,
      message.instanceNumber,
      this.proposer.state.highestNumber,
    );
  }

  /** Whether this server has made a promise in this instance, which rules out the fast path. */
  get hasPromised(): boolean {
    return this.acceptor.state.promisedId !== null;
  }

  /** Starts collecting pre-accept answers. Only the owner calls this. */
  startPreAccept(): void {
    this.reportedDependencies = new Map();
  }

  /**
   * Handles pre-accept: adds the known dependencies to the link's dependencies and records the
   * result. A repeated pre-accept gets the first answer again.
   */
  receivePreAccept(link: EpaxosLink, knownDependencies: readonly number[]): PreAcceptRecord {
    this.preAcceptRecord ??= { link, after: sortedUnique([...link.after, ...knownDependencies]) };
    return this.preAcceptRecord;
  }

  /** Records a server's answer to pre-accept, at the owner. */
  receivePreAccepted(from: Uid, after: readonly number[]): void {
    this.reportedDependencies?.set(from, after);
  }

  /** Decides the owner's next step. `stopsWaiting` means: give up waiting for a fast quorum. */
  decideNextStep(stopsWaiting: boolean): PreAcceptVerdict {
    const { count, same } = this.tally;
    if (this.hasPromised || count < quorumOf(this.servers)) return NEXT_STEP.wait;
    if (same >= this.servers - this.fastQuorumSlack) return NEXT_STEP.fastPath;
    const isFastPathImpossible = count - same > this.fastQuorumSlack;
    return stopsWaiting || isFastPathImpossible ? NEXT_STEP.slowPath : NEXT_STEP.wait;
  }

  /** How many servers have answered pre-accept (`count`), and how many added nothing (`same`). */
  get tally(): { readonly count: number; readonly same: number } {
    const answers = [...(this.reportedDependencies?.values() ?? [])];
    const ownerDependencies = this.preAcceptRecord?.link.after ?? [];
    return {
      count: answers.length,
      same: answers.filter((dependencies) => areEqual(dependencies, ownerDependencies)).length,
    };
  }

  /** Returns the slow path's proposal: the command with the union of all reported dependencies. */
  slowPathProposal(): EpaxosLink {
    if (this.preAcceptRecord === null) {
      throw new Error('cannot take the slow path: this instance has had no pre-accept');
    }
    const { link } = this.preAcceptRecord;
    return {
      ...link,
      after: sortedUnique([link.after, ...(this.reportedDependencies?.values() ?? [])].flat()),
    };
  }

  /** Answers a prepare. A promise also carries this server's answer to pre-accept, as `seen`. */
  override receivePrepare(
    message: PrepareMessage,
  ): (PromiseMessage<Link> & { readonly seen: PreAcceptRecord | null }) | NackMessage {
    const answer = super.receivePrepare(message);
    if (answer.type === 'nack') return answer;
    // Recovery ignores `seen` if a value was accepted, and the two might not fit in one datagram.
    return { ...answer, seen: answer.lastAcceptedId === null ? this.preAcceptRecord : null };
  }

  /** Begins a round: promises to an earlier one no longer count. */
  prepare(): PrepareMessage {
    this.preAcceptRecordsByPromiser.clear();
    return this.proposer.prepare();
  }

  /** Records a promise. Returns true if it completes the quorum. */
  receivePromise(from: Uid, message: Promised): boolean {
    if (this.proposer.isCurrent(message.proposalId)) {
      this.preAcceptRecordsByPromiser.set(from, message.seen ?? null);
    }
    return this.proposer.receivePromise(from, message);
  }

  /**
   * Returns the value to propose if a quorum has promised and no promise reports an accepted value:
   * the command if it may be committed, or else `fallback`, normally a no-op. See *Recovery* above.
   */
  recoverValue(fallback: EpaxosLink): EpaxosLink {
    const { unchanged, minUnchanged, hasOwnerPromised } = this.fastPathEvidence();
    // If the owner has promised, it did not commit on the fast path: it would have saved that
    // commit, and replied with the commit instead of a promise.
    if (hasOwnerPromised || unchanged.length < minUnchanged) return fallback;
    return unchanged[0]?.link ?? fallback;
  }

  /** Returns what the promises of this round show about the fast path. */
  fastPathEvidence() {
    const promises = this.preAcceptRecordsByPromiser;
    const unchanged = [...promises.values()].filter(
      (answer) => answer !== null && areEqual(answer.after, answer.link.after),
    );
    const minUnchanged = promises.size - this.fastQuorumSlack;
    return { unchanged, minUnchanged, hasOwnerPromised: promises.has(this.owner) };
  }
}

/** Returns the proposed or accepted value in a Paxos message, or null if it has none. */
function proposedValueOf(message: PeerMessage): Link | null {
  if (message.type === 'promise') return message.lastAcceptedValue;
  return 'proposalValue' in message ? message.proposalValue : null;
}

function areEqual(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((number, index) => number === b[index]);
}

/**
 * Returns an instance's acceptor state from the saved state of a Multi-Paxos or EPaxos server.
 * Returns null if the state does not contain that instance.
 */
export function findAcceptorState(
  state: ServerState,
  instanceNumber: number,
): AcceptorState<Link> | null {
  // Only an EPaxos server has `instances` in `kept`.
  const pages = isRecord(state.kept) ? state.kept['instances'] : undefined;
  if (isRecord(pages)) {
    const page = (pages as InstancePages)[Math.floor(instanceNumber / INSTANCES_PER_PAGE)];
    return page?.[instanceNumber] ?? null;
  }
  return state.instanceNumber === instanceNumber ? state : null;
}
