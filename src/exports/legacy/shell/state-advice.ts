/**
 * Compatibility entry point: everything that `node/state-advice.ts` exported in earlier releases.
 */

import { FatalStateError } from '../../../checks/cluster-check.ts';
import { describeError, RECOVERY_GUIDE } from '../../../shell/runtime/failure.ts';

export * from '../../../shell/startup-errors.ts';

/**
 * Describes the error that has stopped a server.
 * @deprecated Print the error's message, followed by the lines that `adviceAfterStop` returns.
 */
export function whyItStops(error: unknown): string {
  return error instanceof FatalStateError
    ? `${error.message}; see ${RECOVERY_GUIDE}`
    : describeError(error);
}
export {
  describeMissingState,
  /** @deprecated Use `describeMissingState`. */
  describeMissingState as noStateIn,
  explainMissingAddress,
  /** @deprecated Use `explainMissingAddress`. */
  explainMissingAddress as whyNowhere,
} from '../../../beyond/shell/full-advice.ts';
export {
  /** @deprecated Use `explainLostState`. */
  explainLostState as whyNotNew,
  /** @deprecated Use `explainUnusableState`. */
  explainUnusableState as whyNoStart,
} from '../../../shell/startup-errors.ts';
