/**
 * Broken on purpose: stores that each break one rule of locks.
 *
 * A *break* is a deliberate bug, and the field `breaks` describes it. Normally a lock expires only
 * through an `expire` command in the replicated log, which names the grant that it ends (`since`).
 */

import { KeyValue } from '../../../beyond/store/key-value.ts';
import {
  type Expiry,
  formatExpireCommand,
  isLockPiece,
  parseExpireCommand,
} from '../../../beyond/store/locks.ts';
import { getValue } from '../../../beyond/store/sorted-map.ts';
import type { StateMachine } from '../../../beyond/store/state-machine.ts';
import type { StorePiece } from '../../../beyond/store/store.ts';
import { SmallStoreReplica } from '../replicas.ts';
import { defineBugs } from './layers.ts';
import { withTransformedSnapshots } from './stores.ts';

/** Rewrites an expiry command to end the current lock, even if another client has acquired it. */
function expireCurrentLock(line: string, { locks }: KeyValue): string {
  const { name = '' } = parseExpireCommand(line) ?? {};
  const since = getValue(locks, name)?.since;
  return since === undefined ? line : formatExpireCommand({ name, since });
}

/** Strips the fencing token condition from a `set` command. */
function withoutToken(line: string): string {
  // Keep `set KEY VALUE`, where the value may be a quoted string, and drop `if-token …`.
  return line.replace(/^(set \S+ (?:"(?:[^"\\]|\\.)*"|\S+)) if-token .*/, '$1');
}

/** Omits a piece of a snapshot, `[section, content]`, if it holds a lock. */
const withoutLocks = (piece: StorePiece) => (isLockPiece(piece[1]) ? null : piece);

/** Returns a store class that rewrites each chosen command with `rewrite` before applying it. */
function withRewrittenCommands(rewrite: (line: string, machine: KeyValue) => string) {
  class RewritingMachine extends KeyValue {
    override apply(line: string, instanceNumber: number): string {
      return super.apply(rewrite(line, this), instanceNumber);
    }
  }
  return class OtherMachineReplica extends SmallStoreReplica {
    protected override createMachine(): StateMachine {
      return new RewritingMachine();
    }
  };
}

/** The lock breaks. Each lists the invariants that it may violate first. */
export const LOCK_BUGS = defineBugs(['store'], {
  'lock-ends-by-local-clock': {
    breaks: 'each server ends a lock when its own clock says so, without a link',
    invariants: [9, 11],
    replicaClass: class LockEndsByLocalClock extends SmallStoreReplica {
      #latestMachine: StateMachine | null = null;

      protected override createMachine(): StateMachine {
        this.#latestMachine = super.createMachine();
        return this.#latestMachine;
      }

      /** Applies the expiry locally, instead of proposing it. */
      protected override proposeExpiry(expiry: Expiry): void {
        this.#latestMachine?.apply(formatExpireCommand(expiry), this.instanceNumber);
      }
    },
  },
  'end-of-any-lock': {
    breaks: 'a late link ends a lock that was renewed or has another holder since',
    invariants: [9],
    firstSeed: 302,
    replicaClass: withRewrittenCommands(expireCurrentLock),
  },
  'token-not-checked': {
    breaks: 'a command with an old token takes effect',
    invariants: [9],
    replicaClass: withRewrittenCommands(withoutToken),
  },
  'snapshot-without-locks': {
    breaks: 'a snapshot does not contain the locks',
    invariants: [11],
    replicaClass: withTransformedSnapshots(SmallStoreReplica, withoutLocks),
  },
});
