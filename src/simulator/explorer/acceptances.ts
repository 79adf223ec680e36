/** What the model checker concludes from a set of acceptances: what is chosen and learned. */
import type { Link } from '../../chain.ts';
import type { AcceptedMessage } from '../../composable-paxos.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { compareIds } from '../../trace/checker/specification.ts';
import { messageText, valueText } from './format.ts';
import type { AcceptedInFlight, Deliveries, ExploredLearner } from './learner.ts';
import { failureOf, type StepViolation } from './steps.ts';

/** The conclusions that depend only on the set of acceptances so far. */
export interface AcceptanceAnalysis {
  /** Whether a learner can announce a value. */
  readonly isChosen: boolean;
  readonly violations: readonly StepViolation[];
}

/** A value that a learner can announce as chosen. */
interface Announcement {
  /** The messages after which it does. The last one has the value. */
  readonly deliveries: Deliveries;
  /** Whether a majority has accepted the value under that id. */
  readonly isChosen: boolean;
}

/**
 * Checks agreement and stability. Agreement is violated if learners can announce two values. That
 * covers two chosen values, and is fair to a variant that asks for more votes than a majority.
 */
export function analyseAcceptances(
  accepted: readonly AcceptedInFlight[],
  learner: ExploredLearner,
  majority: number,
): AcceptanceAnalysis {
  const hasMajority = ({ message }: AcceptedInFlight) =>
    accepted.filter((other) => isSameProposal(other.message, message)).length >= majority;
  let announcing: readonly Deliveries[];
  try {
    announcing = learner.shortestDeliveries(accepted);
  } catch (error) {
    const subject = 'a learner that receives these acceptances, in some order or twice,';
    return { isChosen: false, violations: [failureOf(subject, error)] };
  }
  const announcements = announcing.map((deliveries) => {
    return { deliveries, isChosen: hasMajority(deliveries.last) };
  });
  return {
    isChosen: announcements.length > 0,
    violations: [...checkAgreement(announcements), ...checkStability(announcements)],
  };
}

function isSameProposal(a: AcceptedMessage<Link>, b: AcceptedMessage<Link>): boolean {
  const isSameId = compareIds(a.proposalId, b.proposalId) === 0;
  return isSameId && a.proposalValue.id === b.proposalValue.id;
}

function checkAgreement(announcements: readonly Announcement[]): StepViolation[] {
  const [first] = announcements;
  if (first === undefined) return [];
  const other = announcements.find((announcement) => linkIdOf(announcement) !== linkIdOf(first));
  if (other === undefined) return [];
  const [a, b] = [first, other].map(proposalText).sort();
  const why =
    first.isChosen && other.isChosen
      ? `${a} is chosen, and ${b} as well`
      : `one learner ${announcementText(first)},\nand another ${announcementText(other)}`;
  return [{ invariant: INVARIANT.agreement, why }];
}

function checkStability(announcements: readonly Announcement[]): StepViolation[] {
  const unchosen = announcements.find(({ isChosen }) => !isChosen);
  if (unchosen === undefined) return [];
  const why = `a learner ${announcementText(unchosen)},\nbut no majority has accepted it`;
  return [{ invariant: INVARIANT.stability, why }];
}

function linkIdOf({ deliveries }: Announcement): string {
  return deliveries.last.message.proposalValue.id;
}

function proposalText({ deliveries }: Announcement): string {
  const { proposalId, proposalValue } = deliveries.last.message;
  return valueText(proposalId, proposalValue);
}

/** Formats an announcement with the messages that cause it, which no schedule shows. */
function announcementText(announcement: Announcement): string {
  const listDeliveries = ({ earlier, last }: Deliveries): string[] => [
    ...(earlier === null ? [] : listDeliveries(earlier)),
    `${messageText(last.message)} from ${last.from}`,
  ];
  const received = listDeliveries(announcement.deliveries).join(', ');
  return `announces ${proposalText(announcement)} as chosen if it receives ${received}`;
}
