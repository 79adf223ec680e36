/** The outcome of a playground run, in a form that does not depend on printed words. */
import type { StorySession } from '../../src/learn/playground/story-session.ts';

/** Lists which server has counted a quorum for which link, in which instance. */
export function listDecisions({ events }: StorySession): string[] {
  return events.flatMap((event) =>
    event.event === 'chosen' ? [`${event.server} #${event.instanceNumber} ${event.value.id}`] : [],
  );
}
