/**
 * Compatibility entry point: everything that `node/state-advice.ts` exported in earlier releases.
 */
import { BOOK, describe } from '../../shell/runtime/failure.ts';
import { MustStop } from '../../trouble/cluster-check.ts';

export * from '../../shell/startup-errors.ts';

/** @deprecated Servers print the error's message, and the advice of `adviceAfterStop`. */
export function whyItStops(error: unknown): string {
  return error instanceof MustStop ? `${error.message}; see ${BOOK}` : describe(error);
}
