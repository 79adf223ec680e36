/**
 * `Leaderless`: the safety core of a variant of EPaxos (Egalitarian Paxos), in which many instances
 * are undecided at a time. `instance.ts` describes the protocol.
 *
 * Through `Instances`, this class extends the Multi-Paxos core `ReplicatedValue`, but does not use
 * that core's log. The core handles one undecided instance at a time, and this class handles many.
 * In each instance it answers messages, counts votes and saves its state before it sends. Layers
 * add the rest: `Recovery`, for example, adds timeouts and retries. A committed command is executed
 * as soon as all its direct and indirect dependencies are committed.
 *
 * Four rules are added to those of `replicated-value.ts`:
 *
 *   1. *An owner saves its command before it sends pre-accept.* After a crash it must still report
 *      the command as a dependency to other owners whose commands interfere with it.
 *   2. *An owner saves what a fast quorum has chosen before it tells anyone.* Only the owner knows
 *      that it is chosen; the others only know that it may be.
 *   3. *A server that knows the chosen value answers every request in that instance with it.*
 *   4. *After a restart, an owner ignores replies to its earlier pre-accepts.* On the slow path it
 *      sends accept under a reserved proposal number, without a prepare. After a crash it does not
 *      know which value it sent under that number, so it must start with a prepare, like any other
 *      server.
 */

import type { Link } from '../chain.ts';
import { type ProposalId, RESERVED_NUMBER, type Uid } from '../composable-paxos.ts';
import type { ReplicaEvent } from '../events/replica-events.ts';
import type {
  Accept,
  Accepted,
  Nack,
  PeerMessage,
  Prepare,
  PrepareOrAccept,
  Promised,
} from '../messages.ts';
import type { FailedField } from '../store/messages/messages.ts';
import { IMPLAUSIBLE_PREFIX } from '../validation/plausibility.ts';
import { EPAXOS_EVENT, reportOf, type SlowPathReason } from './events.ts';
import { type LeaderlessInstance, NEXT_STEP, type PreAcceptVerdict } from './instance.ts';
import { Instances } from './instances.ts';
import { ConflictIndex, conflictKeysOf, interferesWithAll } from './interference.ts';
import {
  type Command,
  commandOf,
  createEpaxosLink,
  createNoOp,
  type EpaxosLink,
  isBarrier,
  isNoOp,
  sortedUnique,
} from './links.ts';
import { MAX_DEPENDENCIES, type PreAccept, type PreAccepted } from './messages.ts';
import { ExecutionOrder, type GraphComponent, graphNode } from './order.ts';

/** The most dependencies that an owner proposes: half the limit, so that its peers can add more. */
const MAX_INITIAL_DEPENDENCIES = MAX_DEPENDENCIES / 2;

/** Why a server ignores a message about an instance that its snapshot covers. */
export const COMPACTED_REASON = 'this instance is compacted';

/** The trace event of a commit: this server has counted a quorum, or received a commit message. */
type CommitEvent = ReplicaEvent & { event: 'chosen' | typeof EPAXOS_EVENT.commitReceived };

export class Leaderless extends Instances {
  /** The instances that this server knows of and has not executed. */
  readonly #unexecuted = new Set<number>();
  /** Tracks which instances touch each conflict key, to find a command's dependencies. */
  protected readonly conflictIndex = new ConflictIndex();
  #order = new ExecutionOrder((number) => this.#isExecutedOrReady(number));
  /** The strongly connected components of the dependency graph that are ready, in order. */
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
    this.#order = new ExecutionOrder((number) => this.#isExecutedOrReady(number));
    for (const [number, { chosen }] of [...this.instancesInMemory]) {
      const isExecuted = this.executedInstances.has(number);
      if (!isExecuted && chosen !== null) {
        this.#addToGraph(number, chosen);
        this.#executeReadyComponents();
      }
      if (!isExecuted) continue;
      this.#removeFromUnexecuted(number);
      // The snapshot covers this instance, so this server need not learn its chosen value.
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
    if (this.namesInstanceTooFarAhead(message)) {
      const reason = 'the message names an instance too far ahead of this server';
      return this.traceIgnored(instanceNumber, `${IMPLAUSIBLE_PREFIX}: ${reason}`);
    }
    const isRequest = type === 'pre_accept' || type === 'prepare' || type === 'accept';
    if (this.isCompacted(instanceNumber)) {
      if (isRequest) return this.onCompactedInstanceRequested(from, instanceNumber);
      return this.traceIgnored(instanceNumber, COMPACTED_REASON);
    }
    const chosen = this.findInstance(instanceNumber)?.chosen ?? null;
    if (chosen !== null) {
      if (isRequest)
        return this.#sendCommit([from], instanceNumber, chosen, this.failedFieldOf([chosen]));
      return this.traceIgnored(instanceNumber, 'this instance is closed');
    }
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
        const event = EPAXOS_EVENT.commitReceived;
        return this.#commit(link, { event, from, instanceNumber, value: link });
      }
      default:
        return this.traceIgnored(instanceNumber, `no layer here knows ${type}`);
    }
  }

  #receivePreAccept(from: Uid, message: PreAccept): void {
    const { instanceNumber, link } = message;
    const command = commandOf(link);
    const instance = this.getOrCreateInstance(instanceNumber);
    // A promise means that another server is recovering this instance.
    if (instance.hasPromised) {
      return this.traceIgnored(instanceNumber, 'another server is recovering this instance');
    }
    if (command === null || from !== instance.owner) {
      const reason = 'a pre-accept must come from the owner and carry a command';
      return this.traceIgnored(instanceNumber, `${IMPLAUSIBLE_PREFIX}: ${reason}`);
    }
    // The conflict keys of an unknown command are unknown too, so the answer could be wrong.
    this.checkApplicable(link);
    const knownDependencies =
      instance.preAcceptRecord === null ? this.computeDependencies(instanceNumber, command) : [];
    if (sortedUnique([...link.after, ...knownDependencies]).length > MAX_DEPENDENCIES) {
      return this.traceIgnored(instanceNumber, 'the command has too many dependencies');
    }
    const { after } = this.#updateAndSave(instanceNumber, () =>
      instance.receivePreAccept(link, knownDependencies),
    );
    this.conflictIndex.addUnexecuted(instanceNumber, command);
    const event = EPAXOS_EVENT.preAcceptAnswered;
    this.environment.trace({ event, from, instanceNumber, value: link, after });
    this.respond(from, { type: 'pre_accepted', instanceNumber, after });
  }

  #receivePreAccepted(from: Uid, { instanceNumber, after }: PreAccepted): void {
    const instance = this.getOrCreateInstance(instanceNumber);
    instance.receivePreAccepted(from, after);
    const nextStep = instance.decideNextStep(/* stopsWaiting */ false);
    this.#takeNextStep(instanceNumber, nextStep, 'answers differ');
  }

  protected override receivePrepare(from: Uid, message: Prepare): void {
    const { instanceNumber, proposalId } = message;
    const answer = this.#updateAndSave(instanceNumber, (instance) =>
      instance.receivePrepare(message),
    );
    if (answer.type === 'nack') return this.#sendNack(from, { ...answer, instanceNumber });
    this.environment.trace({ event: 'promise', to: from, instanceNumber, proposalId });
    this.respond(from, { ...answer, instanceNumber });
  }

  protected override receivePromise(from: Uid, message: Promised): void {
    const { instanceNumber, proposalId } = message;
    const instance = this.getOrCreateInstance(instanceNumber);
    const isQuorum = instance.receivePromise(from, message);
    const { promisesFrom, highestAcceptedValue } = instance.proposer.state;
    const count = promisesFrom.length;
    const tally = { instanceNumber, proposalId, count, servers: this.uids.length };
    const report = reportOf(from, message);
    if (!isQuorum) {
      const counted = { ...tally, report: instance.proposer.isCurrent(proposalId) ? report : null };
      return this.environment.trace({ event: 'count', of: 'promise', ...counted });
    }
    // The proposer is bound to an accepted value, if there is one. If there is none, it proposes
    // the owner's command if the fast path may have committed that command. Otherwise it proposes a
    // no-op.
    const proposal = instance.recoverValue(createNoOp(this.newLinkId()));
    const { unchanged, ...evidence } = instance.fastPathEvidence();
    const recovery = { report, ...evidence, unchanged: unchanged.length, isNoOp: isNoOp(proposal) };
    this.environment.trace({ event: 'lead', ...tally, bound: highestAcceptedValue, recovery });
    this.#sendAccept(instanceNumber, proposal);
  }

  protected override receiveNack(from: Uid, message: Nack): void {
    const { instanceNumber, proposalId, promisedProposalId } = message;
    if (!this.getOrCreateInstance(instanceNumber).proposer.receiveNack(message)) {
      return this.traceIgnored(instanceNumber, 'this round is over');
    }
    this.environment.trace({
      event: 'refused',
      from,
      instanceNumber,
      proposalId,
      promisedId: promisedProposalId,
    });
    this.onInstancePreempted(instanceNumber);
  }

  protected override receiveAccept(from: Uid, message: Accept): void {
    const { instanceNumber, proposalId, proposalValue } = message;
    const answer = this.#updateAndSave(instanceNumber, (instance) =>
      instance.receiveAccept(message),
    );
    if (answer.type === 'nack') return this.#sendNack(from, { ...answer, instanceNumber });
    this.environment.trace({
      event: 'accept',
      from,
      instanceNumber,
      proposalId,
      value: proposalValue,
    });
    const accepted: Accepted = { ...answer, instanceNumber };
    this.sendToPeers(accepted);
    this.receive(this.uid, accepted);
  }

  protected override receiveAccepted(from: Uid, message: Accepted): void {
    const { instanceNumber, proposalId, proposalValue } = message;
    const { learner } = this.getOrCreateInstance(instanceNumber);
    const isChosen = learner.receiveAccepted(from, message);
    const count = learner.acceptorsOf(proposalId).length;
    const tally = { instanceNumber, proposalId, count, servers: this.uids.length };
    if (!isChosen) return this.environment.trace({ event: 'count', of: 'accepted', ...tally });
    this.#commit(proposalValue as EpaxosLink, { event: 'chosen', ...tally, value: proposalValue });
  }

  // Methods that layers call or override.

  /**
   * Proposes a command in this server's next instance. Returns the instance number, or null if the
   * command would have too many dependencies.
   */
  protected proposeCommand(command: Command): number | null {
    const instanceNumber = this.highestOwnInstance + this.uids.length;
    const dependencies = this.computeDependencies(instanceNumber, command);
    if (dependencies.length > MAX_INITIAL_DEPENDENCIES) return null;
    const link = createEpaxosLink(command, dependencies);
    this.getOrCreateInstance(instanceNumber).startPreAccept();
    this.ask({ type: 'pre_accept', instanceNumber, link });
    return instanceNumber;
  }

  /**
   * Stops waiting for a fast quorum in one of this server's instances, and takes the slow path if a
   * quorum has answered. Does nothing if the instance was committed or compacted meanwhile.
   */
  protected fallBackToSlowPath(
    instanceNumber: number,
    cause: SlowPathReason['cause'] = 'timeout',
  ): void {
    const instance = this.findInstance(instanceNumber);
    if (instance?.chosen !== null) return;
    this.#takeNextStep(instanceNumber, instance.decideNextStep(/* stopsWaiting */ true), cause);
  }

  /** Starts recovery of an instance whose owner is silent, by sending prepare. */
  protected recover(instanceNumber: number): void {
    const instance = this.getOrCreateInstance(instanceNumber);
    if (instance.chosen === null) this.ask({ ...instance.prepare(), instanceNumber });
  }

  /** Rule 1: this server answers its own pre-accept, and saves, before it sends. */
  protected override ask(request: PrepareOrAccept | PreAccept): void {
    if (request.type !== 'pre_accept') return super.ask(request);
    this.receive(this.uid, request);
    this.sendToPeers(request);
  }

  /** Returns the command's dependencies, as far as this server knows them. */
  protected computeDependencies(instanceNumber: number, command: Command): readonly number[] {
    if (!interferesWithAll(command))
      return sortedUnique(this.conflictIndex.dependenciesFor(conflictKeysOf(command)));
    // A barrier is ordered against all commands, so it depends on every known instance but itself.
    // Each owner's highest instance implies all its earlier ones: see `#dependenciesOf`.
    const highest = this.highestInstances.map((number) =>
      number === instanceNumber ? number - this.uids.length : number,
    );
    return sortedUnique(highest.filter((number) => number > 0));
  }

  /** Returns the instances that a read of this key or lock must wait for. */
  protected instancesWriting(conflictKey: string): readonly number[] {
    return sortedUnique(this.conflictIndex.dependenciesFor([conflictKey]));
  }

  /** Throws if this server could not execute a new link. Called before the link is saved. */
  protected checkApplicable(_link: Link): void {}

  /** Returns the field `failed` of a message with these chosen links, if it needs one. */
  protected failedFieldOf(_links: readonly Link[]): FailedField {
    return {};
  }

  /** Called periodically, to tell the peers the latest instances that this server knows. */
  protected onHeartbeatTimer(): void {}

  /** Called when a peer asks about an instance that this server has compacted. */
  protected onCompactedInstanceRequested(_from: Uid, instanceNumber: number): void {
    this.traceIgnored(instanceNumber, COMPACTED_REASON);
  }

  /** Called when a pre-accept, prepare or accept has changed this instance's saved state. */
  protected onInstanceActivity(_instanceNumber: number): void {}

  /** Called when a nack ends this server's round in this instance. */
  protected onInstancePreempted(_instanceNumber: number): void {}

  /** Called when a command of this server would have too many dependencies. */
  protected onTooManyDependencies(): void {}

  /** Called when this server learns that an instance is committed. */
  protected onInstanceCommitted(_instanceNumber: number, _link: EpaxosLink): void {}

  /**
   * Executes a command. Called in execution order, once all its dependencies are committed. For
   * `_version`, see `ConflictIndex.recordExecution`.
   */
  protected executeCommitted(_instanceNumber: number, _command: Command, _version: number): void {}

  /** The strongly connected component whose commands `executeCommitted` is called for. */
  protected get executingComponent(): GraphComponent {
    return this.#readyComponents[0] ?? [];
  }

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

  /**
   * Takes the owner's next step: waits, commits on the fast path, or starts the slow path. `cause`
   * is the reason that the trace gives for the slow path.
   */
  #takeNextStep(
    instanceNumber: number,
    nextStep: PreAcceptVerdict,
    cause: SlowPathReason['cause'],
  ): void {
    const instance = this.getOrCreateInstance(instanceNumber);
    const { count, same } = instance.tally;
    const servers = this.uids.length;
    const round = { instanceNumber, proposalId: this.#reservedProposalId, servers };
    if (nextStep === NEXT_STEP.wait) {
      const event = EPAXOS_EVENT.preAcceptCounted;
      const { promisedId } = instance.acceptor.state;
      const fastQuorum = servers - instance.fastQuorumSlack;
      const tally = { instanceNumber, count, servers, unchanged: same, fastQuorum };
      return this.environment.trace({ event, ...tally, ...(promisedId && { promisedId }) });
    }
    if (nextStep === NEXT_STEP.fastPath && instance.preAcceptRecord !== null) {
      const { link } = instance.preAcceptRecord;
      this.#commit(link, { event: 'chosen', ...round, count: same, value: link, isFastPath: true });
      return this.#sendCommit(this.peers, instanceNumber, link);
    }
    const proposal = instance.slowPathProposal();
    const isTooLong = proposal.after.length > MAX_DEPENDENCIES;
    const slowPath = { unchanged: same, cause, isNoOp: isTooLong };
    this.environment.trace({ event: 'lead', ...round, count, bound: null, slowPath });
    instance.proposer.assumeLeadership();
    if (!isTooLong) return this.#sendAccept(instanceNumber, proposal);
    // Peers reject such a long dependency list. Only this server could have committed the command,
    // and it has not, so it may propose a no-op instead.
    this.onTooManyDependencies(); // proposes a barrier, which shortens later dependency lists
    this.#sendAccept(instanceNumber, createNoOp(this.newLinkId()));
  }

  #sendAccept(instanceNumber: number, proposal: EpaxosLink): void {
    const accept = this.getOrCreateInstance(instanceNumber).proposer.accept(proposal);
    if (accept !== null) this.ask({ ...accept, instanceNumber });
  }

  /**
   * Records that an instance is committed, and executes the commands that are now ready. Rule 2: a
   * fast-path commit is saved at once. Any other commit is already durable in the cluster, so
   * this server may save it later.
   */
  #commit(link: EpaxosLink, commitEvent: CommitEvent): void {
    this.checkApplicable(link);
    const { instanceNumber } = commitEvent;
    const instance = this.getOrCreateInstance(instanceNumber);
    instance.chosen = link;
    this.markInstanceChanged(instanceNumber);
    const isFastPathCommit =
      commitEvent.event === 'chosen' && instance.learner.state.chosen === null;
    if (isFastPathCommit) this.save();
    else this.saveSoon();
    this.#addToGraph(instanceNumber, link);
    const waitsFor = this.#order.blockerOf(instanceNumber);
    this.environment.trace(waitsFor === undefined ? commitEvent : { ...commitEvent, waitsFor });
    const command = commandOf(link);
    if (command !== null) this.conflictIndex.addUnexecuted(instanceNumber, command);
    this.onInstanceCommitted(instanceNumber, link);
    this.#executeReadyComponents();
  }

  /** Adds a committed instance to the graph, and queues the components that are now ready. */
  #addToGraph(instanceNumber: number, link: EpaxosLink): void {
    const dependencies = [...this.#dependenciesOf(instanceNumber, link)];
    // Track unknown dependencies, so that this server learns their outcomes.
    for (const number of dependencies) {
      if (!this.executedInstances.has(number)) this.getOrCreateInstance(number);
    }
    // A floor keeps its place in a cycle, so that its owner's later writes come after it.
    const node = graphNode(dependencies, isBarrier(commandOf(link)));
    for (const ready of this.#order.add(instanceNumber, node)) this.#readyComponents.push(ready);
  }

  #executeReadyComponents(): void {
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
    this.pursue(); // lets the layers propose the commands and answer the reads that were waiting
  }

  /**
   * Yields an instance's dependencies. For a barrier, each listed instance stands for all instances
   * of its owner up to that number.
   */
  *#dependenciesOf(number: number, link: EpaxosLink): Generator<number> {
    if (!interferesWithAll(commandOf(link))) return yield* link.after;
    for (const last of link.after) {
      const step = this.uids.length;
      // The owner of `last` has every `step`-th instance. Start at the first unexecuted one.
      const firstUnexecuted = this.executedInstances.contiguousPrefixEnd(last) + step;
      for (let next = firstUnexecuted; next <= last; next += step) {
        if (next !== number) yield next;
      }
    }
  }

  #execute(number: number): void {
    const command = commandOf(this.findInstance(number)?.chosen);
    this.executedInstances.add(number);
    this.#removeFromUnexecuted(number);
    if (command === null) return; // a no-op
    const version = this.conflictIndex.recordExecution(number, command);
    this.executeCommitted(number, command, version);
  }

  #isExecutedOrReady(number: number): boolean {
    return (
      this.executedInstances.has(number) ||
      this.#readyComponents.some((component) => component.includes(number))
    );
  }

  protected override onInstanceAdded(number: number, { state }: LeaderlessInstance): void {
    if (this.executedInstances.has(number)) return;
    this.#unexecuted.add(number);
    const { chosen, seen } = state;
    const command = commandOf(chosen ?? seen?.link);
    if (command !== null) this.conflictIndex.addUnexecuted(number, command);
  }

  #removeFromUnexecuted(number: number): void {
    this.#unexecuted.delete(number);
    this.conflictIndex.removeUnexecuted(number);
  }

  #sendCommit(
    to: readonly Uid[],
    instanceNumber: number,
    link: EpaxosLink,
    failed: FailedField = {},
  ): void {
    const others = to.filter((uid) => uid !== this.uid);
    if (others.length === 0) return;
    this.environment.messenger.send(others, { type: 'commit', instanceNumber, link, ...failed });
  }

  #sendNack(to: Uid, nack: Nack): void {
    const { instanceNumber, proposalId, promisedProposalId } = nack;
    this.environment.trace({
      event: 'refuse',
      to,
      instanceNumber,
      proposalId,
      promisedId: promisedProposalId,
    });
    this.respond(to, nack);
  }

  protected respond(to: Uid, message: PeerMessage): void {
    if (to === this.uid) return this.receive(to, message);
    this.environment.messenger.send([to], message);
  }

  /** Runs `update` on the instance, and saves any change to disk before it returns. */
  #updateAndSave<Answer>(
    instanceNumber: number,
    update: (instance: LeaderlessInstance) => Answer,
  ): Answer {
    const instance = this.getOrCreateInstance(instanceNumber);
    const { state } = instance;
    const answer = update(instance);
    if (instance.state === state) return answer; // a repeated message changes nothing
    this.markInstanceChanged(instanceNumber);
    this.saveOrThrow();
    this.onInstanceActivity(instanceNumber);
    return answer;
  }
}
