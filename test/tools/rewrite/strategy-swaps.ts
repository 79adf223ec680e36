/** Updates the lines of `server.ts` in the diffs of the chapter "Swap a strategy". */
import { readCodeWithoutComments, readSourceFile } from '../../support/sources.ts';
import type { DerivedFile } from './derived-file.ts';

const PAGE = 'src/docs/tutorial/swap-a-strategy.adoc';
/** Matches the diff of a swap. Captures its imports, and the old and the new layer in them. */
const SWAP = /^(-import \{ (\w+) \}.*\n\+import \{ (\w+) \}.*\n)\n(?:[-+].*\n(?<!----\n))+/gm;

export const STRATEGY_SWAPS: DerivedFile = {
  path: PAGE,
  derive: () => {
    const page = readSourceFile(PAGE);
    if (page.search(SWAP) === -1) throw new Error('it has no diff that swaps a layer');
    const lines = readCodeWithoutComments('server.ts').split('\n');
    return page.replaceAll(SWAP, (_, imports: string, old: string, replacement: string) => {
      const call = new RegExp(`\\b${old}\\(`);
      const changes = lines
        .filter((line) => call.test(line))
        .map((line) => `-${line}\n+${line.replace(call, `${replacement}(`)}\n`);
      if (changes.length === 0) throw new Error(`server.ts has no ${old}: edit the chapter's diff`);
      return `${imports}\n${changes.join('')}`;
    });
  },
};
