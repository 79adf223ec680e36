/** Compatibility entry point: the live diagram page, under its old path. */
import { livePageOf, NO_RUN } from '../../learn/diagram/page.ts';

export { LIVE_POLICY } from '../../learn/diagram/page.ts';

/** @deprecated Use `livePageOf(NO_RUN)`. */
export function livePage(): string {
  return livePageOf(NO_RUN);
}
