/**
 * A *contest* is an episode that tests the proposer. Rival rounds each leave a few votes behind,
 * and then the server gets a value. Random faults alone rarely leave three different votes.
 */
import type { Link } from '../../../chain.ts';
import { quorumOf, type Uid } from '../../../composable-paxos.ts';
import type { Random } from '../../../simulator/world/random.ts';
import { TESTED_UID } from '../transcript.ts';
import type { Cluster } from './cluster.ts';
import { CALM, type Weather } from './network.ts';

/** Numbers whose successor has another digit or byte, which a faulty comparison gets wrong. */
export const THRESHOLDS = [9, 9, 9, 99, 255, 999, 65_535];
/** Time for one round, if no message is late. */
const ROUND_TICKS = 4;

export class Contest {
  readonly #cluster: Cluster;
  readonly #random: Random;
  readonly #newLink: (uid: Uid) => Link;
  readonly #voters = new Set<Uid>();
  #latestRival: Uid = '';
  /** Whether the server has been sent the highest id. */
  #isServerInformed = true;

  constructor(cluster: Cluster, random: Random, newLink: (uid: Uid) => Link) {
    this.#cluster = cluster;
    this.#random = random;
    this.#newLink = newLink;
  }

  /** The server's queue should be empty, so that it starts a round as soon as it gets `value`. */
  async run(value: string): Promise<void> {
    const [cluster, random] = [this.#cluster, this.#random];
    const minNumber = random.chance(0.4) ? random.pick(THRESHOLDS) : 0;
    // The last rival's accept may reach the server only after its prepare. Then the peers that
    // answer should not know of that rival, so that all depends on the server's own acceptor.
    const hasLateAccept = random.chance(0.15);
    await this.#runRivals(random.pick(hasLateAccept ? [0, 0, 1] : [1, 2, 2, 3, 3, 4]), minNumber);
    if (hasLateAccept) await this.#runRival(minNumber, { isAcceptLate: true });
    this.#answerServer(hasLateAccept ? -1 : 0.7);
    await cluster.sendValue(value);
    if (hasLateAccept) await cluster.auditPromise();
    await this.#finishServerRound();
  }

  /** Makes the server the first rival. `waitForRound` waits for its retry timer. */
  async runWithRetry(value: string, waitForRound: () => Promise<unknown>): Promise<void> {
    const [cluster, random] = [this.#cluster, this.#random];
    const { uid } = random.pick(cluster.peers);
    // The round ends when one peer has answered. Among three servers, that would be too many.
    const helper = cluster.peers.length > 2 ? uid : null;
    const failsAtPromises = random.chance(0.4);
    cluster.network.weather = {
      ...CALM,
      loses: ({ from, to, message }) => {
        if (message.type === 'promise') return failsAtPromises && from !== helper;
        return message.type === 'accept' && to !== helper;
      },
    };
    await cluster.sendValue(value);
    await cluster.deliver(ROUND_TICKS);
    this.#latestRival = TESTED_UID;
    if (!failsAtPromises) this.#voters.add(TESTED_UID).add(uid);
    await this.#runRivals(random.pick([1, 1, 2]), 0);
    this.#answerServer(0.7);
    await waitForRound();
    await this.#finishServerRound();
  }

  async #runRivals(count: number, minNumber: number): Promise<void> {
    for (let rival = 0; rival < count; rival += 1) await this.#runRival(minNumber);
    if (!this.#isServerInformed) await this.#cluster.auditVote(1);
  }

  /** Lets a bare quorum promise to the server, preferably of voters unless `bias` is negative. */
  #answerServer(bias: number): void {
    const { network, peers } = this.#cluster;
    const uids = peers.map(({ uid }) => uid);
    const ranked = this.#shuffle(uids, (uid) => (this.#voters.has(uid) ? 0 : bias));
    const silent = this.#random.chance(0.8) ? ranked.slice(quorumOf(peers.length + 1) - 1) : [];
    network.weather = {
      ...CALM,
      ...this.#drawCopies(),
      loses: ({ from, message }) => message.type === 'promise' && silent.includes(from),
    };
  }

  /** Delivers the server's round, which may meet a higher prepare on the way. */
  async #finishServerRound(): Promise<void> {
    const [cluster, random] = [this.#cluster, this.#random];
    if (random.chance(0.2)) await cluster.auditVote(random.pick([0, 0, 1]));
    await cluster.deliver(ROUND_TICKS);
  }

  #drawCopies(): Pick<Weather, 'duplication' | 'replay'> {
    return { duplication: this.#random.pick([0, 0, 0.5]), replay: this.#random.pick([0, 0, 0.5]) };
  }

  /** Runs a round whose prepare reaches a bare quorum, and whose accept reaches less than one. */
  async #runRival(minNumber: number, { isAcceptLate } = { isAcceptLate: false }): Promise<void> {
    const [cluster, random] = [this.#cluster, this.#random];
    const uids = [TESTED_UID, ...cluster.peers.map(({ uid }) => uid)];
    const quorum = quorumOf(uids.length);
    // A round that hears of no vote brings a new link. Otherwise it repeats an old one.
    const penalty = random.pick([0, 1, 1, 1]);
    const ranked = this.#shuffle(uids, (uid) => (this.#voters.has(uid) ? penalty : 0));
    const rival = cluster.peer(ranked.find((uid) => uid !== TESTED_UID) ?? '');
    if (rival === undefined) return;
    const promisers = [...ranked.slice(0, quorum), ...(isAcceptLate ? [TESTED_UID] : [])];
    const others = this.#shuffle(uids, (uid) => (uid === TESTED_UID ? -0.3 : 0)).filter(
      (uid) => uid !== rival.uid,
    );
    const voters = [rival.uid, ...others.slice(0, random.pick([0, 0, quorum - 2]))];
    // With three servers, the server's vote completes a quorum, but it does not hear of that.
    if (quorum === 2 && random.chance(0.5)) voters.push(TESTED_UID);
    cluster.network.weather = {
      ...CALM,
      ...this.#drawCopies(),
      loses: ({ to, message }) => {
        if (message.type === 'prepare') return !promisers.includes(to);
        if (message.type === 'accept') return isAcceptLate || !voters.includes(to);
        return message.type === 'accepted' && (quorum === 2 || to !== TESTED_UID);
      },
    };
    // A later name wins even with the same number.
    const isTie = rival.uid > this.#latestRival && random.chance(0.6);
    const number = cluster.highestNumberIn(rival.instanceNumber) + (isTie ? 0 : 1);
    rival.startRound(this.#newLink(rival.uid), Math.max(number, minNumber));
    this.#latestRival = rival.uid;
    this.#isServerInformed = [...promisers, ...voters].includes(TESTED_UID);
    if (isAcceptLate) this.#voters.clear();
    for (const uid of voters) this.#voters.add(uid);
    await cluster.deliver(ROUND_TICKS);
    if (random.chance(0.3)) await cluster.auditPromise();
  }

  /** Returns the servers in a random order. A bias of 1 puts a server behind all with none. */
  #shuffle(uids: readonly Uid[], biasOf: (uid: Uid) => number): Uid[] {
    return uids
      .map((uid) => ({ uid, rank: this.#random.next() + biasOf(uid) }))
      .sort((a, b) => a.rank - b.rank)
      .map(({ uid }) => uid);
  }
}
