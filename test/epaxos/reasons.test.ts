/** Checks the reasons that EPaxos servers print against their state, and the messages they got. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { quorumOf, type Uid } from '../../src/composable-paxos.ts';
import type { LeaderlessInstance } from '../../src/epaxos/instance.ts';
import { type EpaxosLink, isBarrier } from '../../src/epaxos/links.ts';
import type { PreAcceptRecord } from '../../src/epaxos/messages.ts';
import type { Promised } from '../../src/messages.ts';
import { run } from '../../src/simulator/run.ts';
import { generateLeaderlessSchedule } from '../../src/simulator/schedules/leaderless-schedule.ts';
import type { World } from '../../src/simulator/world/world.ts';
import { ConsoleLines, type LineParts } from '../../src/trace/console.ts';
import { type TraceEvent, validateTraceEvent } from '../../src/trace/events.ts';
import { NO_COLOURS } from '../../src/trace/line.ts';
import { columnsOf } from '../../src/trace/printable.ts';
import { formatId } from '../../src/trace/text-providers.ts';

const SECONDS = 5;
const MAX_SEEDS = 20;

type Arrival = TraceEvent & { event: 'receive' };
type Report = Pick<Promised, 'lastAcceptedId' | 'seen'>;

/** What a server knows when it prints a line about an instance. */
interface Facts {
  readonly server: Uid;
  readonly servers: number;
  readonly number: number;
  readonly instance: LeaderlessInstance;
  readonly find: (number: number) => LeaderlessInstance | undefined;
  /** The message that began the turn; undefined for a timer. */
  readonly arrival: Arrival | undefined;
  /** The answers to its pre-accept, its own included, and how many of them add nothing. */
  readonly answers: number;
  readonly unchanged: number;
  /** Whether a server to which it first sent its pre-accept has not been heard from about it. */
  readonly isAwaiting: boolean;
  /** What each promise of the line's round reports, its own included. */
  readonly promises: ReadonlyMap<Uid, Report>;
}

const isUnchanged = (seen: PreAcceptRecord | null | undefined) =>
  seen != null && `${seen.after}` === `${seen.link.after}`;

/** Whether the printed list has the first of the dependencies that an answer has added. */
function listsAdded(list: string, seen: PreAcceptRecord | null | undefined): boolean {
  const added = seen?.after.filter((number) => !seen.link.after.includes(number)) ?? [];
  return added
    .map((number) => `#${number}`)
    .join(' ')
    .startsWith(list);
}

/** Whether the chosen values that the server knows lead from one instance to another. */
function reaches({ find, servers }: Facts, from: number, to: number): boolean {
  const reached = new Set([from]);
  for (const number of reached) {
    const { after = [], placed = null }: Partial<EpaxosLink> = find(number)?.chosen ?? {};
    // For a barrier, an instance stands for the earlier ones of its owner too.
    const step = isBarrier(placed) ? servers : Number.POSITIVE_INFINITY;
    for (const last of after) for (let next = last; next > 0; next -= step) reached.add(next);
  }
  return reached.has(to);
}

/** Returns the promise of a line's subject: "I", or "it" for the sender of the message. */
const promiseOf = ({ promises, server, arrival }: Facts, subject = '') =>
  promises.get({ I: server, it: arrival?.from }[subject] ?? '');
const hasNoVote = ({ promises }: Facts) =>
  [...promises.values()].every((one) => !one.lastAcceptedId);

function hasUnchangedPromises(facts: Facts, unchanged = '', total = ''): boolean {
  const { promises, instance } = facts;
  const count = [...promises.values()].filter(({ seen }) => isUnchanged(seen)).length;
  const isCounted = hasNoVote(facts) && !promises.has(instance.owner);
  return isCounted && count === Number(unchanged) && promises.size === Number(total);
}

function mayBeChosenFast({ promises, instance }: Facts): boolean {
  const outside = [...promises.values()].filter(({ seen }) => !isUnchanged(seen));
  return !promises.has(instance.owner) && outside.length <= 1;
}

/** Each statement of a line, and when it is true. */
const STATEMENTS: readonly (readonly [RegExp, (facts: Facts, ...groups: string[]) => boolean])[] = [
  [/^unchanged: /, ({ instance }) => isUnchanged(instance.state.seen)],
  [/^I add (#[#\d ]*\d)/, ({ instance }, list = '') => listsAdded(list, instance.state.seen)],
  [
    /^(\d) of \d have answered: no quorum/,
    (f, n) => f.answers === Number(n) && f.answers < quorumOf(f.servers),
  ],
  [
    /^(\d) of \d, (\d) unchanged/,
    (f, n, same) => `${f.answers} ${f.unchanged}` === `${n} ${same}` && f.unchanged < f.servers - 1,
  ],
  [/the fast path needs (\d)/, (f, size) => Number(size) === f.servers - 1],
  [/FAST PATH/, (f) => f.unchanged >= f.servers - 1 && f.instance.state.promisedId === null],
  [/too many differ/, (f) => f.answers - f.unchanged > 1],
  [/no fast quorum answered in time/, ({ arrival }) => arrival === undefined],
  [/I expect no more answers/, (f) => f.arrival?.message.type === 'pre_accepted' && !f.isAwaiting],
  [/I have taken the slow path/, (f) => f.instance.state.acceptedId?.uid === f.server],
  [
    /my promise (\S+) rules out/,
    ({ instance: { state } }, id) => !!state.promisedId && formatId(state.promisedId) === id,
  ],
  [
    /RECOVERY/,
    ({ instance: { state }, server }) => state.chosen === null && state.promisedId?.uid === server,
  ],
  [/(\w+) ha(?:s|ve) answered no pre-accept/, (f, who) => promiseOf(f, who)?.seen === null],
  [/(\w+) pre-accepted \w+ unchanged/, (f, who) => isUnchanged(promiseOf(f, who)?.seen)],
  [
    /(\w+) pre-accepted \w+, but added (#[#\d ]*\d)/,
    (f, who, list = '') => listsAdded(list, promiseOf(f, who)?.seen),
  ],
  [/(\w+) ha(?:s|ve) accepted a value/, (f, who) => !!promiseOf(f, who)?.lastAcceptedId],
  [/I must adopt the value/, (f) => !hasNoVote(f)],
  [/the owner has promised/, (f) => hasNoVote(f) && f.promises.has(f.instance.owner)],
  [
    /(\d) unchanged, (\d) not; a fast quorum may omit 1$/,
    (f, same, others) => hasUnchangedPromises(f, same, `${Number(same) + Number(others)}`),
  ],
  [/so it may be chosen: I propose the command/, (f) => mayBeChosenFast(f)],
  [/so it took no fast path: I propose a no-op/, (f) => !mayBeChosenFast(f)],
  [/I answer with a commit/, ({ instance }) => instance.chosen !== null],
  [
    /until I learn #(\d+)/,
    (f, other) => f.find(Number(other))?.chosen === null && reaches(f, f.number, Number(other)),
  ],
  [/lowest number in the cycle #\d+ #(\d+)/, (f, other) => f.number < Number(other)],
  [
    /the cycle #\d+ #(\d+)/,
    (f, other) => reaches(f, f.number, Number(other)) && reaches(f, Number(other), f.number),
  ],
];

/** Follows a run, and tells what its servers know. It reads none of the reasons in the events. */
class Onlooker {
  /** The messages that each server has received since its start, by instance. */
  readonly #inboxes = new Map<Uid, Map<number, Arrival[]>>();
  /** What each server's own promise reports, by instance and proposal id. */
  readonly #ownPromises = new Map<string, Report>();
  /** The servers to which each instance's pre-accept was first sent. */
  readonly #asked = new Map<number, readonly Uid[]>();
  #find: Facts['find'] = () => undefined;
  arrival: Arrival | undefined;

  observe(event: TraceEvent, world: World): void {
    const { server } = event;
    const replica = world.machine(server).replica as unknown as {
      findInstance: Facts['find'];
    } | null;
    this.#find = (number) => replica?.findInstance(number);
    if (event.event === 'start') this.#inboxes.set(server, new Map());
    if (event.event === 'receive' && 'instanceNumber' in event.message) {
      const { instanceNumber } = event.message;
      const inbox = this.#inboxes.get(server);
      inbox?.set(instanceNumber, [...(inbox.get(instanceNumber) ?? []), event]);
      this.arrival = event;
    }
    if (event.event === 'send' && event.message.type === 'pre_accept') {
      const { instanceNumber } = event.message;
      if (!this.#asked.has(instanceNumber)) this.#asked.set(instanceNumber, event.to);
    }
    if (event.event !== 'promise') return;
    const { acceptedId = null, seen = null } = this.#find(event.instanceNumber)?.state ?? {};
    const key = `${server} ${event.instanceNumber} ${formatId(event.proposalId)}`;
    this.#ownPromises.set(key, { lastAcceptedId: acceptedId, seen });
  }

  /** Returns the facts behind a line of the server whose event was observed last. */
  factsOf(server: Uid, { instanceNumber, proposalId }: LineParts['content']): Facts | null {
    const number = instanceNumber ?? 0;
    const instance = this.#find(number);
    if (instance === undefined) return null;
    const { seen } = instance.state;
    const round = proposalId && formatId(proposalId);
    const own = this.#ownPromises.get(`${server} ${number} ${round}`);
    const promises = new Map(own ? [[server, own]] : []);
    const answers = new Map([[server, `${seen?.after}`]]);
    const inbox = this.#inboxes.get(server)?.get(number) ?? [];
    const isSilent = (uid: Uid) => inbox.every(({ from }) => from !== uid);
    for (const { from, message } of inbox) {
      if (from === null) continue;
      if (message.type === 'pre_accepted') answers.set(from, `${message.after}`);
      if (message.type === 'promise' && formatId(message.proposalId) === round)
        promises.set(from, message);
    }
    const unchanged = [...answers.values()].filter((after) => after === `${seen?.link.after}`);
    const tally = { servers: instance.servers, answers: answers.size, unchanged: unchanged.length };
    return {
      server,
      number,
      instance,
      find: this.#find,
      arrival: this.arrival,
      isAwaiting: this.#asked.get(number)?.some(isSilent) ?? true,
      promises,
      ...tally,
    };
  }
}

/** Runs a seed, checks each line, and calls `onChecked` with each statement that it has checked. */
function checkSeed(
  seed: number,
  servers: number,
  thrifty: boolean,
  onChecked: (statement: RegExp) => void,
): void {
  const schedule = generateLeaderlessSchedule(seed, servers, SECONDS);
  const onlooker = new Onlooker();
  const falsehoods: string[] = [];
  function write(row: string, { server }: { server: Uid }, parts?: LineParts): void {
    if (columnsOf(row) > 80 || /I LEAD|I lead|nothing here yet/.test(row)) falsehoods.push(row);
    if (parts === undefined) return;
    const { before = '', notes = [] } = parts.content.words;
    for (const text of [before, ...notes]) {
      for (const [statement, isTrue] of STATEMENTS) {
        const groups = statement.exec(text)?.slice(1);
        if (groups === undefined) continue;
        const facts = onlooker.factsOf(server, parts.content);
        if (facts === null || !isTrue(facts, ...groups)) falsehoods.push(`${row} (${text})`);
        onChecked(statement);
      }
    }
  }
  const { uids } = schedule;
  const terminal = new ConsoleLines({ uids, verbose: false, paint: NO_COLOURS, write });
  const onEvent = (event: TraceEvent, world: World) => {
    onlooker.observe(event, world);
    terminal.show(event);
    if (event.event === 'lead') assert.equal(validateTraceEvent(event), null);
  };
  run(schedule, { leases: false, leaderless: true, thrifty }, onEvent, () => {
    terminal.endTurn();
    onlooker.arrival = undefined;
  });
  assert.deepEqual(falsehoods.slice(0, 5), [], `seed ${seed}, with ${servers} servers`);
}

test('an EPaxos server prints every kind of reason, and only true ones', () => {
  const unseen = new Set(STATEMENTS.map(([statement]) => statement));
  for (let seed = 1; seed <= MAX_SEEDS && unseen.size > 0; seed += 1) {
    const onChecked = (statement: RegExp) => unseen.delete(statement);
    for (const servers of [3, 5]) checkSeed(seed, servers, /* thrifty */ seed % 2 === 0, onChecked);
  }
  assert.deepEqual([...unseen], []);
});
