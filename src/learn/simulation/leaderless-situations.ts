/** Coverage points for leaderless runs, in addition to those in `situations.ts`. */

import { isPlaced } from '../../beyond/leaderless/links.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { TraceEvent } from '../../trace/events.ts';
import { Counter, namesIn, type Signs } from './situations.ts';

const OF_FORGETTING = {
  chosen: {
    'an instance closed with nothing': ({ value }) => isPlaced(value) && value.placed === null,
  },
  snapshot: {
    'a snapshot for a server that was away': ({ what }) => what === 'installed',
  },
  crash: {
    'a crash after a snapshot of another server': (_, { hasJumped }) => hasJumped,
  },
  send: {
    'a question about a forgotten instance': ({ message }) =>
      message.type === 'snapshot_chunk' && message.offset === 0,
  },
  ignore: {
    'a late answer in a forgotten instance': ({ why }) => why.includes('long ago'),
  },
} satisfies Signs;

const LATE = 'a late answer to the owner of a forgotten instance';
const BEYOND = 'a snapshot beside an instance that was closed with nothing after its moment';

export const LEADERLESS_SITUATIONS = [...namesIn(OF_FORGETTING), LATE, BEYOND] as const;
export type LeaderlessSituation = (typeof LEADERLESS_SITUATIONS)[number];

export class LeaderlessSituations extends Counter<LeaderlessSituation> {
  readonly #servers: number;
  /** The dependencies of each chosen barrier. */
  readonly #named = new Map<number, readonly number[]>();
  /** The instances in which each server knows that a no-op was chosen. */
  readonly #nothing = new Map<Uid, Set<number>>();
  /** The turn in which each server last got an answer to pre-accept: only owners get them. */
  readonly #answeredIn = new Map<Uid, number>();

  constructor(uids: readonly Uid[]) {
    super([OF_FORGETTING], uids);
    this.#servers = uids.length;
  }

  override observe(event: TraceEvent): void {
    super.observe(event);
    const nothing = this.#nothing.get(event.server) ?? new Set();
    this.#nothing.set(event.server, nothing);
    if (event.event === 'receive' && event.message.type === 'pre_accepted') {
      this.#answeredIn.set(event.server, event.turn);
    }
    const isLate = event.event === 'ignore' && event.why.includes('long ago');
    if (isLate && this.#answeredIn.get(event.server) === event.turn) this.reached(LATE);
    if (event.event === 'chosen' || event.event === 'told') {
      const { instanceNumber, value } = event;
      if (!isPlaced(value)) return;
      if (value.placed === null) nothing.add(instanceNumber);
      else if ('read' in value.placed) this.#named.set(instanceNumber, value.after);
    }
    if (event.event !== 'snapshot' || event.what !== 'taken') return;
    const named = this.#named.get(event.instanceNumber) ?? [];
    const isNamed = (number: number) =>
      named.some((last) => number <= last && (last - number) % this.#servers === 0);
    if ([...nothing].some((number) => !isNamed(number))) this.reached(BEYOND);
  }
}
