/** Lets any number of calls share an `AbortSignal`. Node warns of a leak from 11 listeners on. */
import type { CallOptions } from './layers/api.ts';

type Signal = NonNullable<CallOptions['signal']>;

const sharedSignals = new WeakMap<Signal, Signal>();

/** Returns a signal that follows `signal`, and has at most one listener on it for all its own. */
export function shareSignal(signal: Signal): Signal {
  const shared = sharedSignals.get(signal) ?? createSharedSignal(signal);
  sharedSignals.set(signal, shared);
  return shared;
}

function createSharedSignal(signal: Signal): Signal {
  const listeners = new Set<() => void>();
  const abort = () => {
    for (const listener of listeners) listener();
  };
  return {
    get aborted() {
      return signal.aborted;
    },
    addEventListener(type, listener) {
      if (listeners.size === 0) signal.addEventListener(type, abort);
      listeners.add(listener);
    },
    removeEventListener(type, listener) {
      listeners.delete(listener);
      if (listeners.size === 0) signal.removeEventListener(type, abort);
    },
  };
}
