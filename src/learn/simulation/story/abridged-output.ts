/** Shortens the output of a story, so that it leads up to a verdict and does not repeat it. */
import type { Consequence } from './consequence.ts';
import { isReport, toEntries } from './difference.ts';
import { findHarmLine, type Line } from './output-line.ts';
import type { StoryResult } from './story.ts';

const MARKER = '✗ the first violation is here: see the verdict below';

/** A place in the output: a step, and the number of its lines up to that place. */
export interface Ending {
  readonly stepIndex: number;
  readonly lineCount: number;
}

/** Returns the end of the server's turn that shows the harm, or null if there is no such turn. */
export function findEndOfHarm(result: StoryResult, consequence: Consequence | null): Ending | null {
  const { harm, outputs = [], events } = result;
  const line = harm && consequence && findHarmLine(consequence.at, outputs.flat(), events);
  if (!line?.stamp) return null;
  const { server, turn } = line.stamp;
  const stepIndex = outputs.findIndex((lines) => lines.includes(line));
  const lines = outputs[stepIndex] ?? [];
  const start = lines.indexOf(line);
  const isLater = ({ stamp }: Line) => stamp && (stamp.server !== server || stamp.turn !== turn);
  const end = lines.findIndex((other, index) => index > start && isLater(other));
  return { stepIndex, lineCount: end === -1 ? lines.length : end };
}

/** Cuts the outputs after a harm, and replaces the checker's reports with one marker. */
export function abridgeOutputs(
  outputs: readonly (readonly string[])[],
  harm: Ending | null,
): string[][] {
  let hasReported = false;
  return outputs.slice(0, harm ? harm.stepIndex + 1 : undefined).map((lines, index) => {
    const shown = index === harm?.stepIndex ? lines.slice(0, harm.lineCount) : lines;
    return toEntries(shown).flatMap((entry) => {
      if (!isReport(entry)) return entry.split('\n');
      const marker = hasReported ? [] : [MARKER];
      hasReported = true;
      return marker;
    });
  });
}
