import { decodeDatagram } from 'multi-paxos-example/messages';
import { PlainReplica } from 'multi-paxos-example/replicas';
import type { Constructor, ReplicatedValue } from 'multi-paxos-example/replicated-value';
import { CatchUp } from 'multi-paxos-example/sync-strategy';
import type { UpdateQueue } from 'multi-paxos-example/update-queue';

export class Replica extends PlainReplica {}

export interface NamedClass extends Constructor<ReplicatedValue> {
  readonly title: string;
}

// The declarations must be able to name these inferred results.
export const create = <T>(Class: Constructor<T>) => new Class();
export const createReplica = (Class: Constructor<ReplicatedValue>) => new Class();
export const createQueue = (Class: Constructor<UpdateQueue>) => new Class();
export const wrapReplica = (Class: Constructor<ReplicatedValue>) => CatchUp(Class);
export const wrapQueue = (Class: Constructor<UpdateQueue>) => CatchUp(Class);
export const replica: Replica = create(Replica);
export const rejectionOf = (bytes: Uint8Array) => {
  const decoded = decodeDatagram(bytes, ['A']);
  return 'rejected' in decoded ? decoded : null;
};
