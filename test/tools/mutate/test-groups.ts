/** Tells the quick test files that only compute from those that wait for I/O. */
import type { Metafile } from 'esbuild';
import { PROJECT } from '../../support/project.ts';
import { findTestFiles, importGraph } from '../test-files.ts';

/**
 * A test file that imports one of these modules, even indirectly, waits for other processes or
 * for HTTP connections. Several such files can run at once, even on one core.
 */
const WAITING_MODULES = ['node:child_process', 'node:http', 'esbuild'];

/** Paths of test files, relative to the project directory. */
export interface TestGroups {
  /** Files that keep a core busy. */
  readonly computing: readonly string[];
  /** Files that import one of the `WAITING_MODULES`. */
  readonly waiting: readonly string[];
}

/** Groups the `*.test.ts` files of the project at `root` by the modules that they import. */
export function groupTests(
  root = PROJECT,
  files: readonly string[] = findTestFiles('.test.ts', root),
): TestGroups {
  const graph = importGraph(root, files);
  const waiting = files.filter((file) => {
    const imports = transitiveImports(graph, file);
    return WAITING_MODULES.some((name) => imports.has(name));
  });
  return { computing: files.filter((file) => !waiting.includes(file)), waiting };
}

/** Returns a file of the graph, and all modules that it imports, even indirectly. */
export function transitiveImports(graph: Metafile['inputs'], file: string): ReadonlySet<string> {
  const reached = new Set([file]);
  for (const module of reached) {
    for (const { path } of graph[module]?.imports ?? []) reached.add(path);
  }
  return reached;
}
