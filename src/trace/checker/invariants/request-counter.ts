/**
 * Counts how often each value was requested at a server, chosen, and reported as chosen. The
 * invariant checker compares these counts.
 */

import { isLease, isUpdate, type Link, type RequestId } from '../../../chain.ts';
import { isMembersLink } from '../../../store/messages/members-link.ts';
import { RecentMap } from '../../recent.ts';

/** The maximum number of values to remember per server. */
const MAX_REMEMBERED = 20_000;

/** How often one value was requested, chosen, and reported to a client as chosen. */
export interface ValueCounts {
  /** The number of requests. */
  asked: number;
  /** The number of times that the value was chosen. */
  chosen: number;
  /** The number of times that the server reported the value as chosen. */
  answered: number;
}

const zeroCounts = (): ValueCounts => ({ asked: 0, chosen: 0, answered: 0 });

export class RequestCounter {
  /** The counts for the server's own lease requests. */
  readonly leases = zeroCounts();
  readonly #countsByValue = new RecentMap<string, ValueCounts>(MAX_REMEMBERED);

  /**
   * Whether the counts of any value were evicted. If so, an unknown value may have been requested.
   */
  get hasEvicted(): boolean {
    return this.#countsByValue.hasEvicted;
  }

  /**
   * Returns the counts for a value. Returns undefined if it was not requested, if every request for
   * it was chosen and reported, or if its counts were evicted.
   */
  countsOfValue(value: string): ValueCounts | undefined {
    return this.#countsByValue.get(valueKey(value));
  }

  /** Returns the counts for a link's value, like `countsOfValue`. */
  countsOfLink(link: Link): ValueCounts | undefined {
    return isLease(link) ? this.leases : this.countsOfValue(linkKey(link));
  }

  /** Counts one request for this value. */
  countRequest(value: string): void {
    this.#countsFor(value).asked += 1;
  }

  /** Counts one request for a membership change. */
  countChangeRequest(request: RequestId): void {
    this.countRequest(changeKey(request));
  }

  /**
   * Counts a request that is missing from the trace. The server proposed `link` for it before the
   * trace began, and that link may still be chosen.
   */
  countUntracedRequest(link: Link): void {
    if (isLease(link)) this.leases.asked += 1;
    else if (isUpdate(link) || isMembersLink(link)) this.countRequest(linkKey(link));
  }

  /** Counts that a link was chosen. Ignores a value for which no request is on record. */
  countChosen(link: Link): void {
    const counts = this.countsOfLink(link);
    if (counts !== undefined && (counts.asked > 0 || isLease(link))) counts.chosen += 1;
  }

  /** Cancels one request for this value. */
  cancelRequest(value: string): void {
    const counts = this.#countsFor(value);
    if (counts.asked > 0) counts.asked -= 1;
    if (counts.asked === 0 && counts.chosen === 0) this.#countsByValue.delete(valueKey(value));
  }

  /** Counts one report that this value was chosen. */
  countReply(value: string): void {
    const counts = this.#countsFor(value);
    counts.answered += 1;
    // Every request is chosen and answered, so the counts can be dropped.
    const isDone = counts.asked === counts.chosen && counts.chosen === counts.answered;
    if (isDone) this.#countsByValue.delete(valueKey(value));
  }

  #countsFor(value: string): ValueCounts {
    let counts = this.#countsByValue.get(valueKey(value));
    if (counts === undefined) {
      counts = zeroCounts();
      this.#countsByValue.set(valueKey(value), counts);
    }
    return counts;
  }
}

/** Returns the key under which a link is counted: its value, or the id of its change request. */
function linkKey(link: Link): string {
  if (isMembersLink(link)) {
    return changeKey(link.by);
  }
  return isUpdate(link) ? link.update : '';
}

/** A store raises the number in the first line of an export, so all such lines count as one. */
export function valueKey(value: string): string {
  return /^(?:import|floor) [0-9]+$/.test(value) ? 'import' : value;
}

function changeKey(request: RequestId): string {
  return `change ${request}`;
}
