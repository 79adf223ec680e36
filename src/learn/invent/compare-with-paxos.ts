/**
 * Compares a user's protocol with Paxos, by giving both the same inputs. Only their replies and
 * proposed values are compared, so it does not matter how the protocol is written, or in which
 * field of the acceptor's memory it stores the promised id. The accepted proposal must be in the
 * field `accepted`, because a promise reports that field.
 */
import {
  type Accepted,
  type AcceptorMemory,
  INITIAL_MEMORY,
  type Protocol,
  VALUE_BY_PROPOSER,
} from './checker.ts';
import { buildProtocol, PAXOS_DESIGN } from './designs.ts';
import { memoryKey } from './scenarios.ts';

export type Comparison =
  | { readonly kind: 'same' }
  /** `lines` show one input on which the answers differ. */
  | { readonly kind: 'different'; readonly lines: readonly string[] }
  /** The acceptor has too many states to compare them all. */
  | { readonly kind: 'incomplete' };

/**
 * The proposal ids that are tried. They have different numbers of digits, to catch a protocol that
 * compares ids as strings.
 */
export const COMPARED_IDS: readonly number[] = [2, 3, 4, 9, 10, 21, 100, 1_001, 1_000_000];
/** The longest list of promises that is passed to `propose`. */
export const MAX_COMPARED_PROMISES = 9;
export const MAX_ACCEPTOR_STATES = 2_000;
/**
 * Lists of promises up to this length are tried in every order. Longer lists are tried only in
 * ascending and descending order.
 */
const MAX_PROMISES_IN_EVERY_ORDER = 4;
/**
 * Sets of three proposal ids that promises may report. In all but the first set, sorting the ids as
 * strings gives a different order than sorting them as numbers.
 */
const REPORTED_ID_SETS = [
  [2, 3, 4],
  [9, 10, 21],
  [21, 100, 1_001],
  [9, 1_001, 1_000_000],
];

const PAXOS = buildProtocol(PAXOS_DESIGN);
const VALUES = Object.values(VALUE_BY_PROPOSER);

/** A prepare request if `value` is null, and otherwise an accept request. */
interface Request {
  readonly id: number;
  readonly value: string | null;
}

/** The user's acceptor and that of Paxos, after both have received the same requests. */
interface AcceptorPair {
  readonly user: AcceptorMemory;
  readonly paxos: AcceptorMemory;
  readonly requests: readonly Request[];
}

/** Compares `prepare`, `accept` and `propose`. Quorum sizes are left to `quorums.ts`. */
export function compareWithPaxos(protocol: Protocol): Comparison {
  const proposers = compareProposers(protocol);
  return proposers.kind === 'same' ? compareAcceptors(protocol) : proposers;
}

/** Sends every sequence of requests to both acceptors, breadth first, until no new state arises. */
function compareAcceptors(protocol: Protocol): Comparison {
  const allRequests = COMPARED_IDS.flatMap((id) =>
    [null, ...VALUES].map((value) => ({ id, value })),
  );
  const seen = new Set<string>();
  const queue: AcceptorPair[] = [{ user: INITIAL_MEMORY, paxos: INITIAL_MEMORY, requests: [] }];
  for (const pair of queue) {
    if (seen.size > MAX_ACCEPTOR_STATES) return { kind: 'incomplete' };
    for (const request of allRequests.filter((next) => isPossible(pair.paxos, next))) {
      const user = deliver(protocol, pair.user, request);
      const paxos = deliver(PAXOS, pair.paxos, request);
      // Textbooks differ on whether a repeated request is confirmed or refused, so both are
      // allowed.
      if (user.memory === null && isRepeated(pair.paxos, request)) continue;
      const requests = [...pair.requests, request];
      if (user.answer !== paxos.answer) {
        const input = `A server receives ${requests.map(formatRequest).join(', then ')}.`;
        return reportDifference(input, user.answer, paxos.answer);
      }
      if (user.memory === null || paxos.memory === null) continue;
      const key = `${memoryKey(user.memory)} ${memoryKey(paxos.memory)}`;
      if (!seen.has(key)) queue.push({ user: user.memory, paxos: paxos.memory, requests });
      seen.add(key);
    }
  }
  return { kind: 'same' };
}

/** Whether a proposer could send this request. A proposal id is never used for two values. */
function isPossible({ accepted }: AcceptorMemory, { id, value }: Request): boolean {
  return value === null || id !== accepted?.id || value === accepted.value;
}

function isRepeated({ promised, accepted }: AcceptorMemory, { id, value }: Request): boolean {
  return id === (value === null ? promised : accepted?.id);
}

/**
 * Delivers a request to an acceptor. Returns the acceptor's next memory, which is null if it
 * refuses the request, and its answer as the proposer sees it.
 */
function deliver(protocol: Protocol, before: AcceptorMemory, { id, value }: Request) {
  const memory = value === null ? protocol.prepare(before, id) : protocol.accept(before, id, value);
  if (memory === null) return { memory, answer: 'no' };
  if (value !== null) return { memory, answer: 'yes' };
  const report = before.accepted === null ? 'nothing' : formatAccepted(before.accepted);
  return { memory, answer: `yes, I have accepted ${report}` };
}

function compareProposers(protocol: Protocol): Comparison {
  const ownValue = VALUES[0] as string;
  const proposalSets = listProposalSets();
  for (const indexes of listPromisePatterns()) {
    for (const proposals of proposalSets) {
      const accepted = indexes.map((index) => proposals[index] as Accepted);
      const user = protocol.propose(ownValue, accepted);
      const paxos = PAXOS.propose(ownValue, accepted);
      if (user === paxos) continue;
      const reports = accepted.map(formatAccepted).join(', ') || 'no accepted value';
      const input = `A proposer wants "${ownValue}", and the promises report ${reports}.`;
      return reportDifference(input, `propose "${user}"`, `propose "${paxos}"`);
    }
  }
  return { kind: 'same' };
}

/** Returns sets of three proposals: each set of ids with every combination of values. */
function listProposalSets(): Accepted[][] {
  return REPORTED_ID_SETS.flatMap((ids) =>
    sequences(VALUES, ids.length).map((values) =>
      ids.map((id, index) => ({ id, value: values[index] as string })),
    ),
  );
}

/**
 * Returns the patterns of promises to try, shortest first. For example, `[0, 2, 2]` stands for
 * three promises: one reports proposal 0 of a set, and two report proposal 2.
 */
function listPromisePatterns(): number[][] {
  const patterns: number[][] = [];
  for (let length = 0; length <= MAX_COMPARED_PROMISES; length += 1) {
    const all = sequences([0, 1, 2], length);
    if (length <= MAX_PROMISES_IN_EVERY_ORDER) {
      patterns.push(...all);
      continue;
    }
    const ascending = all.filter((list) => list.every((item, i) => item >= (list[i - 1] ?? 0)));
    patterns.push(...ascending, ...ascending.map((list) => list.toReversed()));
  }
  return patterns;
}

/** Returns all lists of this length whose elements are among `items`. */
function sequences<T>(items: readonly T[], length: number): T[][] {
  if (length === 0) return [[]];
  return sequences(items, length - 1).flatMap((list) => items.map((item) => [...list, item]));
}

function reportDifference(input: string, user: string, paxos: string): Comparison {
  return { kind: 'different', lines: [input, `Your rules: ${user}`, `Paxos:      ${paxos}`] };
}

function formatRequest({ id, value }: Request): string {
  return value === null ? `prepare ${id}` : `accept ${id} "${value}"`;
}

function formatAccepted({ id, value }: Accepted): string {
  return `"${value}" under ${id}`;
}
