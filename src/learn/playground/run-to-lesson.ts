/**
 * Turns a user's run into a lesson, with one press per move and a heading on the move's effect.
 *
 * A lesson is a story (a script of paragraphs and simulator commands, its items) that advances with
 * each press of a button. Users share runs that violate an invariant in this form.
 */
import { INVARIANTS } from '../checker/invariants/all.ts';
import { summarizeMove } from './event-summary.ts';
import { formatScript, type ScriptItem } from './script.ts';
import type { StorySession } from './story-session.ts';

/**
 * Returns the lesson as a story. The first `setupLength` items are the setup. `moveStarts` has the
 * index at which each move starts; by default, every later item is a move.
 */
export function runToLesson(
  session: StorySession,
  setupLength: number,
  moveStarts: readonly number[] = [...session.steps.keys()].slice(setupLength),
): string {
  const { steps, violations } = session;
  const heading = (text: string): ScriptItem => ({ kind: 'paragraph', text, isHeading: true });
  // One violation often causes others. The lowest invariant number is the most informative.
  const [worst] = violations.toSorted((a, b) => a.invariant - b.invariant);
  const invariant = INVARIANTS.find(({ number }) => number === worst?.invariant);
  const narratedMoves = moveStarts.flatMap((start, index) => {
    const end = moveStarts[index + 1] ?? steps.length;
    const items = steps.slice(start, end).map(({ item }) => item);
    return [...items, heading(`${index + 1}. ${summarizeMove(session, start, end)}`)];
  });
  const title = `I made Paxos lie in ${moveStarts.length} moves`;
  const [cluster, ...others] = steps.slice(0, setupLength).map(({ item }) => item);
  const invariantText = invariant === undefined ? '' : ` The invariant: ${invariant.sentence}.`;
  return formatScript([
    heading(title),
    ...(cluster === undefined ? [] : [cluster]),
    ...others,
    heading(title),
    { kind: 'paragraph', text: `One rule is disabled here. Watch what happens.${invariantText}` },
    ...narratedMoves,
  ]);
}
