/**
 * Compiles the project's programs, and optionally tests, to JavaScript. The tests start programs
 * hundreds of times, and tsx would take most of that time.
 */
import { mkdtempSync, readFileSync, realpathSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { type BuildOptions, build, type Plugin } from 'esbuild';
import { serverClassesPlugin } from '../../src/io/browser/server-classes.ts';
import { removeTree } from '../../src/io/cli/remove-tree.ts';

const PROJECT = join(import.meta.dirname, '..', '..');
/** Modules that programs load into other processes or threads. */
const DYNAMIC_ENTRY_POINTS = [
  'src/io/processes/exit-with-parent.ts',
  'src/programs/invent/worker.ts',
];
/** The programs that only the long tests start often. */
const PROGRAMS_OF_LONG_TESTS = [
  ...['floor', 'append-floor', 'node-process'].map((name) => `test/tools/bench/${name}.ts`),
  'test/support/counting-node.ts',
];
/** One dependency is CommonJS, so an ESM bundle must provide `require`. */
const REQUIRE_SHIM =
  'import * as $module from "node:module"; ' +
  'const require = $module.createRequire(import.meta.url);';

/** Makes `import.meta` in a bundle refer to each module's original source location. */
const IMPORT_META_PLUGIN: Plugin = {
  name: 'import-meta',
  setup({ onLoad }) {
    onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const importMeta = { dirname: dirname(path), url: pathToFileURL(path).href };
      const text = readFileSync(path, 'utf8');
      return {
        loader: 'ts',
        contents: `const $importMeta = ${JSON.stringify(importMeta)}; ${text}`,
      };
    });
  },
};

/** Gives the sources the configuration of the book, whatever `config.ts` says. */
const CONFIG_PLUGIN: Plugin = {
  name: 'config',
  setup({ onResolve }) {
    onResolve({ filter: /^(?:\.\.\/)+config\.ts$/ }, ({ importer }) => {
      const isSource = importer.startsWith(join(PROJECT, 'src'));
      return isSource ? { path: join(PROJECT, 'test', 'support', 'book-config.ts') } : null;
    });
  },
};

const OPTIONS: BuildOptions = {
  absWorkingDir: PROJECT,
  bundle: true,
  platform: 'node',
  format: 'esm',
  target: 'node20',
  keepNames: true, // as tsx does: the layers report their names
  define: { 'import.meta.dirname': '$importMeta.dirname', 'import.meta.url': '$importMeta.url' },
  plugins: [CONFIG_PLUGIN, IMPORT_META_PLUGIN],
};
/** A program starts fastest as a single file. */
const SINGLE_FILE_OPTIONS: BuildOptions = {
  ...OPTIONS,
  conditions: [], // resolve `#server` as Node does
  external: ['@asciidoctor/core', 'esbuild', 'shiki', 'tsx'],
  banner: { js: REQUIRE_SHIM },
};

/** Bundles a program from its source text. Imports are resolved from the project directory. */
export async function transpileText(contents: string, outfile: string): Promise<void> {
  const stdin = { contents, resolveDir: PROJECT, loader: 'ts' } as const;
  await build({ ...SINGLE_FILE_OPTIONS, stdin, outfile });
}

/** Returns the path of a file's bundle in the directory that `transpile` has returned. */
export function bundlePath(bundles: string, file: string): string {
  return join(bundles, file.replace(/\.ts$/, '.mjs'));
}

/** Builds all programs and the given tests into a temporary directory, which is removed at exit. */
export async function transpile(
  tests: readonly string[] = [],
  { isLong = false } = {},
): Promise<string> {
  // Source maps use relative paths, which break if the directory is behind a symlink, as on macOS.
  const outdir = realpathSync.native(mkdtempSync(join(tmpdir(), 'paxos-programs-')));
  process.once('exit', () => removeTree(outdir));
  symlinkSync(join(PROJECT, 'node_modules'), join(outdir, 'node_modules'), 'junction');
  const outputOptions = { outdir, outbase: PROJECT, outExtension: { '.js': '.mjs' } };
  const { scripts } = JSON.parse(readFileSync(join(PROJECT, 'package.json'), 'utf8'));
  const scriptMatches = Object.values<string>(scripts)
    .join(' ')
    .matchAll(/tsx ((?:src|test\/tools\/(?:bench|chaos))\/\S+\.ts)/g);
  const scriptFiles = Array.from(scriptMatches, ([, file = '']) => file);
  const programs = ['server.ts', 'client.ts', ...scriptFiles];
  await build({
    ...SINGLE_FILE_OPTIONS,
    ...outputOptions,
    entryPoints: [...programs, ...DYNAMIC_ENTRY_POINTS, ...(isLong ? PROGRAMS_OF_LONG_TESTS : [])],
  });
  await build({
    ...OPTIONS,
    ...outputOptions,
    entryPoints: [...tests],
    packages: 'external',
    plugins: [serverClassesPlugin(PROJECT), CONFIG_PLUGIN, IMPORT_META_PLUGIN],
    // In `npm test`, a top-level await would register a file's tests under a later file of the same
    // process. The constant removes the one in `processes.ts`.
    supported: { 'top-level-await': isLong },
    define: { ...OPTIONS.define, 'process.env.PAXOS_BUNDLES': JSON.stringify(outdir) },
    splitting: true,
    sourcemap: 'linked',
    sourcesContent: false,
  });
  return outdir;
}
