/** Formats the results of `npm run invent` for the terminal. */
import { formatSchedule } from '../../learn/invent/transcript.ts';
import type { ProtocolCheckResult } from './results.ts';

/** Returns the lines to print: the result, and the user's console output. */
export function formatResult(result: ProtocolCheckResult, file: string): string[] {
  const { output = [] } = result;
  const lines = describeResult(result, file);
  if (output.length === 0 || result.kind === 'error') return [...output, ...lines];
  // A schedule can fill the screen, so any output above it would have scrolled away.
  return [...lines, '', 'Your console output:', ...output];
}

function describeResult(result: ProtocolCheckResult, file: string): string[] {
  if (result.kind === 'error') {
    return `${file}${result.line === null ? '' : `:${result.line}`}: ${result.why}`.split('\n');
  }
  const { name, summary, schedule, notes } = result;
  if (result.wrong === null) {
    const verdict = result.kind === 'explored' ? ['', ...result.verdict] : [];
    return [`✓ ${name}: ${summary}`, ...verdict];
  }
  const advice = notes.length > 0 ? notes : ['Which of your four functions let it happen?'];
  const steps = schedule.length > 0 ? ['', ...formatSchedule(schedule)] : [];
  return [`✗ ${name}: ${result.wrong}`, ...steps, '', ...advice];
}
