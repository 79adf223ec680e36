/**
 * Starts and stops the replica that `openReplica` has wired. In between, it keeps the replica from
 * voting with a state that cannot be trusted (see `vouching.ts`), and replaces it to rejoin.
 */

import { performance } from 'node:perf_hooks';
import type { Uid } from '../../composable-paxos.ts';
import type { Storage } from '../../environment.ts';
import type { ReplicaEvent } from '../../events/replica-events.ts';
import { LinkCheck } from '../../layers/link-check.ts';
import { HeldTimers } from '../../layers/lost-disk/held-timers.ts';
import type {} from '../../layers/lost-disk/rejoin-strategy.ts'; // declares the event `rejoin`
import type { PeerFiles } from '../../layers/lost-disk/shared-directory.ts';
import { readOutline } from '../../layers/lost-disk/storage-id-claims.ts';
import { type StorageProblem, WrongStorageError } from '../../layers/lost-disk/storage-ids.ts';
import { Vouching, type VouchingHost } from '../../layers/lost-disk/vouching.ts';
import type { ReplicatedValue } from '../../replicated-value.ts';
import { type ServerState, stateAfterDiskLoss } from '../../state.ts';
import { isError } from '../../validation/built-ins.ts';
import { FatalStateError } from '../../validation/cluster-check.ts';
import { errorCodeOf } from '../cli/failure.ts';
import type { Turns } from '../turns.ts';
import { PeerCheck } from '../udp/peer-check.ts';
import type { UdpMessenger } from '../udp/udp-messenger.ts';
import type { ClusterMembers, Host, ReplicaOptions, RunningServer } from './host.ts';
import { watchLapses } from './lease-lapses.ts';
import type { Lifetime } from './lifetime.ts';
import type { ReplicaFiles } from './replica-files.ts';
import type { EnvironmentExtras } from './system-environment.ts';
import { checkWaitOptions, isQuorumEnough, reportWait } from './wait.ts';
import type { OnWarning } from './warnings.ts';

/** Maximum time for a graceful shutdown. */
const SHUTDOWN_TIMEOUT_MS = 2_000;
/** With these, a server's chain is empty, or a part of its cluster's. Others may be another's. */
const PROBLEMS_TO_REJOIN: readonly StorageProblem[] = ['empty', 'old copy', 'left behind'];

/** All that outlasts a replica that is replaced to rejoin. */
interface Parts {
  readonly options: ReplicaOptions;
  readonly host: Host;
  readonly lifetime: Lifetime;
  readonly socket: UdpMessenger;
  readonly files: ReplicaFiles;
  readonly peerFiles: PeerFiles;
  readonly members: ClusterMembers;
  /** Warns once for each topic, unlike the host's own method. */
  readonly onWarning: OnWarning;
}

/** A replica, and the checks that belong to it. */
interface Run {
  readonly replica: ReplicatedValue;
  readonly vouching: Vouching;
  readonly linkCheck: LinkCheck;
}

type CreateReplica = (storage: Storage, extras: EnvironmentExtras) => ReplicatedValue;

export class Supervisor implements RunningServer {
  readonly turns: Turns;
  readonly #parts: Parts;
  readonly #createReplica: CreateReplica;
  #run: Run;
  /** True from when the replica loads its state until it has accepted that state. */
  #isRestoring = false;
  #hasStarted = false;
  /** The state on disk. A store's is large, so it is kept only until the server may vote. */
  #stored: unknown = null;

  /** Creates the first replica, for the state that is `stored`. Throws if it is refused. */
  constructor(parts: Parts, stored: unknown, createReplica: CreateReplica) {
    this.turns = parts.lifetime.turns;
    this.#parts = parts;
    this.#createReplica = createReplica;
    try {
      this.#run = this.#createRun(stored);
    } catch (error) {
      if (!(error instanceof WrongStorageError)) throw error;
      if (!this.#decidesToRejoin(error)) throw parts.host.explainRefusal?.(error) ?? error;
      this.#run = this.#createRun(this.#giveUpVote(stored));
    }
  }

  /** Starts the replica in a turn, and returns it. Throws if it cannot start. */
  start(): ReplicatedValue {
    const { options, host, lifetime, files, members } = this.#parts;
    const { vouching } = this.#run;
    checkWaitOptions(options, vouching.doubt, files.directory);
    if (files.record === null && vouching.doubt === 'new') members.checkNewFounder?.();
    lifetime.throwIfFailed();
    host.onReady(this, files.state);
    this.turns.run(() => this.#startRun());
    lifetime.throwIfFailed();
    this.#hasStarted = true;
    const { replica } = this.#run; // the server may have begun to rejoin already
    host.onStarted(replica, files.state);
    return replica;
  }

  close(done: () => void): void {
    const { lifetime, files, socket } = this.#parts;
    const stop = () => {
      this.turns.run(() => {
        files.state.check();
        socket.dropHeldValues();
        this.#run.replica.stop();
        this.#run.vouching.stop();
      });
      if (lifetime.hasEnded) return; // the server has stopped or failed already
      lifetime.end();
      done();
    };
    if (this.#run.vouching.doubt !== null) return void setImmediate(stop); // it has no work to finish
    this.turns.after(SHUTDOWN_TIMEOUT_MS, () => setImmediate(stop));
    this.turns.run(() => this.#run.replica.retire(() => setImmediate(stop)));
  }

  /** Renews the stamp after a failure too, so that the next start knows the latest save count. */
  salvage(): void {
    if (this.#hasStarted) this.#run.vouching.stop();
  }

  /** Throws a `WrongStorageError` if the directory shows that `stored` is not the latest state. */
  #createRun(stored: unknown): Run {
    const { options, files, members, host, onWarning } = this.#parts;
    const found = { record: files.record, state: readOutline(stored) };
    this.#stored = stored;
    const storage: Storage = {
      load: () => {
        this.#isRestoring = true;
        return this.#stored;
      },
      save: (state) => {
        const startMs = performance.now();
        vouching.save(files, state);
        if (vouching.doubt !== null) this.#stored = state;
        host.onSaved?.(performance.now() - startMs);
      },
    };
    const linkCheck: LinkCheck = new LinkCheck(
      members.founders,
      () => replica.knownServers,
      host.findKeptLinks,
    );
    const timers = new HeldTimers(this.turns, () => vouching.doubt !== null);
    const replica = this.#createReplica(storage, {
      cluster: members.cluster,
      timers,
      linkCheck,
      leaseMs: options.leaseMs ?? null,
      hasLeaseReads: options.hasLeaseReads ?? false,
      onLeaseLapsed: watchLapses(performance, onWarning),
      onEvent: (event) => this.#onEvent(event),
    });
    const vouching: Vouching = new Vouching(replica, found, this.#createVouchingHost(timers));
    return { replica, vouching, linkCheck };
  }

  #createVouchingHost(timers: HeldTimers): VouchingHost {
    const { options, host, socket, files, peerFiles, members } = this.#parts;
    return {
      clock: { now: () => performance.now(), after: (...args) => this.turns.after(...args) },
      peerFiles,
      isJoining: members.isLetIn === true,
      mayFoundWithQuorum: options.mayFoundWithQuorum === true,
      random: Math.random,
      saveRecord: (record) => files.saveRecord(record),
      isTransient: (error) => ['EMFILE', 'ENFILE'].includes(errorCodeOf(Object(error).cause) ?? ''),
      send: (to, message) => socket.sendStorageMessage(to, message),
      reachable: () => [...members.cluster.keys()],
      isQuorumEnough: (doubt) => isQuorumEnough(options, doubt),
      beforeVouched: () => this.#saveFounders(),
      onVouched: (isFounding) => {
        this.#saveAfterWait();
        host.onVouched(isFounding);
        timers.release();
        socket.releaseHeldMessages();
      },
      onRefused: (error) => this.#rejoinOrStop(error),
    };
  }

  /** With members, even an empty state is saved: the cluster file may soon name other founders. */
  #saveFounders(): void {
    const { options, files, members } = this.#parts;
    if (!options.hasMembers || this.#stored !== null) return;
    const empty = { ...stateAfterDiskLoss(options.uid, members.founders), votesFrom: 1 };
    this.#run.vouching.save(files, empty);
    this.#stored = empty;
  }

  #saveAfterWait(): void {
    const state = this.#stored as ServerState | null;
    this.#stored = null;
    if (state !== null) this.#run.vouching.save(this.#parts.files, state);
  }

  /** Routes incoming messages to the replica, and starts it. Call it in a turn. */
  #startRun(): void {
    const { host, socket, members, onWarning } = this.#parts;
    const { replica, vouching, linkCheck } = this.#run;
    const onDisagreement = (peer: Uid, uid: Uid) =>
      onWarning({ kind: 'storage ids differ', peer, uid });
    const peerCheck = new PeerCheck(vouching, onDisagreement);
    socket.deliverTo(replica, peerCheck, linkCheck);
    this.#startFromSavedState(replica);
    if (vouching.doubt === 'copy') members.checkCopy?.(replica);
    if (vouching.doubt === null) this.#stored = null;
    vouching.start();
    reportWait({ vouching, peerCheck, turns: this.turns, host, onWarning });
  }

  #startFromSavedState(replica: ReplicatedValue): void {
    const { host, files } = this.#parts;
    try {
      replica.start();
      files.state.settle(); // the state is valid, so a migration to another file format can finish
    } catch (error) {
      if (!isStateError(error, this.#isRestoring)) throw error;
      throw host.explainStateError(error, files.state);
    }
  }

  #onEvent(event: ReplicaEvent): void {
    if (event.event === 'start') this.#isRestoring = false;
    if (event.event !== 'rejoin') return;
    if (event.what === 'stuck') this.#parts.onWarning({ kind: 'rejoin stuck' });
    if (event.what === 'waiting') this.#parts.onWarning({ kind: 'rejoin waiting' });
  }

  /** Handles the refusal of a waiting server. */
  #rejoinOrStop(error: WrongStorageError): void {
    const { host, files, socket } = this.#parts;
    if (!this.#decidesToRejoin(error)) throw error;
    socket.dropHeldValues();
    this.#run.replica.stop();
    this.#run = this.#createRun(this.#giveUpVote(files.state.load()));
    this.#startRun();
    if (this.#hasStarted) host.onStarted(this.#run.replica, files.state);
  }

  /** Returns whether the server answers this refusal by rejoining, and if so tells its host. */
  #decidesToRejoin({ problem, message, mayHaveVoted }: WrongStorageError): boolean {
    const { options, host } = this.#parts;
    if (!options.rejoins || mayHaveVoted || !PROBLEMS_TO_REJOIN.includes(problem)) return false;
    host.onWarning({ kind: 'rejoins', why: message });
    return true;
  }

  /** Saves and returns the state from which the server rejoins: it has a chain, but no vote. */
  #giveUpVote(stored: unknown): ServerState {
    const { options, files, members } = this.#parts;
    const kept =
      (stored as ServerState | null) ?? stateAfterDiskLoss(options.uid, members.founders);
    const state = { ...kept, votesFrom: null };
    files.state.save(state);
    return state;
  }
}

/**
 * Whether an error is caused by the saved state: a `FatalStateError`, or a plain `Error` while the
 * state is restored. Any other comes from a layer, perhaps the user's own.
 */
function isStateError(error: unknown, isRestoring: boolean): boolean {
  if (error instanceof FatalStateError) return true;
  const isPlainError = isError(error) && error.constructor.name === 'Error';
  return isRestoring && isPlainError;
}
