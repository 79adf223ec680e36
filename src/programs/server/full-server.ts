/**
 * `FullServer` extends the basic `PlainServer` with the optional features: the key-value store, the
 * journal, membership changes, HTTP and leaderless mode.
 */

import type { Messenger } from '../../environment.ts';
import { describeError, Failure } from '../../io/cli/failure.ts';
import { type Address, addressOf, parseAddress } from '../../io/cluster.ts';
import { JournalFile } from '../../io/disk/journal-file.ts';
import type { StateFile } from '../../io/disk/state-directory.ts';
import { readStateOnDisk } from '../../io/disk/state-on-disk.ts';
import type { ClusterMembers, ReplicaClass, ServerWarning } from '../../io/host/base-server.ts';
import { HttpServer } from '../../io/http/server.ts';
import type { Sink, Turns } from '../../io/turns.ts';
import { MemberTracker } from '../../io/udp/member-tracker.ts';
import { UdpMessenger } from '../../io/udp/udp-messenger.ts';
import type { ClientAnswers } from '../../layers/clients/answers.ts';
import type { Vouching } from '../../layers/lost-disk/vouching.ts';
import type { MasterLeases } from '../../master-strategy.ts';
import type { Constructor, ReplicatedValue } from '../../replicated-value.ts';
import type { ServerState } from '../../state.ts';
import { hideValues } from '../../store/hidden-values.ts';
import { withPreferredMaster } from '../../store/leader-preference.ts';
import type { Store } from '../../store/store.ts';
import { Watch } from '../../store/watch.ts';
import { isRecord } from '../../validation/shapes.ts';
import type { ExtendedOptions } from './extension-options.ts';
import {
  describeIgnoredJoin,
  explainEmptyFounder,
  explainLoneCopy,
  explainMissingAddress,
} from './full-advice.ts';
import { join } from './join.ts';
import { PlainServer } from './plain-server.ts';
import { explainUnusableState } from './startup-errors.ts';

export class FullServer extends PlainServer<ExtendedOptions> {
  #httpServer: HttpServer | null = null;
  #messenger: UdpMessenger | null = null;
  #isJoinIgnored = false;

  /** This server's address: from the cluster file, or else from the members in its saved state. */
  protected override get ownAddress(): Address {
    const { uid, cluster, hasMembers, stateDirectory } = this.options;
    const configured = cluster.get(uid);
    if (configured !== undefined || !hasMembers) return addressOf(cluster, uid);
    let state: ServerState | null;
    try {
      state = readStateOnDisk(stateDirectory, uid);
      const address = state?.membership?.members[uid]?.address;
      if (address !== undefined) return parseAddress(`the address of ${uid} on its disk`, address);
    } catch (error) {
      throw new Failure(`the state of server ${uid} cannot be used: ${describeError(error)}`);
    }
    throw explainMissingAddress(state, this.options);
  }

  /** Adds a sink that shuts a removed server down once the other servers no longer need it. */
  protected override async createSinks(): Promise<Sink[]> {
    const sinks = await super.createSinks();
    if (!this.options.hasMembers) return sinks;
    const show: Sink['show'] = (event) => {
      if (event.event === 'members' && event.what === 'left') setImmediate(() => this.leave());
    };
    return [...sinks, { show, endTurn: () => {} }];
  }

  /** Whether the log shows only the length of a value. */
  get #hidesValues(): boolean {
    const { isStore, isLeaderless, protection, isVerbose } = this.options;
    return (isStore || isLeaderless) && protection.key !== null && !isVerbose;
  }

  protected override createLog(): Sink {
    const log = super.createLog();
    return this.#hidesValues ? { ...log, show: (event) => log.show(hideValues(event)) } : log;
  }

  protected override onServerWarning(warning: ServerWarning): void {
    super.onServerWarning(this.#hidesValues ? hideValues(warning) : warning);
  }

  protected override async openMessenger(turns: Turns): Promise<UdpMessenger> {
    const { uid, cluster } = this.options;
    this.#messenger = await UdpMessenger.open(uid, cluster, turns, {
      ...this.options,
      Tracker: MemberTracker,
      onWarning: (warning) => this.onNetworkWarning(warning),
    });
    return this.#messenger;
  }

  /** Binds the HTTP port, after the UDP port. */
  protected override async onPortBound(turns: Turns): Promise<void> {
    const { http } = this.options;
    if (http === null) return;
    const countDatagrams = () => this.#messenger?.datagramCount ?? 0;
    this.#httpServer = await HttpServer.open(http, { ...this.options, turns, countDatagrams });
  }

  protected override get stateFile(): StateFile {
    const { hasJournal, stateDirectory, uid } = this.options;
    return hasJournal ? new JournalFile(stateDirectory, uid) : super.stateFile;
  }

  /** Finds the peers: from the cluster file, from the saved state, or by joining a cluster. */
  protected override async findMembers(
    file: StateFile,
    listenAddress: Address,
  ): Promise<ClusterMembers> {
    const members = await this.#findMembers(file, listenAddress);
    this.#messenger?.setAddresses(members.cluster);
    return members;
  }

  async #findMembers(file: StateFile, listenAddress: Address): Promise<ClusterMembers> {
    const { cluster, hasMembers } = this.options;
    const isJoining = this.options.join !== null;
    const stored = hasMembers ? this.#loadState(file) : null;
    if (stored === null && isJoining) return join(this.options, listenAddress);
    this.#isJoinIgnored = isJoining;

    const hasSavedMembers = stored !== null && (isJoining || isRecord(stored['membership']));
    if (!hasSavedMembers) return super.findMembers(file, listenAddress);
    // A saved state's `members` never change, so they are the founders.
    const { members } = stored;
    return { founders: Array.isArray(members) ? members : [], cluster };
  }

  #loadState(file: StateFile): Record<string, unknown> | null {
    try {
      const stored = file.load();
      return isRecord(stored) ? stored : null;
    } catch (error) {
      throw explainUnusableState(error, file, this.options);
    }
  }

  protected override async wrapReplica(BaseReplica: ReplicaClass): Promise<ReplicaClass> {
    const { preferred, isLeaderless } = this.options;
    let Replica = await super.wrapReplica(BaseReplica);
    if (preferred !== null) {
      Replica = withPreferredMaster(
        Replica as Constructor<MasterLeases & ClientAnswers>,
        preferred,
      );
    }
    if (this.#httpServer === null || isLeaderless) return Replica;
    return Watch(Replica as Constructor<Store>);
  }

  /** The founders may be a minority of the members by now, so their word is not enough. */
  protected override checkFirstStart(vouching: Vouching, members: ClusterMembers): void {
    super.checkFirstStart(vouching, members);
    const { hasMembers, isNewCluster } = this.options;
    const isFounding = hasMembers && vouching.isFirstStart && !members.isLetIn;
    if (isFounding && !isNewCluster) throw explainEmptyFounder(this.options);
  }

  protected override checkCopy({ uid, uids }: ReplicatedValue): void {
    const { hasMembers, isMoved } = this.options;
    if (hasMembers && !isMoved && uids.every((voter) => voter === uid))
      throw explainLoneCopy(this.options);
  }

  /** Routes the replies to HTTP clients through the HTTP server. */
  protected override wrapMessenger(messenger: Messenger): Messenger {
    return this.#httpServer?.wrapMessenger(messenger) ?? messenger;
  }

  // These hooks also start and stop the HTTP server together with the replica.

  protected override beforeStart(): void {
    if (this.#httpServer === null) return;
    this.lines.write(`server ${this.options.uid} answers HTTP at ${this.#httpServer.url}`);
  }

  protected override onStarted(replica: ReplicatedValue): void {
    this.#httpServer?.serve(replica);
    if (this.#isJoinIgnored) this.writeAdvice(describeIgnoredJoin(replica, this.options));
  }

  protected override beforeShutdown(): void {
    this.#httpServer?.beginShutdown();
  }

  protected override beforeExit(): void {
    this.#httpServer?.close();
  }
}
