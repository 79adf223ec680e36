/** Notices that the window of `HeartbeatLeases` is too short, and advises a longer one. */
import type { Clock } from '../../environment.ts';
import { HOLDER_SHARE, MAX_WINDOW_MS } from '../../heartbeat-strategy.ts';

/** A lease *keeps* lapsing if it does so this often within `LAPSE_MEMORY_MS`. */
const LAPSES_BEFORE_ADVICE = 3;
const LAPSE_MEMORY_MS = 300_000;
/** The advised window is this much longer than the longest lapse needed. */
const ADVICE_MARGIN = 1.5;
const ADVICE_STEP_MS = 500;

/** A renewal took up to `renewalMs`. A lease of `advisedMs` would have lasted. */
export interface LapseWarning {
  readonly kind: 'lease lapses';
  readonly windowMs: number;
  readonly renewalMs: number;
  readonly advisedMs: number;
}

interface Lapse {
  readonly atMs: number;
  readonly neededMs: number;
}

/** Returns an `Environment.onLeaseLapsed` that calls `warn` whenever the lease keeps lapsing. */
export function watchLapses(clock: Pick<Clock, 'now'>, warn: (warning: LapseWarning) => void) {
  let lapses: Lapse[] = [];
  return (windowMs: number, neededMs: number): void => {
    // No window would have bridged this: it was an outage.
    if (neededMs > HOLDER_SHARE * MAX_WINDOW_MS) return;
    const atMs = clock.now();
    // One delay can make many answers late.
    if (lapses.some((lapse) => lapse.atMs > atMs - neededMs)) return;
    lapses = [...lapses.filter((lapse) => lapse.atMs > atMs - LAPSE_MEMORY_MS), { atMs, neededMs }];
    if (lapses.length < LAPSES_BEFORE_ADVICE) return;
    warn(warningForLapses(windowMs, Math.max(...lapses.map((lapse) => lapse.neededMs))));
  };
}

function warningForLapses(windowMs: number, neededMs: number): LapseWarning {
  const steps = Math.ceil((ADVICE_MARGIN * neededMs) / HOLDER_SHARE / ADVICE_STEP_MS);
  const advisedMs = Math.min(steps * ADVICE_STEP_MS, MAX_WINDOW_MS);
  return { kind: 'lease lapses', windowMs, renewalMs: Math.ceil(neededMs), advisedMs };
}
