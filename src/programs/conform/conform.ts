/**
 * `npm run conform`: tests whether a Paxos server, written in any language, follows the wire
 * protocol. The stages run in order until the server fails one.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { extname, join, resolve } from 'node:path';
import { createColourScheme } from '../../io/cli/colours.ts';
import { describeError, errorCodeOf, Failure, UsageError } from '../../io/cli/failure.ts';
import { rewriteCommandsForNpx, shellQuote } from '../../io/cli/invocation.ts';
import { printProse, printProseOnStderr } from '../../io/cli/print-prose.ts';
import { runProgram } from '../../io/cli/program.ts';
import { noteIfGitIgnores, USER_DIRECTORY } from '../../io/cli/user-files.ts';
import { EPISODE_COUNT } from '../../learn/conformance/generated/scenarios.ts';
import { DEFAULT_SEED, REQUIRED_STAGES, STAGES } from '../../learn/conformance/stages.ts';
import { formatEntry } from '../../learn/conformance/transcript.ts';
import { printable } from '../../trace/printable.ts';
import { proseColumns } from '../../trace/wrap-columns.ts';
import { PYTHON_COMMAND } from './launch.ts';
import { readOptions, type TestOptions } from './options.ts';
import {
  formatNextSteps,
  formatResult,
  formatStage,
  formatSuccess,
  PACKAGE_DIRECTORY,
  quoteOutput,
  toJson,
} from './report.ts';
import { runStage, type StageOptions, type StageResult } from './run-stage.ts';

const SIGNAL_EXIT_CODE_BASE = 128;

const TYPESCRIPT = { template: 'starter.ts', interpreter: 'node --import tsx' };
const PYTHON = { template: 'starter.py', interpreter: PYTHON_COMMAND };
const STARTER_BY_EXTENSION = new Map([
  ['.ts', TYPESCRIPT],
  ['.mts', TYPESCRIPT],
  ['.py', PYTHON],
]);
/** Unless stderr is a terminal, progress is printed once for this many episodes. */
const EPISODES_PER_PROGRESS_LINE = 30;

await runProgram(async (args) => {
  const options = readOptions(args);
  if (options.action === 'init') return writeStarter(options.file);
  if (options.action === 'list') return listStages();
  // The server has its own process group, so Ctrl-C does not reach it. Exiting on each signal runs
  // the exit handler that kills the server.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const) {
    process.on(signal, () => process.exit(SIGNAL_EXIT_CODE_BASE + constants.signals[signal]));
  }
  process.exitCode = (await testServer(options)) ? 0 : 1;
});

/** Runs the stages until one fails, and prints their results. Returns true if all pass. */
async function testServer(options: TestOptions): Promise<boolean> {
  const { stages, serverArgv, seed = DEFAULT_SEED, isJson } = options;
  const results: StageResult[] = [];
  for (const stage of stages) {
    const result = await runStage(stage, stageOptionsFor(options));
    clearProgress();
    results.push(result);
    const colours = createColourScheme(stage.uids);
    const lines = formatResult(result, colours, USER_DIRECTORY, proseColumns(process.stdout));
    if (!isJson) console.log(lines.join('\n'));
    if (result.mistake !== null) break;
  }
  const hasPassed = results.every(({ mistake }) => mistake === null);
  if (isJson) console.log(JSON.stringify(toJson(stages, results), null, 2));
  if (isJson || !hasPassed) return hasPassed;
  printProse(...formatSuccess(stages, results));
  const lastStage = REQUIRED_STAGES.at(-1);
  if (lastStage !== undefined && stages.includes(lastStage)) {
    printProse(...formatNextSteps(serverArgv, lastStage, seed, USER_DIRECTORY));
  }
  return true;
}

function stageOptionsFor(options: TestOptions): StageOptions {
  const { serverArgv, timeoutMs, failsFast = false, seed = DEFAULT_SEED, isVerbose } = options;
  const columns = proseColumns(process.stderr);
  const printOutput = (text: string) => {
    for (const line of text.trimEnd().split(/\r?\n/))
      console.error(quoteOutput(line, columns).join('\n'));
  };
  return {
    command: {
      argv: serverArgv,
      directory: USER_DIRECTORY,
      onOutput: isVerbose ? printOutput : undefined,
    },
    timeoutMs,
    failsFast,
    seed,
    onEpisode: (episodes) => showProgress(episodes, isVerbose),
    onEntry: (entry) => {
      if (isVerbose) console.error(`    ${formatEntry(entry)}`);
    },
    onSlowWait: (description, limitMs, diagnosis) => {
      clearProgress();
      printProseOnStderr(`still waiting, up to ${limitMs / 1_000} s, for ${description}`);
      if (diagnosis !== '') printProseOnStderr(`  ${diagnosis}`);
    },
  };
}

function showProgress(episodes: number, isVerbose: boolean): void {
  const line = `      generated schedules: episode ${episodes} of ${EPISODE_COUNT}`;
  if (process.stderr.isTTY && !isVerbose) process.stderr.write(`\r${line}`);
  else if (episodes % EPISODES_PER_PROGRESS_LINE === 1) console.error(line);
}

function clearProgress(): void {
  if (process.stderr.isTTY) process.stderr.write('\r\x1b[K');
}

function listStages(): void {
  for (const stage of STAGES) console.log(`${stage.topic.padEnd(11)}${formatStage(stage)}`);
}

/** Copies the starter for the file's language to it. Throws a `Failure` if the file exists. */
function writeStarter(file: string): void {
  const name = JSON.stringify(file);
  const starter = STARTER_BY_EXTENSION.get(extname(file));
  if (starter === undefined) {
    throw new UsageError(
      `--init writes TypeScript or Python, so the name ${name} must end in .ts or .py; ` +
        'for another language, see src/docs/tutorial/build-it.adoc',
    );
  }
  const text = readFileSync(join(PACKAGE_DIRECTORY, 'src/programs/conform', starter.template));
  try {
    writeFileSync(resolve(USER_DIRECTORY, file), text, { flag: 'wx' });
  } catch (error) {
    if (errorCodeOf(error) !== 'EEXIST') {
      throw new Failure(`cannot write ${name}: ${describeError(error)}`);
    }
    throw new Failure(`${name} already exists and was left unchanged; give --init another name`);
  }
  const conformCommand = rewriteCommandsForNpx('npm run conform --');
  const test = `${conformCommand} ${starter.interpreter} ${shellQuote(file)}`;
  printProse(`Wrote ${file}. Implement its receive() function, and test it with:`);
  console.log(printable(`  ${test}`));
  noteIfGitIgnores(resolve(USER_DIRECTORY, file));
  if (starter !== PYTHON) console.log(`For Python instead: ${conformCommand} --init my_server.py`);
}
