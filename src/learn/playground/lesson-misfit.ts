/** Finds where a lesson and its run disagree, because the lesson or the code was edited. */
import type { Step, StorySession } from './story-session.ts';

export interface Misfit {
  /** The index of the command or question in the script. */
  readonly itemIndex: number;
  readonly why: string;
}

/** Returns the first misfit in the part of a lesson that has been played, or null. */
export function findMisfit({ steps, hasNext }: StorySession): Misfit | null {
  let hasQuestion = false; // on the current page
  for (const [itemIndex, { item, lines, moments }] of steps.entries()) {
    const misfit = (why: string) => ({ itemIndex, why });
    if (item.kind === 'command') {
      hasQuestion = false;
      if (!lines.some(({ hasNoTarget }) => hasNoTarget)) continue;
      return misfit(`"${item.text}" matches no message or running server`);
    }
    if (item.question === undefined) continue;
    if (moments.at(-1)?.cluster === null) {
      return misfit('a question must come after the "cluster" command');
    }
    if (hasQuestion) return misfit('this step has a question already; only one is allowed');
    hasQuestion = true;
    const commands = firstCommands(steps.slice(itemIndex));
    const { proof } = item.question;
    const isPlayed = commands.length > 0 || !hasNext;
    const output = commands.flatMap((command) => command.lines.map(({ text }) => text));
    if (isPlayed && !output.join(' ').replace(/\s+/g, ' ').includes(proof)) {
      return misfit(`the step after the question does not print "${proof}"`);
    }
  }
  return null;
}

/** Returns the first command, and those that follow it up to the next paragraph. */
function firstCommands(steps: readonly Step[]): readonly Step[] {
  const commands: Step[] = [];
  for (const step of steps) {
    if (step.item.kind === 'command') commands.push(step);
    else if (commands.length > 0) break;
  }
  return commands;
}
