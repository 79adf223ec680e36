/** The command line of `npm run conform`. */
import { Command } from 'commander';
import { UsageError } from '../../io/cli/failure.ts';
import { commandLine } from '../../io/cli/invocation.ts';
import { parseArguments, parseWholeNumber } from '../../io/cli/program.ts';
import { looksLikeFlags } from '../../io/cli/typos.ts';
import {
  DEFAULT_SEED,
  REQUIRED_STAGES,
  STAGES,
  type Stage,
} from '../../learn/conformance/stages.ts';
import { PYTHON_COMMAND } from './launch.ts';
import { START_TIMEOUT_FACTOR } from './udp-testbed.ts';

const DEFAULT_STARTER_FILE = 'my-paxos-server.ts';
const DEFAULT_TIMEOUT_SECONDS = 15;
const MAX_TIMEOUT_SECONDS = 3_600;

const HELP = `
For each stage (test case), your command is started with the extra arguments
  C --cluster FILE --state-dir DIR
where C is your server's name. This program simulates the other servers over UDP on 127.0.0.1, and \
stops at the first failed check. The exit code is 0 if all stages pass, 1 after a failed check, \
and 2 if the command line is wrong or your command cannot be started. The tutorial is \
src/docs/tutorial/build-it.adoc.

Examples:
  npm run conform -- --init
  npm run conform -- node --import tsx ${DEFAULT_STARTER_FILE}
  npm run conform -- --init my_server.py
  npm run conform -- ${PYTHON_COMMAND} my_server.py
  npm run conform -- --stage 5 --verbose ./my-server
  npm run conform -- --json --stage 1-6 java MyServer.java`;

export interface TestOptions {
  readonly action: 'test';
  /** The command that starts the server under test. */
  readonly serverArgv: readonly string[];
  readonly stages: readonly Stage[];
  readonly timeoutMs: number;
  /** Whether an idle server fails before the timeout. An explicit `--timeout` turns that off. */
  readonly failsFast?: boolean;
  readonly seed?: number;
  readonly isJson: boolean;
  readonly isVerbose: boolean;
}

export type Options =
  | TestOptions
  | { readonly action: 'init'; readonly file: string }
  | { readonly action: 'list' };

/** Parses the command line. Throws a `UsageError`. */
export function readOptions(args: readonly string[]): Options {
  const command = new Command('conform')
    .usage('[options] COMMAND...')
    .description('Test a Paxos server of your own, written in any language.')
    .option('--stage <N>', 'run only stage N, or a range such as 1-6')
    .option('--seed <N>', 'generate other schedules for the last stage', String(DEFAULT_SEED))
    .option('--json', 'print the result as one JSON object')
    .option('--verbose', "print every message, and your server's output, on stderr")
    .option(
      '--timeout <SECONDS>',
      `how long to wait for a message; start-up may take ${START_TIMEOUT_FACTOR} times as long`,
      String(DEFAULT_TIMEOUT_SECONDS),
    )
    .option('--list', 'list the stages')
    .option(
      '--init [FILE]',
      `write a starter: FILE.ts or FILE.py (default: ${DEFAULT_STARTER_FILE})`,
    )
    .addHelpText('after', HELP);
  const { ownArgs, serverArgv } = splitArguments(command, args);
  parseArguments(command, ownArgs);
  const { init, list, stage, seed, timeout, json = false, verbose = false } = command.opts();

  if (init !== undefined || list !== undefined) {
    const flag = init === undefined ? '--list' : '--init';
    if (serverArgv.length > 0 || ownArgs.filter((arg) => arg.startsWith('--')).length > 1) {
      throw new UsageError(`${flag} cannot be combined with a server command or another option`);
    }
    if (init === undefined) return { action: 'list' };
    return { action: 'init', file: init === true ? DEFAULT_STARTER_FILE : init };
  }
  if (serverArgv.length === 0 || serverArgv[0] === '') {
    const example = commandLine('conform', ['--stage', '1', PYTHON_COMMAND, 'my_server.py']);
    throw new UsageError('missing the command that starts your server, as in:', {
      command: example,
    });
  }
  return {
    action: 'test',
    serverArgv,
    stages: stage === undefined ? REQUIRED_STAGES : selectStages(stage),
    timeoutMs: 1_000 * parseWholeNumber('--timeout', timeout, 1, MAX_TIMEOUT_SECONDS, 'seconds'),
    failsFast: command.getOptionValueSource('timeout') === 'default',
    seed: parseWholeNumber('--seed', seed, 0, Number.MAX_SAFE_INTEGER),
    isJson: json,
    isVerbose: verbose,
  };
}

/** Splits the arguments at `--`, or before the first one that is not an option or its value. */
function splitArguments(
  command: Command,
  allArgs: readonly string[],
): { ownArgs: readonly string[]; serverArgv: readonly string[] } {
  const findOption = (arg = '') => command.options.find(({ long }) => long === arg.split('=')[0]);
  // Skip a leading `--`: `npm run` removes it, but `pnpm run` passes it on.
  const args = allArgs[0] === '--' && allArgs[1]?.startsWith('-') ? allArgs.slice(1) : allArgs;
  let end = 0;
  while (args[end]?.startsWith('-') && args[end] !== '--') {
    const option = args[end]?.includes('=') ? undefined : findOption(args[end]);
    const hasValue = option?.required || (option?.optional && !args[end + 1]?.startsWith('-'));
    end += hasValue ? 2 : 1;
  }
  if (looksLikeFlags(args[end] ?? '')) end += 1; // a wrong dash, which the parser reports
  const ownArgs = args.slice(0, end);
  if (args[end] === '--') return { ownArgs, serverArgv: args.slice(end + 1) };

  const serverArgv = args.slice(end);
  const misplaced = serverArgv.find((word) => findOption(word) !== undefined);
  if (misplaced === undefined) return { ownArgs, serverArgv };
  throw new UsageError(
    `${misplaced} comes after your command: put it first, ` +
      'or put another -- before the command if the option is meant for your server',
  );
}

function selectStages(text: string): readonly Stage[] {
  const [, from = '0', to = from] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  const [first, last] = [Number(from), Number(to)];
  if (first >= 1 && first <= last && last <= STAGES.length) return STAGES.slice(first - 1, last);
  throw new UsageError(
    `--stage must be a number from 1 to ${STAGES.length} or a range such as 1-6, ` +
      `not ${JSON.stringify(text)}`,
  );
}
