/** Compatibility entry point: the live diagram page, under its old path. */
import { NO_RUN, renderLivePage } from '../../../learn/diagram/page.ts';

export { LIVE_POLICY } from '../../../learn/diagram/page.ts';

/** @deprecated Use `renderLivePage(NO_RUN)`. */
export function livePage(): string {
  return renderLivePage(NO_RUN);
}
