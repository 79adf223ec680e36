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
 */

import { compareProposalIds, quorumOf, type Uid, UNTOUCHED } from '../../composable-paxos.ts';
import { isRecord } from '../../wire/shapes.ts';
import { commandsIn, silentWorld } from '../store/rescue.ts';
import { type InstanceState, LeaderlessInstance, type States } from './instance.ts';
import type { PlacedLink } from './links.ts';
import type { Seen } from './messages.ts';
import { LeaderlessReplica } from './replicas.ts';

const NEW: InstanceState = { ...UNTOUCHED, seen: null, chosen: null };
const NOT_ACCEPTED = { lastAcceptedId: null, lastAcceptedValue: null };
const ALL_IS_HERE =
  'nothing is missing: these are the states of a quorum, unless one of them is an old copy';

/** A server of the lost cluster, loaded from its saved state and run without a network. */
class OldServer extends LeaderlessReplica {
  /** The saved state of each instance. */
  readonly disk = new Map<number, InstanceState>();

  override start(): void {
    super.start();
    for (const page of Object.values(this.states satisfies States)) {
      for (const [number, state] of Object.entries(page)) this.disk.set(Number(number), state);
    }
  }

  get commands(): Iterable<string> {
    return commandsIn(this.takeState());
  }

  /** A measure of how many instances this server has executed, for comparing servers. */
  get progress(): number {
    const [upTo, beyond] = this.finished.piece;
    return upTo.reduce((sum, number) => sum + number, beyond.length * this.uids.length);
  }

  /** Proposes no barrier, since no server would answer. */
  protected override beginMoment(): boolean {
    return true;
  }

  /** Learns the commits that these disks record, and decides all remaining instances. */
  learnFrom(disks: readonly OldServer[]): void {
    for (const { disk, uid } of disks) {
      for (const [instanceNumber, { chosen: link }] of disk) {
        if (link !== null) this.receive(uid, { type: 'commit', instanceNumber, link });
        else if (!this.finished.has(instanceNumber)) this.instance(instanceNumber);
      }
    }
    const finished = new Set<number>();
    const open = () => this.unfinished.filter((number) => !finished.has(number));
    // Deciding an instance may reveal further dependencies that are still undecided.
    for (let next = open(); next.length > 0; next = open()) {
      for (const instanceNumber of next) {
        finished.add(instanceNumber);
        const link = this.#outcomeOf(instanceNumber, disks);
        this.receive(this.uid, { type: 'commit', instanceNumber, link });
      }
    }
  }

  /** Returns the value that recovery would propose if these disks' servers had promised. */
  #outcomeOf(instanceNumber: number, disks: readonly OldServer[]): PlacedLink {
    const states = disks.flatMap(({ disk }) => disk.get(instanceNumber) ?? []);
    const [highest] = states.sort((a, b) => compareProposalIds(b.acceptedId, a.acceptedId));
    if (highest?.acceptedValue) return highest.acceptedValue as PlacedLink;
    const seen = states.find((state) => state.seen !== null)?.seen;
    const nothing = { placed: null, after: [], id: this.newLinkId() };
    if (!seen) return nothing;
    const servers = this.uids.length;
    const recovery = new LeaderlessInstance(this.uid, this.ownerOf(instanceNumber), servers, NEW);
    const promise = { ...recovery.prepare(), type: 'promise', instanceNumber } as const;
    const answers = new Map<Uid, Seen | null>();
    for (const { uid, disk } of disks) {
      answers.set(uid, disk.get(instanceNumber)?.seen ?? answers.get(uid) ?? null);
    }
    for (const [uid, answer] of answers) {
      recovery.receivePromise(uid, { ...promise, ...NOT_ACCEPTED, seen: answer });
    }
    const isQuorum = answers.size >= quorumOf(servers);
    return recovery.rescued(isQuorum ? nothing : { ...seen.link, after: seen.after });
  }
}

/**
 * Returns commands that recreate the keys, the uid of the most advanced server, and a warning
 * (`doubt`) about what may be missing. Throws if `states` is empty.
 */
export function keysWithoutLeader(states: readonly unknown[]) {
  const disks = states.map(oldServerOf).sort((a, b) => b.progress - a.progress);
  const [newest] = disks;
  if (newest === undefined) throw new Error('there is no state');
  newest.learnFrom(disks);
  const { uid, uids, commands } = newest;
  const lost = uids.filter((one) => !disks.some((disk) => disk.uid === one)).sort();
  const isQuorum = uids.length - lost.length >= quorumOf(uids.length);
  return { newest: uid, doubt: isQuorum ? ALL_IS_HERE : doubtOf(lost), commands };
}

function doubtOf(lost: readonly Uid[]): string {
  const what = `commands known only to ${lost.join(' and ')} are missing, even if acknowledged`;
  return `${what}; commands that were in flight are kept, but may never have been chosen`;
}

function oldServerOf(state: unknown): OldServer {
  const { uid, members } = isRecord(state) ? state : {};
  const replica = new OldServer(uid as Uid, members as Uid[], silentWorld(state));
  replica.start();
  return replica;
}
