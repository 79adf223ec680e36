/**
 * `npm run conform` tests a user's own Paxos server. This file formats the results, as text for
 * people and as JSON for grading scripts. A *stage* is one test case, and a *mistake* is the reason
 * why a stage failed.
 */
import { join, relative } from 'node:path';
import { RULE_DOC_PATHS, type Rule } from '../../learn/conformance/mistake.ts';
import {
  BLIND_SPOTS,
  REQUIRED_STAGES,
  STAGES,
  type Stage,
} from '../../learn/conformance/stages.ts';
import { formatEntry } from '../../learn/conformance/transcript.ts';
import type { ColourScheme } from '../../trace/line.ts';
import { printable, shorten } from '../../trace/printable.ts';
import type { StageResult } from './run-stage.ts';

const PACKAGE_DIRECTORY = join(import.meta.dirname, '..', '..', '..');
/** Enough for the error and the stack trace of Node or Python. */
const MAX_STDERR_LINES = 20;
const MAX_STDERR_COLUMNS = 200;

/** Formats the number and title of a stage, as in " 5. Survive kill -9". */
export function formatStage({ number, title }: Stage): string {
  return `${String(number).padStart(2)}. ${title}`;
}

/** Formats the result of a stage. Paths of the documentation are relative to `directory`. */
export function formatResult(
  result: StageResult,
  colours: ColourScheme,
  directory: string,
): string[] {
  // `excerpt` is the part of the recorded messages that shows the mistake.
  const { stage, mistake, excerpt, stderr } = result;
  if (mistake === null) return [`✓ ${formatStage(stage)}`];
  const stderrLines = lastLines(stderr).map((line) => `    | ${printable(line)}`);
  return [
    colours.trouble(`✗ ${formatStage(stage)}`), // the colour of errors
    ...excerpt.map((entry) => `    ${formatEntry(entry, colours)}`),
    ...mistake.message.split('\n').map((line) => `  ${printable(line)}`),
    ...(stderrLines.length === 0 ? [] : ["  The end of the server's stderr:", ...stderrLines]),
    `  See ${docPathOf(mistake.rule, directory)}`,
  ];
}

/** Formats the closing lines of a run in which all selected stages have passed. */
export function formatSuccess(stages: readonly Stage[]): string[] {
  const count = stages.length;
  const isComplete = REQUIRED_STAGES.every((stage) => stages.includes(stage));
  if (!isComplete) return [`Passed ${count} of ${count} selected stages.`];
  const optional = STAGES.filter((stage) => !stages.includes(stage));
  return [
    `Passed all ${count} stages. That is not a proof. This test cannot see:`,
    ...BLIND_SPOTS.map((text) => `  - ${text}`),
    ...optional.map(({ number, title }) => `Optional: --stage ${number} (${title})`),
  ];
}

/** Builds the output of `--json`. The selected stages after a failure have the status "not run". */
export function toJson(selected: readonly Stage[], results: readonly StageResult[]): object {
  const stages = selected.map(({ number, topic, title }, index) => {
    const result = results[index];
    if (result === undefined) return { number, topic, title, status: 'not run' };
    return { number, topic, title, status: result.mistake === null ? 'passed' : 'failed' };
  });
  const failed = results.find(({ mistake }) => mistake !== null);
  const failure = failed?.mistake && {
    stage: failed.stage.number,
    rule: failed.mistake.rule,
    link: RULE_DOC_PATHS[failed.mistake.rule],
    explanation: failed.mistake.message,
    messages: failed.excerpt.map((entry) => formatEntry(entry)),
    stderr: lastLines(failed.stderr),
  };
  return {
    passed: failed === undefined,
    stages,
    failure: failure ?? null,
    notChecked: BLIND_SPOTS,
  };
}

function docPathOf(rule: Rule, directory: string): string {
  return relative(directory, join(PACKAGE_DIRECTORY, RULE_DOC_PATHS[rule]));
}

function lastLines(text: string): string[] {
  const lines = text.split(/\r?\n/).filter((line) => line.trim() !== '');
  return lines.slice(-MAX_STDERR_LINES).map((line) => shorten(line, MAX_STDERR_COLUMNS));
}
