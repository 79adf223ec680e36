/** When a server of `layers/lost-disk/vouching.ts` need not wait for all its peers. */
import { readdirSync } from 'node:fs';
import type { Uid } from '../../composable-paxos.ts';
import type { Doubt } from '../../layers/lost-disk/vouching.ts';

export interface WaitOptions {
  /** Pass `isQuorumEnough` the real path of the directory that the server has locked. */
  readonly stateDirectory: string;
  /** The operator's word that this server has never voted. */
  readonly isNewCluster: boolean;
  /** The operator's word that this server's files are the latest. */
  readonly isMoved: boolean;
  /** Whether all servers are on this machine, and use the default directory. */
  readonly sharesDirectory: boolean;
}

/** Tests whether the peers that have `vouched`, a quorum with this server, are enough. */
export function isQuorumEnough(
  { stateDirectory, isNewCluster, isMoved, sharesDirectory }: WaitOptions,
  doubt: Doubt,
  vouched: readonly Uid[],
  missing: readonly Uid[],
): boolean {
  if (doubt === 'new' ? isNewCluster : isMoved) return true;
  if (doubt === 'copy' || !sharesDirectory) return false;
  // The quorum has one disk, and it shows that the missing peers have never run.
  const names = readdirSync(stateDirectory);
  const hasFiles = (uid: Uid) => names.some((name) => name.startsWith(`${uid}.`));
  return vouched.every(hasFiles) && !missing.some(hasFiles);
}
