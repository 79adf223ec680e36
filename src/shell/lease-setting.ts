/** Sets the window of `HeartbeatLeases`, and says when it is too short. */
import { type HeartbeatLeases, HOLDER_SHARE, MAX_WINDOW_MS } from '../heartbeat-strategy.ts';
import type { Constructor, ReplicatedValue } from '../replicated-value.ts';
import type { ServerWarning } from './base-server.ts';

/** A lease *keeps* lapsing if it does so this often within `LAPSE_MEMORY_MS`. */
const LAPSES_BEFORE_ADVICE = 3;
const LAPSE_MEMORY_MS = 300_000;
/** The advised window is this much longer than the longest lapse needed. */
const ADVICE_MARGIN = 1.5;
const ADVICE_STEP_MS = 500;

interface Lapse {
  readonly atMs: number;
  readonly neededMs: number;
}

/**
 * Returns a subclass whose heartbeats state `leaseMs`, or the class's own window if that is null.
 * It calls `warn` whenever its lease keeps lapsing. `Replica` must have `HeartbeatLeases`.
 */
export function withLeaseSetting(
  Replica: Constructor<ReplicatedValue>,
  leaseMs: number | null,
  warn: (warning: ServerWarning) => void,
): Constructor<ReplicatedValue> {
  return class LeaseSetting extends (Replica as Constructor<HeartbeatLeases>) {
    #lapses: Lapse[] = [];

    protected override get windowMs(): number {
      return leaseMs ?? super.windowMs;
    }

    protected override lapsed(neededMs: number): void {
      super.lapsed(neededMs);
      // No window would have bridged this: it was an outage.
      if (neededMs > HOLDER_SHARE * MAX_WINDOW_MS) return;
      const atMs = this.environment.clock.now();
      // One delay can make many answers late.
      if (this.#lapses.some((lapse) => lapse.atMs > atMs - neededMs)) return;
      const recent = this.#lapses.filter((lapse) => lapse.atMs > atMs - LAPSE_MEMORY_MS);
      this.#lapses = [...recent, { atMs, neededMs }];
      if (this.#lapses.length < LAPSES_BEFORE_ADVICE) return;
      const longestMs = Math.max(...this.#lapses.map((lapse) => lapse.neededMs));
      warn(warningForLapses(this.windowMs, longestMs));
    }
  };
}

function warningForLapses(windowMs: number, neededMs: number): ServerWarning {
  const steps = Math.ceil((ADVICE_MARGIN * neededMs) / HOLDER_SHARE / ADVICE_STEP_MS);
  const advisedMs = Math.min(steps * ADVICE_STEP_MS, MAX_WINDOW_MS);
  return { kind: 'lease lapses', windowMs, renewalMs: Math.ceil(neededMs), advisedMs };
}
