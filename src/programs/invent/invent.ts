/** `npm run invent`: checks the user's own consensus protocol each time its file is saved. */
import { existsSync, writeFileSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { Command } from 'commander';
import { describeError, errorCodeOf, Failure } from '../../io/cli/failure.ts';
import { printProse } from '../../io/cli/print-prose.ts';
import { parseArguments, runProgram } from '../../io/cli/program.ts';
import { noteIfGitIgnores } from '../../io/cli/user-files.ts';
import { proseColumns } from '../../trace/wrap-columns.ts';
import { checkProtocolInWorker } from './check-in-worker.ts';
import { formatResult } from './format-result.ts';
import { SourceWatcher } from './source-watcher.ts';
import { TEMPLATE } from './template.ts';

const DEFAULT_FILE = 'my-paxos.ts';
const SEPARATOR_COLUMNS = 80;

const HELP = `
Writes four short functions into ${DEFAULT_FILE}, unless that file exists. At first they grant \
every request. Whenever you save the file, or a file that it imports, a model checker searches for \
a schedule in which two values are chosen, or in which one crash blocks the other servers. The \
verdicts and their bounds are described in src/docs/programs.adoc.

Examples:
  npm run invent
  npm run invent -- another-try.ts
  npm run invent -- --once`;

await runProgram(async (args) => {
  const command = new Command('invent')
    .description('Invent a protocol with which three servers agree on one value.')
    .argument('[file]', `the file with your protocol (default: ${DEFAULT_FILE})`)
    .option('--once', 'check once; the exit code is 1 after a violation or an error in the file')
    .addHelpText('after', HELP);
  const [file = DEFAULT_FILE] = parseArguments(command, args);
  const isNew = writeTemplate(file);
  printProse(isNew ? `created ${file}: open it in your editor` : `${file} already exists`);
  const path = resolve(file);
  if (isNew) noteIfGitIgnores(path);
  if (command.opts()['once'] === true) {
    printProse('');
    process.exitCode = (await check(path, new AbortController().signal)) ? 0 : 1;
    return;
  }
  printProse('Checking it on every save (Ctrl-C to quit).');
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

/** Checks the protocol now and after every save, until a signal ends the program. */
async function checkAtEverySave(path: string): Promise<void> {
  let controller = new AbortController();
  let checks = 0;
  const restartCheck = (changedPath: string) => {
    controller.abort();
    controller = new AbortController();
    printProse('');
    if (!existsSync(path))
      return printProse(`${basename(path)} was deleted: waiting for it to be created again`);
    checks += 1;
    const cause = checks === 1 ? basename(path) : `${basename(changedPath)} has changed`;
    const columns = Math.min(SEPARATOR_COLUMNS, proseColumns(process.stdout));
    printProse(`── check ${checks}: ${cause} `.padEnd(columns, '─'));
    void check(path, controller.signal);
  };
  const watcher = new SourceWatcher(path, restartCheck);
  await watcher.start();
  restartCheck(path);
  await new Promise<void>((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
      process.once(signal, () => {
        controller.abort();
        watcher.stop();
        resolve();
      });
    }
  });
}

/** Checks the protocol and prints the results. Returns true if it passes. */
async function check(path: string, signal: AbortSignal): Promise<boolean> {
  let hasPassed = false;
  await checkProtocolInWorker(
    path,
    (result) => {
      if (signal.aborted) return;
      // A check has several stages, and each reports a result. The last stage explores every order
      // of message delivery.
      const isLastStage = result.kind === 'explored';
      hasPassed = isLastStage && result.wrong === null;
      printProse(...formatResult(result, basename(path)));
    },
    signal,
  );
  return hasPassed;
}
