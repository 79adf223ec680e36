/** Checks that the pages' listings, tables and pictures are those that the code gives now. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listFiles } from '../../src/io/cli/list-files.ts';
import { projectUrl } from '../support/project.ts';
import { testUpToDate } from '../tools/rewrite/derived-file.ts';
import { listQuotingPages } from '../tools/rewrite/listings.ts';
import { listPictures } from '../tools/rewrite/pictures.ts';
import { STRATEGY_SWAPS } from '../tools/rewrite/strategy-swaps.ts';
import { TIMERS_PAGE } from '../tools/rewrite/timers.ts';

const PICTURES = listPictures();

testUpToDate([TIMERS_PAGE, STRATEGY_SWAPS, ...listQuotingPages(), ...PICTURES]);

test('every stored picture is shown on a page, or is a golden diagram', () => {
  const stored = ['src/docs/pictures/diagrams/', 'src/docs/pictures/stories/'].flatMap((folder) => {
    return listFiles(projectUrl(folder), '.svg').map((name) => folder + name);
  });
  const unused = stored.filter((path) => !PICTURES.some((picture) => picture.path === path));
  assert.deepEqual(unused, []);
});
