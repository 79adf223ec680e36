#!/usr/bin/env node
/**
 * The executable that the package installs. `multi-paxos server A` does what
 * `node --import tsx server.ts A` does in a checkout. Likewise, `multi-paxos demo` corresponds to
 * `npm run demo`. Programs store their files in the current directory.
 *
 * In an installed package the programs run as compiled JavaScript, and in a checkout through tsx.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { closestName } from '../shell/config/typos.ts';
import { exitIfOutputFails } from '../shell/output/redirected.ts';
import { writeHelp } from '../shell/program.ts';
import { printFatalError, UsageError } from '../shell/runtime/failure.ts';
import { canEcho, readPackageVersion, shellQuote } from '../shell/runtime/invocation.ts';
import { canRunCompiled, compiledPath } from './common/compiled.ts';

const PROJECT_ROOT = join(import.meta.dirname, '..', '..');

/** Maps each program name to its source file, from the scripts in `package.json`. */
function listPrograms(): ReadonlyMap<string, string> {
  const { scripts } = JSON.parse(readFileSync(join(PROJECT_ROOT, 'package.json'), 'utf8'));
  const files = Object.entries<string>(scripts).map(([name, script]) => {
    // Only scripts that run a single file outside `test/` are programs.
    const [, file = ''] = /^node --import tsx ((?!test\/)\S+\.ts)$/.exec(script) ?? [];
    return [name, file] as const;
  });
  return new Map(files.filter(([, file]) => file !== '' && existsSync(join(PROJECT_ROOT, file))));
}

exitIfOutputFails();
const argv = process.argv.slice(2);
const isProgramHelp = argv[0] === 'help' && argv.length === 2;
const [name = '--help', ...args] = isProgramHelp ? [...argv.slice(1), '--help'] : argv;
const programFiles = listPrograms();
const file = programFiles.get(name);
if (file !== undefined) {
  const path = join(PROJECT_ROOT, file);
  process.argv = [process.execPath, path, ...args];
  const isCompiled = canRunCompiled();
  if (!isCompiled) (await import('tsx/esm/api')).register();
  await import(pathToFileURL(isCompiled ? compiledPath(file) : path).href);
} else if (['--help', '-h', 'help'].includes(name)) {
  writeHelp(`Usage: multi-paxos PROGRAM [arguments]

An educational Multi-Paxos: run servers, send them values, and watch them agree.

Programs:  ${[...programFiles.keys()].join(', ')}

Examples:
  multi-paxos start
  multi-paxos demo
  multi-paxos server A
  multi-paxos client A hello
  multi-paxos server --help
  multi-paxos --version
`);
} else if (['--version', '-v', '-V', 'version'].includes(name)) {
  console.log(readPackageVersion());
} else {
  const names = [...programFiles.keys()];
  const suggestion = closestName(name.replace(/\.ts$/, ''), names);
  const corrected = ['multi-paxos', suggestion, ...args.map(shellQuote)].join(' ');
  const advice =
    suggestion === null || !args.every(canEcho)
      ? `; the programs are: ${names.join(', ')}`
      : `; try: ${corrected}`;
  process.exitCode = printFatalError(new UsageError(`there is no program "${name}"${advice}`));
}
