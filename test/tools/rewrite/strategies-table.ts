/** Updates the output of `npm run compare-strategies` in the chapter "Swap a strategy". */
import { execFileSync } from 'node:child_process';
import { PROJECT } from '../../support/project.ts';
import { readSourceFile } from '../../support/sources.ts';
import type { DerivedFile } from './derived-file.ts';

const PAGE = 'src/docs/tutorial/swap-a-strategy.adoc';
const OUTPUT = /(?<=^\$ npm run compare-strategies\n).*?(?=^----$)/ms;

export const STRATEGIES_TABLE: DerivedFile = {
  path: PAGE,
  derive: () => {
    const page = readSourceFile(PAGE);
    if (!OUTPUT.test(page)) throw new Error('it has no listing of npm run compare-strategies');
    const args = ['--import', 'tsx', 'src/programs/compare-strategies.ts'];
    return page.replace(OUTPUT, () => `${execFileSync(process.execPath, args, { cwd: PROJECT })}`);
  },
};
