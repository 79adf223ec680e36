/**
 * Generates the actions of clients.
 *
 * At the end of a run, *probes* are submitted: values that must be chosen, to show that the cluster
 * has recovered.
 */
import { MAX_REMEMBERED_CLIENTS } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { ScheduledOperation } from '../clients/clients.ts';
import { Random } from '../world/random.ts';
import { type Action, isClientOperation, mayPreventVoting, type Schedule } from './actions.ts';
import type { Phases } from './phases.ts';

/** The number of clients of the fault `manyClients`: more than the chain remembers. */
const MANY_CLIENTS = MAX_REMEMBERED_CLIENTS + 10;
/**
 * The number of clients in a load burst. Each sends its next operation as soon as it is answered.
 */
const BURST_CLIENTS = 8;
const BURST_OPERATIONS = 12;
/** The probability that an operation is scheduled for the same time as the previous one. */
const BACK_TO_BACK_PROBABILITY = 0.4;
/** The range of a client's timeout, as exponents for `Random.powerOfTen`: 200 ms to 8 s. */
const TIMEOUT_MS_EXPONENTS = [2.3, 3.9] as const;

/** The share of a store's runs that have groups, and the share of their writes that are groups. */
const GROUP_SHARE = { ofRuns: 0.4, ofWrites: 0.5 };

const PROBE_PREFIX = 'healed-';

/** Tests whether a value is a probe. */
export function isProbe(value: string): boolean {
  return value.startsWith(PROBE_PREFIX);
}

/** Tests whether an action submits a probe. */
export function isProbeAction(action: Action): action is Action & { do: 'submit' } {
  return action.do === 'submit' && isProbe(action.value);
}

/** Generates fire-and-forget values for the fault phase, singly and in bursts. */
export function generateLoad(
  seed: number,
  uids: readonly Uid[],
  healMs: number,
  isSlow: boolean,
): Action[] {
  const random = new Random(seed, 'load');
  const preferredUid = random.chance(0.5) ? random.pick(uids) : null;
  const count = isSlow ? 3 + random.below(6) : 10 + random.below(40);
  const actions: Action[] = [];
  let atMs = 0;
  for (let n = 1; n <= count; n += 1) {
    if (!random.chance(BACK_TO_BACK_PROBABILITY)) atMs = random.between(0, healMs);
    const to = preferredUid !== null && random.chance(0.8) ? preferredUid : random.pick(uids);
    actions.push({ atMs, do: 'submit', to, value: `v${n}` });
  }
  return actions;
}

/**
 * Generates the probes, which make every server notice if it is behind. They come either all at
 * once, so that the servers compete, or one by one, so that no server is helped by others' rounds.
 */
export function generateProbes(
  random: Random,
  uids: readonly Uid[],
  { probeMs, endMs }: Phases,
): Action[] {
  const gapMs = random.chance(0.5) ? 0 : (endMs - probeMs) / 3 / uids.length;
  return uids.map((to, index) => ({
    atMs: probeMs + index * gapMs,
    do: 'submit',
    to,
    value: PROBE_PREFIX + to,
  }));
}

/** Generates the operations of clients that wait for answers. Some seeds have no such clients. */
export function generateClients(
  random: Random,
  uids: readonly Uid[],
  { healMs, peaceMs, patienceMs, probeMs }: Phases,
  isSlow: boolean,
): Action[] {
  // A client that retries at once overloads a cluster that needs seconds for an answer.
  const count = isSlow || random.chance(0.3) ? 0 : 1 + random.below(4);
  const names = Array.from({ length: count }, (_, index) => `c${index + 1}`);
  return names.flatMap((client): Action[] => {
    const clientActions = generateClient(client, random, uids, healMs);
    // A final read, long after recovery, observes the effect of all earlier writes.
    const atMs = Math.max(peaceMs, probeMs - patienceMs);
    const options = { server: random.pick(uids), timeoutMs: patienceMs, mayMove: true };
    const question = { type: 'read', isLocal: false } as const;
    return [...clientActions, { atMs, do: 'ask', client, question, options }];
  });
}

/**
 * Follows each client's final read with a write, which must be confirmed. All write the same text,
 * so a server must tell them apart by their ids. Without a master, a client stays with one server
 * that can vote, because moving on would hide a server that ignores it.
 */
export function withFinalWrites(schedule: Schedule, hasMaster: boolean): Schedule {
  const { seed, uids, peaceMs } = schedule;
  const random = new Random(seed, 'final writes');
  const voters = uids.filter((uid) => !schedule.actions.some((one) => mayPreventVoting(one, uid)));
  const mayMove = hasMaster || voters.length === 0;
  const actions = schedule.actions.flatMap((action): Action[] => {
    if (!isClientOperation(action) || action.atMs < peaceMs) return [action];
    const options = { ...action.options, server: random.pick(mayMove ? uids : voters), mayMove };
    return [action, { ...action, question: { type: 'request', value: 'last' }, options }];
  });
  return { ...schedule, actions };
}

/** For some seeds, turns writes into groups of writes. A write to a given key stays as it is. */
export function withGroups(schedule: Schedule): Schedule {
  const random = new Random(schedule.seed, 'groups');
  if (!random.chance(GROUP_SHARE.ofRuns)) return schedule;
  const actions = schedule.actions.map((action): Action => {
    const mayBeGroup =
      isClientOperation(action) && action.question.type === 'request' && action.key === undefined;
    const isGroup = mayBeGroup && random.chance(GROUP_SHARE.ofWrites);
    return isGroup ? { ...action, groupSeed: random.below(2 ** 32) } : action;
  });
  return { ...schedule, actions };
}

/** Generates one client's operations, some back to back and some at random times. */
function generateClient(
  client: string,
  random: Random,
  uids: readonly Uid[],
  healMs: number,
): Action[] {
  const preferredUid = random.chance(0.5) ? random.pick(uids) : null;
  const timeoutMs = random.powerOfTen(...TIMEOUT_MS_EXPONENTS);
  const mayMove = random.chance(0.8);
  let atMs = random.between(0, healMs);
  return Array.from({ length: 4 + random.below(12) }, (_, n): Action => {
    if (!random.chance(BACK_TO_BACK_PROBABILITY)) atMs = random.between(0, healMs);
    const options = { server: preferredUid ?? random.pick(uids), timeoutMs, mayMove };
    const question = generateOperation(random, `${client}-${n + 1}`);
    return { atMs, do: 'ask', client, question, options };
  });
}

/** Generates more clients than a server remembers, each with a single write. */
export function generateManyClients(
  random: Random,
  uids: readonly Uid[],
  healMs: number,
): Action[] {
  const startMs = random.between(0, healMs / 2);
  return Array.from({ length: MANY_CLIENTS }, (_, n): Action => {
    const atMs = startMs + random.between(0, healMs / 4);
    const client = `d${n + 1}`;
    const options = { server: random.pick(uids), timeoutMs: 5_000, mayMove: true };
    return { atMs, do: 'ask', client, question: { type: 'request', value: client }, options };
  });
}

/** Generates several clients that write and read concurrently, without pauses. */
export function generateLoadBurst(random: Random, uids: readonly Uid[], healMs: number): Action[] {
  const startMs = random.between(0, 0.8 * healMs);
  const clients = Array.from({ length: BURST_CLIENTS }, (_, index) => `e${index + 1}`);
  return clients.flatMap((client) => {
    const options = { server: random.pick(uids), timeoutMs: 5_000, mayMove: true };
    return Array.from({ length: BURST_OPERATIONS }, (_, n): Action => {
      const question = generateOperation(random, `${client}-${n + 1}`);
      return { atMs: startMs, do: 'ask', client, question, options };
    });
  });
}

function generateOperation(random: Random, value: string): ScheduledOperation['question'] {
  if (random.chance(0.5)) return { type: 'request', value };
  return { type: 'read', isLocal: random.chance(0.2) };
}
