/**
 * Finds the two trace events that contradict each other when an invariant is violated, so that the
 * playground can show them side by side.
 */

import type { Link } from '../../chain.ts';
import { compareProposalIds } from '../../composable-paxos.ts';
import type { Violation } from '../../trace/checker/invariants/checker.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import type { TraceEvent } from '../../trace/events.ts';

type EventPairTest = (earlier: TraceEvent, later: TraceEvent) => boolean;

/** Returns the link that the event proposes, accepts, chooses or applies, or null. */
function chainLinkOf(event: TraceEvent): Link | null {
  if (event.event === 'accept' || event.event === 'chosen') return event.value;
  if (event.event === 'send' && event.message.type === 'accept') return event.message.proposalValue;
  return event.event === 'advance' ? event.link : null;
}

function instanceOf(event: TraceEvent): number | null {
  if (event.event === 'send' && event.message.type === 'accept')
    return event.message.instanceNumber;
  // An `advance` event names the instance that the server moves on to. Its link was chosen in the
  // previous instance.
  if (event.event === 'advance') return event.instanceNumber - 1;
  return 'instanceNumber' in event ? event.instanceNumber : null;
}

function proposalIdOf(event: TraceEvent) {
  if (event.event === 'send' && event.message.type === 'accept') return event.message.proposalId;
  return event.event === 'accept' ? event.proposalId : null;
}

const hasConflictingLink: EventPairTest = (earlier, later) => {
  const a = chainLinkOf(earlier);
  const b = chainLinkOf(later);
  return a !== null && b !== null && a.id !== b.id && instanceOf(earlier) === instanceOf(later);
};

const isSameProposal: EventPairTest = (earlier, later) =>
  proposalIdOf(earlier) !== null &&
  compareProposalIds(proposalIdOf(earlier), proposalIdOf(later)) === 0;

const isSameServer: EventPairTest = (earlier, later) => earlier.server === later.server;

/** Tests whether another server won the lease in the earlier event. */
const isOtherServersLease: EventPairTest = (earlier, later) =>
  earlier.event === 'lease' && earlier.what === 'ours' && !isSameServer(earlier, later);

const hasAcceptedAnotherValue: EventPairTest = (earlier, later) =>
  earlier.event === 'accept' && hasConflictingLink(earlier, later);

const hasAnnouncedAnotherValue: EventPairTest = (earlier, later) =>
  earlier.event === 'chosen' && hasConflictingLink(earlier, later);

/**
 * For each invariant, a test of whether an earlier event contradicts the violating event. If
 * several events pass the test, the most recent one is shown.
 */
const EARLIER_EVENT_TESTS: Readonly<Record<number, EventPairTest>> = {
  [INVARIANT.agreement]: hasAcceptedAnotherValue,
  [INVARIANT.stability]: hasAcceptedAnotherValue,
  [INVARIANT.oneValuePerId]: (earlier, later) =>
    isSameProposal(earlier, later) && hasConflictingLink(earlier, later),
  [INVARIANT.promisesOnlyGrow]: (earlier, later) =>
    isSameServer(earlier, later) && ['promise', 'accept'].includes(earlier.event),
  [INVARIANT.saveBeforeSend]: (earlier, later) =>
    isSameServer(earlier, later) && earlier.event === 'save',
  [INVARIANT.chainOnlyGrows]: (earlier, later) =>
    isSameServer(earlier, later) && earlier.event === 'advance',
  [INVARIANT.oneMaster]: isOtherServersLease,
  [INVARIANT.sameState]: (earlier, later) =>
    earlier.event === 'advance' &&
    !isSameServer(earlier, later) &&
    instanceOf(earlier) === instanceOf(later),
  [INVARIANT.adoptsAcceptedValue]: hasConflictingLink,
  [INVARIANT.correctReplies]: (earlier, later) =>
    earlier.event === 'reply' && later.event === 'reply' && earlier.message.type === 'chosen',
};

/**
 * Returns the violating event, preceded by the earlier event that it contradicts if there is one.
 * Returns no events if the violation is not tied to an event.
 */
export function contradictedEvents(
  violation: Violation,
  events: readonly TraceEvent[],
): readonly TraceEvent[] {
  const later = violation.event;
  if (later === null) return [];
  const isDisagreement = violation.isHarm === true && violation.invariant === INVARIANT.agreement;
  const contradicts = isDisagreement
    ? hasAnnouncedAnotherValue
    : EARLIER_EVENT_TESTS[violation.invariant];
  if (contradicts === undefined) return [later];
  const before = events.slice(0, events.lastIndexOf(later));
  const isSameTurn = (event: TraceEvent) => isSameServer(event, later) && event.turn === later.turn;
  const earlier = before.findLast((event) => !isSameTurn(event) && contradicts(event, later));
  return earlier === undefined ? [later] : [earlier, later];
}
