/** `npm run invent`: checks the user's own consensus protocol each time its file is saved. */
import { unwatchFile, watchFile, writeFileSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { Command } from 'commander';
import { formatSchedule } from '../../learn/invent/transcript.ts';
import { parseArguments, runProgram } from '../../shell/program.ts';
import { describeError, errorCodeOf, Failure } from '../../shell/runtime/failure.ts';
import { printable } from '../../trace/printable.ts';
import { checkProtocolInWorker } from './check-in-worker.ts';
import type { ProtocolCheckResult } from './results.ts';
import { TEMPLATE } from './template.ts';

const DEFAULT_FILE = 'my-paxos.ts';
const POLL_INTERVAL_MS = 200;

const HELP = `
It writes four short functions into ${DEFAULT_FILE}, unless that file exists. At first they are
a plain vote. Change them until nothing goes wrong: whenever you save, every order of events in a
few small scenarios is tried, and a shortest schedule that leads to the first violation is printed.

Examples:
  npm run invent
  npm run invent -- another-try.ts
  npm run invent -- --once`;

await runProgram(async (args) => {
  const command = new Command('invent')
    .description('Invent a protocol with which three servers agree on one value.')
    .argument('[file]', `where your protocol is (default: ${DEFAULT_FILE})`)
    .option('--once', 'check it once; the exit code is 1 if something goes wrong')
    .addHelpText('after', HELP);
  const [file = DEFAULT_FILE] = parseArguments(command, args);
  const isNew = writeTemplate(file);
  print(isNew ? `${file} is written: open it in your editor` : `${file} is there already`);
  const path = resolve(file);
  if (command.opts()['once'] === true) {
    process.exitCode = (await check(path, new AbortController().signal)) ? 0 : 1;
    return;
  }
  print('I check it whenever you save it (Ctrl-C ends this).');
  await checkAtEverySave(path);
});

/** Writes the template. Returns false if the file already exists, and leaves it unchanged. */
function writeTemplate(file: string): boolean {
  try {
    writeFileSync(file, TEMPLATE, { flag: 'wx' });
    return true;
  } catch (error) {
    if (errorCodeOf(error) === 'EEXIST') return false;
    throw new Failure(`${file} cannot be written: ${describeError(error)}`);
  }
}

async function checkAtEverySave(path: string): Promise<void> {
  let controller = new AbortController();
  const restartCheck = () => {
    controller.abort();
    controller = new AbortController();
    void check(path, controller.signal);
  };
  watchFile(path, { interval: POLL_INTERVAL_MS }, ({ mtimeMs }, previous) => {
    if (mtimeMs === previous.mtimeMs) return;
    if (mtimeMs !== 0) return restartCheck();
    controller.abort();
    print('');
    print(`${basename(path)} is gone: I wait until it is back`);
  });
  restartCheck();
  await new Promise<void>((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
      process.once(signal, () => {
        controller.abort();
        unwatchFile(path);
        resolve();
      });
    }
  });
}

/** Checks the protocol and prints the results. Returns true if it passes. */
async function check(path: string, signal: AbortSignal): Promise<boolean> {
  let hasPassed = false;
  print('');
  await checkProtocolInWorker(
    path,
    (result) => {
      if (signal.aborted) return;
      hasPassed = result.kind === 'explored' && result.wrong === null;
      for (const line of formatResult(result, basename(path))) print(line);
    },
    signal,
  );
  return hasPassed;
}

function formatResult(result: ProtocolCheckResult, file: string): string[] {
  if (result.kind === 'error') {
    return [`${file}${result.line === null ? '' : `:${result.line}`}: ${result.why}`];
  }
  const { states, wrong: violation, schedule } = result;
  const stateCount = states.toLocaleString('en');
  const scenario =
    result.kind === 'tried' ? result.name : 'two rounds with every message, loss and crash';
  if (violation !== null) {
    const question = 'Which of your four functions let it happen?';
    return [`✗ ${scenario}: ${violation}`, '', ...formatSchedule(schedule), '', question];
  }
  const successLine = `✓ ${scenario}: ${stateCount} states, and nothing goes wrong`;
  if (result.kind === 'tried') return [successLine];
  return [
    successLine,
    '',
    'This is Paxos, or does the same. With three servers and up to four rounds, every order of',
    'events was tried. That is no proof: you find one in README.adoc, "Why a chosen value stays',
    'chosen". Next, three real servers can vote by your file: see src/learn/invent/README.adoc.',
  ];
}

function print(line: string): void {
  console.log(printable(line));
}
