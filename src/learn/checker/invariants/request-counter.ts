/** Counts how often each value was requested at a server, chosen, and reported as chosen. */

import { isMembersLink } from '../../../beyond/store/members-link.ts';
import { isLease, isUpdate, type Link, type RequestId } from '../../../chain.ts';
import { RecentMap } from '../../../trace/recent.ts';

/** The maximum number of values to remember per server. */
const MAX_REMEMBERED = 20_000;

/** How often one value was requested, chosen, and reported to a client as chosen. */
export interface ValueCounts {
  asked: number;
  chosen: number;
  answered: number;
}

const zeroCounts = (): ValueCounts => ({ asked: 0, chosen: 0, answered: 0 });

export class RequestCounter {
  /** The counts for the server's own lease requests. */
  readonly leases = zeroCounts();
  readonly #countsByValue = new RecentMap<string, ValueCounts>(MAX_REMEMBERED);

  /** Whether any entry was evicted. If so, an unknown value may have been requested. */
  get haveForgotten(): boolean {
    return this.#countsByValue.hasForgotten;
  }

  /** Returns the counts for a value; undefined if it was not requested or is fully answered. */
  ofValue(value: string): ValueCounts | undefined {
    return this.#countsByValue.get(value);
  }

  ofLink(link: Link): ValueCounts | undefined {
    return isLease(link) ? this.leases : this.#countsByValue.get(linkKey(link));
  }

  /** Counts one request for this value. */
  ask(value: string): void {
    this.#countsFor(value).asked += 1;
  }

  askForChange(request: RequestId): void {
    this.ask(changeKey(request));
  }

  /**
   * Counts a link that the server proposed before its trace began, and that may still be chosen.
   */
  adopt(link: Link): void {
    if (isLease(link)) this.leases.asked += 1;
    else if (isUpdate(link) || isMembersLink(link)) this.ask(linkKey(link));
  }

  choose(link: Link): void {
    const counts = this.ofLink(link);
    if (counts !== undefined && (counts.asked > 0 || isLease(link))) counts.chosen += 1;
  }

  /** Cancels one request for this value. */
  refuse(value: string): void {
    const counts = this.#countsFor(value);
    if (counts.asked > 0) counts.asked -= 1;
    if (counts.asked === 0 && counts.chosen === 0) this.#countsByValue.delete(value);
  }

  /** Counts one report that this value was chosen. */
  answer(value: string): void {
    const counts = this.#countsFor(value);
    counts.answered += 1;
    // Every request is chosen and answered, so the entry can be dropped.
    const isDone = counts.asked === counts.chosen && counts.chosen === counts.answered;
    if (isDone) this.#countsByValue.delete(value);
  }

  #countsFor(value: string): ValueCounts {
    let counts = this.#countsByValue.get(value);
    if (counts === undefined) {
      counts = zeroCounts();
      this.#countsByValue.set(value, counts);
    }
    return counts;
  }
}

function linkKey(link: Link): string {
  if (isMembersLink(link)) return changeKey(link.by);
  return isUpdate(link) ? link.update : '';
}

function changeKey(request: RequestId): string {
  return `change ${request}`;
}
