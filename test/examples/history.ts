import type { Link } from '../../src/chain.ts';
import type { Constructor, ReplicatedValue } from '../../src/replicated-value.ts';

const MOST_LINKS = 100;

/** Remembers the latest links, with null where a catch-up skipped some. Needs no other layer. */
export function History<TBase extends Constructor<ReplicatedValue>>(Base: TBase) {
  return class History extends Base {
    #links: (Link | null)[] = [];

    get history(): readonly (Link | null)[] {
      return this.#links;
    }

    protected override advanced(link: Link | null): void {
      super.advanced(link);
      this.#links = [...this.#links, link].slice(-MOST_LINKS);
    }
  };
}
