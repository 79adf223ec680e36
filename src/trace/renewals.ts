/**
 * Shortens a follower's terminal while its master only renews the lease. The first renewal is shown
 * in full. Of each later one, only the line that says "CHOSEN" remains.
 */
import { isLease } from '../chain.ts';
import type { Uid } from '../composable-paxos.ts';
import type { LineParts } from './console.ts';
import type { TraceEvent } from './environment-events.ts';

export class RenewalFilter {
  /** The holder of the latest lease that the server has seen chosen. */
  #holder: Uid | null = null;
  #hasRenewed = false;
  /** The instance of the latest renewal that is shortened. */
  #instanceNumber: number | null = null;

  /** Takes the server's next event. Call it before the event's line is printed. */
  observe(event: TraceEvent): void {
    if (event.event === 'advance' && event.link !== null && isLease(event.link)) {
      this.#hasRenewed = event.link.lease === this.#holder;
      this.#holder = event.link.lease;
    }
    if (event.event !== 'receive' || !this.#hasRenewed || this.#holder === event.server) return;
    const { message } = event;
    if (message.type !== 'accept' && message.type !== 'accepted') return;
    const { proposalId, proposalValue, instanceNumber } = message;
    const isByHolder = proposalId.uid === this.#holder;
    if (isByHolder && isLease(proposalValue) && proposalValue.lease === this.#holder) {
      this.#instanceNumber = instanceNumber;
    } else if (instanceNumber === this.#instanceNumber) this.#instanceNumber = null;
  }

  hides({ content, outcome }: LineParts): boolean {
    const { verb, instanceNumber, mood } = content;
    const isRoutine = (verb === 'accept' || verb === 'accepted') && mood !== 'trouble';
    return isRoutine && instanceNumber === this.#instanceNumber && outcome?.event !== 'chosen';
  }
}
