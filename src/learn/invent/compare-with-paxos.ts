/**
 * Compares a protocol's decisions with those of Paxos. Only answers are compared, so it does not
 * matter how the protocol is written, or in which field it keeps its promise.
 */
import {
  type Accepted,
  INITIAL_MEMORY,
  type Memory,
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

/** The ids that are tried. They differ in length, so that their order as text is wrong. */
export const COMPARED_IDS: readonly number[] = [2, 3, 4, 9, 10, 21, 100, 1_001, 1_000_000];
export const MAX_COMPARED_PROMISES = 9;
export const MAX_ACCEPTOR_STATES = 2_000;
/** Longer lists of promises are tried only in ascending and descending order. */
const MAX_PROMISES_IN_EVERY_ORDER = 4;

const REFERENCE = buildProtocol(PAXOS_DESIGN);
const VALUES = Object.values(VALUE_BY_PROPOSER);

/** A prepare request if `value` is null, and otherwise an accept request. */
interface Request {
  readonly id: number;
  readonly value: string | null;
}

/** The user's acceptor and that of Paxos, after both have received the same requests. */
interface AcceptorPair {
  readonly own: Memory;
  readonly paxos: Memory;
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
  const queue: AcceptorPair[] = [{ own: INITIAL_MEMORY, paxos: INITIAL_MEMORY, requests: [] }];
  for (const pair of queue) {
    if (seen.size > MAX_ACCEPTOR_STATES) return { kind: 'incomplete' };
    for (const request of allRequests.filter((next) => isPossible(pair.paxos, next))) {
      const own = deliver(protocol, pair.own, request);
      const paxos = deliver(REFERENCE, pair.paxos, request);
      // Paxos is described both ways: a repeated request may be confirmed or refused.
      if (own.memory === null && isRepeated(pair.paxos, request)) continue;
      const requests = [...pair.requests, request];
      if (own.answer !== paxos.answer) {
        const input = `A server receives ${requests.map(formatRequest).join(', then ')}.`;
        return difference(input, own.answer, paxos.answer);
      }
      if (own.memory === null || paxos.memory === null) continue;
      const key = `${memoryKey(own.memory)} ${memoryKey(paxos.memory)}`;
      if (!seen.has(key)) queue.push({ own: own.memory, paxos: paxos.memory, requests });
      seen.add(key);
    }
  }
  return { kind: 'same' };
}

/** Rules out a second value under the accepted id, which no proposer sends. */
function isPossible({ accepted }: Memory, { id, value }: Request): boolean {
  return value === null || id !== accepted?.id || value === accepted.value;
}

function isRepeated({ promised, accepted }: Memory, { id, value }: Request): boolean {
  return id === (value === null ? promised : accepted?.id);
}

/** Returns the acceptor's next memory, and its answer as the proposer sees it. */
function deliver(protocol: Protocol, before: Memory, { id, value }: Request) {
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
      const own = protocol.propose(ownValue, accepted);
      const paxos = REFERENCE.propose(ownValue, accepted);
      if (own === paxos) continue;
      const reports = accepted.map(formatAccepted).join(', ') || 'no accepted value';
      const input = `A proposer wants "${ownValue}", and the promises report ${reports}.`;
      return difference(input, `propose "${own}"`, `propose "${paxos}"`);
    }
  }
  return { kind: 'same' };
}

/** Returns sets of three proposals: three neighbouring ids, with every combination of values. */
function listProposalSets(): Accepted[][] {
  const idSets = [COMPARED_IDS.slice(0, 3), COMPARED_IDS.slice(3, 6), COMPARED_IDS.slice(5, 8)];
  return [...idSets, [9, 1_001, 1_000_000]].flatMap((ids) =>
    sequences(VALUES, ids.length).map((values) =>
      ids.map((id, index) => ({ id, value: values[index] as string })),
    ),
  );
}

/** Returns lists that say which of three proposals each promise reports, shortest first. */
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

function difference(input: string, own: string, paxos: string): Comparison {
  return { kind: 'different', lines: [input, `Your rules: ${own}`, `Paxos:      ${paxos}`] };
}

function formatRequest({ id, value }: Request): string {
  return value === null ? `prepare ${id}` : `accept ${id} "${value}"`;
}

function formatAccepted({ id, value }: Accepted): string {
  return `"${value}" under ${id}`;
}
