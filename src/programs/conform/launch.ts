/** Turns the user's command into a call of `spawn`, and explains why a command cannot start. */
import { readFileSync, type Stats, statSync } from 'node:fs';
import { basename, dirname, extname, resolve, win32 } from 'node:path';
import { describeError, errorCodeOf } from '../../io/cli/failure.ts';
import { suggestCommand } from '../../io/cli/invocation.ts';

export const PYTHON_COMMAND = process.platform === 'win32' ? 'py' : 'python3';

/** The characters that cmd.exe interprets unless a `^` precedes them. */
const CMD_SPECIALS = /[()[\]%!^"`<>&|;, *?]/g;

export interface Launch {
  readonly program: string;
  readonly args: readonly string[];
  readonly windowsVerbatimArguments: boolean;
}

/** Returns what to spawn. Windows starts a batch file, such as `npx.cmd`, only through cmd.exe. */
export function launchOf(
  [program = '', ...args]: readonly string[],
  batchFile: string | null,
): Launch {
  if (batchFile === null) return { program, args, windowsVerbatimArguments: false };
  const escapeSpecials = (text: string) => text.replaceAll(CMD_SPECIALS, '^$&');
  // Backslashes are special only before a quote.
  const quote = (arg: string) => `"${arg.replaceAll(/(\\*)"/g, '$1$1""').replace(/\\+$/, '$&$&')}"`;
  const line = [escapeSpecials(batchFile), ...args.map((arg) => escapeSpecials(quote(arg)))].join(
    ' ',
  );
  return {
    program: 'cmd.exe',
    args: ['/d', '/s', '/c', `"${line}"`],
    windowsVerbatimArguments: true,
  };
}

/** Looks a program up as Windows does. Returns its path if it is a batch file, or else null. */
export function findBatchFile(
  program: string,
  directory: string,
  { PATH = '', PATHEXT = '.COM;.EXE;.BAT;.CMD' }: NodeJS.ProcessEnv = process.env,
  exists: (path: string) => boolean = isFile,
): string | null {
  const folders = /[\\/]/.test(program) ? [directory] : [directory, ...PATH.split(';')];
  // Node installs both `npx`, which is for a Unix shell, and `npx.cmd`.
  const extensions = [...(extname(program) === '' ? [] : ['']), ...PATHEXT.split(';')];
  const path = folders
    .flatMap((folder) => extensions.map((ending) => win32.resolve(folder, program + ending)))
    .find((candidate) => exists(candidate));
  return path !== undefined && /\.(?:bat|cmd)$/i.test(path) ? path : null;
}

/** Says why `spawn` has failed for this command, and what to do. */
export function explainSpawnError(
  error: unknown,
  argv: readonly string[],
  directory: string,
): string {
  const [program = '', ...args] = argv;
  const path = resolve(directory, program);
  const tryInstead = (...words: readonly string[]) => {
    const command = suggestCommand('conform', [...words, ...args]);
    return command === null ? '' : `, as in \`${command}\``;
  };
  const interpreterHint = `name its interpreter first, as in \`${PYTHON_COMMAND} FILE\``;
  if (statOf(path)?.isDirectory() && basename(program) !== program) {
    return 'it is a directory; name the program in it';
  }
  if (errorCodeOf(error) !== 'ENOENT') {
    return `${describeError(error)}; make it executable, or ${interpreterHint}`;
  }
  if (isFile(path)) {
    if (basename(program) !== program) return explainMissingInterpreter(path);
    return `it is not in your PATH; write ./${program}, or ${interpreterHint}`;
  }
  if (/^\w+=\S*$/.test(program)) {
    return `a variable needs "env" before it${tryInstead('env', program)}`;
  }
  const words = program.trim().split(/\s+/);
  // The path of a missing program may contain spaces too, but then its folder exists.
  const isInFolder = /\s/.test(dirname(program)) && statOf(dirname(path)) !== null;
  if (words.length > 1 && !isInFolder) {
    return `the quotes make it one word; leave them out${tryInstead(...words)}`;
  }
  return `${describeError(error)}; check its name and your PATH`;
}

/** Explains why the system reports a file as missing, although it exists. */
function explainMissingInterpreter(path: string): string {
  const [, interpreter] = /^#! *([^ \n]+)/.exec(readFileSync(path, 'latin1')) ?? [];
  if (interpreter === undefined) return 'it was built for another system; compile it here';
  if (interpreter.endsWith('\r'))
    return 'its first line ends in CR LF; save it with Unix line ends';
  return `the interpreter in its first line, ${JSON.stringify(interpreter)}, does not exist`;
}

function isFile(path: string): boolean {
  return statOf(path)?.isFile() === true;
}

function statOf(path: string): Stats | null {
  try {
    return statSync(path);
  } catch {
    return null;
  }
}
