/** Formats a violation of an invariant: its number, name and sentence, and where it happened. */

import { instanceOf } from '../fold.ts';
import { formatTime } from '../line.ts';
import { shorten } from '../printable.ts';
import { formatId } from '../text-providers.ts';
import { INVARIANTS, invariantName, sentenceOf } from './invariants/all.ts';
import type { Violation } from './invariants/checker.ts';
import { INVARIANT } from './invariants/numbers.ts';
import { formatFrame } from './stack-frame.ts';

const MAX_REASON_COLUMNS = 400;
const REQUEST_ID = /[0-9a-f]{16}-\d+-\d+/;

/** The reason for a violation, and its event. A violation that the explorer finds has no event. */
type Reason = Pick<Violation, 'why'> & Partial<Pick<Violation, 'event'>>;

/** Formats the number, name and sentence of a violated invariant. */
export function formatViolationHeadline(invariant: number): string {
  const subject = invariant > 0 ? `invariant ${invariant}` : 'a basic assumption';
  const name = INVARIANTS[invariant - 1]?.name ?? 'Fail-stop';
  return `${subject} is violated. ${name}: ${sentenceOf(invariant)}`;
}

/** Says which invariant is violated, as a clause. The evidence takes the place of a definition. */
export function formatClaim(invariant: number): string {
  if (invariant === INVARIANT.noServerFails) return 'a server stops unexpectedly';
  return `invariant ${invariant} is violated, "${invariantName(invariant)}"`;
}

/** Formats the reason for a violation as indented lines. A crash has its stack in them. */
export function formatEvidence(violation: Reason): string[] {
  const [reason = '', ...stack] = formatReason(violation).split(/\n+/);
  const line = shorten(stack.length > 0 ? reason : toSentence(reason), MAX_REASON_COLUMNS);
  return [`  ${line}`, ...stack.map(formatFrame)];
}

/** Formats a claim with its evidence. `place` begins the sentence, as in "At step 4". */
export function formatFinding(place: string, violation: Reason & { invariant: number }): string[] {
  return [`${place}, ${formatClaim(violation.invariant)}:`, ...formatEvidence(violation)];
}

/** Formats a claim, the event that shows it, and the evidence. `source` is the event's line. */
export function formatFindingInTrace(violation: Violation, source?: string): string[] {
  const prefix = source === undefined ? '' : `${source}: `;
  const place =
    violation.event === null ? [] : [`  ${prefix}${formatViolationLocation(violation)}`];
  return [`${formatClaim(violation.invariant)}:`, ...place, ...formatEvidence(violation)];
}

/** Returns the reason for a violation with the name of its server, and without a request's id. */
export function formatReason({ why, event }: Reason): string {
  return why
    .replace(/^the server\b|\bthis server\b/, event?.server ?? '$&')
    .replace(new RegExp(`request ${REQUEST_ID.source}`), 'a client’s request');
}

/** Gives a clause a capital letter and a full stop. */
export function toSentence(clause: string): string {
  return `${clause.charAt(0).toUpperCase()}${clause.slice(1)}.`;
}

/** The invariants that a harm violates. `harm.ts` decides whether a violation of one is a harm. */
export const HARMS: readonly number[] = [
  INVARIANT.agreement,
  INVARIANT.validity,
  INVARIANT.correctReplies,
  INVARIANT.sameState,
  INVARIANT.sameExecutionOrder,
];

/** Whether an invariant is only a rule of this Paxos: no harm, crash or lack of progress. */
export function isRule(invariant: number): boolean {
  return ![...HARMS, INVARIANT.noServerFails, INVARIANT.liveness].includes(invariant);
}

/**
 * Says what a violation shows about the code. Pass an invariant's number instead only if you have
 * checked it from outside, as in a history, or by what learners announce.
 */
export function formatViolationKind(violation: Violation | number): string {
  const { invariant, isHarm } =
    typeof violation === 'number'
      ? { invariant: violation, isHarm: HARMS.includes(violation) }
      : violation;
  if (isHarm) return 'This is a harm: a server or a client gets a wrong result.';
  if (invariant === INVARIANT.agreement || invariant === INVARIANT.stability) {
    const condition = 'if it counts votes differently';
    return `This is a rule of this Paxos, which a safe variant may break ${condition}.`;
  }
  if (isRule(invariant) || HARMS.includes(invariant)) {
    return 'This is a rule of this Paxos, which a safe variant may also break.';
  }
  const kind = invariant === INVARIANT.liveness ? 'a lack of progress' : 'a crash';
  return `This is ${kind}. It does not show whether the code is safe.`;
}

/** Formats the line that a story prints for a violation. */
export function formatViolationLine({ invariant, why }: Violation): string {
  return `✗ violates ${invariant}. ${invariantName(invariant)}: ${why}`;
}

/** Formats the location, as in "server B, instance 7, at 00:12.345: accept 3.A". */
export function formatViolationLocation({ event, instanceNumber }: Violation): string {
  if (event === null) return 'at the end of the run';
  const { server } = event;
  const message = 'message' in event ? event.message : null;
  const eventText = message === null ? event.event : `${event.event} ${message.type}`;
  // The proposal id, if there is one, is in the event itself or in its message.
  const idSource = 'proposalId' in event ? event : message;
  const hasId = idSource !== null && 'proposalId' in idSource;
  const id = hasId ? ` ${formatId(idSource.proposalId)}` : '';
  const eventInstance = instanceNumber ?? instanceOf(event);
  const instance = eventInstance === null ? '' : `, instance ${eventInstance}`;
  return `server ${server}${instance}, at ${formatTime(event.at)}: ${eventText}${id}`;
}

/** Returns notes on what, besides a bug, can cause this violation in the traces of real servers. */
export function otherCausesOf({ invariant }: Violation): readonly string[] {
  if (invariant !== INVARIANT.oneMaster) return [];
  return [
    'if the clocks of the machines differ by more than half a second, this may be a false alarm',
  ];
}
