/** The timers that tests wait for, and that their modules do not export. */
import { evaluateConstant } from './sources.ts';

export const SAVE_WITHIN_MS = evaluateConstant('src/replicated-value.ts', 'SAVE_WITHIN_MS');
export const POLL_INTERVAL_MS = evaluateConstant('src/sync-strategy.ts', 'POLL_INTERVAL_MS');
export const SILENCE_MS = evaluateConstant('src/resolution-strategy.ts', 'SILENCE_MS');
export const FIRST_BACKOFF_MS = evaluateConstant('src/resolution-strategy.ts', 'FIRST_BACKOFF_MS');
export const MAX_BACKOFF_MS = evaluateConstant('src/resolution-strategy.ts', 'MAX_BACKOFF_MS');
export const MAX_ROUND_TRIP_MS = evaluateConstant(
  'src/helpers/round-trip-estimate.ts',
  'MAX_ROUND_TRIP_MS',
);
