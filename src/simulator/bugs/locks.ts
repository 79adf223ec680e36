/**
 * Broken on purpose: key-value stores, each with one bug in its locks.
 *
 * Normally a lock expires only through an `expire` command in the replicated log. That command
 * names one grant or renewal of the lock. So a delayed command has no effect on a lock that has
 * since been renewed or granted again.
 */

import { KeyValue } from '../../store/machine/key-value.ts';
import {
  type Expiry,
  formatExpireCommand,
  isLockPiece,
  parseExpireCommand,
} from '../../store/machine/locks.ts';
import { getValue } from '../../store/machine/sorted-map.ts';
import type { StateMachine } from '../../store/machine/state-machine.ts';
import type { StorePiece } from '../../store/store.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { SmallStoreReplica } from '../world/replicas.ts';
import { defineBugs } from './bug.ts';
import { withTransformedSnapshots } from './stores.ts';

/** Rewrites an expiry command to end the current lock, even if another client has acquired it. */
function expireCurrentLock(command: string, { locks }: KeyValue): string {
  const { name = '' } = parseExpireCommand(command) ?? {};
  const lock = getValue(locks, name);
  return lock?.since === undefined ? command : formatExpireCommand({ name, since: lock.since });
}

/** Strips the fencing token condition from a `set` command. */
function withoutToken(command: string): string {
  // Keep `set KEY VALUE`, where the value may be a quoted string, and drop `if-token …`.
  return command.replace(/^(set \S+ (?:"(?:[^"\\]|\\.)*"|\S+)) if-token .*/, '$1');
}

/** Omits a piece (one record of a snapshot, `[section, content]`) if its content is a lock. */
const withoutLocks = (piece: StorePiece) => (isLockPiece(piece[1]) ? null : piece);

/** Returns a store class that rewrites each chosen command with `rewrite` before applying it. */
function withRewrittenCommands(rewrite: (command: string, machine: KeyValue) => string) {
  class RewritingMachine extends KeyValue {
    override apply(command: string, instanceNumber: number): string {
      return super.apply(rewrite(command, this), instanceNumber);
    }
  }
  return class OtherMachineReplica extends SmallStoreReplica {
    protected override createMachine(): StateMachine {
      return new RewritingMachine();
    }
  };
}

export const LOCK_BUGS = defineBugs(['store'], {
  'lock-ends-by-local-clock': {
    description: 'each server ends a lock when its own clock says so, without a log entry',
    invariants: [INVARIANT.correctReplies, INVARIANT.sameState],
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
    description: 'a delayed expire command ends a lock that has since been renewed or reacquired',
    invariants: [INVARIANT.correctReplies],
    firstSeed: 290, // earlier seeds do not expose the bug
    replicaClass: withRewrittenCommands(expireCurrentLock),
  },
  'token-not-checked': {
    description: 'a command with a stale fencing token takes effect',
    invariants: [INVARIANT.correctReplies],
    firstSeed: 16, // earlier seeds do not expose the bug
    replicaClass: withRewrittenCommands(withoutToken),
  },
  'snapshot-without-locks': {
    description: 'a snapshot does not contain the locks',
    invariants: [INVARIANT.sameState],
    replicaClass: withTransformedSnapshots(SmallStoreReplica, withoutLocks),
  },
});
