/** What a server prints while it waits for its peers. */
import { quorumOf } from '../../composable-paxos.ts';
import { canShortenWait, isQuorumEnough, type Wait } from '../../io/host/wait.ts';
import { formatList } from '../../trace/printable.ts';
import type { PlainOptions } from './plain-options.ts';

/** Says for whom a server waits, and why. */
export function describeWait({ doubt, peers, isAlone }: Wait, { uid }: PlainOptions): string {
  if (isAlone) {
    const [servers, quorum] = [peers.length + 1, quorumOf(peers.length + 1)];
    const others = quorum === 2 ? peers.join(' or ') : `${quorum - 1} of ${formatList(peers)}`;
    return `${uid} waits for ${others} to start: a quorum is ${quorum} of ${servers} servers`;
  }
  const why = doubt === 'new' ? `${uid} has no state yet` : `the files of ${uid} may be a copy`;
  return `${why}, so it asks ${formatList(peers)} to vouch for it before it votes`;
}

/** Returns the advice for a server that has waited for long. It names only its own flags. */
export function adviceWhileWaiting(
  { doubt, peers, isAlone }: Wait,
  options: PlainOptions,
): string[] {
  if (isAlone) return [];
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
