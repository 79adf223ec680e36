/** Formats the results of `npm run conform`, as text for people and as JSON for grading scripts. */
import { join, relative, sep } from 'node:path';
import { commandLine, rewriteCommandsForNpx, shellQuote } from '../../io/cli/invocation.ts';
import { wrapProse } from '../../io/cli/print-prose.ts';
import { EPISODE_COUNT } from '../../learn/conformance/generated/scenarios.ts';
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
import { wrap } from '../../trace/wrap-columns.ts';
import type { StageResult } from './run-stage.ts';

export const PACKAGE_DIRECTORY = join(import.meta.dirname, '..', '..', '..');
/** Enough for the error and the stack trace of Node or Python. */
const MAX_OUTPUT_LINES = 20;
/** Unless the server has ended or never started, its stdout is only a log, and needs less room. */
const MAX_LOG_LINES = 6;
const MAX_OUTPUT_COLUMNS = 200;
/** Matches a word, or a part of it up to a comma, because JSON may have no spaces. */
const JSON_PART = /\s*(?:[^\s,]+,?|,)/g;
/** The cluster in which a finished server joins A and B. */
const CLUSTER_FILE = join(PACKAGE_DIRECTORY, 'src/docs/cluster.json');

/** Formats the number and title of a stage, as in " 5. Survive kill -9". */
export function formatStage({ number, title }: Stage): string {
  return `${String(number).padStart(2)}. ${title}`;
}

/** Formats the result of a stage. Paths of the documentation are relative to `directory`. */
export function formatResult(
  result: StageResult,
  colours: ColourScheme,
  directory: string,
  columns = Number.POSITIVE_INFINITY,
): string[] {
  const { stage, uids, mistake, excerpt, generated } = result;
  if (mistake === null) {
    return wrapProse([`✓ ${formatStage(stage)}`, ...formatShortfall(result)], columns);
  }
  const output = (['stdout', 'stderr'] as const).flatMap((stream) => {
    const lines = lastLines(result[stream])
      .slice(stream === 'stdout' && mistake.rule !== 'program' ? -MAX_LOG_LINES : 0)
      .flatMap((line) => quoteOutput(line, columns));
    return lines.length === 0 ? [] : [`  The end of the server's ${stream}:`, ...lines];
  });
  return [
    colours.trouble(`✗ ${formatStage(stage)}`),
    ...(generated === undefined
      ? []
      : [`  With --seed ${generated.seed}, in a cluster of ${uids.length} servers:`]),
    ...excerpt.map((entry) => `    ${formatEntry(entry, colours)}`),
    ...wrapProse(
      mistake.message.split('\n').map((line) => `  ${line}`),
      columns,
    ),
    ...output,
    `  See ${docPathOf(mistake.rule, directory)}`,
  ];
}

/** Returns the rows that quote a line of the server's output. */
export function quoteOutput(line: string, columns: number): string[] {
  return wrap(`    | ${printable(line)}`, columns, { indent: '    |   ', part: JSON_PART });
}

/** Returns a line that says so if a server has passed only a part of the generated stage. */
function formatShortfall({ mistake, generated }: StageResult): string[] {
  if (mistake !== null || generated === undefined || generated.episodes === EPISODE_COUNT)
    return [];
  return [
    `  The server was slow, so it was tested less: ${generated.episodes} of ${EPISODE_COUNT} ` +
      'episodes. A longer --timeout runs more.',
  ];
}

/** Formats the closing lines of a run in which all selected stages have passed. */
export function formatSuccess(
  stages: readonly Stage[],
  results: readonly StageResult[] = [],
): string[] {
  const count = stages.length;
  const caveat = results.flatMap(formatShortfall).length > 0 ? ', the last one only in part' : '';
  const isComplete = REQUIRED_STAGES.every((stage) => stages.includes(stage));
  if (!isComplete) return [`Passed ${count} of ${count} selected stages${caveat}.`];
  const optional = STAGES.filter((stage) => !stages.includes(stage));
  return [
    `Passed all ${count} stages${caveat}. That is not a proof. This test cannot see:`,
    ...BLIND_SPOTS.map((text) => `  - ${text}`),
    ...optional.map(({ number, title }) => `Optional: --stage ${number} (${title})`),
  ];
}

/** Formats the commands, to be typed in `directory`, that run a server beside the real A and B. */
export function formatNextSteps(
  serverArgv: readonly string[],
  stage: Stage,
  seed: number,
  directory = process.cwd(),
): string[] {
  // Backslashes would need quotes, and PowerShell does not run a program whose name is quoted.
  const formatPath = (path: string) => shellQuote(path.replaceAll(sep, '/'));
  const [program = '', ...args] = serverArgv;
  const cluster = `--cluster ${formatPath(relative(directory, CLUSTER_FILE))}`;
  const state = '--state-dir state/build-it';
  const otherSeed = ['--stage', String(stage.number), '--seed', String(seed + 1), ...serverArgv];
  const ownCommand = (line: string) => `    ${rewriteCommandsForNpx(`node --import tsx ${line}`)}`;
  return [
    'To try other schedules:',
    `    ${commandLine('conform', otherSeed)}`,
    '',
    'Now let your server vote beside the real A and B. Stop any servers that are running, ' +
      'and run each of these commands in a terminal of its own:',
    ownCommand(`server.ts A ${cluster} ${state}`),
    ownCommand(`server.ts B ${cluster} ${state}`),
    `    ${[formatPath(program), ...args.map(shellQuote)].join(' ')} C ${cluster} ${state}`,
    ownCommand(`client.ts C hello --no-wait ${cluster}`),
  ].map((line) => printable(line));
}

/** Builds the output of `--json`. The selected stages after a failure have the status "not run". */
export function toJson(selected: readonly Stage[], results: readonly StageResult[]): object {
  const stages = selected.map(({ number, topic, title }, index) => {
    const result = results[index];
    if (result === undefined) return { number, topic, title, status: 'not run' };
    return {
      number,
      topic,
      title,
      status: result.mistake === null ? 'passed' : 'failed',
      ...result.generated,
    };
  });
  const failed = results.find(({ mistake }) => mistake !== null);
  const failure = failed?.mistake && {
    stage: failed.stage.number,
    rule: failed.mistake.rule,
    link: RULE_DOC_PATHS[failed.mistake.rule],
    explanation: failed.mistake.message,
    messages: failed.excerpt.map((entry) => formatEntry(entry)),
    stdout: lastLines(failed.stdout),
    stderr: lastLines(failed.stderr),
  };
  return {
    passed: failed === undefined,
    stages,
    failure: failure ?? null,
    notChecked: [...BLIND_SPOTS, ...results.flatMap(formatShortfall).map((line) => line.trim())],
  };
}

function docPathOf(rule: Rule, directory: string): string {
  return relative(directory, join(PACKAGE_DIRECTORY, RULE_DOC_PATHS[rule]));
}

/** Returns the last lines of a program's output, without empty lines and direct repeats. */
function lastLines(text: string): string[] {
  const lines = text
    .split(/\r*\n/)
    .filter((line, index, all) => line.trim() !== '' && line !== all[index - 1]);
  return lines.slice(-MAX_OUTPUT_LINES).map((line) => shorten(line, MAX_OUTPUT_COLUMNS));
}
