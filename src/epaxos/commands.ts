/**
 * `Commands`: the command queue of an EPaxos server. It decides when to propose each command.
 *
 * This layer has the same methods as `UpdateQueue` and `Log` of the Multi-Paxos server, so the
 * layers `ClientAnswers` and `Store` run on top of it unchanged. A client is answered when its
 * command is *executed* here, not when it is committed: only then does the server know the result,
 * and only then are later commands ordered after this one. If a server seemed to have crashed, its
 * peers may have committed a no-op in its instance. The server then proposes the command again in
 * its next instance, unless it has already proposed a later command that interferes with it.
 *
 * An idle server proposes a command at once. But each instance costs every server a disk write. So
 * a busy server starts its next instance only after a short delay, or when all of its own instances
 * are executed. It then proposes the commands that have arrived as one batch.
 *
 * This layer is also the server's admission control. A queued command costs the other servers
 * nothing, but a proposed command is work for all of them. So a server with a slow disk allows
 * itself fewer uncommitted instances. It starts no new instance while one of its own has been
 * uncommitted for longer than `OVERDUE_MS`. After an outage there are thus few instances to
 * recover, and the queue drains in batches.
 */

import { type ClientLink, isUpdate, type Link, type LinkId, type RequestId } from '../chain.ts';
import type { Drop, Refusal } from '../contracts.ts';
import type { Timer } from '../environment.ts';
import { bytesOf, checkQueueMemory, MAX_WAITING } from '../helpers/waiting-links.ts';
import type { Constructor, ReplicatedValue } from '../replicated-value.ts';
import { unbatchLink } from '../store/messages/links.ts';
import type { Compaction } from './compaction.ts';
import { EPAXOS_EVENT } from './events.ts';
import { conflictKeysOf, createBarrier } from './interference.ts';
import { type Command, type EpaxosLink, isBarrier, isNoOp } from './links.ts';

/** Maximum number of instances that this server has proposed and not yet executed. */
const MAX_INSTANCES_IN_FLIGHT = 16;
/**
 * The fraction of its time that a server should spend at most on saving new instances, if every
 * server proposes at the same rate. It determines the batching delay.
 */
const MAX_TIME_SHARE = 1 / 2;
/**
 * Upper limit of the batching delay, in case unrelated load has inflated the measured save time.
 */
const MAX_BATCH_DELAY_MS = 20;
/**
 * Limits this server's uncommitted instances: if every server had as many, saving them all should
 * take one server at most this long.
 */
const DISK_BUDGET_MS = 200;
/** An instance that is still uncommitted after this time indicates an outage or an overload. */
const OVERDUE_MS = 1_000;

/** The result of applying a command or a batch. */
interface ApplyResult {
  /**
   * The ids of the requests that took effect. Null stands for a command whose client does not wait.
   */
  readonly requests: readonly (RequestId | null)[];
  /** The result of each command, as text. */
  readonly answers: readonly string[];
}
const NOTHING_APPLIED: ApplyResult = { requests: [], answers: [] };

export function Commands<TBase extends Constructor<Compaction>>(Base: TBase) {
  return class Commands extends Base implements ReplicatedValue {
    readonly #queue: ClientLink[] = [];
    /** The memory that the queued commands use, in bytes. */
    #queuedBytes = 0;
    /** The commands that this server has proposed since its start and not executed, by instance. */
    readonly #inFlight = new Map<number, Command>();
    /** The start time of each of those instances that is not committed yet, oldest first. */
    readonly #uncommittedSinceMs = new Map<number, number>();
    #lastProposalAtMs = Number.NEGATIVE_INFINITY;
    /** The moving average of the time that starting an instance takes, including the save. */
    #averageProposalMs = 0;
    #batchTimer: Timer | null = null;
    /** The barrier of `waitForBarrier`. No command is proposed until it has been executed. */
    #blockingBarrier: Command | null = null;
    #applyResult = NOTHING_APPLIED;
    #isRunning = false;
    /** Set during a graceful shutdown, and called once no command is queued or in flight. */
    #onDrained: (() => void) | null = null;

    override start(): void {
      super.start();
      this.#isRunning = true;
    }

    override stop(): void {
      this.#batchTimer?.cancel();
      super.stop();
    }

    override retire(done: () => void): void {
      this.#onDrained = () => super.retire(done);
      this.#finishShutdownIfDrained();
    }

    // The methods of `Log` that the store's layers use.

    protected get isRunning(): boolean {
      return this.#isRunning;
    }

    /**
     * Hook: applies a command to the state machine. `Store` overrides it. Each key that the command
     * writes gets the version `_version`.
     */
    protected apply(_link: Link, _version: number): void {}

    /** Records the answers that `apply` has produced, for the trace. */
    protected traceApplied(
      _version: number,
      requests: ApplyResult['requests'],
      answers: string[],
    ): void {
      this.#applyResult = { requests, answers };
    }

    // The methods of `UpdateQueue` that the client-facing layers use.

    protected get queuedLinks(): readonly ClientLink[] {
      return this.#queue;
    }

    override get waitingCount(): number {
      const inFlight = [...this.#inFlight.values()];
      return inFlight.reduce((sum, link) => sum + unbatchLink(link).length, this.#queue.length);
    }

    override submit(update: string): void {
      const refusal = this.reasonToRefuse();
      if (refusal !== null) return this.turnAway(update, refusal.why);
      this.enqueue({ update, id: this.newLinkId() });
    }

    /**
     * Returns why a new command must be refused now, or null if it can be queued. EPaxos has no
     * master to redirect the client to, so `master` is null.
     */
    protected reasonToRefuse(): Refusal | null {
      if (this.#onDrained !== null) return { why: 'this server is stopping', master: null };
      if (this.waitingCount >= MAX_WAITING) {
        return { why: `${MAX_WAITING} requests are already waiting`, master: null };
      }
      return checkQueueMemory(this.#queuedBytes, this.environment);
    }

    /** Splices the queue and updates its byte count. */
    #spliceQueue(index: number, count: number, links: readonly ClientLink[] = []): void {
      for (const removed of this.#queue.splice(index, count, ...links)) {
        this.#queuedBytes -= bytesOf(removed);
      }
      for (const link of links) this.#queuedBytes += bytesOf(link);
    }

    protected enqueue(link: ClientLink): void {
      this.#spliceQueue(this.#queue.length, 0, [link]);
      if (isUpdate(link)) {
        this.#traceUpdate('queued', link.update, link.id, 'it gets an instance of mine');
      }
      this.#proposeQueued();
    }

    /** Called when a client's command is refused. Traces the reason. */
    protected turnAway(value: string, why: string): void {
      this.#traceUpdate('refused', value, null, why);
    }

    #traceUpdate(
      what: 'queued' | 'refused' | 'dropped',
      value: string,
      id: LinkId | null,
      why: string,
    ): void {
      this.environment.trace({ event: 'update', what, value, id, waiting: this.waitingCount, why });
    }

    /** Returns why a queued command should not be proposed, or null. */
    protected reasonToDrop(link: ClientLink): Drop | null {
      const fitsInDatagram = this.environment.messenger.canCarry?.(link) ?? true;
      return fitsInDatagram ? null : { why: 'it is too long to be sent from this machine' };
    }

    /** Hook: called after a command was removed from the queue without being proposed. */
    protected dropped(_link: ClientLink, _why: string, _isFinal = false, _drop?: Drop): void {}

    /**
     * Drops commands that have a `reasonToDrop`, until the first `count` in the queue have none.
     */
    protected dropUnneeded(count: number): void {
      for (let index = 0; index < count; ) {
        const link = this.#queue[index];
        if (link === undefined) return;
        const drop = this.reasonToDrop(link);
        if (drop === null) index += 1;
        else {
          this.#spliceQueue(index, 1);
          this.#drop(link, drop);
        }
      }
    }

    /** Returns the oldest queued command. `Batches` overrides this to build a batch. */
    protected override nextLink(): Link | null {
      return this.#queue[0] ?? null;
    }

    // Proposing and executing commands.

    protected override pursue(): void {
      super.pursue();
      this.#proposeQueued();
      this.#finishShutdownIfDrained();
    }

    protected override proposeBarrier(id = this.newLinkId()): boolean {
      return this.#propose(createBarrier(id));
    }

    #propose(command: Command): boolean {
      const { clock } = this.environment;
      const startMs = clock.now();
      const instanceNumber = this.proposeCommand(command);
      if (instanceNumber === null) return false;
      this.#lastProposalAtMs = clock.now();
      this.#averageProposalMs = (this.#averageProposalMs + this.#lastProposalAtMs - startMs) / 2;
      // In a cluster of one, the command is already committed, and usually executed.
      if (!this.executedInstances.has(instanceNumber)) this.#inFlight.set(instanceNumber, command);
      const isUncommitted = this.findInstance(instanceNumber)?.chosen === null;
      if (isUncommitted) this.#uncommittedSinceMs.set(instanceNumber, this.#lastProposalAtMs);
      return true;
    }

    /** The remaining batching delay. Zero or less means that a command is proposed at once. */
    get #remainingDelayMs(): number {
      if (this.#inFlight.size === 0) return 0;
      const elapsedMs = this.environment.clock.now() - this.#lastProposalAtMs;
      const totalDelayMs = Math.min(
        MAX_BATCH_DELAY_MS,
        (this.uids.length * this.#averageProposalMs) / MAX_TIME_SHARE,
      );
      return Math.ceil(totalDelayMs - elapsedMs);
    }

    /** Whether this server may begin another instance for its clients. */
    get #mayPropose(): boolean {
      if (this.#inFlight.size >= MAX_INSTANCES_IN_FLIGHT || this.#isBlockedByBarrier) return false;
      const [oldestMs] = this.#uncommittedSinceMs.values();
      if (oldestMs === undefined) return true;
      const diskMs =
        (this.#uncommittedSinceMs.size + 1) * this.uids.length * this.#averageProposalMs;
      return diskMs <= DISK_BUDGET_MS && this.environment.clock.now() - oldestMs < OVERDUE_MS;
    }

    /** Proposes as many queued commands as the limits allow now. */
    #proposeQueued(): void {
      while (this.#queue.length > 0 && this.#mayPropose) {
        if (this.#remainingDelayMs > 0) return this.#proposeLater(this.#remainingDelayMs);
        const lengthBefore = this.#queue.length;
        this.lead();
        if (this.#queue.length >= lengthBefore) return;
      }
    }

    /** Proposes the next command, or a batch of commands: see `store/batches.ts`. */
    protected override lead(): void {
      const next = this.nextLink();
      const [first, ...others] = (next === null ? [] : unbatchLink(next)) as readonly ClientLink[];
      if (first === undefined) return;
      this.#spliceQueue(0, 1 + others.length);
      const drop = this.reasonToDrop(first);
      if (drop !== null) return this.#drop(first, drop);
      // If this fails, the command has too many dependencies: requeue it behind a barrier.
      if (this.#propose(next as Command)) return;
      this.#spliceQueue(0, 0, [first, ...others]);
      this.onTooManyDependencies();
    }

    /** Once a barrier is executed, the command can list it in place of all those dependencies. */
    protected override onTooManyDependencies(): void {
      this.waitForBarrier();
    }

    /** Holds the queue until a barrier is executed. Proposes one, unless one is in flight. */
    protected waitForBarrier(): void {
      const findBarrierInFlight = () => [...this.#inFlight.values()].find(isBarrier) ?? null;
      if (findBarrierInFlight() === null) this.proposeBarrier();
      this.#blockingBarrier = findBarrierInFlight();
    }

    get #isBlockedByBarrier(): boolean {
      return [...this.#inFlight.values()].some((command) => command === this.#blockingBarrier);
    }

    #proposeLater(delayMs: number): void {
      this.#batchTimer ??= this.environment.clock.after(delayMs, () => {
        this.#batchTimer = null;
        this.#proposeQueued();
      });
    }

    /** Proposes this server's command again if a no-op has replaced it. */
    protected override onInstanceCommitted(instanceNumber: number, link: EpaxosLink): void {
      super.onInstanceCommitted(instanceNumber, link);
      this.#uncommittedSinceMs.delete(instanceNumber);
      const command = this.#inFlight.get(instanceNumber);
      if (command === undefined || !isNoOp(link)) return;
      this.#inFlight.delete(instanceNumber);
      if (isBarrier(command) && this.#propose(command)) return;
      this.#requeue(instanceNumber, command);
    }

    /**
     * Puts the commands of a failed instance back at the front of the queue. Drops those that would
     * then take effect after a later command with the same conflict key. Such a later command is
     * still in flight, because it depends on the failed instance.
     */
    #requeue(instanceNumber: number, command: Command): void {
      const later = [...this.#inFlight].filter(([number]) => number > instanceNumber);
      const laterKeys = new Set(later.flatMap(([, other]) => [...conflictKeysOf(other)]));
      const requeued: ClientLink[] = [];
      for (const link of unbatchLink(command) as readonly ClientLink[]) {
        const isOvertaken = [...conflictKeysOf(link)].some((key) => laterKeys.has(key));
        if (isOvertaken) this.#drop(link, { why: 'a later command would take effect first' });
        else requeued.push(link);
      }
      this.#spliceQueue(0, 0, requeued);
    }

    /** A client that waits gets a refusal. For any other, only the trace tells of the loss. */
    #drop(link: ClientLink, drop: Drop): void {
      const isFireAndForget = isUpdate(link) && !('request' in link);
      if (isFireAndForget) this.#traceUpdate('dropped', link.update, link.id, drop.why);
      this.dropped(link, drop.why, false, drop);
    }

    /** Executes a command: applies it to the state machine, and traces the answers. */
    protected override executeCommitted(
      instanceNumber: number,
      command: Command,
      version: number,
    ): void {
      this.#inFlight.delete(instanceNumber);
      this.#applyResult = NOTHING_APPLIED;
      this.apply(command, version);
      const { requests } = this.#applyResult;
      const answers = isBarrier(command) ? [this.stateDigest] : this.#applyResult.answers;
      const cycle = this.executingComponent;
      const startsCycle = cycle.length > 1 && cycle[0] === instanceNumber;
      this.environment.trace({
        event: EPAXOS_EVENT.executed,
        instanceNumber,
        version,
        value: command,
        answers,
        requests,
        ...(startsCycle && { cycle }),
      });
      super.executeCommitted(instanceNumber, command, version);
      this.advanced(command);
    }

    /**
     * Called after a snapshot was installed. If the snapshot covers an instance that this server
     * has in flight, that instance may have been committed as a no-op. Its requests that have not
     * run are refused, and their clients retry: requeued, they could run after later commands.
     */
    protected override resumeExecution(): void {
      const covered: ClientLink[] = [];
      for (const [instanceNumber, command] of this.#inFlight) {
        if (!this.executedInstances.has(instanceNumber)) continue;
        this.#inFlight.delete(instanceNumber);
        this.#uncommittedSinceMs.delete(instanceNumber);
        covered.push(...(unbatchLink(command) as readonly ClientLink[]));
      }
      this.advanced(null); // answers the requests that have run
      for (const link of covered) {
        if (isUpdate(link)) this.dropped(link, 'its instance is closed, and its result is unknown');
      }
      super.resumeExecution();
    }

    #finishShutdownIfDrained(): void {
      if (this.#onDrained === null || this.waitingCount > 0) return;
      const done = this.#onDrained;
      this.#onDrained = () => {};
      done();
    }
  };
}

export type Commands = InstanceType<ReturnType<typeof Commands<Constructor<Compaction>>>>;
