/**
 * A replica's log and change feed, under the instance numbers that HTTP clients see. After an
 * import these are higher than the replica's own: see `store/machine/numbering.ts`. So a position
 * that a client has kept from an earlier store is before the oldest one here.
 */
import type { Link, LinkId } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { InstanceChanges } from '../../store/watch.ts';
import type { ServedReplica } from './context.ts';

export class ClientLog {
  readonly #replica: ServedReplica;

  constructor(replica: ServedReplica) {
    this.#replica = replica;
  }

  get uid(): Uid {
    return this.#replica.uid;
  }

  get instanceNumber(): number {
    return this.#replica.reached;
  }

  get firstKept(): number {
    return this.#replica.firstKept + this.#replica.clientOffset;
  }

  get watchableFrom(): number {
    return this.#replica.watchableFrom + this.#replica.clientOffset;
  }

  linksFrom(instanceNumber: number, maxCount: number): readonly Link[] | null {
    return this.#replica.linksFrom(instanceNumber - this.#replica.clientOffset, maxCount);
  }

  linkIdAt(instanceNumber: number): LinkId | null {
    return this.#replica.linkIdAt(instanceNumber - this.#replica.clientOffset);
  }

  changesFrom(instanceNumber: number): InstanceChanges | null {
    const { clientOffset } = this.#replica;
    const changes = this.#replica.changesFrom(instanceNumber - clientOffset);
    return changes && { ...changes, instanceNumber: changes.instanceNumber + clientOffset };
  }

  watch(notify: () => void): () => void {
    return this.#replica.watch(notify);
  }
}
