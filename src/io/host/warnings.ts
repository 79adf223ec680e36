/** The problems that need a person, but do not stop a server. */

import type { Uid } from '../../composable-paxos.ts';
import { UID } from '../../validation/shapes.ts';
import type { NetworkWarning } from '../udp/udp-messenger.ts';
import type { LapseWarning } from './lease-lapses.ts';
import type { Wait } from './wait.ts';

export type ServerWarning =
  | NetworkWarning
  /** `peer` and this server have recorded different storage ids for server `uid`. */
  | { readonly kind: 'storage ids differ'; readonly peer: Uid; readonly uid: Uid }
  /** The server has waited for a while for its peers to vouch for it. */
  | ({ readonly kind: 'still waiting' } & Wait)
  /** A peer has refused the server's state, so the server rejoins. */
  | { readonly kind: 'rejoins'; readonly why: string }
  | LapseWarning
  /** Too few other servers still have their state. */
  | { readonly kind: 'rejoin stuck' }
  /** The server knows from which instance on it may vote again. */
  | { readonly kind: 'rejoin waiting' };

export type OnWarning = (warning: ServerWarning) => void;

/** Returns a function that passes a warning to `warn`, unless its topic has come up before. */
export function warnOncePerTopic(warn: OnWarning): OnWarning {
  const topics = new Set<string>();
  return (warning) => {
    const causes = warning.kind === 'keeps rejecting' ? causesOfRejections(warning.source) : [];
    if ([warning, ...causes].some((other) => topics.has(topicOf(other)))) return;
    topics.add(topicOf(warning));
    // Wait for the end of the turn, so that advice follows the trace line about the problem.
    queueMicrotask(() => warn(warning));
  };
}

/** Returns the warnings that explain, with better advice, why a source's messages are rejected. */
function causesOfRejections(source: string): ServerWarning[] {
  return [
    { kind: 'other cluster', source, theirs: '', ours: '' },
    { kind: 'other key', peer: source },
    { kind: 'too old', peer: source },
    { kind: 'storage ids differ', peer: source, uid: source },
  ];
}

/** Returns a warning's kind, with the peer that it is about. Addresses are too many to remember. */
function topicOf(warning: ServerWarning): string {
  if (warning.kind === 'still waiting' && warning.missingStarts !== null) return 'no quorum yet';
  if (warning.kind === 'invalid message') return `${warning.kind} ${warning.peer} ${warning.type}`;
  if ('peer' in warning) return `${warning.kind} ${warning.peer}`;
  const isAboutPeer = 'source' in warning && UID.test(warning.source);
  return isAboutPeer ? `${warning.kind} ${warning.source}` : warning.kind;
}
