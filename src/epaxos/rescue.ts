/**
 * Disaster recovery for an EPaxos cluster: extracts its keys from the saved states that survive.
 *
 * There is no log that new servers could continue, so the keys are exported as commands for a new
 * key-value cluster. We load the server that has come furthest, and take two steps:
 *
 *   1. The server learns the commits on the other disks, and executes what is ready. This much is
 *      certain, and another disk can only add to it.
 *   2. It guesses the remaining instances. Any of them may be committed: the commit message was
 *      lost, and so was the disk of the server that proposed it. Every key that this step could
 *      change is reported as *in doubt*.
 *
 * With the current disks of a quorum, the guesses keep every confirmed write, as EPaxos recovery
 * does (see `instance.ts`). But a disk may be an old backup, whose server has voted since. So only
 * the votes on a disk count, and never the absence of a vote.
 */

import { compareProposalIds, quorumOf, type Uid } from '../composable-paxos.ts';
import { checkOneCluster, NO_QUORUM, offlineEnvironment, toSetCommands } from '../store/rescue.ts';
import { isRecord } from '../validation/shapes.ts';
import type { InstancePages, InstanceState } from './instance.ts';
import { conflictKeysOf, interferesWithAll } from './interference.ts';
import {
  type Command,
  commandOf,
  createNoOp,
  type EpaxosLink,
  isBarrier,
  sortedUnique,
} from './links.ts';
import { LeaderlessReplica } from './replicas.ts';

/** The prefix of a key's conflict key. Locks and clients have other prefixes. */
const KEY_PREFIX = 'key ';

/** The likeliest value of an instance that no disk shows as committed. */
interface Guess {
  readonly number: number;
  readonly link: EpaxosLink;
  /** How many servers have answered its pre-accept. All count if recovery would propose it. */
  readonly support: number;
}

/** A server of the lost cluster, loaded from its saved state and run without a network. */
class RescuedServer extends LeaderlessReplica {
  /** The saved state of each instance. */
  readonly savedInstances = new Map<number, InstanceState>();
  /** The dependencies of each guess that may have been stuck in a minority, by instance. */
  readonly #weakGuesses = new Map<number, readonly number[]>();
  /** The last write of each conflict key since the snapshot: its instance and version. */
  readonly #lastWrites = new Map<string, { readonly number: number; readonly version: number }>();
  /** The version of each barrier that was executed since the snapshot, by instance. */
  readonly #barrierVersions = new Map<number, number>();

  override start(): void {
    super.start();
    for (const page of Object.values(this.instancePages satisfies InstancePages)) {
      for (const [number, state] of Object.entries(page)) {
        this.savedInstances.set(Number(number), state);
      }
    }
  }

  /** The `set` commands that recreate all keys. */
  get commands(): Iterable<string> {
    return toSetCommands(this.captureStatePieces());
  }

  /** No fencing token or version in this state is higher. */
  get highestNumber(): number {
    return this.conflictIndex.highestVersion;
  }

  /** A measure of how many instances this server has executed, for comparing servers. */
  get progress(): number {
    const [prefixEnds, beyondPrefix] = this.executedInstances.serialized;
    // With n servers, each server owns every nth instance number. So an instance within a prefix
    // adds n to the sum, and an instance beyond the prefixes must count as much.
    const beyondWeight = beyondPrefix.length * this.uids.length;
    return prefixEnds.reduce((sum, number) => sum + number, beyondWeight);
  }

  /** The version of the last executed barrier. A snapshot is only ever taken at a barrier. */
  get barrierVersion(): number {
    return this.conflictIndex.lastBarrier.version;
  }

  /**
   * Proposes no barrier, since no server would answer. Reports success, so that the caller does not
   * try again.
   */
  protected override proposeBarrier(): boolean {
    return true;
  }

  /** Takes every command on a disk, as the replay of that disk would. */
  protected override checkApplicable(): void {}

  /** Step 1: learns the commits that these disks have saved. */
  learnCommits(disks: readonly RescuedServer[]): void {
    for (const [number, { chosen }] of this.#unexecutedOn(disks)) {
      this.getOrCreateInstance(number); // tracks it as uncommitted
      if (chosen !== null) this.#commit(number, chosen);
    }
  }

  /** Returns the keys of all commands on these disks that this server has not executed, sorted. */
  unexecutedKeys(disks: readonly RescuedServer[]): readonly string[] {
    const keys = this.#unexecutedOn(disks)
      .flatMap(([, { chosen, acceptedValue, seen }]) => [chosen, acceptedValue, seen?.link])
      .flatMap((link) => commandOf(link as EpaxosLink | null) ?? [])
      .flatMap((command) => [...conflictKeysOf(command)])
      .filter((key) => key.startsWith(KEY_PREFIX));
    return [...new Set(keys)].map((key) => key.slice(KEY_PREFIX.length)).sort();
  }

  /** Step 2: commits a guess in each remaining instance, the best supported first. */
  commitGuesses(disks: readonly RescuedServer[]): void {
    const guesses = this.uncommittedInstances
      .flatMap((number) => this.#guess(number, disks) ?? [])
      .sort((a, b) => b.support - a.support);
    const guessed = new Set(guesses.map(({ number }) => number));
    const isKnown = (number: number) =>
      guessed.has(number) || this.isCompacted(number) || !!this.findInstance(number)?.chosen;
    for (const { number, link, support } of guesses) {
      // Through an unknown instance, a command may depend on any write, so it is never left out.
      const isWeak = support < quorumOf(this.uids.length) && link.after.every(isKnown);
      if (isWeak) this.#weakGuesses.set(number, link.after);
      this.#commit(number, link);
    }
    // The unknown instances come last: a command that waits for one of them must not run before an
    // older command, which that instance may have depended on.
    for (const number of sortedUnique(this.uncommittedInstances)) {
      this.#commit(number, createNoOp(this.newLinkId()));
    }
  }

  /** Leaves out a weak guess that would overwrite a write that it does not depend on. */
  protected override executeCommitted(number: number, command: Command, version: number): void {
    const keys = [...conflictKeysOf(command)];
    const after = this.#weakGuesses.get(number);
    if (after !== undefined && !keys.every((key) => this.#coversLastWrite(after, key))) return;
    if (interferesWithAll(command)) this.#barrierVersions.set(number, version);
    // A barrier that is a weak guess must take no snapshot, which would stand for all writes.
    if (isBarrier(command) && after !== undefined) return;
    for (const key of keys) this.#lastWrites.set(key, { number, version });
    super.executeCommitted(number, command, version);
  }

  /** Whether these dependencies include the last write of a conflict key, or a later barrier. */
  #coversLastWrite(after: readonly number[], key: string): boolean {
    // The snapshot's barrier stands for all writes before it.
    const last = this.#lastWrites.get(key) ?? { number: this.snapshotInstance, version: 0 };
    // A barrier that is a weak guess runs after all commits, but covers only those it knew of.
    const includesLast = (end: number) =>
      end >= last.number && this.ownerOf(end) === this.ownerOf(last.number);
    const isLaterBarrier = (number: number) =>
      (this.#barrierVersions.get(number) ?? 0) > last.version &&
      (this.#weakGuesses.get(number)?.some(includesLast) ?? true);
    return last.number === 0 || after.includes(last.number) || after.some(isLaterBarrier);
  }

  /** Guesses the value of an uncommitted instance. Returns null if no disk has its command. */
  #guess(number: number, disks: readonly RescuedServer[]): Guess | null {
    const states = disks.flatMap(({ uid, savedInstances }) => {
      const state = savedInstances.get(number);
      return state === undefined ? [] : [{ uid, ...state }];
    });
    const [highest] = states.sort((a, b) => compareProposalIds(b.acceptedId, a.acceptedId));
    const accepted = highest?.acceptedValue as EpaxosLink | null;
    if (accepted) return { number, link: accepted, support: this.uids.length };

    const answers = states.flatMap(({ uid, seen }) => (seen === null ? [] : [{ uid, ...seen }]));
    const link = answers[0]?.link;
    if (link === undefined) return null;
    // The owner has always answered, and has added no dependency.
    const countServers = (some: typeof answers) =>
      new Set([this.ownerOf(number), ...some.map(({ uid }) => uid)]).size;
    const unchanged = answers.filter(({ after }) => after.length === link.after.length);
    const mayBeFast = countServers(unchanged) >= quorumOf(this.uids.length);
    if (mayBeFast) return { number, link, support: this.uids.length };
    // Otherwise take what the slow path would propose.
    const after = sortedUnique(answers.flatMap((answer) => answer.after));
    return { number, link: { ...link, after }, support: countServers(answers) };
  }

  /** Returns what these disks have saved in the instances that this server has not executed. */
  #unexecutedOn(disks: readonly RescuedServer[]): readonly [number, InstanceState][] {
    return disks
      .flatMap(({ savedInstances }) => [...savedInstances])
      .filter(([number]) => !this.executedInstances.has(number));
  }

  #commit(instanceNumber: number, link: EpaxosLink): void {
    this.receive(this.uid, { type: 'commit', instanceNumber, link });
  }
}

/** Extracts the keys from saved server states. Throws unless they are states of one cluster. */
export function rescueLeaderlessKeys(states: readonly unknown[]) {
  checkOneCluster(states);
  // The last barrier counts first, because no server can learn the commits in another's snapshot.
  const disks = states
    .map(loadServer)
    .sort((a, b) => b.barrierVersion - a.barrierVersion || b.progress - a.progress);
  const [newest] = disks;
  if (newest === undefined) throw new Error('cannot rescue the keys: no saved state was given');
  newest.learnCommits(disks);
  const keysInDoubt = newest.unexecutedKeys(disks);
  newest.commitGuesses(disks);
  const { uid, uids, commands, highestNumber } = newest;
  const lostUids = uids.filter((member) => !disks.some((server) => server.uid === member)).sort();
  const isQuorum = uids.length - lostUids.length >= quorumOf(uids.length);
  return {
    /** The server that had come furthest. */
    newest: uid,
    /** The reasons why confirmed writes may be missing, for the operator. */
    losses: isQuorum ? [] : [formatLossWarning(lostUids)],
    /** The keys whose value, or absence, is a guess. */
    keysInDoubt,
    /** The `set` commands that recreate the keys. */
    commands,
    /** No fencing token or version in these states is higher. */
    highestNumber,
  };
}

function formatLossWarning(lostUids: readonly Uid[]): string {
  const servers = lostUids.join(' and ');
  const missing = `commands known only to ${servers} are missing, even if acknowledged`;
  const inFlight = 'commands that were in flight are kept, but may never have been chosen';
  return `${NO_QUORUM}: ${missing}; ${inFlight}`;
}

/** Throws unless `rescueLeaderlessKeys` can load this saved state. */
export function checkLeaderlessState(state: unknown): void {
  loadServer(state);
}

function loadServer(state: unknown): RescuedServer {
  const { uid, members } = isRecord(state) ? state : {};
  const missing = [
    ...(uid !== undefined ? [] : ['server name (uid)']),
    ...(Array.isArray(members) && members.length > 0 ? [] : ['list of server names (members)']),
  ];
  if (missing.length > 0)
    throw new Error(`invalid saved state: it has no ${missing.join(' and no ')}`);
  const replica = new RescuedServer(uid as Uid, members as Uid[], offlineEnvironment(state));
  replica.start();
  return replica;
}
