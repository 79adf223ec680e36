/**
 * Starts and stops the replica that `openReplica` has wired. In between, it keeps the replica from
 * voting with a state that cannot be trusted (see `vouching.ts`), and replaces it to rejoin.
 */

import { performance } from 'node:perf_hooks';
import type { Uid } from '../../composable-paxos.ts';
import type { Storage } from '../../environment.ts';
import { LinkCheck } from '../../layers/link-check.ts';
import type {} from '../../layers/lost-disk/rejoin-strategy.ts'; // declares the event `rejoin`
import { WrongStorageError } from '../../layers/lost-disk/storage-ids.ts';
import { Vouching } from '../../layers/lost-disk/vouching.ts';
import type { ReplicaEvent } from '../../replica-events.ts';
import type { ReplicatedValue } from '../../replicated-value.ts';
import { MissingStateError, type ServerState, stateAfterDiskLoss } from '../../state.ts';
import { isError } from '../../validation/built-ins.ts';
import { FatalStateError } from '../../validation/cluster-check.ts';
import { Failure } from '../cli/failure.ts';
import { isQuorumEnough } from '../disk/wait-options.ts';
import type { Turns } from '../turns.ts';
import { PeerCheck } from '../udp/peer-check.ts';
import type { UdpMessenger } from '../udp/udp-messenger.ts';
import type { ClusterMembers, Host, ReplicaOptions, RunningServer } from './host.ts';
import { watchLapses } from './lease-lapses.ts';
import type { Lifetime } from './lifetime.ts';
import type { ReplicaFiles } from './replica-files.ts';
import type { EnvironmentExtras } from './system-environment.ts';
import type { OnWarning } from './warnings.ts';

/** Maximum time for a graceful shutdown. */
const SHUTDOWN_TIMEOUT_MS = 2_000;
/** A server that has waited this long for its peers gives advice. */
const WAIT_ADVICE_MS = 10_000;
/** How often a server looks for a change of its stamp, as by `chown`. */
const STAMP_CHECK_MS = 5_000;
/** The age at which a stamp is renewed anyway, so that the stamp of a backup differs. */
const MAX_STAMP_AGE_MS = 600_000;

/** All that outlasts a replica that is replaced to rejoin. */
interface Parts {
  readonly options: ReplicaOptions;
  readonly host: Host;
  readonly lifetime: Lifetime;
  readonly socket: UdpMessenger;
  readonly files: ReplicaFiles;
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

  /** Creates the first replica. Changes no file. */
  constructor(parts: Parts, createReplica: CreateReplica) {
    this.turns = parts.lifetime.turns;
    this.#parts = parts;
    this.#createReplica = createReplica;
    this.#run = this.#createRun();
  }

  /** Starts the replica in a turn, and returns it. Throws if it cannot start. */
  start(): ReplicatedValue {
    const { host, lifetime, files } = this.#parts;
    const { replica } = this.#run;
    this.#checkFirstStart();
    lifetime.throwIfFailed();
    host.onReady(this, files.state);
    this.turns.run(() => {
      this.#startRun();
      files.setConflictsAside();
    });
    lifetime.throwIfFailed();
    host.onStarted(replica, files.state);
    return replica;
  }

  close(done: () => void): void {
    const { lifetime, files } = this.#parts;
    const stop = () => {
      this.turns.run(() => {
        files.salvage();
        this.#run.replica.stop();
      });
      if (lifetime.hasEnded) return; // the server has stopped or failed already
      lifetime.end();
      done();
    };
    this.turns.after(SHUTDOWN_TIMEOUT_MS, () => setImmediate(stop));
    this.turns.run(() => this.#run.replica.retire(() => setImmediate(stop)));
  }

  #createRun(): Run {
    const { options, files, members, host, onWarning } = this.#parts;
    const storage: Storage = {
      load: () => {
        this.#isRestoring = true;
        return vouching.load(files.state);
      },
      save: (state) => {
        files.ids.checkIfStateless();
        const startMs = performance.now();
        vouching.save(files.state, state);
        host.onSaved?.(performance.now() - startMs);
      },
    };
    const linkCheck: LinkCheck = new LinkCheck(
      members.founders,
      () => replica.knownServers,
      host.findKeptLinks,
    );
    const replica = this.#createReplica(storage, {
      cluster: members.cluster,
      linkCheck,
      leaseMs: options.leaseMs ?? null,
      hasLeaseReads: options.hasLeaseReads ?? false,
      onLeaseLapsed: watchLapses(performance, onWarning),
      onEvent: (event) => this.#onEvent(event),
    });
    const vouching: Vouching = this.#createVouching(replica);
    return { replica, vouching, linkCheck };
  }

  #createVouching(replica: ReplicatedValue): Vouching {
    const { options, host, socket, files, members } = this.#parts;
    const waitOptions = { ...options, stateDirectory: files.directory };
    try {
      return new Vouching(replica, files.ids, {
        clock: this.turns,
        random: Math.random,
        isJoining: members.isLetIn === true,
        send: (to, message) => socket.sendStorageMessage(to, message),
        isQuorumEnough: (...args) => isQuorumEnough(waitOptions, ...args),
        onVouched: () => {
          socket.sendHeldMessages();
          host.onVouched();
        },
        onRefused: (error) => this.#rejoinOrStop(error),
      });
    } catch (error) {
      throw host.explainStorageIdError(error, files.ids.path);
    }
  }

  /** Throws a `Failure` if the options do not fit a server that is, or is not, new. */
  #checkFirstStart(): void {
    const { options, files, members } = this.#parts;
    const { isNew, isFirstStart } = this.#run.vouching;
    if (options.isNewCluster && !isNew) {
      const evidence = `its files in ${files.directory}`;
      const why = `${options.uid} already belongs to a cluster, as ${evidence} show`;
      throw new Failure(why, { settingProblem: 'cluster not new' });
    }
    if (isFirstStart && !members.isLetIn) members.checkNewFounder?.();
  }

  /** Routes incoming messages to the replica, and starts it. Call it in a turn. */
  #startRun(): void {
    const { socket, onWarning } = this.#parts;
    const run = this.#run;
    const onDisagreement = (peer: Uid, uid: Uid) =>
      onWarning({ kind: 'storage ids differ', peer, uid });
    socket.deliverTo(run.replica, new PeerCheck(run.vouching, onDisagreement), run.linkCheck);
    this.#startFromSavedState(run.replica);
    this.#waitForPeers(run);
    this.#watchStamp(run);
  }

  #startFromSavedState(replica: ReplicatedValue): void {
    const { host, files } = this.#parts;
    try {
      replica.start();
      files.state.settle(); // the state is valid, so a migration to another file format can finish
    } catch (error) {
      if (error instanceof WrongStorageError || !isStateError(error, this.#isRestoring))
        throw error;
      throw host.explainStateError(error, files.state);
    }
  }

  #waitForPeers(run: Run): void {
    const { host, members, onWarning } = this.#parts;
    const { replica, vouching } = run;
    const { doubt } = vouching;
    if (doubt === 'copy') members.checkCopy?.(replica);
    vouching.start();
    if (doubt === null || vouching.doubt === null) return;
    host.onWaiting?.(doubt, vouching.waitsFor);
    this.turns.after(WAIT_ADVICE_MS, () => {
      const peers = vouching.waitsFor;
      if (this.#run === run && peers.length > 0) onWarning({ kind: 'still waiting', doubt, peers });
    });
  }

  /** A running server knows that its state is the latest, so a `chown` need not make it wait. */
  #watchStamp(run: Run, ageMs = 0): void {
    const { state, ids } = this.#parts.files;
    this.turns.after(STAMP_CHECK_MS, () => {
      if (this.#run !== run) return;
      const isDue = run.vouching.hasStampChanged || ageMs >= MAX_STAMP_AGE_MS;
      if (isDue) {
        // The cause may be a backup that was put back.
        state.repair?.();
        ids.repair();
        run.vouching.renewStamp();
      }
      this.#watchStamp(run, isDue ? 0 : ageMs + STAMP_CHECK_MS);
    });
  }

  #onEvent(event: ReplicaEvent): void {
    if (event.event === 'start') this.#isRestoring = false;
    if (event.event !== 'rejoin') return;
    if (event.what === 'stuck') this.#parts.onWarning({ kind: 'rejoin stuck' });
    if (event.what === 'waiting') this.#parts.onWarning({ kind: 'rejoin waiting' });
  }

  /**
   * Handles the refusal of a waiting server. To rejoin, it gives up its vote, and keeps its chain:
   * that is empty, or a part of its cluster's. A state under another id may be another cluster's.
   */
  #rejoinOrStop(error: WrongStorageError): void {
    const { options, host, files, members } = this.#parts;
    if (!options.rejoins || !['empty', 'old copy'].includes(error.problem)) throw error;
    host.onWarning({ kind: 'rejoins', why: error.message });
    this.#run.replica.stop();
    // This save goes to the file itself, because the next replica gets a new `Vouching`.
    const state = files.state.load() as ServerState | null;
    files.state.save({
      ...(state ?? stateAfterDiskLoss(options.uid, members.founders)),
      votesFrom: null,
    });
    this.#run = this.#createRun();
    this.#startRun();
    host.onStarted(this.#run.replica, files.state);
  }
}

/**
 * Whether an error is caused by the saved state: one of the two classes for that, or a plain
 * `Error` while the state is restored. Any other comes from a layer, perhaps the user's own.
 */
function isStateError(error: unknown, isRestoring: boolean): boolean {
  if (error instanceof FatalStateError || error instanceof MissingStateError) return true;
  const isPlainError = isError(error) && error.constructor.name === 'Error';
  return isRestoring && isPlainError;
}
