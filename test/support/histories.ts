/**
 * Helpers for linearizability tests: a parser for histories such as `c1 1..2 write x; c2 3..? read
 * x`, a random generator, and a brute-force reference checker.
 */

import type { Random } from '../../src/simulator/world/random.ts';
import type { TimedOperation } from '../../src/trace/checker/linearizability.ts';

/**
 * Parses the client, times and outcome of each operation, and leaves the rest in `words`. An end
 * time of `?` means that the outcome is unknown.
 */
export function parseTimedOperations(
  text: string,
): readonly (TimedOperation & { readonly words: string })[] {
  return text.split('; ').flatMap((entry) => {
    const pattern = /^(\w+) ([0-9.]+?)\.\.([0-9.]+|\?) (refused )?(.+)$/;
    const [, client, call, end, refused, words] = pattern.exec(entry) ?? [];
    if (client === undefined || words === undefined) return [];
    const isKnown = end !== '?';
    let outcome: TimedOperation['outcome'] = isKnown ? 'ok' : 'unknown';
    if (refused !== undefined) outcome = 'refused';
    return { client, call: Number(call), return: isKnown ? Number(end) : null, outcome, words };
  });
}

/**
 * Generates random call and return times such that operation n can take effect at time n.
 * `unknownRate` is the probability of an unknown outcome.
 */
export function drawTimes(random: Random, count: number, clients: number, unknownRate: number) {
  const freeFrom = Array.from({ length: clients }, () => -1);
  return Array.from({ length: count }, (_, timeMs): TimedOperation => {
    const free = [...freeFrom.keys()].filter((client) => (freeFrom[client] ?? 0) <= timeMs);
    const client = free.length > 0 ? random.pick(free) : freeFrom.length;
    const call = random.between(Math.max(freeFrom[client] ?? -1, timeMs - clients), timeMs);
    const end = random.between(timeMs, timeMs + clients);
    freeFrom[client] = end;
    const isKnown = !random.chance(unknownRate);
    const outcome = isKnown ? 'ok' : 'unknown';
    return { client: `c${client}`, call, return: isKnown ? end : null, outcome };
  });
}

/**
 * Checks linearizability by trying all orders. `after` returns the state after an operation, or
 * undefined if the operation's result is impossible in the given state.
 */
export function isLinearizableByBruteForce<T extends TimedOperation>(
  history: readonly T[],
  after: (state: string | null, operation: T) => string | null | undefined,
): boolean {
  const operations = history.filter(({ outcome }) => outcome !== 'refused');
  const tried = new Set<string>();
  const search = (state: string | null, remaining: readonly T[]): boolean => {
    if (remaining.every(({ outcome }) => outcome === 'unknown')) return true;
    const key = `${state} ${remaining.map((pending) => operations.indexOf(pending))}`;
    if (tried.has(key)) return false;
    tried.add(key);
    const firstEnd = Math.min(...remaining.map((pending) => pending.return ?? Infinity));
    return remaining.some((next) => {
      const to = next.call > firstEnd ? undefined : after(state, next);
      const others = remaining.filter((other) => other !== next);
      return to !== undefined && search(to, others);
    });
  };
  return search(null, operations);
}
