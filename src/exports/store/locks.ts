/** Compatibility entry point: `Locks` with its API of version 1.1, which takes whole commands. */
import { Locks as CurrentLocks, type Expiry } from '../../beyond/store/locks.ts';

export * from '../../beyond/store/locks.ts';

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
    const [verb, name = '', second = '', third = ''] = words;
    if (verb === 'lock') return this.take(name, second, Number(third), instanceNumber);
    const whyNot = this.whyNotHeld(name, Number(second), instanceNumber);
    if (whyNot !== null) return whyNot;
    return verb === 'renew' ? this.renew(name, Number(third), instanceNumber) : this.end(name);
  }

  /** Releases an expired lock, unless it has since been renewed or acquired again. */
  expire({ name, since }: Expiry): string {
    return this.whyNotOver(name, since) ?? this.end(name);
  }
}
