/**
 * Turns a user's run in the playground into a lesson, so that the user can share a run that
 * violates an invariant. Each move becomes one page of the lesson, with a heading that summarises
 * its effect.
 */
import { INVARIANTS } from '../../trace/checker/invariants/all.ts';
import { summarizeMove } from './event-summary.ts';
import { formatScript, type ScriptItem } from './script.ts';
import type { StorySession } from './story-session.ts';

/** Returns the lesson as the text of a story. `moveStarts` has the first item of each move. */
export function runToLesson(session: StorySession, moveStarts: readonly number[]): string {
  const { steps, violations } = session;
  const heading = (text: string): ScriptItem => ({ kind: 'paragraph', text, isHeading: true });
  // One violation often causes others. The lowest invariant number is the most informative.
  const [mainViolation] = violations.toSorted((a, b) => a.invariant - b.invariant);
  const invariant = INVARIANTS.find(({ number }) => number === mainViolation?.invariant);
  const narratedMoves = moveStarts.flatMap((start, index) => {
    const end = moveStarts[index + 1] ?? steps.length;
    const items = steps.slice(start, end).map(({ item }) => item);
    return [...items, heading(`${index + 1}. ${summarizeMove(session, start, end)}`)];
  });
  const title = `I broke Paxos in ${moveStarts.length} moves`;
  const setupItems = steps.slice(0, moveStarts[0]).map(({ item }) => item);
  const invariantText = invariant === undefined ? '' : ` The invariant: ${invariant.sentence}.`;
  return formatScript([
    heading(title), // the title of the lesson
    ...setupItems,
    heading(title), // the heading of its first page, which opens after the setup
    { kind: 'paragraph', text: `One rule is disabled here. Watch what happens.${invariantText}` },
    ...narratedMoves,
  ]);
}
