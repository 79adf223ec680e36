/**
 * `DigestCheck`: the helper of `CatchUp` that detects a corrupt state.
 *
 * Two servers at the same instance have applied the same links, so they must have the same state.
 * If they do not, a disk or memory has failed or a file was edited, and Paxos itself would never
 * notice. So a server that polls its peers includes a digest of its state. If two digests differ,
 * both servers report it, since neither knows which is right. A server stops only if a quorum
 * agrees on a digest other than its own. A single peer is not enough: that peer's state may be the
 * wrong one.
 */
import type { Uid } from '../composable-paxos.ts';
import { FatalStateError } from '../validation/cluster-check.ts';

/** The minimum time between reports of one mismatch. Servers poll their peers less often. */
const REPORT_INTERVAL_MS = 5_000;

export class DigestCheck {
  /** The latest digest of each peer that has polled us in our open instance. */
  readonly #latest = new Map<Uid, { readonly digest: string; readonly atMs: number }>();

  clear(): void {
    this.#latest.clear();
  }

  /** Records a peer's digest. Returns true if it is new, or is due to be reported again. */
  record(from: Uid, digest: string, atMs: number): boolean {
    const previous = this.#latest.get(from);
    this.#latest.set(from, { digest, atMs });
    return previous?.digest !== digest || atMs >= previous.atMs + REPORT_INTERVAL_MS;
  }

  /**
   * Throws `FatalStateError` if a quorum has reported `peerDigest`, which differs from ours.
   * Quorums intersect, so no quorum can then agree with us.
   */
  throwIfOutvoted(
    peerDigest: string,
    server: { uids: readonly Uid[]; quorum: number; instanceNumber: number },
  ): void {
    const agreeing = server.uids.filter((uid) => this.#latest.get(uid)?.digest === peerDigest);
    if (agreeing.length < server.quorum) return;
    const where = `${agreeing.sort().join(' and ')} in instance ${server.instanceNumber}`;
    const causes =
      'a server was started from the wrong directory or an old copy, or its disk is faulty';
    // This is printed after the server's name, as in "server A stops: its state …".
    throw new FatalStateError(`its state differs from that of ${where}: ${causes}`);
  }
}
