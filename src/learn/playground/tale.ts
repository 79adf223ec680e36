/** Turns a user's run into a lesson, with one press per move and a heading on the move's effect. */
import { INVARIANTS } from '../checker/invariants/all.ts';
import { happened } from './happened.ts';
import { type Item, writeScript } from './script.ts';
import type { StorySession } from './story-session.ts';

/** Returns the lesson as a story. The first `first` items are the setup, and the rest are moves. */
export function taleOf({ steps, events, violations }: StorySession, first: number): string {
  const heading = (text: string): Item => ({ kind: 'paragraph', text, isHeading: true });
  const moves = steps.slice(first);
  const [worst] = violations.toSorted((a, b) => a.invariant - b.invariant);
  const rule = INVARIANTS.find(({ number }) => number === worst?.invariant);
  const told = moves.flatMap(({ item, firstEvent }, index) => {
    const end = moves[index + 1]?.firstEvent ?? events.length;
    const news = happened(events.slice(firstEvent, end)) || `${item.text}.`;
    return [item, heading(`${index + 1}. ${news}`)];
  });
  const title = `I made Paxos lie in ${moves.length} moves`;
  const [cluster, ...others] = steps.slice(0, first).map(({ item }) => item);
  const promise = rule === undefined ? '' : ` It must hold: ${rule.sentence}.`;
  return writeScript([
    heading(title),
    ...(cluster === undefined ? [] : [cluster]),
    ...others,
    heading(title),
    { kind: 'paragraph', text: `One rule is off here. Watch what comes of it.${promise}` },
    ...told,
  ]);
}
