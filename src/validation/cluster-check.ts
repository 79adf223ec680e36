/**
 * Checks at startup that a server's saved state belongs to the cluster in its configuration. The
 * caller prefixes each error message with the server's name or the path of the state file.
 */
import { excerpt } from './mismatch.ts';
import { ANY_UID, isListOf, isUid } from './shapes.ts';

/** A fatal error: the server must not continue with its state. The message says why. */
export class FatalStateError extends Error {}

/** The error for a saved state whose members differ from the configured servers. */
export class OtherClusterError extends FatalStateError {
  /** The servers that the state names, separated by spaces. */
  readonly members: string;

  constructor(members: string, configured: string) {
    super(`its state belongs to cluster ${members}, not ${configured}`);
    this.members = members;
  }
}

/**
 * Throws unless a saved state's `members` are the configured servers `uids`. Quorums of two
 * different memberships need not intersect, so a value chosen by one could be missed by the other.
 */
export function checkCluster(members: unknown, uids: readonly string[]): void {
  if (!isListOf(isUid)(members, ANY_UID))
    throw new Error('the field "members" of its state is invalid: expected a list of server names');
  const saved = [...members].sort().join(' ');
  const configured = [...uids].sort().join(' ');
  if (saved !== configured) throw new OtherClusterError(saved, configured);
}

/** Throws a `RangeError` unless a saved state can have these names, and `uids` has each once. */
export function checkNames(uid: string, uids: readonly string[]): void {
  for (const name of [uid, ...uids]) {
    if (isUid(name, ANY_UID)) continue;
    const expected = 'a capital letter, optionally followed by a number from 1 to 9999';
    throw new RangeError(`invalid server name ${excerpt(name)}: expected ${expected}`);
  }
  const repeated = uids.find((name, index) => uids.indexOf(name) < index);
  if (repeated !== undefined) throw new RangeError(`server ${repeated} is listed twice`);
}
