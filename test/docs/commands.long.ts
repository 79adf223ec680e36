/**
 * Runs the shell commands in the book's listings, in page order, and compares their output with
 * what the page shows. The chapters run in the README's order and share one directory, because a
 * reader keeps the files of earlier chapters. `NOT_RUN` lists the exceptions.
 */
import assert from 'node:assert/strict';
import { posix } from 'node:path';
import { suite, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  BREAK_IT_LISTINGS,
  CHAPTERS,
  CONTENTS,
  LISTINGS,
  OWN_CHANGE_LISTINGS,
  parseSteps,
  type Step,
} from '../support/book.ts';
import { weeklyTest } from '../support/seeds.ts';
import { ShellSession, WITH_LONG_TIMEOUT, WITHOUT_TSX } from '../support/shell-session.ts';

const CONTAINER_FLAGS = '--cluster /cluster.json --key-file /run/secrets/paxos.key';
const SMALL_CLUSTER_FLAGS = '--cluster src/docs/cluster.json --state-dir state/small';
/** Commands that this test does not run, and why. */
const NOT_RUN: Readonly<Record<string, string>> = {
  'npm ci && npm run demo': 'it installs packages, which this test needs already',
  'npm ci && npm test': 'it installs packages, and runs tests',
  'npm run book': 'it serves until it is stopped; the tests in test/programs/book cover it',
  'npm test': 'it runs tests',
  'npm run test:long': 'it runs this test',
  'NEW_SEEDS=1 npm run test:long': 'it runs this test',
  'npm test -- src/update-queue.ts': 'it runs tests',
  'npm run rewrite': 'it changes the sources; rewrite.long.ts runs it in a copy',
  'git diff': 'it needs the history',
  'npm run mutate -- src/update-queue.ts': 'it takes minutes; mutants.long.ts does less',
  'npm run bench': 'it takes minutes; bench.long.ts does less',
  'npm run bench -- --store --delay 20 --rounds 3': 'it takes minutes; bench.long.ts does less',
  'npm run bench -- --textbook': 'it is a benchmark, and needs an idle machine',
  'npm run bench -- --leaderless': 'it is a benchmark, and needs an idle machine',
  'npm run bench -- --store --against etcd': 'it needs etcd',
  'npm run bench -- --loss --against etcd': 'it needs etcd',
  'npm run explore -- --leaderless': 'it takes minutes; epaxos/explorer.test.ts does less',
  'npm run explore -- --deviations 2 --master': 'it takes minutes; deviations.long.ts does less',
  'node inspect src/programs/story/story.ts test/stories/02-duel.txt':
    'it is interactive, and needs Node 22.18',
  [`node inspect src/programs/small-server/server.ts C ${SMALL_CLUSTER_FLAGS}`]:
    'it is interactive, and needs Node 22.18',
  // `run-server.long.ts` and `examples.long.ts` test the layers that the reader adds for these.
  'node --import tsx client.ts A HELLO': 'it needs an edit of server.ts',
  'node --import tsx client.ts A plum': 'it needs an edit of server.ts',
  'node --import tsx client.ts B pear': 'it needs an edit of server.ts',
  'git checkout server.ts': 'it needs the history',
  'git checkout server.ts src/layers/my-layer.ts': 'it needs the history',
  // `package.long.ts` runs these on free ports.
  'node --import tsx test/examples/last-seat.ts A plum': 'it runs until it is stopped',
  'node --import tsx test/examples/last-seat.ts B pear': 'it runs until it is stopped',
  'node --import tsx test/examples/last-seat.ts C fig': 'it runs until it is stopped',
  'node --import tsx test/examples/last-seat.ts C kiwi': 'it runs until it is stopped',
  // `log-server.long.ts` and `serve.long.ts` run these on free ports.
  ...Object.fromEntries(
    LISTINGS.flatMap(({ text }) => parseSteps(text))
      .filter(({ line }) => /log-server| --parallel | --serve |put seat/.test(line))
      .map(({ line }) => [line, 'the reader waits for the servers, and kills one']),
  ),
  // `containers.long.ts` covers these without a container engine.
  'sudo chown 1000 ~/containers.key': 'it needs root',
  'docker compose up --build --detach': 'it needs a container engine',
  [`docker compose exec a node --import tsx client.ts A hello ${CONTAINER_FLAGS}`]:
    'it needs a container engine',
  'docker compose logs --follow': 'it needs a container engine',
};

/** Replacements that shorten slow commands without changing the form of their output. */
const SPEEDUPS: readonly (readonly [RegExp, string])[] = [
  [/--seeds 1-[0-9]+/, '--seeds 1-10'],
  [/--seconds (?:20|120)\b/, '--seconds 5'],
  [/^npm run lost-master(?: --)?/, 'npm run lost-master -- --runs 10'],
  [/--for 600\b/, '--seeds 1-10'],
  [/^npm run chaos -- (?!.*--seed )/, '$&--seed 1 '],
];

/** Slow commands that need no files from earlier commands. They run concurrently to save time. */
const SELF_CONTAINED =
  /^npm run (?:explore|simulate|chaos|lost-master|compare-strategies)\b|^node .* --test /;

/** The pages in the tables of contents, except the reference, whose pages stand alone. */
const READING_ORDER = CONTENTS.map(({ path }) => path).filter(
  (page) => posix.dirname(page) !== 'src/docs',
);

const start = (uids: string) => [...uids].map((uid) => `node --import tsx server.ts ${uid}`);
const client = (rest: string) => `node --import tsx client.ts ${rest}`;
/** A setup step: start B and C with the flags that the page gave A, on the next HTTP ports. */
const START_B_C_LIKE_A = 'like A';

/** Setup steps that start B and C with tracing, and get a value chosen. */
const TRACED = [
  'node --import tsx server.ts B --trace b.ndjson',
  'node --import tsx server.ts C --trace c.ndjson',
  client('A hello'),
];

/** The setup steps that a page describes only in prose, by page and by the command they precede. */
const SETUP_STEPS: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> = {
  'src/docs/http-api.adoc': {
    'curl -X PUT -d "dark blue" localhost:8001/kv/color': [
      START_B_C_LIKE_A,
      'curl -f --retry 99 --retry-delay 1 --retry-all-errors localhost:8001/health',
    ],
  },
  'src/docs/state-file.adoc': {
    'npm run journal -- journals/A.journal': [START_B_C_LIKE_A, client('A hello')],
  },
  'src/docs/diagrams.adoc': { 'npm run diagram -- a.ndjson b.ndjson c.ndjson': TRACED },
  'src/docs/programs.adoc': { [client('A hello')]: start('ABC') },
  'src/docs/traces.adoc': { 'npm run check -- a.ndjson b.ndjson c.ndjson': TRACED },
};

/**
 * The time that a reader takes to type a command, where it matters. If A's probe reaches B just as
 * B starts, B puts off compaction for a second, and no line shows when that second is over.
 */
const TYPING_TIMES_MS: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  'src/docs/tutorial/log.adoc': { [client('A "set color blue"')]: 1_100 },
};

/** Returns the commands of a page that this test types. */
function stepsOf(page: string): readonly Step[] {
  // `three-machines.long.ts` types these pages.
  if (['src/docs/operations.adoc', 'src/docs/recovery.adoc'].includes(page)) return [];
  // `broken-by-hand.long.ts` and `own-change.long.ts` cover the listings that need an edit.
  const needEdit = [...BREAK_IT_LISTINGS, ...OWN_CHANGE_LISTINGS];
  const listings = LISTINGS.filter(
    (listing) => listing.chapter === page && !needEdit.includes(listing),
  );
  return listings.flatMap(({ text }) => parseSteps(text)).filter(({ line }) => !(line in NOT_RUN));
}

const isSelfContained = ({ line }: Step) => SELF_CONTAINED.test(line);

/** Types these commands of a page, one after the other, and then stops all servers. */
async function runSteps(shell: ShellSession, page: string, steps: readonly Step[]) {
  let startOfA = '';
  const runCommand = async (line: string, output = '') => {
    if (line.startsWith('rm ')) await shell.stopAll(); // the pages say: stop all servers first
    // The first chapter is typed as printed, and so is a command whose output names a command.
    const isAsPrinted = page === READING_ORDER[0] || output.includes(' tsx ');
    const command = line.replace(...WITH_LONG_TIMEOUT);
    await shell.type(isAsPrinted ? command : command.replace(...WITHOUT_TSX), output);
  };
  try {
    for (const { line, output } of steps) {
      for (const setup of SETUP_STEPS[page]?.[line] ?? []) {
        if (setup === START_B_C_LIKE_A) {
          await runCommand(startOfA.replace('.ts A', '.ts B').replace('8001', '8002'));
          await runCommand(startOfA.replace('.ts A', '.ts C').replace('8001', '8003'));
        } else await runCommand(setup);
      }
      if (line.includes('server.ts A')) startOfA = line;
      await sleep(TYPING_TIMES_MS[page]?.[line] ?? 0);
      await runCommand(
        SPEEDUPS.reduce((text, [pattern, replacement]) => text.replace(pattern, replacement), line),
        output,
      );
    }
  } finally {
    await shell.stopAll();
  }
}

suite('The commands in the book print what their page shows', { concurrency: 3 }, () => {
  test('when all chapters are run in order in one directory', { concurrency: 1 }, async (t) => {
    assert.ok(READING_ORDER.length > 10, 'the README has a table of chapters');
    const shell = await ShellSession.create(t);
    for (const page of READING_ORDER) {
      const steps = stepsOf(page).filter((step) => !isSelfContained(step));
      if (steps.length > 0) await t.test(`on ${page}`, () => runSteps(shell, page, steps));
    }
  });

  for (const page of CHAPTERS) {
    const steps = stepsOf(page).filter((step) => {
      return isSelfContained(step) || !READING_ORDER.includes(page);
    });
    const declare = READING_ORDER.includes(page) ? test : weeklyTest;
    if (steps.length > 0)
      declare(`on ${page}`, async (t) => runSteps(await ShellSession.create(t), page, steps));
  }
});

test('the lists of skipped commands and setup steps name only commands in the book', () => {
  const lines = new Map(
    CHAPTERS.map((page) => {
      const listings = LISTINGS.filter(({ chapter }) => chapter === page);
      return [page, listings.flatMap(({ text }) => parseSteps(text).map(({ line }) => line))];
    }),
  );
  const all = new Set([...lines.values()].flat());
  const unknown = [
    ...Object.keys(NOT_RUN).filter((line) => !all.has(line)),
    ...Object.entries(SETUP_STEPS).flatMap(([page, commands]) => {
      return Object.keys(commands).filter((line) => !lines.get(page)?.includes(line));
    }),
  ];
  assert.deepEqual(unknown, []);
});

test('no chapter of the tutorial needs a setup step that its listings do not show', () => {
  const chapters = Object.keys(SETUP_STEPS).filter((page) => page.includes('/tutorial/'));
  assert.deepEqual(chapters, []);
});
