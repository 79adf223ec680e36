/**
 * All programs of this project as JavaScript, and tests if asked for. The tests start programs
 * hundreds of times, and tsx would take most of that time.
 */
import { mkdtempSync, readFileSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { type BuildOptions, build, type Plugin } from 'esbuild';

const PROJECT = join(import.meta.dirname, '..', '..');
/** What programs load into other processes or threads. */
const LOADED = ['src/programs/common/leash.ts', 'src/programs/invent/worker.ts'];
/** One of the packages is CommonJS, which asks for its modules by `require`. */
const REQUIRE =
  'import { createRequire } from "node:module"; const require = createRequire(import.meta.url);';

/** In a bundle each file still knows its own place among the sources. */
const PLACES: Plugin = {
  name: 'places',
  setup({ onLoad }) {
    onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const place = { dirname: dirname(path), url: pathToFileURL(path).href };
      const text = readFileSync(path, 'utf8');
      return { loader: 'ts', contents: `const $place = ${JSON.stringify(place)}; ${text}` };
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
  define: { 'import.meta.dirname': '$place.dirname', 'import.meta.url': '$place.url' },
  plugins: [PLACES],
};
/** A program that is one file starts soonest. */
const ONE_FILE: BuildOptions = {
  ...OPTIONS,
  external: ['esbuild', 'tsx'],
  banner: { js: REQUIRE },
};

/** Builds a program whose source is this text, in the directory of the project. */
export async function transpileText(contents: string, outfile: string): Promise<void> {
  const stdin = { contents, resolveDir: PROJECT, loader: 'ts' } as const;
  await build({ ...ONE_FILE, stdin, outfile });
}

/** Builds all programs, and these tests. Returns a directory that goes away with this process. */
export async function transpile(tests: readonly string[] = []): Promise<string> {
  // Source maps use relative paths, which break if the directory is behind a link, as on macOS.
  const outdir = realpathSync.native(mkdtempSync(join(tmpdir(), 'paxos-programs-')));
  process.once('exit', () => rmSync(outdir, { recursive: true, force: true }));
  symlinkSync(join(PROJECT, 'node_modules'), join(outdir, 'node_modules'), 'junction');
  const places = { outdir, outbase: PROJECT, outExtension: { '.js': '.mjs' } };
  const { scripts } = JSON.parse(readFileSync(join(PROJECT, 'package.json'), 'utf8'));
  const started = Object.values<string>(scripts)
    .join(' ')
    .matchAll(/tsx (src\/\S+\.ts)/g);
  const programs = ['server.ts', 'client.ts', ...[...started].map(([, file = '']) => file)];
  await build({ ...ONE_FILE, ...places, entryPoints: [...programs, ...LOADED] });
  await build({
    ...OPTIONS,
    ...places,
    entryPoints: [...tests],
    packages: 'external',
    splitting: true,
    sourcemap: 'linked',
    sourcesContent: false,
  });
  return outdir;
}
