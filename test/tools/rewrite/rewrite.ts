/** `npm run rewrite`: regenerates every file that is derived from the code. */
import { writeFileSync } from 'node:fs';
import { Command } from 'commander';
import { describeError, FailureWithAdvice } from '../../../src/io/cli/failure.ts';
import { printProse } from '../../../src/io/cli/print-prose.ts';
import { parseArguments, runProgram } from '../../../src/io/cli/program.ts';
import { projectUrl } from '../../support/project.ts';
import { type DerivedFile, deriveOrExplain, readStored } from './derived-file.ts';
import { listQuotingPages } from './listings.ts';
import { ODD_VALUES } from './odd-values.ts';
import { listPictures } from './pictures.ts';
import { listStories } from './stories.ts';
import { findStoriesWithoutTheirBug } from './story-bugs.ts';
import { STRATEGIES_TABLE } from './strategies-table.ts';
import { STRATEGY_SWAPS } from './strategy-swaps.ts';
import { TIMERS_PAGE } from './timers.ts';

const HELP = `
If a story violates an invariant, or never learns the value in its last "show", nothing is \
written. Read the diff afterwards: a story's comments and the text around a listing may no longer \
hold.

Example:
  npm run rewrite && git diff`;

/** The result of deriving some files, before any of them is written. */
interface Plan {
  readonly changes: { path: string; text: string; warnings: string[] }[];
  readonly problems: string[];
}

function plan(files: readonly DerivedFile[]): Plan {
  const { changes, problems }: Plan = { changes: [], problems: [] };
  for (const file of files) {
    try {
      const warnings: string[] = [];
      const text = deriveOrExplain(file, (warning) => warnings.push(warning));
      if (text !== readStored(file)) changes.push({ path: file.path, text, warnings });
    } catch (error) {
      problems.push(describeError(error));
    }
  }
  return { changes, problems };
}

function write(planned: Plan): Plan {
  for (const { path, text, warnings } of planned.changes) {
    writeFileSync(projectUrl(path), text);
    console.log(`rewrote ${path}`);
    for (const warning of warnings) printProse(`  warning: ${warning}`);
  }
  return planned;
}

await runProgram(async (args) => {
  const command = new Command('npm run rewrite')
    .description('Regenerates the output of stories, and the listings and pictures of pages.')
    .addHelpText('after', HELP);
  parseArguments(command, args);

  const stories = plan(listStories());
  if (stories.problems.length > 0) {
    throw new FailureWithAdvice('these stories go wrong, so nothing was written', [
      ...stories.problems,
      'To see a run: npm run story -- FILE',
      'If a story is meant to get stuck, delete the recorded output of its last "show".',
    ]);
  }
  // Listings quote the stories, and figures draw the listings. A stage writes a page only once.
  const done = [
    write(stories),
    write(plan([TIMERS_PAGE, STRATEGIES_TABLE, ODD_VALUES])),
    write(plan([STRATEGY_SWAPS])),
    write(plan(listQuotingPages())),
    write(plan(listPictures())),
  ];
  for (const problem of findStoriesWithoutTheirBug()) printProse(`warning: ${problem}`);
  const problems = done.flatMap((stage) => stage.problems);
  if (problems.length > 0) {
    throw new FailureWithAdvice('correct these by hand, and run npm run rewrite again', problems);
  }
  const count = new Set(done.flatMap((stage) => stage.changes.map(({ path }) => path))).size;
  console.log(
    count === 0
      ? 'every derived file is up to date'
      : `files changed: ${count}; read them with git diff`,
  );
});
