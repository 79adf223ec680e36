import { digestOf } from '../../../beyond/store/links.ts';
import type { Invariant } from './invariant.ts';
import { StoreStates } from './store-states.ts';

export const ONE_STATE: Invariant = {
  number: 11,
  name: 'One state',
  sentence:
    'two servers that have come to the same instance have the same chain, by its digest, ' +
    'and the same state, if they are stores',
  paper: '"Paxos Made Simple", §3: the same commands in the same order make the same state',
  watch({ instances }) {
    const states = new StoreStates();
    /** Checks that the chain at an instance is the result of all links chosen before it. */
    const check = (instanceNumber: number, digest: string) => {
      const right = instances.at(instanceNumber).digest;
      if (right === null || right === digest) return null;
      const wrong = `its chain before instance ${instanceNumber} has the digest ${digest}`;
      return `${wrong}, but the chosen links give ${right}`;
    };
    return {
      start: ({ state }) => check(state.instanceNumber, digestOf(state)),
      resume: ({ state }) => check(state.instanceNumber, digestOf(state)),
      save: ({ instanceNumber, digest }) => check(instanceNumber, digest),
      advance: ({ instanceNumber, chain, digest }) => {
        const own = chain === null ? digest : digestOf(chain);
        if (own !== digest) return `it reports digest ${digest} for a chain whose digest is ${own}`;
        return check(instanceNumber, digest);
      },
      apply: (event) => states.apply(event),
      snapshot: (event) => states.snapshot(event),
    };
  },
};
