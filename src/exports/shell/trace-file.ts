/**
 * Compatibility entry point: `trace-file.ts` with its names of version 1.2. It also registers the
 * log entries and events of the key-value store and of EPaxos, so that a program that imports
 * nothing else can write them.
 */
import '../../beyond/register-all.ts';

export * from '../../shell/output/trace-file.ts';
export {
  /** @deprecated Use `appendCrashEvent`. */
  appendCrashEvent as noteKill,
  /** @deprecated Use `ROTATED_SUFFIX`. */
  ROTATED_SUFFIX as OLDER_PIECE,
} from '../../shell/output/trace-file.ts';
