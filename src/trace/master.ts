/** Derives from a server's lease events until when that server is master. */
import type { ReplicaEvents } from '../events/replica-events.ts';

type LeaseEvent = ReplicaEvents['lease'] & { readonly at: number };

/** Returns whether the event makes its server master, or lets it stay master for longer. */
export function grantsLease({ what }: LeaseEvent): boolean {
  return what === 'ours' || what === 'extended';
}

/**
 * Returns when the server's own lease ends after this event, or null if it holds none. `endMs` is
 * the result for its previous lease event.
 */
export function leaseEndAfter(event: LeaseEvent, endMs: number | null): number | null {
  if (event.what === 'wanted') return endMs;
  return grantsLease(event) ? event.at + event.lastsMs : null;
}
