/**
 * Backward compatibility: re-exports `trace/fold.ts`, and adds the names that version 1.2 used. It
 * also registers the key-value store's types of log entry. So a program needs no other import to
 * rebuild the state of a key-value server from its trace.
 */
import '../../../beyond/store/links.ts';

export * from '../../../trace/fold.ts';
export {
  /** @deprecated Use `findResumedStates`. */
  findResumedStates as resumedIn,
  /** @deprecated Use `ResumeTracker`. */
  ResumeTracker as Beginning,
} from '../../../trace/fold.ts';
