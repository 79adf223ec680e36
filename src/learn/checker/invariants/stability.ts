/**
 * Invariant 2: a server reports a value as chosen only if it is the chosen one.
 *
 * A value is a *link*, an entry of the replicated log. An instance `isForgotten` if the checker
 * lacks some of its events.
 */
import type { Link } from '../../../chain.ts';
import type { Invariant } from './invariant.ts';
import { describeLink, isSameLink } from './links.ts';
import { INVARIANT } from './numbers.ts';

export const STABILITY: Invariant = {
  number: INVARIANT.stability,
  name: 'Stability',
  sentence:
    'what a replica announced as chosen for an instance is what was chosen, and never changes',
  paper: '"Paxos Made Simple", §2.1: nobody learns that a value is chosen unless it is',
  // Creates one check per kind of event. A check returns a description of the violation, or null.
  // `run` holds the facts that the checker has derived from the traces so far.
  watch(run) {
    const { instances, areAllServersTraced } = run;

    const checkAnnounced = (instanceNumber: number, link: Link) => {
      const { chosen, isForgotten } = instances.at(instanceNumber);
      if (chosen === null && isForgotten) return null;
      if (chosen === null) return `no quorum has accepted ${describeLink(link)} yet`;
      if (isSameLink(chosen, link)) return null;
      return `in instance ${instanceNumber} ${describeLink(chosen)} was chosen`;
    };

    /** Checks that a server opens an instance only after the previous one is decided. */
    const checkOpened = (instanceNumber: number) => {
      // The log before this instance is null until the previous link is chosen.
      const { before: logBefore, isForgotten } = instances.at(instanceNumber);
      if (logBefore !== null || !areAllServersTraced || isForgotten) return null;
      return `nothing is chosen yet in instance ${instanceNumber - 1}`;
    };

    return {
      chosen: ({ instanceNumber, value }) => checkAnnounced(instanceNumber, value),
      advance: ({ instanceNumber, link }) =>
        (link === null ? null : checkAnnounced(instanceNumber - 1, link)) ??
        checkOpened(instanceNumber),
      start: ({ state }) => checkOpened(state.instanceNumber),
    };
  },
};
