/**
 * `Leaderless`: the safety core of a variant of EPaxos (Egalitarian Paxos), in which many instances
 * are open at a time. `instance.ts` describes the protocol. An instance's *owner* is the paper's
 * command leader, and *chosen* means committed. An instance's value is a *link*, in which `placed`
 * is the command (null for a no-op) and `after` lists its dependencies.
 *
 * This class is a `ReplicatedValue` whose chain stays empty. The base class handles one open
 * instance; this class does the same for each of many: it answers messages, counts votes and saves
 * its state before it sends. Timeouts and retries are left to `Recovery`. A committed command is
 * executed as soon as all its direct and indirect dependencies are committed.
 *
 * Four rules are added to those of `replicated-value.ts`:
 *
 *   1. *An owner saves its command before it asks.* After a crash it must still report the command
 *      as a dependency to other owners whose commands interfere with it.
 *   2. *An owner saves what a fast quorum has chosen before it tells anyone.* Only the owner knows
 *      that it is chosen; the others only know that it may be.
 *   3. *A server that knows what is chosen says so*, whatever the question about that instance is.
 *   4. *An owner counts answers only until it restarts.* After a crash it does not know what it has
 *      asked under the reserved number, so it asks for promises, as every other server does.
 *
 * From `Instances`, `executedInstances` is the set of executed instances, `findInstance` looks up an instance, and
 * *forgotten* means compacted. An instance's `seen` is this server's answer to pre-accept. A
 * *barrier* is a command that is ordered against all others (see `interference.ts`).
 */

import { type ProposalId, RESERVED_NUMBER, type Uid } from '../../composable-paxos.ts';
import type {
  Accept,
  Accepted,
  Nack,
  PeerMessage,
  Prepare,
  PrepareOrAccept,
  Promised,
} from '../../messages.ts';
import { IMPLAUSIBLE_PREFIX } from '../../trouble/plausibility.ts';
import type { ReplicaEvent } from '../../wire/replica-events.ts';
import type {} from './events.ts'; // declares the events that it traces
import type { LeaderlessInstance, PreAcceptVerdict } from './instance.ts';
import { Instances } from './instances.ts';
import { ConflictIndex, conflictKeysOf, isBarrier } from './interference.ts';
import { type Command, type EpaxosLink, sortedUnique } from './links.ts';
import { MAX_DEPENDENCIES, type PreAccept, type PreAccepted } from './messages.ts';
import { ExecutionOrder, type GraphComponent } from './order.ts';

export class Leaderless extends Instances {
  /** The instances that this server knows of and has not executed. */
  readonly #unexecuted = new Set<number>();
  /** Tracks which instances touch each key or lock, to find a command's dependencies. */
  protected readonly conflictIndex = new ConflictIndex();
  #order = new ExecutionOrder((number) => this.#isScheduled(number));
  /** The strongly connected components that are ready to execute, in execution order. */
  #readyComponents: GraphComponent[] = [];
  #isExecuting = false;

  /** The known instances that are not committed, as far as this server knows. */
  get uncommittedInstances(): readonly number[] {
    return [...this.#unexecuted].filter((number) => this.findInstance(number)?.chosen === null);
  }

  // Startup and compaction.

  override start(): void {
    super.start();
    this.resumeExecution();
  }

  /**
   * Rebuilds the dependency graph from the committed instances that are not executed yet, and
   * executes those that are ready. Called after a start and after installing a snapshot.
   */
  protected resumeExecution(): void {
    this.#order = new ExecutionOrder((number) => this.#isScheduled(number));
    for (const [number, { chosen }] of [...this.instancesInMemory]) {
      const isExecuted = this.executedInstances.has(number);
      if (!isExecuted && chosen !== null) this.#executeWhenReady(number, chosen);
      if (!isExecuted) continue;
      this.#markNotOpen(number);
      // It is in the snapshot, so its outcome is no longer needed.
      if (chosen === null) this.discardInstance(number);
    }
    this.pursue();
  }

  /** Discards the executed instances for which `isOld` is true. A snapshot must cover them. */
  protected discardExecutedInstances(isOld: (number: number) => boolean): void {
    for (const number of [...this.instancesInMemory.keys()]) {
      if (this.executedInstances.has(number) && isOld(number)) this.discardInstance(number);
    }
  }

  // Incoming messages.

  override receive(from: Uid, message: PeerMessage): void {
    const { type, instanceNumber } = message;
    if (this.namesInstanceTooFarAhead(message))
      return this.traceIgnored(instanceNumber, `${IMPLAUSIBLE_PREFIX}: too far`);
    const isRequest = type === 'pre_accept' || type === 'prepare' || type === 'accept';
    if (this.isCompacted(instanceNumber)) {
      if (isRequest) return this.onCompactedInstanceRequested(from, instanceNumber);
      return this.traceIgnored(instanceNumber, 'this was long ago');
    }
    const chosen = this.findInstance(instanceNumber)?.chosen ?? null;
    if (chosen !== null) {
      if (isRequest) return this.#sendCommit([from], instanceNumber, chosen);
      return this.traceIgnored(instanceNumber, 'this instance is closed');
    }
    // `whyImplausible` returns why no correct server could have sent this message, or null.
    const implausibility = this.getOrCreateInstance(instanceNumber).whyImplausible(message);
    if (implausibility !== null) return this.traceIgnored(instanceNumber, implausibility);
    switch (type) {
      case 'pre_accept':
        return this.#receivePreAccept(from, message);
      case 'pre_accepted':
        return this.#receivePreAccepted(from, message);
      case 'prepare':
        return this.receivePrepare(from, message);
      case 'promise':
        return this.receivePromise(from, message);
      case 'nack':
        return this.receiveNack(from, message);
      case 'accept':
        return this.receiveAccept(from, message);
      case 'accepted':
        return this.receiveAccepted(from, message);
      case 'commit': {
        const { link } = message;
        return this.#commit(link, { event: 'told', from, instanceNumber, value: link });
      }
      default:
        return this.traceIgnored(instanceNumber, `no layer here knows ${type}`);
    }
  }

  #receivePreAccept(from: Uid, message: PreAccept): void {
    const { instanceNumber, link } = message;
    const command = link.placed;
    const instance = this.getOrCreateInstance(instanceNumber);
    if (instance.hasPromised)
      return this.traceIgnored(instanceNumber, 'another server finishes it');
    if (command === null || from !== instance.owner) {
      return this.traceIgnored(instanceNumber, `${IMPLAUSIBLE_PREFIX}: only its owner asks so`);
    }
    const knownDependencies =
      instance.preAcceptRecord === null ? this.computeDependencies(instanceNumber, command) : [];
    if (sortedUnique([...link.after, ...knownDependencies]).length > MAX_DEPENDENCIES) {
      return this.traceIgnored(instanceNumber, 'it comes after too many that are open');
    }
    // `receivePreAccept` records this server's answer, with the merged dependencies.
    const { after } = this.#durably(instanceNumber, () =>
      instance.receivePreAccept(link, knownDependencies),
    );
    this.conflictIndex.addUnexecuted(instanceNumber, command);
    this.environment.trace({ event: 'seen', from, instanceNumber, value: link, after });
    this.respond(from, { type: 'pre_accepted', instanceNumber, after });
  }

  #receivePreAccepted(from: Uid, { instanceNumber, after }: PreAccepted): void {
    const instance = this.getOrCreateInstance(instanceNumber);
    instance.receivePreAccepted(from, after);
    this.#decide(instanceNumber, instance.decideNextStep(false));
  }

  protected override receivePrepare(from: Uid, message: Prepare): void {
    const { instanceNumber, proposalId } = message;
    const answer = this.#durably(instanceNumber, (instance) => instance.receivePrepare(message));
    if (answer.type === 'nack') return this.#sendNack(from, { ...answer, instanceNumber });
    this.environment.trace({ event: 'promise', to: from, instanceNumber, proposalId });
    this.respond(from, { ...answer, instanceNumber });
  }

  protected override receivePromise(from: Uid, message: Promised): void {
    const { instanceNumber, proposalId } = message;
    const instance = this.getOrCreateInstance(instanceNumber);
    const isQuorum = instance.receivePromise(from, message);
    const { promisesFrom, highestAcceptedValue: bound } = instance.proposer.state;
    const count = promisesFrom.length;
    const tally = { instanceNumber, proposalId, count, servers: this.uids.length };
    if (!isQuorum) return this.environment.trace({ event: 'count', of: 'promise', ...tally });
    this.environment.trace({ event: 'lead', ...tally, bound });
    // `recoverValue` returns the owner's command if the fast path may have committed it.
    this.#propose(instanceNumber, instance.recoverValue(this.#newNoOp()));
  }

  protected override receiveNack(from: Uid, message: Nack): void {
    const { instanceNumber, proposalId, promisedProposalId: promisedId } = message;
    if (!this.getOrCreateInstance(instanceNumber).proposer.receiveNack(message)) {
      return this.traceIgnored(instanceNumber, 'this round is over');
    }
    this.environment.trace({ event: 'refused', from, instanceNumber, proposalId, promisedId });
    this.onInstancePreempted(instanceNumber);
  }

  protected override receiveAccept(from: Uid, message: Accept): void {
    const { instanceNumber, proposalId, proposalValue: value } = message;
    const answer = this.#durably(instanceNumber, (instance) => instance.receiveAccept(message));
    if (answer.type === 'nack') return this.#sendNack(from, { ...answer, instanceNumber });
    this.environment.trace({ event: 'accept', from, instanceNumber, proposalId, value });
    const accepted: Accepted = { ...answer, instanceNumber };
    this.sendToPeers(accepted);
    this.receive(this.uid, accepted);
  }

  protected override receiveAccepted(from: Uid, message: Accepted): void {
    const { instanceNumber, proposalId, proposalValue: value } = message;
    const { learner } = this.getOrCreateInstance(instanceNumber);
    const isChosen = learner.receiveAccepted(from, message);
    const count = learner.acceptorsOf(proposalId).length;
    const tally = { instanceNumber, proposalId, count, servers: this.uids.length };
    if (!isChosen) return this.environment.trace({ event: 'count', of: 'accepted', ...tally });
    this.#commit(value as EpaxosLink, { event: 'chosen', ...tally, value });
  }

  // Operations and hooks for the layers above.

  /**
   * Proposes a command in this server's next instance. Returns the instance number, or null if the
   * command would have too many dependencies.
   */
  protected proposeCommand(command: Command): number | null {
    const instanceNumber = this.highestOwnInstance + this.uids.length;
    const after = this.computeDependencies(instanceNumber, command);
    if (after.length > MAX_DEPENDENCIES / 2) return null;
    const link = { placed: command, after, id: command.id };
    this.getOrCreateInstance(instanceNumber).startPreAccept();
    this.ask({ type: 'pre_accept', instanceNumber, link });
    return instanceNumber;
  }

  /**
   * Stops waiting for a fast quorum in one of this server's instances, and takes the slow path if a
   * quorum has answered. Does nothing if the instance was committed or compacted meanwhile.
   */
  protected fallBackToSlowPath(instanceNumber: number): void {
    const instance = this.findInstance(instanceNumber);
    if (instance?.chosen === null) this.#decide(instanceNumber, instance.decideNextStep(true));
  }

  /** Starts recovery of an instance whose owner is silent, by sending prepare. */
  protected recover(instanceNumber: number): void {
    const instance = this.getOrCreateInstance(instanceNumber);
    if (instance.chosen === null) this.ask({ ...instance.prepare(), instanceNumber });
  }

  /** Rule 1: the server's own answer comes first, and is on disk before others are asked. */
  protected override ask(request: PrepareOrAccept | PreAccept): void {
    if (request.type !== 'pre_accept') return super.ask(request);
    this.receive(this.uid, request);
    this.sendToPeers(request);
  }

  /** Returns the command's dependencies, as far as this server knows them. */
  protected computeDependencies(instanceNumber: number, command: Command): readonly number[] {
    if (!isBarrier(command))
      return sortedUnique(this.conflictIndex.dependenciesFor(conflictKeysOf(command)));
    // Each owner's latest instance implies all its earlier ones: see `#dependenciesOf`.
    const latest = this.highestInstances.map((number) =>
      number === instanceNumber ? number - this.uids.length : number,
    );
    return sortedUnique(latest.filter((number) => number > 0));
  }

  /** Returns the instances that a read of this place (a key or a lock) must wait for. */
  protected instancesWriting(place: string): readonly number[] {
    return sortedUnique(this.conflictIndex.dependenciesFor([place]));
  }

  /** Called periodically, to tell the peers the latest instances that this server knows. */
  protected onHeartbeatTimer(): void {}

  /** Called when a peer asks about an instance that this server has compacted. */
  protected onCompactedInstanceRequested(_from: Uid, instanceNumber: number): void {
    this.traceIgnored(instanceNumber, 'this was long ago');
  }

  /** Called when a pre-accept, prepare or accept has changed this instance's saved state. */
  protected onInstanceActivity(_instanceNumber: number): void {}

  /** Called when a nack ends this server's round in this instance. */
  protected onInstancePreempted(_instanceNumber: number): void {}

  /** Called when a command of this server would have too many dependencies. */
  protected onTooManyDependencies(): void {}

  /** Called when this server learns that an instance is committed. */
  protected onCommitted(_instanceNumber: number, _link: EpaxosLink): void {}

  /** Executes a command. Called in execution order, once all its dependencies are committed. */
  protected executeCommand(_instanceNumber: number, _command: Command, _version: number): void {}

  /** Called after each strongly connected component has been executed. */
  protected onComponentExecuted(): void {}

  /** Traces that a message about this instance was ignored, and why. */
  protected traceIgnored(instanceNumber: number, why: string): void {
    this.environment.trace({ event: 'ignore', instanceNumber, why });
  }

  /** The id under which an owner proposes in its own instances without asking for promises. */
  get #reservedProposalId(): ProposalId {
    return { number: RESERVED_NUMBER, uid: this.uid };
  }

  /** Takes the owner's next step: wait, commit on the fast path (`choose`), or the slow path. */
  #decide(instanceNumber: number, verdict: PreAcceptVerdict): void {
    const instance = this.getOrCreateInstance(instanceNumber);
    // `count` servers have answered, and `same` of them added no dependency.
    const { count, same } = instance.tally;
    const servers = this.uids.length;
    const round = { instanceNumber, proposalId: this.#reservedProposalId, servers };
    if (verdict === 'wait') {
      return this.environment.trace({ event: 'heard', instanceNumber, count, servers });
    }
    if (verdict === 'choose' && instance.preAcceptRecord !== null) {
      const { link } = instance.preAcceptRecord;
      this.#commit(link, { event: 'chosen', ...round, count: same, value: link });
      return this.#sendCommit(this.peers, instanceNumber, link);
    }
    this.environment.trace({ event: 'lead', ...round, count, bound: null });
    instance.proposer.assumeLeadership();
    const proposal = instance.slowPathProposal();
    if (proposal.after.length <= MAX_DEPENDENCIES) return this.#propose(instanceNumber, proposal);
    // Peers reject such a long dependency list. Only this server could have committed the command,
    // and it has not, so it may propose a no-op instead.
    this.onTooManyDependencies(); // proposes a barrier, which shortens later dependency lists
    this.#propose(instanceNumber, this.#newNoOp());
  }

  #newNoOp(): EpaxosLink {
    return { placed: null, after: [], id: this.newLinkId() };
  }

  #propose(instanceNumber: number, proposal: EpaxosLink): void {
    const accept = this.getOrCreateInstance(instanceNumber).proposer.accept(proposal);
    if (accept !== null) this.ask({ ...accept, instanceNumber });
  }

  /**
   * Records that an instance is committed, and executes the commands that are now ready. Rule 2: a
   * fast-path commit is saved at once. Any other commit is already durable and is saved later.
   */
  #commit(link: EpaxosLink, decision: ReplicaEvent & { event: 'chosen' | 'told' }): void {
    const { instanceNumber: number } = decision;
    const instance = this.getOrCreateInstance(number);
    instance.chosen = link;
    this.markInstanceChanged(number);
    const isFastPathCommit = decision.event === 'chosen' && instance.learner.state.chosen === null;
    if (isFastPathCommit) this.save();
    else this.saveSoon();
    this.environment.trace(decision);
    if (link.placed !== null) this.conflictIndex.addUnexecuted(number, link.placed);
    this.onCommitted(number, link);
    this.#executeWhenReady(number, link);
  }

  #executeWhenReady(instanceNumber: number, link: EpaxosLink): void {
    const after = [...this.#dependenciesOf(instanceNumber, link)];
    for (const number of after)
      if (!this.executedInstances.has(number)) this.getOrCreateInstance(number);
    // `isMoment` marks a barrier, which is executed last in its component.
    const node = { after, isMoment: isBarrier(link.placed) };
    this.#readyComponents.push(...this.#order.add(instanceNumber, node));
    if (this.#isExecuting) return; // re-entered from a layer: the running loop executes it
    this.#isExecuting = true;
    for (
      let component = this.#readyComponents[0];
      component !== undefined;
      component = this.#readyComponents[0]
    ) {
      for (const number of component) this.#execute(number);
      this.#readyComponents.shift();
      this.onComponentExecuted();
    }
    this.#isExecuting = false;
    this.pursue();
  }

  /**
   * Yields an instance's dependencies. For a barrier, each listed instance stands for all instances
   * of its owner up to that number.
   */
  *#dependenciesOf(number: number, { placed: command, after }: EpaxosLink): Generator<number> {
    if (!isBarrier(command)) return yield* after;
    for (const last of after) {
      const step = this.uids.length;
      for (
        let next = this.executedInstances.contiguousPrefixEnd(last) + step;
        next <= last;
        next += step
      ) {
        if (next !== number) yield next;
      }
    }
  }

  #execute(number: number): void {
    const command = this.findInstance(number)?.chosen?.placed ?? null;
    this.executedInstances.add(number);
    this.#markNotOpen(number);
    // The conflict index records the execution, and returns the command's version.
    if (command !== null)
      this.executeCommand(number, command, this.conflictIndex.recordExecution(number, command));
  }

  #isScheduled(number: number): boolean {
    return (
      this.executedInstances.has(number) ||
      this.#readyComponents.some((component) => component.includes(number))
    );
  }

  /** Starts tracking an instance that was created or restored from disk. */
  protected override onInstanceAdded(number: number, { state }: LeaderlessInstance): void {
    if (this.executedInstances.has(number)) return;
    this.#unexecuted.add(number);
    const command = (state.chosen ?? state.seen?.link)?.placed ?? null;
    if (command !== null) this.conflictIndex.addUnexecuted(number, command);
  }

  #markNotOpen(number: number): void {
    this.#unexecuted.delete(number);
    this.conflictIndex.removeUnexecuted(number);
  }

  #sendCommit(to: readonly Uid[], instanceNumber: number, link: EpaxosLink): void {
    const others = to.filter((uid) => uid !== this.uid);
    if (others.length === 0) return;
    this.environment.messenger.send(others, { type: 'commit', instanceNumber, link });
  }

  #sendNack(to: Uid, nack: Nack): void {
    const { instanceNumber, proposalId, promisedProposalId: promisedId } = nack;
    this.environment.trace({ event: 'refuse', to, instanceNumber, proposalId, promisedId });
    this.respond(to, nack);
  }

  protected respond(to: Uid, message: PeerMessage): void {
    if (to === this.uid) return this.receive(to, message);
    this.environment.messenger.send([to], message);
  }

  /** When this returns, the changes that `update` makes to the instance are on disk. */
  #durably<Answer>(
    instanceNumber: number,
    update: (instance: LeaderlessInstance) => Answer,
  ): Answer {
    const instance = this.getOrCreateInstance(instanceNumber);
    const { state } = instance;
    const answer = update(instance);
    if (instance.state === state) return answer; // a repeated message changes nothing
    this.markInstanceChanged(instanceNumber);
    this.save();
    this.onInstanceActivity(instanceNumber);
    return answer;
  }
}
