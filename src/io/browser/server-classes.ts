/** Gives a bundle the replica classes of `server.ts`, without the code that starts a server. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Plugin } from 'esbuild';

const START_OF_PROGRAM = 'if (!simulator.isImportingServer)';

/** Returns the source of `server.ts` up to the statement that starts a server. */
export function withoutProgram(source: string): string {
  const start = source.indexOf(`\n${START_OF_PROGRAM}`);
  if (start !== -1) return source.slice(0, start + 1);
  throw new Error(`server.ts must start its server below a line "${START_OF_PROGRAM} {"`);
}

/** Resolves `#server` to the `server.ts` in `root`, or to `source` in place of that file. */
export function serverClassesPlugin(root: string, source?: string): Plugin {
  const file = join(root, 'server.ts');
  return {
    name: 'server classes',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /^#server$/ }, () => ({ path: file }));
      onLoad({ filter: /[\\/]server\.ts$/ }, ({ path }) => {
        if (path !== file) return null;
        return { contents: withoutProgram(source ?? readFileSync(file, 'utf8')), loader: 'ts' };
      });
    },
  };
}
