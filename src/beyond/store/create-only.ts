/**
 * Create-only locks: a `lock` command that must not renew a lock that its owner holds already.
 *
 * A proposer has applied all earlier links, and its proposal is chosen in the open instance or not
 * at all. So it knows the state to which its command will be applied. It proposes a create-only
 * command only if neither that state nor an earlier command of its batch gives the owner the lock.
 * Otherwise it refuses the request. That refusal is provisional, so the sender then records its
 * loss in the chain, with a *losing command* under the same request id.
 *
 * The chain thus contains only ordinary commands, which every release applies in the same way. A
 * new command would make an older server diverge, and no server knows the release of a peer that is
 * down.
 */
import { type ClientLink, isUpdate } from '../../chain.ts';
import { getValue, type Tree } from './sorted-map.ts';
import { type Lock, splitWords } from './state-machine.ts';

/** Returns whether this link of the queue may renew a lock, if it is proposed now. */
export function mayRenewLock(
  link: ClientLink,
  queue: readonly ClientLink[],
  locks: Tree<Lock>,
): boolean {
  const wanted = parseLockCommand(link);
  if (wanted === null) return false;
  if (getValue(locks, wanted.name)?.owner === wanted.owner) return true;
  const earlier = queue.slice(0, queue.indexOf(link)).map(parseLockCommand);
  return earlier.some((other) => other?.name === wanted.name && other.owner === wanted.owner);
}

function parseLockCommand(link: ClientLink): { name: string; owner: string } | null {
  const [verb, name = '', owner = ''] = (isUpdate(link) && splitWords(link.update)) || [];
  return verb === 'lock' ? { name, owner } : null;
}

/**
 * Formats the losing command. No lock ever has its token, so it changes nothing, and its answer
 * says who holds the lock.
 */
export function formatLosingCommand(name: string, ms: string): string {
  return `renew ${name} ${Number.MAX_SAFE_INTEGER} ${ms}`;
}
