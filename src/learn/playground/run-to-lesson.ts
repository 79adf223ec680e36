/** Turns a user's run into a lesson, with one press per move and a heading on the move's effect. */
import { INVARIANTS } from '../checker/invariants/all.ts';
import { summarizeEvents } from './event-summary.ts';
import { type Item, writeScript } from './script.ts';
import type { StorySession } from './story-session.ts';

/**
 * Returns the lesson as a story. The first `setupLength` items are the setup, and the rest are
 * moves.
 */
export function runToLesson(
  { steps, events, violations }: StorySession,
  setupLength: number,
): string {
  const heading = (text: string): Item => ({ kind: 'paragraph', text, isHeading: true });
  const moves = steps.slice(setupLength);
  const [worst] = violations.toSorted((a, b) => a.invariant - b.invariant);
  const invariant = INVARIANTS.find(({ number }) => number === worst?.invariant);
  const narratedMoves = moves.flatMap(({ item, firstEvent }, index) => {
    const end = moves[index + 1]?.firstEvent ?? events.length;
    const summary = summarizeEvents(events.slice(firstEvent, end)) || `${item.text}.`;
    return [item, heading(`${index + 1}. ${summary}`)];
  });
  const title = `I made Paxos lie in ${moves.length} moves`;
  const [cluster, ...others] = steps.slice(0, setupLength).map(({ item }) => item);
  const invariantText = invariant === undefined ? '' : ` It must hold: ${invariant.sentence}.`;
  return writeScript([
    heading(title),
    ...(cluster === undefined ? [] : [cluster]),
    ...others,
    heading(title),
    { kind: 'paragraph', text: `One rule is off here. Watch what comes of it.${invariantText}` },
    ...narratedMoves,
  ]);
}
