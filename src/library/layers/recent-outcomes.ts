/**
 * The client table keeps a short answer for each request, so that a retry gets the same result at
 * any node. Long results and errors do not fit there. Each node keeps the recent ones in memory.
 */
import type { RequestId } from '../../chain.ts';
import type { Applied } from './json-machine.ts';

/** The limit on all kept results together, in characters of JSON. */
const MAX_TOTAL_LENGTH = 4_000_000;
/** What an entry counts for, apart from its result. An error with its stack is about this long. */
const ENTRY_LENGTH = 1_000;

export class RecentOutcomes {
  /** Oldest first. */
  readonly #outcomes = new Map<RequestId, Applied>();
  readonly #isAwaited: (request: RequestId) => boolean;
  #totalLength = 0;

  /** An outcome is kept beyond the limit for as long as a caller waits for it. */
  constructor(isAwaited: (request: RequestId) => boolean) {
    this.#isAwaited = isAwaited;
  }

  get(request: RequestId): Applied | undefined {
    return this.#outcomes.get(request);
  }

  add(request: RequestId, applied: Applied): void {
    for (const [oldest, outcome] of this.#outcomes) {
      if (this.#totalLength <= MAX_TOTAL_LENGTH) break;
      if (this.#isAwaited(oldest)) continue;
      this.#outcomes.delete(oldest);
      this.#totalLength -= lengthOf(outcome);
    }
    this.#outcomes.set(request, applied);
    this.#totalLength += lengthOf(applied);
  }
}

function lengthOf(applied: Applied): number {
  return ENTRY_LENGTH + ('result' in applied ? applied.length : 0);
}
