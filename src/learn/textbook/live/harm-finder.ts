/** Finds the first harm of a live run: two servers that disagree, or a log that is stuck. */
import { compareProposalIds, type Uid } from '../../../composable-paxos.ts';
import type { Cluster } from '../cluster.ts';
import { findStuckLog, formatCommand } from '../harm.ts';
import type { Command, Slot } from '../textbook-log.ts';
import type { Note } from './notes.ts';

/** The command that a server was the first to learn or apply in some place. */
interface Precedent {
  readonly uid: Uid;
  readonly command: Command;
}

export class HarmFinder {
  readonly #learned = new Map<Slot, Precedent>();
  readonly #applied: Precedent[] = [];
  /** How many slots each server had learned at its last check. */
  readonly #counts = new Map<Uid, number>();
  #hasFound = false;

  /** Checks a server after its turn. Returns a note only once. */
  find(cluster: Pick<Cluster, 'server'>, uid: Uid): Note | null {
    const { size } = cluster.server(uid).learner.chosen;
    if (this.#hasFound || this.#counts.get(uid) === size) return null;
    this.#counts.set(uid, size);
    const note = this.#findDisagreement(cluster, uid) ?? findGapForEver(cluster, uid);
    this.#hasFound = note !== null;
    return note;
  }

  #findDisagreement(cluster: Pick<Cluster, 'server'>, uid: Uid): Note | null {
    const { chosen, applied } = cluster.server(uid).learner;
    const detail = 'Their state machines differ from now on, and so do their answers to clients.';
    for (const [slot, command] of chosen) {
      const first = this.#learned.get(slot) ?? { uid, command };
      this.#learned.set(slot, first);
      if (first.command === command) continue;
      const [earlier, later] = [formatCommand(first.command), formatCommand(command)];
      const values = `${first.uid} has learned ${earlier}, and ${uid} ${later}`;
      const sentence = `The servers disagree about slot ${slot}: ${values}.`;
      return { topic: 'harm', sentence, detail, uid, slot };
    }
    for (const [index, command] of applied.entries()) {
      const first = this.#applied[index] ?? { uid, command };
      this.#applied[index] = first;
      if (first.command === command) continue;
      const [one, other] = [first.command, command].map(formatCommand);
      const sentence =
        `The servers disagree about the order: ${first.uid} has applied ${one} before ` +
        `${other}, and ${uid} has not.`;
      const [slot = 1] = [...chosen].find(([, value]) => value === command) ?? [];
      return { topic: 'harm', sentence, detail, uid, slot };
    }
    return null;
  }
}

/** A leader accepts its own proposals at once. So it will never fill a slot that it has skipped. */
function findGapForEver(cluster: Pick<Cluster, 'server'>, uid: Uid): Note | null {
  const { acceptor, learner } = cluster.server(uid);
  const slot = learner.commitIndex + 1;
  const isProposed =
    compareProposalIds(acceptor.entries[slot]?.proposalId ?? null, acceptor.promisedId) === 0;
  const isOutbid = acceptor.promisedId?.uid !== uid;
  const sentence = isProposed || isOutbid ? null : findStuckLog(cluster, uid);
  if (sentence === null) return null;
  const detail = 'No server can apply a command past the gap, so no client gets an answer.';
  return { topic: 'harm', sentence, detail, uid, slot };
}
