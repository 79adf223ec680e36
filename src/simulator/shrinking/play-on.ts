/**
 * Plays on from a story that breaks a rule, at random, until it ends in a harm.
 *
 * A broken rule seldom does harm by itself. Two masters, for example, need a client that writes to
 * the new one, and then reads from the old one before it hears of that. So each attempt adds a few
 * *episodes* to the story. An episode is one move, such as a write or a restart, and then the
 * delivery of the messages that it causes, among only some servers and perhaps only in part.
 */
import type { Uid } from '../../composable-paxos.ts';
import { majorityOf } from '../../trace/checker/specification.ts';
import { toStoreCommand } from '../clients/store-clients.ts';
import { CRASH_POINTS } from '../world/machine.ts';
import type { Datagram } from '../world/network.ts';
import { Random } from '../world/random.ts';
import type { World } from '../world/world.ts';
import { Attempt, type Budget, setupLength } from './attempt.ts';

const MAX_EPISODES = 12;
/** An episode ends after this many deliveries for each server, even if messages keep coming. */
const MAX_DELIVERIES_PER_SERVER = 12;
const OWN_FAULT = /^(?:crash|lose disk|fail save|stop|pause|sleep|set clock|transfer) /;
/** The range of a wait, as exponents for `Random.powerOfTen`: 30 ms to 12 s. */
const WAIT_MS_EXPONENTS = [1.5, 4.1] as const;

/** Returns a story that ends in a harm, or null once the budget is spent. */
export function playOn(
  story: readonly string[],
  budget: Budget,
  onAttempt: () => void,
): Attempt | null {
  // An attempt that breaks a new set of rules is closer to a harm, so later ones may begin with it.
  const beginnings = new Map([['', story]]);
  // The faults that the story needs to break its rule are likely to matter for a harm too.
  const ownFaults = story.filter((command) => OWN_FAULT.test(command));
  for (let count = 1; budget.left > 0; count += 1) {
    onAttempt();
    const random = new Random(story[0] ?? '', count);
    const beginning = random.chance(0.5) ? story : random.pick([...beginnings.values()]);
    const plotLength = beginning.length - setupLength(beginning);
    const omitted = random.pick([0, 0, random.below(plotLength), plotLength]);
    const attempt = new Attempt(budget);
    for (const command of beginning.slice(0, beginning.length - omitted)) attempt.execute(command);
    const player = new Player(attempt, random, ownFaults);
    for (let left = 1 + random.below(MAX_EPISODES); left > 0; left -= 1) {
      player.playEpisode();
      if (attempt.harm !== null) return attempt;
      const rules = attempt.story.violations.map(({ invariant }) => invariant).join();
      const { length = Number.POSITIVE_INFINITY } = beginnings.get(rules) ?? {};
      if (attempt.commands.length < length) beginnings.set(rules, [...attempt.commands]);
    }
  }
  return null;
}

/** Returns the commands of a move at the server `uid`. */
type Move = (uid: Uid) => readonly string[];

class Player {
  readonly #attempt: Attempt;
  readonly #random: Random;
  readonly #world: World;
  /** Each attempt has only some kinds of move, because one kind often undoes another's work. */
  readonly #moves: readonly Move[];
  readonly #writers: readonly string[];
  /** The servers in a random order. An episode plays on one *side* of it, most often a majority. */
  readonly #row: Uid[] = [];

  constructor(attempt: Attempt, random: Random, ownFaults: readonly string[]) {
    this.#attempt = attempt;
    this.#random = random;
    this.#world = attempt.story.world as World;
    for (const uid of this.#world.uids)
      this.#row.splice(random.below(this.#row.length + 1), 0, uid);
    this.#writers = random.chance(0.5) ? ['c8'] : ['c6', 'c7', 'c8'];
    const moves = [...this.#clientMoves, ...this.#faults(ownFaults)].filter(() =>
      random.chance(0.5),
    );
    const write: Move = (uid) => this.#write(uid);
    const resumeStalledRound: Move = () => [];
    this.#moves = [write, write, resumeStalledRound, ...moves];
  }

  get #clientMoves(): Move[] {
    const { uids } = this.#world;
    return [
      // Without this read, an old value might be one that was submitted, and has arrived late.
      (uid) => [`read ${uid} c9`, ...this.#write(uid)],
      (uid) => [`submit ${uid} ${this.#newValue}`],
      (uid) => this.#retry(uid),
      (uid) => [`read ${uid} c9`],
      () => uids.map((uid) => `read ${uid} c9`),
    ];
  }

  #faults(ownFaults: readonly string[]): Move[] {
    const random = this.#random;
    const crash = (uid: Uid, at: string) =>
      `crash ${uid}${at}${random.chance(0.7) ? ' with power cut' : ''}`;
    const wait = () => [`wait ${Math.round(random.powerOfTen(...WAIT_MS_EXPONENTS))}`];
    const moves: Move[] = [
      wait,
      wait,
      () => this.#lateDelivery(),
      (uid) => {
        const victim = this.#victim(uid);
        return [crash(victim, ''), `start ${victim}`];
      },
      (uid) => [
        crash(this.#victim(uid), ` at ${random.pick(CRASH_POINTS.slice(1))}`),
        ...this.#write(uid),
      ],
    ];
    const ownFault: Move = (uid) => {
      const victim = this.#victim(uid);
      const command = random.pick(ownFaults).replace(/\b[A-Z]\b/, victim);
      return command.startsWith('lose disk')
        ? [`lose disk ${victim}`, `rejoin ${victim}`]
        : [command];
    };
    return ownFaults.length > 0 ? [...moves, ownFault, ownFault, ownFault] : moves;
  }

  /** Prefers the server in the middle. It alone links the two sides, so its memory matters most. */
  #victim(uid: Uid): Uid {
    return this.#random.chance(0.6) ? (this.#row[Math.floor(this.#row.length / 2)] as Uid) : uid;
  }

  playEpisode(): void {
    const random = this.#random;
    const { machines, inFlight } = this.#world;
    const earlier = [...inFlight];
    for (const { uid, processState, disk } of machines.values()) {
      if (processState === 'running' || random.chance(0.2)) continue;
      const verbs = { down: disk.isLost ? 'rejoin' : 'start', paused: 'resume', asleep: 'wake' };
      this.#attempt.execute(`${verbs[processState]} ${uid}`);
    }
    if (random.chance(0.6)) this.#row.reverse();
    const sideSize = random.chance(0.8)
      ? majorityOf(machines.size)
      : 1 + random.below(machines.size);
    const side = this.#row.slice(0, sideSize);
    const uid = random.chance(0.8) ? (side[0] as Uid) : random.pick(side);
    const commands = random.pick(this.#moves)(uid);
    for (const command of commands) this.#attempt.execute(command);
    this.#deliverAmong(
      side,
      uid,
      new Set(commands.length > 0 && random.chance(0.8) ? earlier : []),
    );
  }

  /** Lets the messages among `side` flow, until the round of `proposer` ends or stalls. */
  #deliverAmong(side: readonly Uid[], proposer: Uid, delayed: ReadonlySet<Datagram>): void {
    const random = this.#random;
    // Two values are announced only if an acceptor of the first has not learned that it is chosen.
    const learners = random.chance(0.35) ? side : [proposer];
    const stalledTypes = [
      ...(random.chance(0.4) ? [random.pick(['promise', 'accept', 'accept', 'accepted'])] : []),
      ...(random.chance(0.7) ? ['sync_request'] : []),
    ];
    const isDue = (datagram: Datagram) => {
      const { from, to, message } = datagram;
      if (delayed.has(datagram) || stalledTypes.includes(message.type)) return false;
      return (
        side.includes(from ?? '') && (message.type === 'accepted' ? learners : side).includes(to)
      );
    };
    for (let left = MAX_DELIVERIES_PER_SERVER * side.length; left > 0; left -= 1) {
      const next = this.#world.inFlight.find(isDue);
      if (next === undefined || this.#attempt.story.harm !== null) return;
      this.#attempt.deliver(next);
    }
  }

  get #newValue(): string {
    const value = `x${this.#attempt.commands.length}`;
    return this.#attempt.story.isStore ? toStoreCommand(value) : value;
  }

  #write(uid: Uid): string[] {
    return [`request ${uid} ${this.#random.pick(this.#writers)} ${this.#newValue}`];
  }

  /** Repeats an earlier request, at this server. */
  #retry(uid: Uid): string[] {
    const requests = this.#attempt.commands.filter((command) => command.startsWith('request '));
    if (requests.length === 0) return this.#write(uid);
    return [this.#random.pick(requests.slice(-2)).replace(/ \w+/, ` ${uid}`)];
  }

  /** Delivers a message that an earlier episode has left in flight, or a copy of it. */
  #lateDelivery(): string[] {
    const { inFlight } = this.#world;
    if (inFlight.length === 0) return [];
    const selector = this.#attempt.selectorOf(this.#random.pick(inFlight));
    return [...(this.#random.chance(0.3) ? [`repeat ${selector}`] : []), `deliver ${selector}`];
  }
}
