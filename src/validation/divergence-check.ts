/**
 * Divergence detection. Two servers at the same instance have applied the same links, so they
 * must have the same state. If they do not, a disk or memory has failed or a file was edited, and
 * Paxos itself would never notice. So a server that polls its peers includes a digest of its state.
 * If two digests differ, both servers report it, since neither knows which is right. A server stops
 * only if a quorum agrees on a digest other than its own. A single peer is not enough: that peer's
 * state may be the wrong one.
 */

import { FatalStateError } from './cluster-check.ts';

/** The minimum time between reports of one mismatch. Servers poll their peers less often. */
const REPORT_INTERVAL_MS = 5_000;

/** Tracks the latest digest of each peer that is at the same instance as this server. */
export class DivergenceCheck {
  readonly #latest = new Map<string, { readonly digest: string; readonly atMs: number }>();

  /** Forgets all digests. Call it when this server moves on to another instance. */
  clear(): void {
    this.#latest.clear();
  }

  /** Records a peer's digest. Returns true if it is new, or is due to be reported again. */
  recordPeerDigest(from: string, digest: string, atMs: number): boolean {
    const previous = this.#latest.get(from);
    this.#latest.set(from, { digest, atMs });
    return previous?.digest !== digest || atMs >= previous.atMs + REPORT_INTERVAL_MS;
  }

  /**
   * Throws `FatalStateError` if a quorum of `voters` reported the digest `peerDigest`, which
   * differs from ours. Quorums intersect, so no quorum can then agree with us.
   */
  throwIfOutvoted(
    peerDigest: string,
    voters: readonly string[],
    quorum: number,
    instance: number,
  ): void {
    const agreeing = voters.filter((uid) => this.#latest.get(uid)?.digest === peerDigest);
    if (agreeing.length < quorum) return;
    const where = `${[...agreeing].sort().join(' and ')} in instance ${instance}`;
    const causes =
      'a server was started from the wrong directory or an old copy, or its disk is faulty';
    // The message is printed after the name of this server, as in "server A stops: its state …".
    throw new FatalStateError(`its state differs from that of ${where}: ${causes}`);
  }
}
