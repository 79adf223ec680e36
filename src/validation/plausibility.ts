/**
 * A plausibility check: a server ignores proposal and instance numbers that no server can have
 * reached yet. Otherwise one forged datagram could raise a number to its maximum, after which no
 * new round could start.
 */

interface Numbered {
  readonly number: number;
}

/** The fields of a peer's message that contain numbers. */
interface NumberedMessage {
  readonly type: string;
  readonly instanceNumber: number;
  readonly proposalId?: Numbered;
  readonly promisedProposalId?: Numbered;
  readonly lastAcceptedId?: Numbered | null;
}

/**
 * The largest plausible jump (*leap*) of a proposal number above the highest one seen in its
 * instance. A number grows by one for each refused round, which costs a round trip, a save and a
 * backoff. A million such rounds in one instance take days, and a server that missed them can wait
 * for the next instance.
 */
export const MAX_NUMBER_LEAP = 2 ** 20;
/**
 * The maximum by which a message's instance may be ahead of ours. At a thousand instances per
 * second, a cluster needs two years to get that far. A server that was away for longer must discard
 * its state and restart with `--rejoin`.
 */
export const MAX_INSTANCE_LEAP = 2 ** 36;

/** The prefix of the reason that a server prints when it ignores an implausible message. */
export const IMPLAUSIBLE_PREFIX = 'implausible';
const INSTANCE_TOO_FAR_AHEAD = `${IMPLAUSIBLE_PREFIX}: too far ahead`;
const PROPOSAL_NUMBER_TOO_HIGH = `${IMPLAUSIBLE_PREFIX}: number too high`;

/** Returns the highest proposal number in a message. */
export function highestNumberIn(message: NumberedMessage): number {
  const { proposalId, promisedProposalId, lastAcceptedId } = message;
  const reportedId = message.type === 'nack' ? promisedProposalId : lastAcceptedId;
  return Math.max(proposalId?.number ?? 0, reportedId?.number ?? 0);
}

/** Detects messages with implausibly high numbers. */
export class PlausibilityCheck {
  /** The instance to which `#exceededLimit` applies. */
  #instanceNumber = 0;
  /** The limit that was in force when a proposal number was last rejected; 0 if none was. */
  #exceededLimit = 0;

  /**
   * Returns why a message is implausible, or null if it is plausible. `openInstance` is ours, and
   * `highestNumber` is the highest proposal number seen in it.
   *
   * Each rejected proposal number raises the limit by `MAX_NUMBER_LEAP`. This is needed because
   * forged messages may have pushed a peer's number far above ours. That peer keeps sending
   * requests and nacks, so the limit eventually reaches its number, and the peer is not shut out
   * forever.
   */
  whyImplausible(
    message: NumberedMessage,
    openInstance: number,
    highestNumber: number,
  ): string | null {
    if (message.instanceNumber > openInstance + MAX_INSTANCE_LEAP) {
      return INSTANCE_TOO_FAR_AHEAD;
    }
    if (message.instanceNumber !== openInstance || !('proposalId' in message)) return null;
    if (openInstance !== this.#instanceNumber) this.#exceededLimit = 0;
    this.#instanceNumber = openInstance;
    const limit = Math.max(highestNumber, this.#exceededLimit) + MAX_NUMBER_LEAP;
    if (highestNumberIn(message) <= limit) return null;
    this.#exceededLimit = limit;
    return PROPOSAL_NUMBER_TOO_HIGH;
  }
}
