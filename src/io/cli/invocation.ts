/**
 * How the program was invoked, so that help and errors can suggest commands that work: `npm run`
 * and `node` in a checkout, `npx multi-paxos` in an installed package.
 */
import './check-node-version.ts';
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { basename, dirname, join, relative, sep } from 'node:path';
import { printable } from '../../trace/printable.ts';

const PACKAGE_DIRECTORY = join(import.meta.dirname, '..', '..', '..');
const IS_INSTALLED = PACKAGE_DIRECTORY.split(sep).includes('node_modules');
const NPX_COMMAND = 'npx multi-paxos';
/** A command with a longer argument is not suggested, because it would bury the error. */
const MAX_ECHOED_LENGTH = 200;

/** If the package is installed, rewrites commands like `npm run X` to `npx multi-paxos X`. */
export function rewriteCommandsForNpx(text: string): string {
  if (!IS_INSTALLED) return text;
  // Rewrites `npm start`, then `node --import tsx X.ts` and `npm run X`, then the usage line.
  return text
    .replaceAll(/npm start(?: --(?= |$))?/g, `${NPX_COMMAND} start`)
    .replaceAll(/node --import tsx (\w+)\.ts|npm run (?:--silent )?([\w-]+)(?: --)?/g, toNpxCommand)
    .replace(/^Usage: (?!npx)([\w-]+)(?:\.ts)?/, `Usage: ${NPX_COMMAND} $1`);
}

/** Reads the version number from `package.json`. */
export function readPackageVersion(): string {
  return JSON.parse(readFileSync(join(PACKAGE_DIRECTORY, 'package.json'), 'utf8')).version;
}

/**
 * Resolves the path of an input file. If it does not exist, falls back to the file with that path
 * in the installed package, such as `test/stories/02-duel.txt`.
 */
export function resolveInputPath(path: string): string {
  const pathInPackage = join(PACKAGE_DIRECTORY, path);
  return IS_INSTALLED && !existsSync(path) && existsSync(pathInPackage) ? pathInPackage : path;
}

/** Returns the name of the npm script that started this very program; null if none did. */
export function npmScript(): string | null {
  // Child processes inherit these variables too, so check that the script names this program.
  const { npm_lifecycle_event, npm_lifecycle_script = '' } = process.env;
  const file = basename(process.argv[1] ?? '');
  const isThisProgram = npm_lifecycle_script.split(' ').some((word) => basename(word) === file);
  return npm_lifecycle_event !== undefined && npm_lifecycle_event !== 'npx' && isThisProgram
    ? npm_lifecycle_event
    : null;
}

/**
 * Formats a command that runs this program with `args`, the way the user started it. `name` is the
 * program's name in its help: `server.ts`, `story` or `npm run simulate --`.
 */
export function commandLine(name: string, args: readonly string[]): string {
  const words = args.map(shellQuote);
  const script = npmScript();
  if (script === null && name.endsWith('.ts')) {
    // The user may be running a modified copy, such as my-server.ts.
    const [, scriptPath = ''] = process.argv;
    const isCopy =
      scriptPath.endsWith('.ts') && !(IS_INSTALLED && dirname(scriptPath) === PACKAGE_DIRECTORY);
    const start = `node --import tsx ${isCopy ? shellQuote(relative('', scriptPath)) : name}`;
    return [isCopy ? start : rewriteCommandsForNpx(start), ...words].join(' ');
  }
  const scriptInName = name.replace(/^npm run | --$/g, ''); // `simulate` in `npm run simulate --`
  const run = script === 'start' ? 'start' : `run ${script ?? scriptInName}`;
  const dashes = args.some((arg) => arg.startsWith('-')) ? ' --' : '';
  const start = `npm ${run}${dashes}`;
  return [script === null ? rewriteCommandsForNpx(start) : start, ...words].join(' ');
}

/** Whether an error can show this argument as it is. An escaped one would be another value. */
function canEcho(arg: string): boolean {
  return arg.length <= MAX_ECHOED_LENGTH && printable(arg) === arg;
}

/** Returns the `commandLine`, or null if an error cannot show that command exactly. */
export function suggestCommand(name: string, args: readonly string[]): string | null {
  return args.every(canEcho) ? commandLine(name, args) : null;
}

/**
 * Quotes a word for a shell, if it needs quotes. Prefers double quotes, which work in every shell.
 * Where shells differ, the result is for PowerShell on Windows, and for `sh` elsewhere.
 */
export function shellQuote(word: string): string {
  // Letters, digits and this punctuation are safe without quotes. PowerShell expands `@name`,
  // and zsh `=name`.
  if (/^(?!@|=.)[\p{L}\p{N}_@%+=:,./…-]+$/u.test(word)) return word;
  // These characters are special inside double quotes. A lone backslash, as in a path, is not.
  if (!/["$`!]|\\(?:\\|$)/m.test(word)) return `"${word}"`;
  return `'${word.replaceAll("'", process.platform === 'win32' ? "''" : "'\\''")}'`;
}

function toNpxCommand(_call: string, program?: string, script?: string): string {
  return `${NPX_COMMAND} ${program ?? script}`;
}

/** Tests whether the npm script that is running is one of this package's own. */
export function isScriptOfThisPackage(): boolean {
  const manifest = process.env['npm_package_json'];
  if (manifest === undefined || !existsSync(manifest)) return false;
  return realpathSync.native(dirname(manifest)) === realpathSync.native(PACKAGE_DIRECTORY);
}
