/**
 * Compatibility entry point: re-exports `shell/output/trace-file.ts`, and adds the names that
 * version 1.2 used. It also registers the log entries and events of the key-value store and of
 * EPaxos. A program can then write those to a trace without any other import.
 */
import '../../../beyond/register-all.ts';

export * from '../../../shell/output/trace-file.ts';
export {
  /** @deprecated Use `appendCrashEvent`. */
  appendCrashEvent as noteKill,
  /** @deprecated Use `ROTATED_SUFFIX`. */
  ROTATED_SUFFIX as OLDER_PIECE,
} from '../../../shell/output/trace-file.ts';
