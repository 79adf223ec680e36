/**
 * Single-stepping through a session. A step plays the next moment of the story if there is one.
 * Otherwise it delivers the oldest message, or else waits for a timer.
 *
 * A session plays a story: a script whose items are paragraphs and simulator commands. Each
 * executed item (`session.known`) has one or more snapshots, called moments. A place is an item and
 * a moment within it.
 */

import type { InFlightMessage } from './cluster-snapshot.ts';
import { isIdle, isIdleSyncRequest, oldestRelevantMessage } from './idle-traffic.ts';
import { firstDeliveredMessage } from './lesson-commands.ts';
import { toSceneMessage } from './message-labels.ts';
import { formatSceneMessage } from './scene.ts';
import type { Position, StorySession } from './story-session.ts';

/** The notice for a step that has nothing to do. */
const IDLE_NOTICE = 'no message is in flight: give a value to a server, or crash one';

/**
 * Returns a short description of the next step (`words`), and the message that it delivers, if any.
 */
export function describeNextStep(session: StorySession): {
  readonly words: string;
  readonly flight: InFlightMessage | null;
} {
  const { stage } = session;
  const { item, moment } = session.place;
  const isLatest = moment >= (session.known[item - 1]?.moments.length ?? 1) - 1;
  if (!isLatest) return { words: 'the next moment', flight: null };
  const next = session.script[item];
  if (next !== undefined) {
    if (next.kind === 'paragraph') return { words: 'the next paragraph', flight: null };
    return { words: next.text, flight: firstDeliveredMessage([next.text], stage) };
  }
  if (stage !== null && isIdle(stage)) return { words: IDLE_NOTICE, flight: null };
  const flight = stage === null ? null : oldestRelevantMessage(stage);
  const words =
    flight === null
      ? 'let time pass'
      : `deliver ${formatSceneMessage(toSceneMessage(flight), true)}`;
  return { words, flight };
}

/** Advances to the next moment of the script. Returns false at the end of the script. */
export function showNextMoment(session: StorySession): boolean {
  const { item, moment } = session.place;
  const moments = session.known[item - 1]?.moments.length ?? 1;
  if (moment < moments - 1) session.goTo({ item, moment: moment + 1 });
  else if (session.hasNext) {
    session.next();
    session.goTo({ item: item + 1, moment: 0 });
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
    const { stage } = session;
    const flight = stage?.flights[0];
    if (stage === null || flight === undefined) break;
    session.execute(`deliver ${flight.name}`);
    if (!isIdleSyncRequest(flight, stage)) return;
  }
  if (session.stage !== null && isIdle(session.stage)) throw new Error(IDLE_NOTICE);
  waitForTimer(session);
}

/** Advances time to the next timer. Throws an `Error` for the user if no timer is pending. */
export function waitForTimer(session: StorySession): void {
  const step = session.stage === null ? null : session.waitForTimer();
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
  const moments = steps.flatMap(({ moments }, index) =>
    moments.map((moment, place) => ({ moment, place: { item: index + 1, moment: place } })),
  );
  // A moment has the numbers of events and of violations so far.
  const knownViolations =
    moments.findLast(({ moment }) => moment.events <= eventsBefore)?.moment.violations ?? 0;
  return moments.find(({ moment }) => moment.violations > knownViolations)?.place ?? null;
}
