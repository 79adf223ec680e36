/**
 * Keeps the former API of the key-value store's locks, for backward compatibility. It adds the
 * methods `apply` and `expire` to `Locks`, and re-exports renamed functions and constants under
 * their old names. In the commands below, `TOKEN` is a fencing token.
 */
import { Locks as CurrentLocks, type Expiry } from '../../../beyond/store/locks.ts';

export * from '../../../beyond/store/locks.ts';

/** @deprecated Use `COMMANDS` of `commands.ts`. */
export const LOCK_COMMANDS: readonly string[] = [
  'lock NAME OWNER MS',
  'renew NAME TOKEN MS',
  'unlock NAME TOKEN',
];
/** @deprecated Use the table in `queries.ts`. */
export const LOCK_QUERIES: readonly string[] = ['lock NAME'];

export class Locks extends CurrentLocks {
  /** Applies `lock NAME OWNER MS`, `renew NAME TOKEN MS` or `unlock NAME TOKEN`. */
  apply(words: readonly string[], instanceNumber: number): string {
    const [verb, name = '', ownerOrToken = '', durationMs = ''] = words;
    if (verb === 'lock')
      return this.acquire(name, ownerOrToken, Number(durationMs), instanceNumber);
    const holderError = this.checkHeld(name, Number(ownerOrToken), instanceNumber);
    if (holderError !== null) return holderError;
    return verb === 'renew'
      ? this.renew(name, Number(durationMs), instanceNumber)
      : this.release(name);
  }

  /** Releases an expired lock, unless it has since been renewed or acquired again. */
  expire({ name, since: renewedAtInstance }: Expiry): string {
    return this.checkCanExpire(name, renewedAtInstance) ?? this.release(name);
  }
}
export {
  /** @deprecated Use `formatExpireCommand`. */
  formatExpireCommand as expiryLine,
  /** @deprecated Use `INVALID_LOCK_NAME_MESSAGE`. */
  INVALID_LOCK_NAME_MESSAGE as WHY_NO_NAME,
  /** @deprecated Use `INVALID_TOKEN_MESSAGE`. */
  INVALID_TOKEN_MESSAGE as WHY_NO_TOKEN,
  /** @deprecated Use `MAX_LOCK_MS`. */
  MAX_LOCK_MS as MOST_LOCK_MS,
  /** @deprecated Use `MAX_LOCKS`. */
  MAX_LOCKS as MOST_LOCKS,
  /** @deprecated Use `MIN_LOCK_MS`. */
  MIN_LOCK_MS as LEAST_LOCK_MS,
  /** @deprecated Use `parseExpireCommand`. */
  parseExpireCommand as expiryIn,
  /** @deprecated Use `parseHeldLock`. */
  parseHeldLock as heldIn,
  /** @deprecated Use `parseLockHolder`. */
  parseLockHolder as holderIn,
  /** @deprecated Use `parseLockToken`. */
  parseLockToken as tokenIn,
  /** @deprecated Use `validateFence`. */
  validateFence as whyNoFence,
  /** @deprecated Use `validateLockArguments`. */
  validateLockArguments as whyNoLockCommand,
  /** @deprecated Use `validateLockDuration`. */
  validateLockDuration as whyNoDuration,
} from '../../../beyond/store/locks.ts';
