/**
 * Formats the results of `npm run invent` for the terminal. That program checks a consensus
 * protocol which the user has written as four functions. A *schedule* is the order of events that
 * led to a violation.
 */
import { formatSchedule } from '../../learn/invent/transcript.ts';
import { type ProtocolCheckResult, violationOf } from './results.ts';

/** Returns the lines to print: the user's console output, and then the result. */
export function formatResult(result: ProtocolCheckResult, file: string): string[] {
  return [...(result.output ?? []), ...describeResult(result, file)];
}

function describeResult(result: ProtocolCheckResult, file: string): string[] {
  if (result.kind === 'error') {
    return `${file}${result.line === null ? '' : `:${result.line}`}: ${result.why}`.split('\n');
  }
  const { name, summary, schedule, notes } = result;
  const violation = violationOf(result);
  if (violation === null) {
    // The model checker's exploration is the last check, and carries the overall verdict.
    const isLastCheck = result.kind === 'explored';
    const verdict = isLastCheck ? ['', ...result.verdict] : [];
    return [`✓ ${name}: ${summary}`, ...verdict];
  }
  const advice = notes.length > 0 ? notes : ['Which of your four functions let it happen?'];
  const steps = schedule.length > 0 ? ['', ...formatSchedule(schedule)] : [];
  return [`✗ ${name}: ${violation}`, ...steps, '', ...advice];
}
