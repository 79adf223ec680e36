/** Finds the tests of the files and folders that are given to `npm test` or `npm run test:long`. */

import { existsSync, statSync } from 'node:fs';
import { posix, relative, resolve, sep } from 'node:path';
import { Command } from 'commander';
import { Failure } from '../../src/io/cli/failure.ts';
import { parseArguments } from '../../src/io/cli/program.ts';
import { PROJECT } from '../support/project.ts';
import { isForLearners } from './learner-tests.ts';
import { findTestFiles, importGraph, type TestSuffix } from './test-files.ts';

const COMMANDS = { '.test.ts': 'npm test', '.long.ts': 'npm run test:long' } as const;
const EXTENT = 'test/support/extent.ts';

/** The tests that cover a kind of file as a whole, whatever its name. */
const TESTS_BY_KIND: readonly (readonly [kind: RegExp, tests: string])[] = [
  [/\.adoc$|^src\/docs(?:\/|$)/, 'test/docs'],
  [/^src\/[^/]+\.ts$|^test\/stories(?:\/|$)/, 'test/protocol/stories.test.ts'],
  [/^test\/stories\/lessons(?:\/|$)/, 'test/learn/playground/lessons.test.ts'],
];

/** The tests that a command line asks for. */
export interface Selection {
  /** The command without its arguments, such as `npm test`. */
  readonly command: string;
  readonly files: readonly string[];
  /** Whether the command line named paths, instead of asking for all tests. */
  readonly isNamed: boolean;
  /** Whether one of those paths is a folder. */
  readonly hasFolder?: boolean;
}

/** Returns the test files that a command line asks for. */
export function parseTestArguments(suffix: TestSuffix, args: readonly string[]): Selection {
  const command = new Command(`${COMMANDS[suffix]} --`)
    .description(`Runs the *${suffix} tests.`)
    .addHelpText('after', `\nExample: ${COMMANDS[suffix]} -- src/layers/lost-disk`)
    .argument('[PATH...]', 'run only the tests of these files or folders, of src/ or test/');
  const paths = parseArguments(command, args);
  return {
    command: COMMANDS[suffix],
    files: selectTests(suffix, paths),
    isNamed: paths.length > 0,
    hasFolder: paths.some((path) => !path.endsWith('.ts')),
  };
}

/**
 * Returns the test files of `paths`, or all test files if there are no paths. Throws a `Failure`
 * for a path without tests, because `node --test` would report success.
 */
export function selectTests(
  suffix: TestSuffix,
  paths: readonly string[],
  root = PROJECT,
): string[] {
  const all = allTests(suffix, root);
  if (paths.length === 0) return all;
  const files = paths.flatMap((typed) => {
    const absolute = resolve(root, typed);
    if (!existsSync(absolute)) {
      throw new Failure(`${typed} does not exist: expected a file or folder of src/ or test/`);
    }
    const path = relative(root, absolute).replaceAll(sep, '/');
    const tests = testsOf(path, all, root);
    if (tests.length > 0) return tests;
    const other = suffix === '.test.ts' ? '.long.ts' : '.test.ts';
    const advice =
      testsOf(path, allTests(other, root), root).length > 0
        ? `run ${COMMANDS[other]} -- ${path}`
        : 'name the folder that contains it, or omit the path';
    throw new Failure(`${typed} has no *${suffix} tests: ${advice}`);
  });
  return [...new Set(files)];
}

/** Returns the files that a command runs. The long tests include all that `npm test` cuts short. */
function allTests(suffix: TestSuffix, root: string): string[] {
  const quick = findTestFiles('.test.ts', root);
  if (suffix === '.test.ts') return quick;
  const graph = importGraph(root, quick);
  const isSampled = (file: string) => graph[file]?.imports.some(({ path }) => path === EXTENT);
  return [
    ...findTestFiles(suffix, root),
    ...quick.filter((file) => !isForLearners(file) || isSampled(file)),
  ];
}

function testsOf(path: string, all: readonly string[], root: string): readonly string[] {
  if (path === '') return all;
  const byKind = TESTS_BY_KIND.filter(([kind]) => kind.test(path)).flatMap(([, tests]) =>
    all.filter((test) => isWithin(test, tests)),
  );
  return [...ownTestsOf(path, all, root), ...byKind];
}

/**
 * Returns the tests at or below a path of `test/`. For a path of `src/`, returns those in its
 * mirror and those named after it. If there are none, returns those that import the path directly.
 */
function ownTestsOf(path: string, all: readonly string[], root: string): string[] {
  const within = all.filter((test) => isWithin(test, path));
  if (within.length > 0 || /\.(?:test|long)\.ts$/.test(path)) return within;
  const mirror = mirrorOf(path);
  const own = all.filter((test) => isWithin(test, mirror) || isNamedAfter(test, mirror));
  const isFolder = statSync(resolve(root, path)).isDirectory();
  if (own.length > 0 && (!isFolder || existsSync(resolve(root, mirror)))) return own;
  const graph = importGraph(root, all);
  const importsIt = (test: string) => graph[test]?.imports.some((to) => isWithin(to.path, path));
  return all.filter((test) => own.includes(test) || importsIt(test));
}

/** Returns the place in `test/` that corresponds to a source, without an extension. */
function mirrorOf(path: string): string {
  return path
    .replace(/^(?=[^/]+\.ts$)/, 'test/programs/')
    .replace(/^src\/(?=[^/]+\.ts$)/, 'test/protocol/')
    .replace(/^src(?=\/|$)/, 'test')
    .replace(/\.ts$/, '');
}

/** Whether a test's name begins with the source's. Small folders share their parent's mirror. */
function isNamedAfter(test: string, mirror: string): boolean {
  const name = posix.basename(mirror);
  const subjects = posix.basename(test).replace(/\..*/, '').split('-and-');
  const hasName = subjects.some((subject) => subject === name || subject.startsWith(`${name}-`));
  const folder = posix.dirname(mirror);
  return hasName && [folder, posix.dirname(folder)].includes(posix.dirname(test));
}

function isWithin(path: string, folder: string): boolean {
  return path === folder || path.startsWith(`${folder}/`);
}
