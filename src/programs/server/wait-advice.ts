/** What a server prints while it waits for its peers. */
import { quorumOf } from '../../composable-paxos.ts';
import { canShortenWait, isQuorumEnough, type Wait } from '../../io/host/wait.ts';
import { formatList } from '../../trace/printable.ts';
import type { PlainOptions } from './plain-options.ts';

/** Says for whom a server waits, and why. */
export function describeWait(wait: Wait, { uid, cluster }: PlainOptions): string {
  const { doubt, peers, missingStarts } = wait;
  if (missingStarts !== null) {
    const others =
      missingStarts === 1 ? peers.join(' or ') : `${missingStarts} of ${formatList(peers)}`;
    const quorum = `a quorum is ${quorumOf(cluster.size)} of ${cluster.size} servers`;
    return `${uid} waits for ${others} to start: ${quorum}`;
  }
  const why = doubt === 'new' ? `${uid} has no state yet` : `the files of ${uid} may be a copy`;
  return `${why}, so it asks ${formatList(peers)} to vouch for it before it votes`;
}

/** Returns the advice for a server that has waited for long. It names only its own flags. */
export function adviceWhileWaiting(
  { doubt, peers, missingStarts }: Wait,
  options: PlainOptions,
): string[] {
  if (missingStarts !== null) return [];
  const { uid } = options;
  const names = formatList(peers);
  const start = `${uid} still waits: start ${names}.`;
  if (isQuorumEnough(options, doubt) || !canShortenWait(options, doubt)) return [start];
  if (doubt === 'new') {
    return [
      `${start} If ${uid} has run before, check --state-dir. If it has never run, restart it ` +
        'once with --new-cluster: it then waits only for a quorum.',
    ];
  }
  return [
    `${start} If these are the latest files of ${uid}, restart it once with --moved: it then ` +
      'waits only for a quorum. With a backup, that can lose writes.',
  ];
}
