/**
 * Runs every example in the help texts of the programs, each in a new directory and on free ports.
 * A new example is run without any change here. `NOT_RUN` lists the exceptions.
 */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { LISTINGS, parseListingCommands, SCRIPTS } from '../support/book.ts';
import { NEEDS_SH } from '../support/platform.ts';
import { NEEDS_TERMINAL } from '../support/pseudo-terminal.ts';
import { onlyWeeklyUnless } from '../support/seeds.ts';
import { ShellSession, WITH_LONG_TIMEOUT, WITHOUT_TSX } from '../support/shell-session.ts';
import { assertFitsTerminal, runAsIfInTerminal } from '../support/terminal-width.ts';

const IN_THE_BOOK = 'it is slow, and commands.long.ts runs it';
/** Examples that this test does not run, and why. */
const NOT_RUN: Readonly<Record<string, string>> = {
  'npm test -- src/layers/lost-disk': 'it runs tests',
  'npm run test:long -- src/layers/lost-disk': 'it runs tests',
  'npm run rewrite && git diff': 'it changes the sources; rewrite.long.ts runs it in a copy',
  'npm run mutate -- src/update-queue.ts': 'it takes minutes; mutants.long.ts does less',
  'npm run bench': 'it takes minutes; bench.long.ts does less',
  'npm run bench -- --store --rounds 6': 'it takes minutes; bench.long.ts does less',
  'npm run book -- --output site': 'it takes minutes, and site.long.ts builds the site',
  'npm run conform -- --json --seed 4711 java MyServer.java': 'it needs a server in Java',
  'npm run explore -- --deviations 2': 'it takes minutes; deviations.long.ts does less',
  'node --import tsx client.ts A': 'it prompts in a terminal, as in client.long.ts',
  'multi-paxos demo': 'it is slow, and package.long.ts runs it',
  'npm run explore': IN_THE_BOOK,
  'npm run explore -- --leaderless --break proposes-what-it-saw': IN_THE_BOOK,
  'npm run compare-strategies': IN_THE_BOOK,
  'npm run lost-master': IN_THE_BOOK,
};

/** The explorer's larger searches. The explorer's own tests always run similar ones. */
const RUNS_WEEKLY = /explore -- --(?:leaderless|propos|deviations)/;

const BIN = 'src/programs/multi-paxos.ts';
/**
 * Replacements that fit an example to this machine, or make it repeat its work less often. The
 * explorer's examples stay as they are: a search may fail only after most of its states.
 */
const REPLACEMENTS: readonly (readonly [RegExp, string])[] = [
  WITH_LONG_TIMEOUT,
  WITHOUT_TSX,
  [/--seeds 1-\d+/, '--seeds 1-1'],
  [/(?<=simulate .*)--for \d+/, '--for 1'],
  [/--outage/, '$& --seed 1'],
  [/--runs 1000\b/, '--runs 1'],
  [/(?<=chaos .*)--seconds 60(?=.*--seed)/, '--seconds 5'],
  [/(?<=chaos .*)--seconds 60/, '--seconds 5 --seed 1'],
  [/\/var\/lib\//, ''],
  [/\| lp$/, '| cat'],
  // The executable reads the real `config.ts`, whose ports may be in use.
  [/^multi-paxos start/, '$& --servers 3'],
  [/^multi-paxos (?:server|client) A.*/, '$& --cluster src/docs/cluster.json'],
  [/^multi-paxos/, `node --import tsx ${BIN}`],
];

/** The examples that run until Ctrl-C, each with the output that shows that it works. */
const UNTIL_STOPPED: readonly (readonly [example: RegExp, output: RegExp])[] = [
  [/server\.ts \w+ --join/, /server (\w+) listens[\s\S]*non-voters: .*\b\1\b/],
  [/server(?:\.ts)? [A-Z]\d*(?: |$)/, / start /],
  [/client\.ts.* --watch/, /A #\d/],
  [/--on-change/, /blue/],
  [/conform -- --serve/, /I wait for a leader/],
  [/^npm run (?:book|play|watch)\b(?!.*--output)/, / is at http/],
  [/^npm run invent(?!.*--once)/, /✗ /],
];

/** The examples that exit with 1, because they judge code that is wrong or not yet written. */
const REPORTS_A_FAULT = /--break |invent -- --once|conform -- (?:node|python)/;

/** Matches an error, a warning, or the stack of an uncaught error, which also exits with 1. */
const COMPLAINT = /^(?:error|warning): |^Node\.js v\d/m;

const server = (args: string) => `node --import tsx server.ts ${args}`;
const client = (args: string) => `node --import tsx client.ts ${args}`;
const cluster = (flags = '') => [...'ABC'].map((uid) => server(`${uid} ${flags}`));
const join = (uid: string, port: number) =>
  server(`${uid} --join A=127.0.0.1:1234 --listen 127.0.0.1:${port}`);
/** A setup step: stop all servers. */
const STOP = 'Ctrl-C';

const VALUE_CHOSEN = [...cluster(), client('A hello')];
const KEY_SET = [...cluster('--store'), client('A "set color blue"')];
const MEMBERS = [...cluster('--members --new-cluster'), client('A hello')];
const BACKUPS = [
  ...KEY_SET,
  STOP,
  'for uid in A B; do mkdir -p backup/$uid && cp state/$uid.* backup/$uid; done',
  `sed -E 's/"([A-C])"/"\\12"/g' src/docs/cluster.json > new.json`,
];
const script = (name: string, text: string) =>
  `printf '#!/bin/sh\\n${text}\\n' > ${name} && chmod +x ${name}`;

/** The commands that create what an example needs. The first matching row applies. */
const SETUP_STEPS: readonly (readonly [example: RegExp, steps: readonly string[]])[] = [
  [/server\.ts D --join|client\.ts A --members/, MEMBERS],
  [/server\.ts D --members|--add D/, [...MEMBERS, join('D', 1237)]],
  [/--replace B=E,C=F/, [...MEMBERS, join('E', 1237), join('F', 1238)]],
  [/--transfer/, [...cluster('--master'), client('A hello')]],
  [/backup\.sh/, [...KEY_SET, script('backup.sh', 'true')]],
  [/ color|--hold/, KEY_SET],
  [
    /client\.ts A2/,
    [
      ...BACKUPS,
      'npm run --silent rescue -- state --export > keys.txt',
      ...['A2', 'B2', 'C2'].map((uid) => server(`${uid} --store --cluster new.json`)),
    ],
  ],
  [/values\.txt/, [...cluster(), 'echo hello > values.txt']],
  [/client(?:\.ts)? /, VALUE_CHOSEN],
  [/rescue -- backup/, BACKUPS],
  [/(?:check|rescue|journal) -- .*\bstate\b/, [...KEY_SET, STOP]],
  [
    /a\.ndjson/,
    [...'ABC'].map((uid) => `cp test/stored-data/1.0/${uid}.ndjson ${uid.toLowerCase()}.ndjson`),
  ],
  [/--history/, ['cp test/stored-data/1.0/history.ndjson .']],
  [/play -- violation\.txt/, ['npm run simulate -- --break quorum-of-one']],
  [/conform -- node/, ['npm run conform -- --init']],
  [/conform -- python/, ['npm run conform -- --init my_server.py']],
  [
    /\.\/my-server/,
    [script('my-server', 'exec node --import tsx src/programs/conform/model-solution.ts')],
  ],
];

/**
 * Matches a command that calls a program of this project: on an indented line, or after a colon.
 * Two spaces begin its comment.
 */
const COMMAND = /(?<=^ {2}|(?<!^Usage): )(?:\S.* \| )?(?:npm|npx|node|multi-paxos) .*?(?= {2}|$)/gm;
/** Matches any line in a list of examples, whichever program it calls. */
const LISTED_LINE = /(?<=^Examples?:\n(?: .*\n)* {2})\S.*?(?= {2}|$)/gm;

/** Matches the arguments that another help text needs, as in "use --leaderless --help". */
const OTHER_HELP = /--help all|--[\w-]+(?: \d+)? --help/g;

/** Returns the help that a terminal shows, followed by the other help texts that it names. */
async function readHelp(file: string): Promise<string> {
  const { stdout, stderr } = await runAsIfInTerminal(file, '--help');
  assert.match(stdout, /^Usage: /, `${file}: ${stderr}`);
  const texts = [stdout];
  for (const args of stdout.match(OTHER_HELP) ?? []) {
    texts.push((await runAsIfInTerminal(file, ...args.split(' '))).stdout);
  }
  return texts.join('\n');
}

const PROGRAMS = Object.values(SCRIPTS).flatMap((line) => /(?<=tsx )\S+\.ts/.exec(line) ?? []);
const HELP_TEXTS: string[] = [];
const EXAMPLES = new Set<string>();
for (const file of [...PROGRAMS, BIN]) {
  const help = await readHelp(file);
  const examples = [COMMAND, LISTED_LINE].flatMap((pattern) => help.match(pattern) ?? []);
  assert.notDeepEqual(examples, [], `the help of ${file} has no example`);
  HELP_TEXTS.push(help);
  for (const example of examples) EXAMPLES.add(example);
}

test('every help text fits 80 columns, apart from the commands of its examples', () => {
  for (const help of HELP_TEXTS) assertFitsTerminal(help, (line) => EXAMPLES.has(line.trim()));
});

/** Runs a command, and asserts that it works. Only a `server.ts` keeps running. */
async function assertWorks(shell: ShellSession, line: string): Promise<void> {
  const command = await shell.start(
    REPLACEMENTS.reduce((text, [pattern, replacement]) => text.replace(pattern, replacement), line),
  );
  const [, output] = UNTIL_STOPPED.find(([example]) => example.test(line)) ?? [];
  await command.waitUntil(() => output?.test(command.text) ?? false);
  const { text, hasEnded } = command;
  if (!hasEnded && !line.includes(' server.ts ')) {
    command.signal('SIGINT');
    await command.exitCode;
  }
  const transcript = `$ ${line}\n${text}`;
  assert.doesNotMatch(text, COMPLAINT, transcript);
  if (output !== undefined) assert.ok(!hasEnded, transcript);
  else assert.equal(await command.exitCode, REPORTS_A_FAULT.test(line) ? 1 : 0, transcript);
}

suite('An example in a help text works', { ...NEEDS_SH, concurrency: 3 }, () => {
  for (const line of onlyWeeklyUnless(EXAMPLES, (example) => !RUNS_WEEKLY.test(example))) {
    if (line in NOT_RUN) continue;
    test(line, line.includes('python3 ') ? NEEDS_TERMINAL : {}, async (t) => {
      const shell = await ShellSession.create(t);
      const [, steps = []] = SETUP_STEPS.find(([example]) => example.test(line)) ?? [];
      try {
        for (const step of [...steps, line]) {
          await (step === STOP ? shell.stopAll() : assertWorks(shell, step));
        }
      } finally {
        await shell.stopAll();
      }
    });
  }
});

test('the lists of skipped examples and setup steps name only examples that exist', () => {
  const unknown = [
    ...Object.keys(NOT_RUN).filter((line) => !EXAMPLES.has(line)),
    ...[...SETUP_STEPS, ...UNTIL_STOPPED]
      .map(([example]) => example)
      .filter((example) => ![...EXAMPLES].some((line) => example.test(line))),
  ];
  assert.deepEqual(unknown, []);
});

test('an example that is left to the test of the book is in the book', () => {
  const inBook = LISTINGS.flatMap(({ text }) => parseListingCommands(text));
  const left = Object.keys(NOT_RUN).filter((line) => NOT_RUN[line] === IN_THE_BOOK);
  assert.deepEqual(
    left.filter((line) => !inBook.includes(line)),
    [],
  );
});
