/**
 * Compiles the sources into the scripts that run the documentation's stories, and instruments the
 * protocol's code in them. Nothing is written to disk.
 *
 * To map each line of output to the code that caused it, `recorder.ts` captures the call stack at
 * each trace event. But the methods that made the decision, such as those of the proposer, acceptor
 * and learner, have already returned by then. In the bundle, `return value` therefore becomes
 * `return storyProbe.result = value`. The new statement returns the same value, but also triggers a
 * setter in `recorder.ts`, which records the return. No line moves, so the source map's line
 * numbers stay valid.
 */
import { basename, join } from 'node:path';
import type { Message, Plugin } from 'esbuild';
import { build, compileErrorsOf } from '../../../io/browser/bundler.ts';
import { serverClassesPlugin } from '../../../io/browser/server-classes.ts';
import type { EditedFile, WorkerBundle } from './job.ts';
import { fileOfEachLine, withoutStrings } from './outline.ts';
import { isProtocolFile, ROLES_FILE, RUNNER_DIRECTORY } from './source-files.ts';

const MAX_ERRORS_SHOWN = 3;
/** Matches a line up to and including `return`, even one that follows `if (…)` or `else`. */
const UP_TO_RETURN = /^\s*(?:.*(?:\)|else) )?return(?=[ ;])/;

/**
 * Builds two scripts from the sources below `root`: the `bundle` for the worker thread that runs
 * the stories, and the `supervisor`, a process that stops the worker if it hangs. Throws a
 * user-facing error on failure.
 */
export async function buildScripts(
  root: string,
  edited: EditedFile | null,
): Promise<{ readonly supervisor: string; readonly bundle: WorkerBundle }> {
  const server = serverClassesPlugin(root, edited?.path === 'server.ts' ? edited.text : undefined);
  const [supervisor, worker] = await Promise.all([
    compile(root, 'supervisor.ts', []),
    compile(root, 'worker.ts', edited === null ? [server] : [server, substitute(root, edited)]),
  ]);
  return { supervisor: supervisor.code, bundle: { ...worker, code: instrument(worker.code) } };
}

function substitute(root: string, { path, text }: EditedFile): Plugin {
  // The filter spares the other files the slow call into this process.
  const filter = new RegExp(`${basename(path)}$`);
  return {
    name: 'edited file',
    setup: ({ onLoad }) =>
      onLoad({ filter }, (file) => {
        return file.path === join(root, path) ? { contents: text, loader: 'ts' } : null;
      }),
  };
}

async function compile(root: string, entryPoint: string, plugins: Plugin[]): Promise<WorkerBundle> {
  try {
    const { outputFiles } = await build({
      absWorkingDir: root,
      entryPoints: [`./${RUNNER_DIRECTORY}/${entryPoint}`],
      outfile: 'bundle.js',
      write: false,
      bundle: true,
      platform: 'node',
      format: 'cjs',
      banner: { js: "'use strict'; const storyProbe = {};" },
      keepNames: true, // the simulator finds a server's mixins by their class names
      supported: { 'template-literal': false }, // so that no string spans several lines
      tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
      sourcemap: 'external',
      sourcesContent: false,
      logLevel: 'silent',
      plugins,
    });
    const textOf = (suffix: string) =>
      outputFiles.find(({ path }) => path.endsWith(suffix))?.text ?? '';
    return { code: textOf('.js'), sourceMap: textOf('.map') };
  } catch (error) {
    const errors = compileErrorsOf(error);
    if (errors.length === 0) throw error;
    const lines = errors.slice(0, MAX_ERRORS_SHOWN).map(formatCompileError);
    throw new Error(['The sources do not compile:', ...lines].join('\n'));
  }
}

function formatCompileError({ location, text }: Message): string {
  return location === null ? text : `${location.file}:${location.line}: ${text}`;
}

function instrument(code: string): string {
  const lines = code.split('\n');
  const files = fileOfEachLine(lines);
  return lines.map((line, index) => instrumentLine(line, files[index] ?? '')).join('\n');
}

function instrumentLine(line: string, file: string): string {
  if (!line.includes('return') || !isProtocolFile(file)) return line;
  const prefix = UP_TO_RETURN.exec(withoutStrings(line))?.[0];
  if (prefix === undefined) return line;
  const rest = line.slice(prefix.length);
  // The recorder treats returns from the Paxos roles (proposer, acceptor, learner) separately.
  const setter = file === ROLES_FILE ? 'roleResult' : 'result';
  const value = rest.startsWith(';') ? ` void 0${rest}` : rest;
  return `${line.slice(0, prefix.length)} storyProbe.${setter} =${value}`;
}
