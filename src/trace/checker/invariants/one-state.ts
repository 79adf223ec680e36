/** Invariant 11: servers at the same instance have the same state. */
import { digestOf } from '../../../store/messages/links.ts';
import type { Invariant } from './invariant.ts';
import { INVARIANT } from './numbers.ts';
import { StoreStateChecker } from './store-states.ts';

export const SAME_STATE: Invariant = {
  number: INVARIANT.sameState,
  name: 'One state',
  sentence:
    'two servers at the same instance have the same chain digest and, ' +
    'if they are key-value stores, the same state',
  paper: '"Paxos Made Simple", §3: the same commands in the same order make the same state',
  watch(run) {
    const { instances } = run;
    const storeChecker = new StoreStateChecker();
    /** Checks that a server's digest at an instance is the result of all links chosen before it. */
    const checkDigest = (instanceNumber: number, digest: string) => {
      const expected = instances.at(instanceNumber).digest;
      if (expected === null || expected === digest) return null;
      const subject = `the server's chain before instance ${instanceNumber}`;
      return `${subject} differs from the chosen links`;
    };
    return {
      start: ({ state }) => checkDigest(state.instanceNumber, digestOf(state)),
      resume: ({ state }) => checkDigest(state.instanceNumber, digestOf(state)),
      save: ({ instanceNumber, digest }) => checkDigest(instanceNumber, digest),
      advance: (event) => {
        const { instanceNumber, chain, digest } = event;
        storeChecker.recordAdvance(event);
        const computed = chain === null ? digest : digestOf(chain);
        if (computed !== digest)
          return `the server reports digest ${digest} for a chain whose digest is ${computed}`;
        return checkDigest(instanceNumber, digest);
      },
      // Only key-value servers apply commands and take snapshots.
      apply: (event) => storeChecker.checkApply(event),
      snapshot: (event) =>
        storeChecker.checkSnapshot(event, run.isFullyTracedSoFar && !run.hasTraceGap),
    };
  },
};
