/** Checks that the pages' listings, tables and pictures are those that the code gives now. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listFiles } from '../../src/programs/common/list-files.ts';
import { testUpToDate } from '../lab/rewrite/derived-file.ts';
import { listQuotingPages } from '../lab/rewrite/listings.ts';
import { listPictures } from '../lab/rewrite/pictures.ts';
import { STRATEGY_SWAPS } from '../lab/rewrite/strategy-swaps.ts';
import { TIMERS_PAGE } from '../lab/rewrite/timers.ts';
import { projectUrl } from '../support/project.ts';

const PICTURES = listPictures();

testUpToDate([TIMERS_PAGE, STRATEGY_SWAPS, ...listQuotingPages(), ...PICTURES]);

test('every stored picture is shown on a page, or is a golden diagram', () => {
  const stored = ['test/diagrams/', 'test/figures/'].flatMap((folder) => {
    return listFiles(projectUrl(folder), '.svg').map((name) => folder + name);
  });
  const unused = stored.filter((path) => !PICTURES.some((picture) => picture.path === path));
  assert.deepEqual(unused, []);
});
