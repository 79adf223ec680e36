/**
 * Disaster recovery for an EPaxos cluster: extracts its keys from the saved states that survive.
 *
 * There is no chain that new servers could continue, so the keys are exported as commands for a new
 * store. We load the server that has executed the most instances. It learns what the other disks
 * record as committed, and executes that, too.
 *
 * An instance may be committed although no surviving disk says so: the commit message was lost, and
 * so was the owner's disk. Later commands depend on such instances. So each of them is finished as
 * in recovery (`instance.ts`), with the disks in place of promises. The disks of a quorum are
 * enough to keep every committed command. With fewer disks the result is a guess, and a command is
 * kept when in doubt.
 *
 * In a saved instance, `seen` is the server's answer to pre-accept and `chosen` the committed
 * value. In such a value, `placed` is the command (null for a no-op) and `after` lists its
 * dependencies.
 */

import { compareProposalIds, quorumOf, type Uid, UNTOUCHED } from '../../composable-paxos.ts';
import { isRecord } from '../../wire/shapes.ts';
import { offlineEnvironment, toSetCommands } from '../store/rescue.ts';
import { type InstancePages, type InstanceState, LeaderlessInstance } from './instance.ts';
import type { EpaxosLink } from './links.ts';
import type { PreAcceptRecord } from './messages.ts';
import { LeaderlessReplica } from './replicas.ts';

const INITIAL_STATE: InstanceState = { ...UNTOUCHED, seen: null, chosen: null };
const NOT_ACCEPTED = { lastAcceptedId: null, lastAcceptedValue: null };
const NOTHING_MISSING_MESSAGE =
  'nothing is missing: these are the states of a quorum, unless one of them is an old copy';

/** A server of the lost cluster, loaded from its saved state and run without a network. */
class RescuedServer extends LeaderlessReplica {
  /** The saved state of each instance. */
  readonly savedInstances = new Map<number, InstanceState>();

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

  /** A measure of how many instances this server has executed, for comparing servers. */
  get progress(): number {
    // The executed instances: all up to a number for each owner, and single ones beyond that.
    const [upTo, beyond] = this.executedInstances.serialized;
    return upTo.reduce((sum, number) => sum + number, beyond.length * this.uids.length);
  }

  /** Proposes no barrier (the command that triggers a snapshot): no server would answer. */
  protected override proposeBarrier(): boolean {
    return true;
  }

  /** Learns the commits that these disks record, and decides all remaining instances. */
  learnFrom(disks: readonly RescuedServer[]): void {
    for (const { savedInstances, uid } of disks) {
      for (const [instanceNumber, { chosen: link }] of savedInstances) {
        if (link !== null) this.receive(uid, { type: 'commit', instanceNumber, link });
        else if (!this.executedInstances.has(instanceNumber))
          this.getOrCreateInstance(instanceNumber);
      }
    }
    const decided = new Set<number>();
    // `uncommittedInstances` lists the uncommitted instances.
    const undecided = () => this.uncommittedInstances.filter((number) => !decided.has(number));
    // Deciding an instance may reveal further dependencies that are still undecided.
    for (let batch = undecided(); batch.length > 0; batch = undecided()) {
      for (const instanceNumber of batch) {
        decided.add(instanceNumber);
        const link = this.#recoverValue(instanceNumber, disks);
        this.receive(this.uid, { type: 'commit', instanceNumber, link });
      }
    }
  }

  /** Returns the value that recovery would propose if these disks' servers had promised. */
  #recoverValue(instanceNumber: number, disks: readonly RescuedServer[]): EpaxosLink {
    const states = disks.flatMap(({ savedInstances }) => savedInstances.get(instanceNumber) ?? []);
    const [highest] = states.sort((a, b) => compareProposalIds(b.acceptedId, a.acceptedId));
    if (highest?.acceptedValue) return highest.acceptedValue as EpaxosLink;
    const preAccept = states.find((state) => state.seen !== null)?.seen;
    const noOp = { placed: null, after: [], id: this.newLinkId() };
    if (!preAccept) return noOp;
    const serverCount = this.uids.length;
    const recovery = new LeaderlessInstance(
      this.uid,
      this.ownerOf(instanceNumber),
      serverCount,
      INITIAL_STATE,
    );
    const promise = { ...recovery.prepare(), type: 'promise', instanceNumber } as const;
    const answers = new Map<Uid, PreAcceptRecord | null>();
    for (const { uid, savedInstances } of disks) {
      answers.set(uid, savedInstances.get(instanceNumber)?.seen ?? answers.get(uid) ?? null);
    }
    for (const [uid, answer] of answers) {
      recovery.receivePromise(uid, { ...promise, ...NOT_ACCEPTED, seen: answer });
    }
    const isQuorum = answers.size >= quorumOf(serverCount);
    // `recoverValue` returns the command if the fast path may have committed it, or else its argument.
    return recovery.recoverValue(isQuorum ? noOp : { ...preAccept.link, after: preAccept.after });
  }
}

/**
 * Returns commands that recreate the keys, the uid of the most advanced server, and a warning
 * (`doubt`) about what may be missing. Throws if `states` is empty.
 */
export function rescueLeaderlessKeys(states: readonly unknown[]) {
  const disks = states.map(loadServer).sort((a, b) => b.progress - a.progress);
  const [newest] = disks;
  if (newest === undefined) throw new Error('there is no state');
  newest.learnFrom(disks);
  const { uid, uids, commands } = newest;
  const lostUids = uids.filter((member) => !disks.some((server) => server.uid === member)).sort();
  const isQuorum = uids.length - lostUids.length >= quorumOf(uids.length);
  return {
    newest: uid,
    doubt: isQuorum ? NOTHING_MISSING_MESSAGE : formatLossWarning(lostUids),
    commands,
  };
}

function formatLossWarning(lostUids: readonly Uid[]): string {
  const servers = lostUids.join(' and ');
  const missing = `commands known only to ${servers} are missing, even if acknowledged`;
  return `${missing}; commands that were in flight are kept, but may never have been chosen`;
}

function loadServer(state: unknown): RescuedServer {
  const { uid, members } = isRecord(state) ? state : {};
  const replica = new RescuedServer(uid as Uid, members as Uid[], offlineEnvironment(state));
  replica.start();
  return replica;
}
