import { askerOf, isUpdate, type Link } from '../../src/chain.ts';
import type { Uid } from '../../src/composable-paxos.ts';
import type { Timer } from '../../src/environment.ts';
import type { Constructor, ReplicatedValue } from '../../src/replicated-value.ts';

const TELL_INTERVAL_MS = 5_000;

/** Counts and reports the updates of each server. Needs no other layer. */
export function Tally<TBase extends Constructor<ReplicatedValue>>(Base: TBase) {
  return class Tally extends Base {
    #updates = new Map<Uid, number>();
    #tell: Timer | null = null;

    updatesOf(uid: Uid): number {
      return this.#updates.get(uid) ?? 0;
    }

    override start(): void {
      super.start();
      this.#tellLater();
    }

    override stop(): void {
      this.#tell?.cancel();
      super.stop();
    }

    protected override advanced(link: Link | null): void {
      super.advanced(link);
      if (link === null || !isUpdate(link)) return;
      const asker = askerOf(link);
      this.#updates.set(asker, this.updatesOf(asker) + 1);
    }

    #tellLater(): void {
      this.#tell = this.environment.clock.after(TELL_INTERVAL_MS, () => {
        this.#tellLater();
        const counts = this.uids.map((uid) => `${uid} ${this.updatesOf(uid)}`);
        const why = `updates so far: ${counts.join(', ')}`;
        this.environment.trace({ event: 'timer', instanceNumber: this.instanceNumber, why });
      });
    }
  };
}
