/** Invariant 2: a server reports a value as chosen only if it is the chosen one. */
import type { Link } from '../../../chain.ts';
import type { Invariant } from './invariant.ts';
import { formatLink, formatLinks, isSameLink } from './links.ts';
import { INVARIANT } from './numbers.ts';

export const STABILITY: Invariant = {
  number: INVARIANT.stability,
  name: 'Stability',
  sentence:
    'what a replica announced as chosen for an instance is what was chosen, and never changes',
  paper: '"Paxos Made Simple", §2.1: nobody learns that a value is chosen unless it is',
  watch(run) {
    const { instances } = run;

    /** Checks a server's report that `link` is chosen in this instance. */
    const checkReportedAsChosen = (instanceNumber: number, link: Link) => {
      const { chosen, isForgotten } = instances.at(instanceNumber);
      if (chosen === null && isForgotten) return null;
      if (chosen === null) {
        return `the server reports ${formatLink(link)} as chosen, but no quorum has accepted it`;
      }
      if (isSameLink(chosen, link)) return null;
      const [reported, actual] = formatLinks(link, chosen);
      const fact = `${actual} was chosen in instance ${instanceNumber}`;
      return `the server reports ${reported}, but ${fact}`;
    };

    /** Checks that a server enters an instance only after the previous one is decided. */
    const checkEnteredInstance = (instanceNumber: number) => {
      // The chain before this instance is null until the previous link is chosen.
      const { before, isForgotten } = instances.at(instanceNumber);
      if (before !== null || !run.isFullyTracedSoFar || isForgotten) return null;
      const action = `the server has moved on to instance ${instanceNumber}`;
      return `${action}, but nothing is chosen yet in instance ${instanceNumber - 1}`;
    };

    return {
      chosen: ({ instanceNumber, value }) => checkReportedAsChosen(instanceNumber, value),
      // `link` is the value of the previous instance.
      advance: ({ instanceNumber, link }) =>
        (link === null ? null : checkReportedAsChosen(instanceNumber - 1, link)) ??
        checkEnteredInstance(instanceNumber),
      start: ({ state }) => checkEnteredInstance(state.instanceNumber),
    };
  },
};
