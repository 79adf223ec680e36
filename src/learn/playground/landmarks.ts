/**
 * Finds the points in a long run that the user can jump to. These landmarks are the first time that
 * a value is chosen in an instance, the start of an instance, and the violation of an invariant.
 */
import type { TraceEvent } from '../../trace/events.ts';
import type { Position, StorySession } from './story-session.ts';

export type Landmark = 'chosen' | 'instance' | 'violation';

/**
 * Returns the position of the next landmark of this kind, wrapping around at the end of the run.
 * Returns null if the run has none.
 */
export function landmarkAfter(session: StorySession, landmark: Landmark): Position | null {
  const { allEvents } = session;
  const indices = landmarkIndices(session, landmark, allEvents);
  const next = indices.find((index) => index >= session.moment.events) ?? indices[0];
  return next === undefined ? null : session.positionOfEvent(next);
}

function landmarkIndices(
  session: StorySession,
  landmark: Landmark,
  events: readonly TraceEvent[],
): number[] {
  if (landmark === 'violation') {
    return session.allViolations
      .map(({ event }) => (event === null ? -1 : events.lastIndexOf(event)))
      .filter((index) => index >= 0)
      .sort((a, b) => a - b);
  }
  const eventName = landmark === 'chosen' ? 'chosen' : 'advance';
  const seenInstances = new Set<number>();
  return events.flatMap((event, index) => {
    const isLandmark = event.event === eventName;
    if (!isLandmark || !('instanceNumber' in event) || seenInstances.has(event.instanceNumber))
      return [];
    seenInstances.add(event.instanceNumber);
    return [index];
  });
}
