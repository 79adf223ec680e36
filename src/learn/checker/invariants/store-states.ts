/**
 * Checks that stores at the same instance have the same state and give the same answers.
 *
 * A *store* is a key-value server, and a *digest* is a hash of its state.
 */
import type { EventOf } from '../../../beyond/trace/events.ts';
import { RecentMap } from '../../../trace/recent.ts';

/** The maximum number of instances to remember. */
const MAX_INSTANCES = 20_000;

export class StoreStateChecker {
  /** The digest of the state right before an instance, where a command was applied before it. */
  readonly #digests = new RecentMap<number, string>(MAX_INSTANCES);
  readonly #answers = new RecentMap<number, string>(MAX_INSTANCES);

  /** Compares a store's answers and state with the others'. Returns the difference, or null. */
  checkApply({ instanceNumber, digest, answers }: EventOf<'apply'>): string | null {
    const reported = answers.map((answer) => JSON.stringify(answer)).join(' ');
    const expected = this.#answers.get(instanceNumber) ?? reported;
    this.#answers.set(instanceNumber, expected);
    if (expected !== reported) {
      const details = `${reported}, but another server reported ${expected}`;
      return `for the commands of instance ${instanceNumber} it reports ${details}`;
    }
    return this.#compare(instanceNumber + 1, digest);
  }

  /** Compares a snapshot with the state after the last command. Other links change nothing. */
  checkSnapshot({ instanceNumber, digest, what }: EventOf<'snapshot'>): string | null {
    // A snapshot that is still being downloaded cannot be compared.
    if (digest === null || what === 'reading') return null;
    for (let before = instanceNumber; before > 1; before -= 1) {
      if (this.#digests.has(before)) return this.#compare(before, digest);
    }
    return null;
  }

  #compare(instanceNumber: number, digest: string): string | null {
    const expected = this.#digests.get(instanceNumber) ?? digest;
    this.#digests.set(instanceNumber, expected);
    if (expected === digest) return null;
    const details = `${digest}, and elsewhere it is ${expected}`;
    return `its state before instance ${instanceNumber} is ${details}`;
  }
}
