/** Uses of the replicas' types that version 1.9 accepts, also with `--declaration`. */
import type { Queue } from 'multi-paxos-example/contracts';
import { PlainReplica } from 'multi-paxos-example/replicas';
import { type Constructor, ReplicatedValue } from 'multi-paxos-example/replicated-value';
import { CatchUp } from 'multi-paxos-example/sync-strategy';
import type { UpdateQueue } from 'multi-paxos-example/update-queue';

export function OldNames<TBase extends Constructor<ReplicatedValue>>(Base: TBase): TBase {
  return class OldNames extends Base {
    protected override refused(): void {
      if (this.everybody.length > 1) super.refused();
    }
  };
}
export class OldReplica extends OldNames(CatchUp(ReplicatedValue)) {}

// A subclass of a stack, and a layer that needs a contract, may use an old name for something else.
export class OwnNames extends PlainReplica {
  names = ['plum'];
  refused = 0;
}
export const Replica: typeof PlainReplica = OwnNames;
export function OwnMembers<TBase extends Constructor<Queue>>(Base: TBase): TBase {
  return class OwnMembers extends Base {
    members = new Set<string>();
  };
}

export interface NamedClass extends Constructor<ReplicatedValue> {
  readonly title: string;
}

// The declarations must be able to name these inferred results.
export const create = <T>(Class: Constructor<T>) => new Class();
export const createReplica = (Class: Constructor<ReplicatedValue>) => new Class();
export const createQueue = (Class: Constructor<UpdateQueue>) => new Class();
export const wrapReplica = (Class: Constructor<ReplicatedValue>) => CatchUp(Class);
export const wrapQueue = (Class: Constructor<UpdateQueue>) => CatchUp(Class);
export const replica: OldReplica = create(OldReplica);
