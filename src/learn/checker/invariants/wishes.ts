/** Counts how often each value was requested at a server, chosen, and reported as chosen. */

import { isMembers } from '../../../beyond/store/members-link.ts';
import { isLease, isUpdate, type Link, type RequestId } from '../../../chain.ts';
import { RecentMap } from '../../../trace/recent.ts';

/** The maximum number of values to remember per server. */
const MAX_REMEMBERED = 20_000;

export interface Wish {
  asked: number;
  chosen: number;
  answered: number;
}

const noWish = (): Wish => ({ asked: 0, chosen: 0, answered: 0 });

export class Wishes {
  /** The counts for the server's own lease requests. */
  readonly leases = noWish();
  readonly #all = new RecentMap<string, Wish>(MAX_REMEMBERED);

  /** Whether any entry was evicted. If so, an unknown value may have been requested. */
  get haveForgotten(): boolean {
    return this.#all.hasForgotten;
  }

  /** Returns the counts for a value; undefined if it was not requested or is fully answered. */
  ofValue(value: string): Wish | undefined {
    return this.#all.get(value);
  }

  ofLink(link: Link): Wish | undefined {
    return isLease(link) ? this.leases : this.#all.get(nameOf(link));
  }

  ask(value: string): void {
    this.#wish(value).asked += 1;
  }

  askForChange(request: RequestId): void {
    this.ask(nameOfChange(request));
  }

  /**
   * Counts a link that the server proposed before its trace began, and that may still be chosen.
   */
  adopt(link: Link): void {
    if (isLease(link)) this.leases.asked += 1;
    else if (isUpdate(link) || isMembers(link)) this.ask(nameOf(link));
  }

  choose(link: Link): void {
    const wish = this.ofLink(link);
    if (wish !== undefined && (wish.asked > 0 || isLease(link))) wish.chosen += 1;
  }

  /** Cancels one request for this value. */
  refuse(value: string): void {
    const wish = this.#wish(value);
    if (wish.asked > 0) wish.asked -= 1;
    if (wish.asked === 0 && wish.chosen === 0) this.#all.delete(value);
  }

  answer(value: string): void {
    const wish = this.#wish(value);
    wish.answered += 1;
    // All that was asked for is done: there is nothing to remember.
    const isDone = wish.asked === wish.chosen && wish.chosen === wish.answered;
    if (isDone) this.#all.delete(value);
  }

  #wish(value: string): Wish {
    let wish = this.#all.get(value);
    if (wish === undefined) {
      wish = noWish();
      this.#all.set(value, wish);
    }
    return wish;
  }
}

function nameOf(link: Link): string {
  if (isMembers(link)) return nameOfChange(link.by);
  return isUpdate(link) ? link.update : '';
}

function nameOfChange(request: RequestId): string {
  return `change ${request}`;
}
