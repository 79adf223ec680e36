/** Watches an entry file, and the files that it imports directly or indirectly. */
import { realpathSync, unwatchFile, watchFile } from 'node:fs';
import { resolve } from 'node:path';
import type { Plugin } from 'esbuild';
import { build } from '../../io/browser/bundler.ts';

const POLL_INTERVAL_MS = 200;

export class SourceWatcher {
  readonly #path: string;
  readonly #onChange: (changedPath: string) => void;
  /** The watched files, each with the function that stops watching it. */
  readonly #watched = new Map<string, () => void>();
  /** Changes are handled one at a time, so that an old list of imports never replaces a new one. */
  #pending: Promise<void> = Promise.resolve();
  #isStopped = false;

  /** `onChange` is called when one of the files is saved, created or removed. */
  constructor(path: string, onChange: (changedPath: string) => void) {
    this.#path = path;
    this.#onChange = onChange;
  }

  async start(): Promise<void> {
    await this.#updateWatchedFiles();
  }

  stop(): void {
    this.#isStopped = true;
    for (const unwatch of this.#watched.values()) unwatch();
  }

  async #updateWatchedFiles(): Promise<void> {
    const { paths, isComplete } = await listSources(this.#path);
    if (this.#isStopped) return;
    for (const path of paths) if (!this.#watched.has(path)) this.#watch(path);
    // A syntax error or a missing file can hide imports, so keep watching all known files.
    if (!isComplete) return;
    for (const [path, unwatch] of this.#watched) {
      if (paths.has(path)) continue;
      unwatch();
      this.#watched.delete(path);
    }
  }

  #watch(path: string): void {
    const listener = (current: { mtimeMs: number }, previous: { mtimeMs: number }) => {
      if (current.mtimeMs === previous.mtimeMs) return;
      this.#pending = this.#pending.then(async () => {
        await this.#updateWatchedFiles();
        if (!this.#isStopped) this.#onChange(path);
      });
    };
    watchFile(path, { interval: POLL_INTERVAL_MS }, listener);
    this.#watched.set(path, () => unwatchFile(path, listener));
  }
}

/** Lists a file and its imports without running them. Includes imports that do not exist yet. */
async function listSources(entry: string): Promise<{ paths: Set<string>; isComplete: boolean }> {
  const paths = new Set([entry]);
  const collectPaths: Plugin = {
    name: 'collect-paths',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /^\./ }, ({ path, resolveDir }) => {
        // `./rules` and `./rules.js` can both mean `./rules.ts`.
        const imported = resolve(resolveDir, path);
        paths.add(imported).add(`${imported.replace(/\.[jt]s$/, '')}.ts`);
        return undefined;
      });
      onLoad({ filter: /./ }, ({ path, namespace }) => {
        // The entry is listed already, though possibly through a symbolic link.
        if (namespace === 'file' && path !== entryFile) paths.add(path);
        return undefined;
      });
    },
  };
  let entryFile = entry;
  try {
    entryFile = realpathSync(entry);
    await build({
      entryPoints: [entry],
      bundle: true,
      write: false,
      platform: 'node',
      format: 'esm',
      packages: 'external',
      logLevel: 'silent',
      plugins: [collectPaths],
    });
    return { paths, isComplete: true };
  } catch {
    // The caller reports the error when it loads the file.
    return { paths, isComplete: false };
  }
}
