/**
 * A generated schedule: correct peers run Paxos with the server under test, over a faulty network.
 * A schedule consists of *episodes*, which are storms, absences and contests. A schedule only
 * sends messages; the safety checks and the ledger decide what is a mistake. A seed gives the same
 * schedule every time, except where the server's own timers interfere.
 */
import type { Link } from '../../../chain.ts';
import type { Uid } from '../../../composable-paxos.ts';
import { isPrepareOrAccept } from '../../../messages.ts';
import { Random } from '../../../simulator/world/random.ts';
import { Mistake } from '../mistake.ts';
import { QUEUE_RULE } from '../peers.ts';
import type { Session } from '../session.ts';
import { linkId, requestId } from '../stages/links.ts';
import { sentByServer, TESTED_UID, type Transcript } from '../transcript.ts';
import { Cluster } from './cluster.ts';
import { Contest, THRESHOLDS } from './contest.ts';
import type { Crashes } from './crashes.ts';
import type { ClientValue } from './ledger.ts';
import { CALM, drawWeather } from './network.ts';
import type { Peer } from './peer.ts';

/** A schedule consists of cycles, each with these episodes and then some contests. */
const CYCLE_START = ['storm', 'storm', 'absence', 'storm', 'storm', 'absence'] as const;
const CYCLES = 5;
const RESENDS_AFTER_ABSENCE = 8;
/** The values that the server may owe before a storm stops sending more. */
const MAX_OWED_VALUES = 3;
/** The number of values that a starved server gets, and of the instances that it loses. */
const STARVATION_LENGTH = 20;
/** A blackout ends after this many rounds of the server, or this many brief waits in vain. */
const BLACKOUT_ROUNDS = 6;
const BLACKOUT_WAITS = 10;
/** In calm weather, the server gets this many rounds to get one more value chosen. */
const MAX_CALM_ROUNDS = 30;
/** Few clients, so that their requests often repeat. */
const CLIENTS = 3;
/** A value that a home-made format for the state file may not give back unchanged. */
const AWKWARD_VALUE = ' "pé\\ar"\n🍐 ';

export interface ScheduleOptions {
  readonly seed: string;
  readonly crashes: Crashes;
  /** The instance in which the server joins; at least 2. */
  readonly firstInstance: number;
  readonly contestsPerCycle: number;
  /** What the server must endure after the episodes. */
  readonly finale: 'starvation' | 'blackout' | null;
  /** Called before each episode. If it returns false, the schedule ends early. */
  readonly startEpisode: () => boolean;
}

export function episodeCountOf({
  contestsPerCycle,
}: Pick<ScheduleOptions, 'contestsPerCycle'>): number {
  return CYCLES * (CYCLE_START.length + contestsPerCycle);
}

export class Schedule {
  readonly #session: Session;
  readonly #options: ScheduleOptions;
  readonly #cluster: Cluster;
  #random: Random;
  #linkCount = 0;
  #valueCount = 0;
  #latestValue = '';

  constructor(session: Session, options: ScheduleOptions) {
    const { seed, crashes, firstInstance } = options;
    this.#session = session;
    this.#options = options;
    this.#random = new Random(seed);
    const firstLinks = Array.from({ length: firstInstance - 1 }, () => this.#newLink('A'));
    this.#cluster = new Cluster(session, seed, crashes, firstLinks);
  }

  async run(): Promise<void> {
    const { seed, crashes, contestsPerCycle, finale, startEpisode } = this.#options;
    const cycleLength = CYCLE_START.length + contestsPerCycle;
    crashes.startSchedule();
    await this.#cluster.updateServer();
    for (let episode = 0; episode < episodeCountOf(this.#options); episode += 1) {
      if (!startEpisode()) return this.#calmDown();
      this.#random = new Random(seed, episode);
      const [cycle, position] = [Math.floor(episode / cycleLength), episode % cycleLength];
      // A wait for the server's retry timer costs real time, so a cycle has only one.
      const hasRetry = position === (cycle % 2 === 0 ? CYCLE_START.length : 0);
      if (CYCLE_START[position] === 'storm') await this.#runStorm(hasRetry);
      else if (CYCLE_START[position] === 'absence') await this.#runAbsence();
      else await this.#runContest(hasRetry);
    }
    await this.#startAfresh();
    if (finale === 'starvation') await this.#starve();
    if (finale === 'blackout') await this.#blackOut();
    await this.#calmDown();
  }

  async #runContest(hasRetry: boolean): Promise<void> {
    const cluster = this.#cluster;
    await this.#startAfresh();
    cluster.mayCrash = !hasRetry;
    const contest = new Contest(cluster, this.#random, (uid) => this.#newLink(uid));
    if (hasRetry) await contest.runWithRetry(this.#drawValue(), () => this.#waitForRound());
    else await contest.run(this.#drawValue());
  }

  /**
   * Runs an *absence*: the peers decide some instances without the server, which may have a round
   * in flight. Then the server gets some of the messages that it has missed, in any order.
   */
  async #runAbsence(): Promise<void> {
    const [cluster, random] = [this.#cluster, this.#random];
    const { network } = cluster;
    await this.#startAfresh();
    cluster.mayCrash = true;
    const start = network.sentToServer.length;
    network.weather = { ...CALM, faultsToServer: { accepted: 1, catchup: 1 } };
    for (let values = random.below(3); values > 0; values -= 1)
      await cluster.sendValue(this.#drawValue());
    await cluster.deliver();
    network.weather = { ...CALM, loses: ({ to }) => to === TESTED_UID };
    for (let instances = 1 + random.below(3); instances > 0; instances -= 1) {
      this.#outbid(random.pick(cluster.peers));
      await cluster.deliver();
    }
    const missed = network.sentToServer
      .slice(start)
      .filter(({ message }) => message.type !== 'catchup');
    for (let count = 0; count < RESENDS_AFTER_ABSENCE; count += 1)
      await cluster.resend(random.pick(missed));
    await cluster.auditVote(1);
    await cluster.updateServer();
    await cluster.auditVote(1);
  }

  /** Runs a *storm*: a few random events in random weather. */
  async #runStorm(hasRetry: boolean): Promise<void> {
    const [cluster, random] = [this.#cluster, this.#random];
    const weather = drawWeather(random, this.#session.uids);
    cluster.network.weather = hasRetry ? { ...weather, isStalling: true, replay: 0.5 } : weather;
    cluster.mayCrash = !hasRetry;
    const events = 3 + random.below(5);
    // A server with an empty queue starts a round at once, so the schedule decides when it does.
    // While the network stalls, a late round meets the most rival links.
    const isLate = weather.isStalling && !hasRetry;
    const valueAt = isLate ? events - 1 - random.below(2) : random.below(events);
    // A round takes about two ticks, so after a short pause the next event usually interrupts it.
    const maxPause = random.pick([2, 8]);
    for (let event = 0; event < events; event += 1) {
      if (event === valueAt || random.chance(0.05)) await this.#offerValue();
      else this.#activatePeer();
      await cluster.deliver(random.between(0, maxPause));
      if (random.chance(0.1)) await cluster.auditPromise();
      if (random.chance(0.1)) await cluster.auditVote(random.below(2));
    }
    if (hasRetry) await this.#waitForRound();
    await cluster.deliver(maxPause);
    await cluster.auditPromise();
    await cluster.auditVote(1);
    if (weather.isStalling || cluster.ledger.owed.length > 0) await this.#closeInstance();
  }

  async #offerValue(): Promise<void> {
    if (this.#cluster.ledger.owed.length >= MAX_OWED_VALUES) return;
    // After an audit, the server knows the highest proposal number, so its round has a chance.
    if (this.#random.chance(0.5)) await this.#cluster.auditVote(1);
    await this.#cluster.sendValue(this.#drawValue());
  }

  /** Lets a peer poll another server, or start a round. */
  #activatePeer(): void {
    const [cluster, random] = [this.#cluster, this.#random];
    const { isStalling } = cluster.network.weather;
    const rivals = cluster.peers.filter(({ hasVoted }) => isStalling && !hasVoted);
    const peer = random.pick(rivals.length > 0 ? rivals : cluster.peers);
    if (random.chance(0.1)) {
      return peer.poll(random.pick(this.#session.uids.filter((uid) => uid !== peer.uid)));
    }
    const highest = cluster.highestNumberIn(peer.instanceNumber);
    const number = random.pick([highest + 1, highest + 1, highest, 0]);
    const threshold = random.chance(0.1) ? random.pick(THRESHOLDS) : 0;
    peer.startRound(this.#newLink(peer.uid), Math.max(number, threshold));
  }

  /** Lets a peer decide the open instance. That also ends the server's back-off. */
  async #closeInstance(): Promise<void> {
    this.#cluster.network.weather = CALM;
    this.#outbid(this.#random.pick(this.#cluster.peers));
    await this.#cluster.deliver(8);
    await this.#cluster.updateServer();
  }

  #outbid(peer: Peer): void {
    this.#cluster.updatePeers();
    peer.startRound(
      this.#newLink(peer.uid),
      this.#cluster.highestNumberIn(peer.instanceNumber) + 1,
    );
  }

  /** Fills the server's queue, while the peers win one instance after the other. */
  async #starve(): Promise<void> {
    const cluster = this.#cluster;
    cluster.network.weather = { ...CALM, faultsToServer: { promise: 1 } };
    for (let count = 0; count < STARVATION_LENGTH; count += 1) {
      this.#outbid(this.#random.pick(cluster.peers));
      await cluster.sendValue(this.#drawValue());
      await cluster.deliver(8);
    }
  }

  /** Makes one round of the server after the other fail, in a single instance. */
  async #blackOut(): Promise<void> {
    const cluster = this.#cluster;
    cluster.network.weather = { ...CALM, cutOff: TESTED_UID };
    await cluster.sendValue(this.#drawValue());
    let [rounds, waitsInVain] = [1, 0];
    while (rounds < BLACKOUT_ROUNDS && waitsInVain < BLACKOUT_WAITS) {
      if (await this.#waitForRound()) rounds += 1;
      else waitsInVain += 1;
    }
  }

  /** Waits briefly for the server's retry timer, which runs in real time. */
  async #waitForRound(): Promise<boolean> {
    if (this.#cluster.ledger.owed.length === 0) return false;
    const hasRetried = await this.#session.waitBriefly({
      description: 'a new round',
      rule: 'retry',
      find: (recent) => sentByServer(recent, 'prepare').at(0),
    });
    await this.#cluster.waitForServer();
    return hasRetried;
  }

  /** Empties the server's queue, and brings all servers to the same instance. */
  async #startAfresh(): Promise<void> {
    await this.#calmDown();
    this.#cluster.updatePeers();
    await this.#cluster.updateServer();
  }

  /** Heals the network, and waits until every value that the server owes is chosen. */
  async #calmDown(): Promise<void> {
    const cluster = this.#cluster;
    cluster.network.weather = CALM;
    cluster.mayCrash = false;
    await cluster.deliver();
    if (cluster.ledger.owed.length > 0) await this.#closeInstance();
    for (const clientValue of cluster.ledger.owed) await this.#expectChosen(clientValue);
  }

  async #expectChosen(clientValue: ClientValue): Promise<void> {
    const { network, ledger } = this.#cluster;
    const description =
      `new rounds until the client's ${JSON.stringify(clientValue.value)} is chosen in a link ` +
      `of ${TESTED_UID}.\n${QUEUE_RULE}`;
    for (let round = 0; round < MAX_CALM_ROUNDS; round += 1) {
      await this.#cluster.deliver();
      if (!ledger.owed.includes(clientValue)) return;
      await this.#cluster.updateServer();
      await this.#session.expect({
        description,
        rule: 'queue',
        evidence: this.#historyOf(clientValue),
        find: () => network.inFlight.find(({ message }) => isPrepareOrAccept(message)),
      });
    }
    const why = `The network works, but ${TESTED_UID} gets nowhere.\nExpected: ${description}.`;
    throw new Mistake('queue', why, this.#historyOf(clientValue));
  }

  /** Returns the `propose` of a value, and how the instance of the server's next request ended. */
  #historyOf({ propose }: ClientValue): Transcript {
    const { transcript } = this.#session;
    const since = transcript.slice(transcript.indexOf(propose));
    const [request] = sentByServer(since, 'prepare', 'accept');
    if (request === undefined) return [propose];
    const { instanceNumber } = request.message;
    const accept = sentByServer(since, 'accept').find(({ message }) => {
      return message.instanceNumber === instanceNumber;
    });
    const end = sentByServer(since, 'catchup').find(({ message }) => {
      return message.instanceNumber > instanceNumber;
    });
    return [propose, request, accept, end].filter((entry) => entry !== undefined);
  }

  /** Returns a new value, or else an empty or repeated one, which a server must not skip. */
  #drawValue(): string {
    this.#valueCount += 1;
    const fresh = `kiwi ${this.#valueCount}`;
    this.#latestValue = this.#random.pick([fresh, fresh, fresh, '', this.#latestValue]);
    return this.#latestValue;
  }

  /** Returns a new read, update, or update with a request id that may be repeated or outdated. */
  #newLink(uid: Uid): Link {
    const random = this.#random;
    this.#linkCount += 1;
    const id = linkId(uid, this.#linkCount);
    if (random.chance(0.15)) return { read: null, id };
    const link = { update: random.pick(['plum', AWKWARD_VALUE, '', this.#latestValue]), id };
    if (random.chance(0.7)) return link;
    const counter = 1 + Math.floor(this.#linkCount / 10) + random.below(2);
    const client = 1 + random.below(CLIENTS);
    return { ...link, request: requestId({ client, since: 1, counter }) };
  }
}
