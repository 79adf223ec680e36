import type { Uid } from '../../src/composable-paxos.ts';
import type { Accept, Prepare } from '../../src/messages.ts';
import type { Constructor, ReplicatedValue } from '../../src/replicated-value.ts';

const SILENT: readonly Uid[] = ['C'];

/** Makes some servers answer only their own proposals. Needs no other layer. */
export function Silent<TBase extends Constructor<ReplicatedValue>>(Base: TBase) {
  return class Silent extends Base {
    protected override receivePrepare(from: Uid, message: Prepare): void {
      if (this.#answers(from)) super.receivePrepare(from, message);
    }

    protected override receiveAccept(from: Uid, message: Accept): void {
      if (this.#answers(from)) super.receiveAccept(from, message);
    }

    #answers(from: Uid): boolean {
      return from === this.uid || !SILENT.includes(this.uid);
    }
  };
}
