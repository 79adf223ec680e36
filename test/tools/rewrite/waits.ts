/** Finds the `wait` to change in a story that no longer fits the timers. */
import { readSourceFile } from '../../support/sources.ts';

/**
 * Tries other times for the longest wait of a story, and returns advice that names those with which
 * `fits` becomes true. If `fits` throws, the story does not fit.
 */
export function adviseOnWaits(path: string, fits: (story: string) => boolean): string {
  const lines = readSourceFile(path).split('\n');
  const waits = lines.flatMap((line, index) => {
    const [, ms] = /^wait ([0-9.]+)$/.exec(line) ?? [];
    const name = `"${line}" in line ${index + 1}`;
    return ms === undefined ? [] : { index, ms: Number(ms), name };
  });
  const [longest] = waits.toSorted((a, b) => b.ms - a.ms);
  if (longest === undefined) return 'it has no wait, so check its commands';
  const fitting: number[] = [];
  for (const ms of listOtherTimes(longest.ms)) {
    if (holds(() => fits(lines.with(longest.index, `wait ${ms}`).join('\n')))) fitting.push(ms);
    else if (fitting.length > 0) break;
  }
  if (fitting.length === 0) {
    return `check its commands, and its waits: ${waits.map(({ name }) => name).join(', ')}`;
  }
  const range = [...new Set([fitting[0], fitting.at(-1)])].join(' to ');
  return `change ${longest.name} (${range} would do), check the comments, and run npm run rewrite`;
}

/** Lists times up to five times `ms`, in order. Most edits change a timer by a round number. */
function listOtherTimes(ms: number): number[] {
  const stepMs = ms < 5_000 ? 100 : 500;
  const shifted = Array.from({ length: (5 * ms) / stepMs }, (_, n) => (ms % stepMs) + n * stepMs);
  const scaled = Array.from({ length: 163 }, (_, n) => ms * 1.02 ** (n - 81));
  return [...new Set([...shifted, ...scaled].map(Math.round))].sort((a, b) => a - b);
}

function holds(condition: () => boolean): boolean {
  try {
    return condition();
  } catch {
    return false;
  }
}
