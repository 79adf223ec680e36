/**
 * Helpers for linearizability tests: a parser for histories such as `c1 1..2 write x; c2 3..? read
 * x`, a random generator, and a brute-force reference checker.
 */
import type { Timed } from '../../src/learn/checker/linearizability.ts';
import type { Random } from '../../src/learn/simulation/random.ts';

/**
 * Parses the client, times and outcome of each operation, and leaves the rest in `words`. An end
 * time of `?` means that the outcome is unknown.
 */
export function askedIn(text: string): readonly (Timed & { readonly words: string })[] {
  return text.split('; ').flatMap((one) => {
    const shape = /^(\w+) ([0-9.]+?)\.\.([0-9.]+|\?) (refused )?(.+)$/;
    const [, client, call, end, refused, words] = shape.exec(one) ?? [];
    if (client === undefined || words === undefined) return [];
    const isKnown = end !== '?';
    const outcome = refused === undefined ? (isKnown ? 'ok' : 'unknown') : 'refused';
    return { client, call: Number(call), return: isKnown ? Number(end) : null, outcome, words };
  });
}

/**
 * Generates random call and return times such that operation n can take effect at time n. `unknown`
 * is the probability of an unknown outcome.
 */
export function drawTimes(random: Random, count: number, clients: number, unknown: number) {
  const freeFrom = Array.from({ length: clients }, () => -1);
  return Array.from({ length: count }, (_, at): Timed => {
    const free = [...freeFrom.keys()].filter((client) => (freeFrom[client] ?? 0) <= at);
    const client = free.length > 0 ? random.pick(free) : freeFrom.length;
    const call = random.between(Math.max(freeFrom[client] ?? -1, at - clients), at);
    const end = random.between(at, at + clients);
    freeFrom[client] = end;
    const isKnown = !random.chance(unknown);
    const outcome = isKnown ? 'ok' : 'unknown';
    return { client: `c${client}`, call, return: isKnown ? end : null, outcome };
  });
}

/**
 * Checks linearizability by trying all orders. `after` returns the state after an operation, or
 * undefined if the operation's result is impossible in the given state.
 */
export function canBeOrdered<T extends Timed>(
  history: readonly T[],
  after: (state: string | null, operation: T) => string | null | undefined,
): boolean {
  const all = history.filter(({ outcome }) => outcome !== 'refused');
  const tried = new Set<string>();
  const canGoOn = (state: string | null, open: readonly T[]): boolean => {
    if (open.every(({ outcome }) => outcome === 'unknown')) return true;
    const key = `${state} ${open.map((one) => all.indexOf(one))}`;
    if (tried.has(key)) return false;
    tried.add(key);
    const firstEnd = Math.min(...open.map((one) => one.return ?? Infinity));
    return open.some((next) => {
      const to = next.call > firstEnd ? undefined : after(state, next);
      const others = open.filter((other) => other !== next);
      return to !== undefined && canGoOn(to, others);
    });
  };
  return canGoOn(null, all);
}
