/**
 * `npm run conform`: tests whether a Paxos server, written in any language, follows the wire
 * protocol. The test cases are called *stages*, and run in order until the server fails one.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join, resolve } from 'node:path';
import { STAGES } from '../../learn/conformance/stages.ts';
import { formatEntry } from '../../learn/conformance/transcript.ts';
import { createColourScheme } from '../../shell/output/colours.ts';
import { runProgram } from '../../shell/program.ts';
import { describeError, errorCodeOf, Failure, UsageError } from '../../shell/runtime/failure.ts';
import { npmScript, rewriteCommandsForNpx, shellQuote } from '../../shell/runtime/invocation.ts';
import { printable } from '../../trace/printable.ts';
import { readOptions, type TestOptions } from './options.ts';
import { formatResult, formatStage, formatSuccess, toJson } from './report.ts';
import { runStage, type StageOptions, type StageResult } from './run-stage.ts';

const SIGNAL_EXIT_CODE_BASE = 128;
/** The directory in which the user typed the command. `npm run` changes the working directory. */
const USER_DIRECTORY = (npmScript() === null ? null : process.env['INIT_CWD']) ?? process.cwd();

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

/**
 * Runs the stages and prints their results. Stops after the first stage that finds a `mistake`: a
 * protocol violation or a missing reply. Returns true if all stages pass.
 */
async function testServer(options: TestOptions): Promise<boolean> {
  const { stages, isJson } = options;
  const results: StageResult[] = [];
  for (const stage of stages) {
    const result = await runStage(stage, stageOptionsFor(options));
    results.push(result);
    const lines = formatResult(result, createColourScheme(stage.uids), USER_DIRECTORY);
    if (!isJson) console.log(lines.join('\n'));
    if (result.mistake !== null) break;
  }
  const hasPassed = results.every(({ mistake }) => mistake === null);
  if (isJson) console.log(JSON.stringify(toJson(stages, results), null, 2));
  else if (hasPassed) console.log(formatSuccess(stages).join('\n'));
  return hasPassed;
}

function stageOptionsFor({ serverArgv, timeoutMs, isVerbose }: TestOptions): StageOptions {
  const printOutput = (text: string) => {
    for (const line of text.trimEnd().split(/\r?\n/)) console.error(`    | ${printable(line)}`);
  };
  return {
    command: {
      argv: serverArgv,
      directory: USER_DIRECTORY,
      onOutput: isVerbose ? printOutput : undefined,
    },
    timeoutMs,
    // Called for each entry of the stage's transcript, such as a datagram.
    onEntry: (entry) => {
      if (isVerbose) console.error(`    ${formatEntry(entry)}`);
    },
    onSlowWait: (description, limitMs) => {
      console.error(`still waiting, up to ${limitMs / 1_000} s, for ${description}`);
    },
  };
}

function listStages(): void {
  for (const stage of STAGES) console.log(`${stage.topic.padEnd(11)}${formatStage(stage)}`);
}

/**
 * Copies the server template, `starter.ts`, to a new file. Throws a `Failure` if the file exists.
 */
function writeStarter(file: string): void {
  const name = JSON.stringify(file);
  if (!/\.m?ts$/.test(file)) {
    throw new UsageError(
      `--init writes a TypeScript file, so the name ${name} must end in .ts; ` +
        'for another language, see src/docs/tutorial/build-it.adoc',
    );
  }
  const starter = readFileSync(join(import.meta.dirname, 'starter.ts'));
  try {
    writeFileSync(resolve(USER_DIRECTORY, file), starter, { flag: 'wx' });
  } catch (error) {
    if (errorCodeOf(error) !== 'EEXIST') {
      throw new Failure(`cannot write ${name}: ${describeError(error)}`);
    }
    throw new Failure(`${name} already exists and was left unchanged; give --init another name`);
  }
  const conformCommand = rewriteCommandsForNpx('npm run conform --');
  const test = `${conformCommand} node --import tsx ${shellQuote(file)}`;
  console.log(printable(`Wrote ${file}. Implement its receive() function, and test it with:`));
  console.log(printable(`  ${test}`));
}
