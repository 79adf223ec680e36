/**
 * `npm run demo -- --leaderless`: runs three leaderless (EPaxos) servers as local processes, and
 * then three with a master for comparison. For each write, the demo counts the round trips between
 * the client's request and its answer.
 */
import type { Uid } from '../../composable-paxos.ts';
import type { TraceEvent } from '../../trace/events.ts';
import { Stage } from './stage.ts';
import { bold, heading, lines, say } from './words.ts';

/** The message types that each cost a round trip to the peers before a client is answered. */
const QUESTIONS = ['pre_accept', 'prepare', 'accept'];
/** The final value of `visits`: three increments with all servers up, and two without B. */
const VISITS = '5';
const MASTER_FLAGS = ['--store', '--master', '--quiet'] as const;

export class LeaderlessDemo {
  readonly #stage: Stage;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  async play(): Promise<void> {
    const { uids } = this.#stage;
    await heading('Three servers start, and none of them will ever lead');
    await Promise.all(uids.map((uid) => this.#stage.start(uid, '--leaderless')));

    await heading('Each server takes a change by itself, and asks the others only once');
    const trips = await changeAll(this.#stage, uids, (uid) => `set from-${uid} hello`);
    tell(trips);

    await heading('All change the same key: each change names those that it comes after');
    tell(await changeAll(this.#stage, uids, () => 'add visits 1'));
    await this.#stage.runClient('A', '--read', 'get visits');

    await heading('B is killed with SIGKILL; the others go on at once, with nobody to elect');
    await this.#stage.kill('B');
    tell(await changeAll(this.#stage, ['A', 'C'], () => 'add visits 1'));

    await heading('B starts again, carries out what it has missed, and answers');
    await this.#stage.start('B', '--leaderless');
    await this.#stage.waitFor('B to catch up', () => hasDone(this.#stage.eventsOf('B'), VISITS));
    await this.#stage.runClient('B', '--read', 'get visits');
    await Promise.all(uids.map((uid) => this.#stage.stop(uid)));

    await heading('For comparison, three stores with a master, which print nothing');
    const withMaster = await tripsWithMaster(uids);
    tell(withMaster);
    await this.#stage.clear();
    const ofAll = (all: Trips) => uids.map((uid) => `${uid} ${all.get(uid)}`).join(', ');
    lines.say(bold(`Round trips without a leader: ${ofAll(trips)}; with: ${ofAll(withMaster)}.`));
  }
}

/** Whether a server has executed a command with this answer. */
function hasDone(events: readonly TraceEvent[], answer: string): boolean {
  return events.some((one) => one.event === 'done' && one.answers.includes(answer));
}

/** The number of round trips that the client of each server waited for. */
type Trips = ReadonlyMap<Uid, number>;

async function tripsWithMaster(uids: readonly Uid[]): Promise<Trips> {
  const stage = await Stage.set(uids);
  try {
    await Promise.all(uids.map((uid) => stage.start(uid, ...MASTER_FLAGS)));
    await stage.waitFor('a master', () => {
      return uids.find((uid) => stage.stateOf(uid)?.lease?.holder === uid);
    });
    return await changeAll(stage, uids, (uid) => `set from-${uid} hello`);
  } finally {
    await stage.clear();
  }
}

/** Runs one client per server concurrently, each with one write, and counts the round trips. */
async function changeAll(
  stage: Stage,
  uids: readonly Uid[],
  changeOf: (uid: Uid) => string,
): Promise<Trips> {
  const past = new Map(stage.uids.map((uid) => [uid, stage.eventsOf(uid).length]));
  await Promise.all(uids.map((uid) => stage.runClient(uid, changeOf(uid), '--wait')));
  const events = stage.uids.map((uid) => stage.eventsOf(uid).slice(past.get(uid)));
  return new Map(uids.map((uid) => [uid, tripsOf(uid, stage.uids, events)]));
}

/**
 * Counts the round trips of one request from the traces. The client is assumed to be next to server
 * `first`, so an answer from another server costs one round trip. Each type of message that the
 * answering server sends to its peers costs one more; retransmissions do not count.
 */
function tripsOf(
  first: Uid,
  uids: readonly Uid[],
  eventsOf: readonly (readonly TraceEvent[])[],
): number {
  const requestId = eventsOf[uids.indexOf(first)]?.flatMap(requestIn)[0];
  const answering = eventsOf.find((events) => {
    return events.some((event) => answeredIn(event) === requestId);
  });
  if (requestId === undefined || answering === undefined) return Number.NaN;
  const from = answering.findIndex((event) => requestIn(event)[0] === requestId);
  const to = answering.findIndex((event) => answeredIn(event) === requestId);
  const asked = answering.slice(from, to).flatMap(questionIn);
  const isElsewhere = answering !== eventsOf[uids.indexOf(first)];
  return new Set(asked).size + Number(isElsewhere);
}

function requestIn(event: TraceEvent): string[] {
  const isRequest = event.event === 'receive' && event.message.type === 'request';
  return isRequest ? [event.message.requestId] : [];
}

function answeredIn(event: TraceEvent): string | null {
  const isAnswer = event.event === 'reply' && event.message.type === 'answered';
  return isAnswer ? event.message.requestId : null;
}

function questionIn(event: TraceEvent): string[] {
  if (event.event !== 'send' || !QUESTIONS.includes(event.message.type)) return [];
  return [event.message.type];
}

function tell(trips: Trips): void {
  for (const [uid, count] of trips) {
    say(`the client of ${uid} had its answer after ${count} round trip${count === 1 ? '' : 's'}`);
  }
}
