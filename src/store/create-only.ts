/**
 * Create-only locks: a `lock` command that must not renew a lock that its owner holds already.
 *
 * A proposer has applied all earlier links, and its proposal is chosen in the open instance or not
 * at all. So it knows the state to which its command will be applied. It proposes a create-only
 * command only if neither that state nor an earlier command of its batch gives the owner the lock.
 * Otherwise it refuses the request. That refusal is provisional, so the sender then records its
 * loss in the chain, with a *losing command* under the same request id.
 *
 * The chain thus contains only ordinary commands.
 */
import { type ClientLink, isUpdate } from '../chain.ts';
import { writesOf } from './groups.ts';
import { MAX_LOCKS } from './machine/locks.ts';
import { getValue, sizeOf, type Tree } from './machine/sorted-map.ts';
import { type Lock, splitWords } from './machine/state-machine.ts';

/** Returns whether this link of the queue may renew a lock, if it is proposed now. */
export function mayRenewLock(
  link: ClientLink,
  queue: readonly ClientLink[],
  locks: Tree<Lock>,
): boolean {
  const [verb, name = '', owner] = wordsOf(link);
  if (verb !== 'lock') return false;
  const holder = getValue(locks, name)?.owner;
  if (holder !== undefined && holder === owner) return true;
  // While the lock cannot be acquired, all requests for it fail, so they can share a batch.
  let mayBeAcquired = holder === undefined && sizeOf(locks) < MAX_LOCKS;
  const position = queue.findIndex(({ id }) => id === link.id);
  for (const earlier of queue.slice(0, position).flatMap(writesOf).map(wordsOf)) {
    const isSameLock = earlier[1] === name;
    if (mayBeAcquired && earlier[0] === 'lock' && isSameLock && earlier[2] === owner) return true;
    // The release of another lock helps only by making room.
    if (isSameLock || holder === undefined) mayBeAcquired ||= mayRelease(earlier, locks);
  }
  return false;
}

/** Returns whether a command may release one of these locks. */
function mayRelease([verb, name = '', token = '']: readonly string[], locks: Tree<Lock>): boolean {
  if (verb !== 'unlock') return verb === 'expire';
  return Number(token) === getValue(locks, name)?.token;
}

function wordsOf(link: ClientLink): readonly string[] {
  return (isUpdate(link) && splitWords(link.update)) || [];
}

/**
 * Formats the losing command. No lock ever has its token, so it changes nothing, and its answer
 * says who holds the lock.
 */
export function formatLosingCommand(name: string, ms: string): string {
  return `renew ${name} ${Number.MAX_SAFE_INTEGER} ${ms}`;
}
