/**
 * Single-stepping through a story session.
 *
 * The session executes a script of paragraphs and commands, and takes one or more snapshots, called
 * moments, during each of them. A step shows the next moment if there is one. Otherwise it delivers
 * the oldest message in flight, or else waits for a timer.
 */

import type { InFlightMessage } from './cluster-snapshot.ts';
import { isIdle, isIdleSyncRequest, oldestRelevantMessage } from './idle-traffic.ts';
import { firstDeliveredMessage } from './lesson-commands.ts';
import { toSceneMessage } from './message-labels.ts';
import { formatSceneMessage } from './scene.ts';
import { momentsOf, type Position, type StorySession } from './story-session.ts';

/** The notice for a step that has nothing to do. */
const IDLE_NOTICE = 'no message is in flight: give a value to a server, or crash one';

/** Returns a short description of the next step, and the message that it delivers, if any. */
export function describeNextStep(session: StorySession): {
  readonly words: string;
  readonly flight: InFlightMessage | null;
} {
  const result = (description: string, message: InFlightMessage | null = null) => ({
    words: description,
    flight: message,
  });
  if (hasLaterMomentInItem(session)) return result('the next moment');
  const { stage: cluster, script } = session;
  const { item: executedCount } = session.place;
  const next = script[executedCount];
  if (next?.kind === 'paragraph') return result('the next paragraph');
  if (next !== undefined) return result(next.text, firstDeliveredMessage([next.text], cluster));
  if (cluster !== null && isIdle(cluster)) return result(IDLE_NOTICE);
  const message = cluster === null ? null : oldestRelevantMessage(cluster);
  if (message === null) return result('let time pass');
  const isBrief = true;
  return result(`deliver ${formatSceneMessage(toSceneMessage(message), isBrief)}`, message);
}

/** Returns true if the session shows the middle of a command, and not its end. */
function hasLaterMomentInItem({ known: allSteps, place: position }: StorySession): boolean {
  const { item: executedCount, moment: momentIndex } = position;
  const currentStep = allSteps[executedCount - 1];
  return momentIndex < (currentStep?.moments.length ?? 1) - 1;
}

/** Advances to the next moment of the script. Returns false at the end of the script. */
export function showNextMoment(session: StorySession): boolean {
  const { item: executedCount, moment: momentIndex } = session.place;
  if (hasLaterMomentInItem(session)) session.goTo({ item: executedCount, moment: momentIndex + 1 });
  else if (session.hasNext) {
    session.next();
    session.goTo({ item: executedCount + 1, moment: 0 });
  } else return false;
  return true;
}

/**
 * Delivers messages, oldest first, up to and including the first that is not an idle sync request.
 * If there is no such message, waits for a timer. Throws an `Error` for the user if the cluster is
 * idle.
 */
export function deliverOldest(session: StorySession): void {
  for (;;) {
    const { stage: cluster } = session;
    const { flights: inFlight = [] } = cluster ?? {};
    const [message] = inFlight;
    if (cluster === null || message === undefined) break;
    session.execute(`deliver ${message.name}`);
    if (!isIdleSyncRequest(message, cluster)) return;
  }
  const { stage: cluster } = session;
  if (cluster !== null && isIdle(cluster)) throw new Error(IDLE_NOTICE);
  waitForTimer(session);
}

/** Advances time to the next timer. Throws an `Error` for the user if no timer is pending. */
export function waitForTimer(session: StorySession): void {
  const { stage: cluster } = session;
  const step = cluster === null ? null : session.waitForTimer();
  if (step === null) throw new Error('nothing is in flight, and no timer is running');
}

/**
 * Returns the position of the first new violation after the first `eventsBefore` events, or null.
 */
export function firstViolation(
  { steps, violations }: StorySession,
  eventsBefore: number,
): Position | null {
  if (violations.length === 0) return null;
  const counts = momentsOf(steps).map(({ moment, position }) => ({
    eventCount: moment.events,
    violationCount: moment.violations,
    position,
  }));
  const violationsBefore =
    counts.findLast(({ eventCount }) => eventCount <= eventsBefore)?.violationCount ?? 0;
  return counts.find(({ violationCount }) => violationCount > violationsBefore)?.position ?? null;
}
