/**
 * Compatibility entry point: `trace/fold.ts` with its names of version 1.2. It also registers the
 * log entries of the key-value store, so that a program that imports nothing else can rebuild a
 * store's state from its trace.
 */
import '../../beyond/store/links.ts';

export * from '../../trace/fold.ts';
export {
  /** @deprecated Use `findResumedStates`. */
  findResumedStates as resumedIn,
  /** @deprecated Use `ResumeTracker`. */
  ResumeTracker as Beginning,
} from '../../trace/fold.ts';
