#!/usr/bin/env node
/**
 * The executable that the package installs. `multi-paxos server A` does what
 * `node --import tsx server.ts A` does in a checkout. Likewise, `multi-paxos demo` corresponds to
 * `npm run demo`. Programs store their files in the current directory.
 *
 * In an installed package the programs run as compiled JavaScript, and in a checkout through tsx.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { printFatalError, UsageError } from '../io/cli/failure.ts';
import { readPackageVersion } from '../io/cli/invocation.ts';
import { writeHelp } from '../io/cli/program.ts';
import { exitIfOutputFails } from '../io/cli/redirected.ts';
import { canRunCompiled, compiledPath } from '../io/processes/compiled.ts';

const PROJECT_ROOT = join(import.meta.dirname, '..', '..');

/** Maps each program's name to its file in `package.json`. The tools in `test/` need a checkout. */
function listPrograms(): ReadonlyMap<string, string> {
  const { scripts } = JSON.parse(readFileSync(join(PROJECT_ROOT, 'package.json'), 'utf8'));
  const files = Object.entries<string>(scripts).map(([name, script]) => {
    const [, file = ''] = /^node --import tsx (\S+\.ts)$/.exec(script) ?? [];
    return [name, file] as const;
  });
  return new Map(files.filter(([, file]) => file !== '' && !file.startsWith('test/')));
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
  const advice = `the programs are: ${[...programFiles.keys()].join(', ')}`;
  process.exitCode = printFatalError(new UsageError(`there is no program "${name}"; ${advice}`));
}
