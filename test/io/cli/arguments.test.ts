/** Command lines as people type them: mistyped flags, `~` in paths, and flags that npm keeps. */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import { Command } from 'commander';
import { wrapAdvice } from '../../../src/io/cli/advice.ts';
import { UsageError } from '../../../src/io/cli/failure.ts';
import { shellQuote } from '../../../src/io/cli/invocation.ts';
import { onSignal, parseArguments } from '../../../src/io/cli/program.ts';
import { readClientOptions } from '../../../src/programs/client/options.ts';
import { readOptions as readConformOptions } from '../../../src/programs/conform/options.ts';
import { parseCommandLine } from '../../../src/programs/server/flags.ts';
import { IS_WINDOWS } from '../../support/platform.ts';
import { temporaryDirectory } from '../../support/processes.ts';

function parse(...args: string[]) {
  const command = new Command('draw')
    .argument('[file]')
    .option('--master')
    .option('--verbose')
    .option('--seed <N>')
    .option('--runs <N>')
    .option('-o, --output <FILE>')
    .option('--state-dir <DIR>', '', '~/default');
  const operands = parseArguments(command, args);
  return { operands, flags: command.opts() };
}

/** Returns the message of the `UsageError` that `action` throws. */
function catchUsageError(action: () => unknown): string {
  try {
    action();
  } catch (error) {
    assert.ok(error instanceof UsageError, String(error));
    return error.message;
  }
  assert.fail('expected a UsageError, but the arguments were accepted');
}

/** Sets environment variables until the test ends. Removes those of the npm that runs the tests. */
function setEnvironment(t: TestContext, variables: Readonly<Record<string, string>>): void {
  const before = { ...process.env };
  const replace = (values: NodeJS.ProcessEnv) => {
    for (const name of Object.keys(process.env)) delete process.env[name];
    Object.assign(process.env, values);
  };
  const withoutNpm = Object.entries(before).filter(([name]) => !/^npm_/i.test(name));
  replace({ ...Object.fromEntries(withoutNpm), ...variables });
  t.after(() => replace(before));
}

/** Pretends that `npm run x` started this process, with these settings. */
function startByNpm(t: TestContext, settings: Readonly<Record<string, string>> = {}): void {
  const entries = Object.entries({ user_agent: 'npm/11.0.0', ...settings });
  setEnvironment(t, {
    npm_lifecycle_event: 'x',
    npm_package_json: resolve('package.json'),
    npm_lifecycle_script: `node ${process.argv[1]}`,
    ...Object.fromEntries(entries.map(([name, value]) => [`npm_config_${name}`, value])),
  });
}

function captureWarnings(t: TestContext): readonly string[] {
  const warnings: string[] = [];
  t.mock.method(console, 'error', (line: string) => warnings.push(line));
  return warnings;
}

suite('A mistyped flag', () => {
  for (const [typed, expected] of [
    [['--mastr'], /^unknown option '--mastr' \(Did you mean --master\?\); see --help$/],
    [['-master'], /^unknown option '-master'; see --help$/],
    [['--master=true'], /^unknown option '--master=true'/],
    [['--seed 5'], /^unknown option '--seed 5'/],
    [['a.txt', '—master'], /^unknown option '—master': a flag begins with two plain hyphens/],
    [['a.txt', 'master'], /^too many arguments: "master"; expected FILE .*; see --help$/],
    [['-output', 'x.svg'], /^unknown option '-output': write --output$/],
  ] as const) {
    test(`is refused: ${JSON.stringify(typed)}`, () => {
      assert.match(
        catchUsageError(() => parse(...typed)),
        expected,
      );
    });
  }

  test('is not taken for a path if it has a long dash', () => {
    assert.throws(() => parse('—help'), /unknown option '—help'/);
    assert.throws(() => parse('--state-dir', '—master'), /is followed by the flag —master/);
    assert.deepEqual(parse('--', '—help').operands, ['—help']);
  });

  test('is not taken for the server that conform starts if it has a long dash', () => {
    assert.throws(() => readConformOptions(['—list']), /unknown option '—list'/);
  });

  test('is not parsed as the value of the preceding flag', () => {
    assert.match(
      catchUsageError(() => parse('--state-dir', '--master')),
      /^--state-dir needs a value/,
    );
  });
});

suite('A value on the command line', () => {
  test('is trimmed of surrounding whitespace, as are flag names', () => {
    const { operands, flags } = parse(' a.txt ', '--seed', ' 5\r', '--master\r');
    assert.deepEqual([operands, flags['seed'], flags['master']], [['a.txt'], '5', true]);
  });

  test('has ~ and $HOME expanded if it is a path, even if it is the default', (t) => {
    const home = temporaryDirectory(t);
    setEnvironment(t, { HOME: home, USERPROFILE: home });
    const { operands, flags } = parse('~', '--output=$HOME/x.svg', '--seed', '~');
    assert.deepEqual(operands, [home]);
    const paths = { output: join(home, 'x.svg'), stateDir: join(home, 'default') };
    assert.deepEqual(flags, { ...paths, seed: '~' });
    assert.deepEqual(parse('~a.txt').operands, ['~a.txt']);
    assert.match(
      catchUsageError(() => parse('~bob/a.txt')),
      /use ~\/ or an absolute path/,
    );
  });

  test('keeps a literal ~, with a warning, if a directory of that name exists', (t) => {
    const before = process.cwd();
    const directory = temporaryDirectory(t);
    const warnings = captureWarnings(t);
    mkdirSync(join(directory, '~', 'paxos'), { recursive: true });
    process.chdir(directory);
    try {
      assert.equal(parse('--state-dir=~/paxos').flags['stateDir'], '~/paxos');
    } finally {
      process.chdir(before);
    }
    assert.match(
      warnings.join('\n'),
      /^warning: "~\/paxos" is taken literally, because .* exists$/,
    );
  });
});

/** Makes `process.platform` report this platform until the test ends. */
function pretendPlatform(t: TestContext, value: NodeJS.Platform): void {
  const { platform } = process;
  Object.defineProperty(process, 'platform', { value });
  t.after(() => Object.defineProperty(process, 'platform', { value: platform }));
}

for (const [platform, apostrophe] of [
  ['linux', "'\\''"],
  ['win32', "''"],
] as const) {
  test(`shellQuote quotes a word for the shell of ${platform}`, (t) => {
    pretendPlatform(t, platform);
    assert.equal(shellQuote('state/Zoë@2'), 'state/Zoë@2');
    for (const word of ["C:\\Users\\O'Neil", '@home']) assert.equal(shellQuote(word), `"${word}"`);
    for (const word of ['\\\\host', 'state\\', '$5']) assert.equal(shellQuote(word), `'${word}'`);
    assert.equal(shellQuote("it's $5"), `'it${apostrophe}s $5'`);
  });
}

suite('A flag that npm consumed because -- was missing', () => {
  test('is refused with npm.cmd on Windows, where PowerShell may have dropped the --', (t) => {
    startByNpm(t, { master: 'true' });
    pretendPlatform(t, 'win32');
    assert.match(catchUsageError(parse), /PowerShell .* `npm\.cmd run x -- ARGUMENTS`$/);
  });

  for (const [settings, args, flags] of [
    [{ master: 'true' }, [], '--master'],
    [{ mastr: 'true' }, ['a.txt'], '--mastr'],
    [{ seed: '5' }, [], '--seed'],
    [{ seed: 'true', o: 'true' }, ['x.svg', '5'], '--output, --seed'],
    [{ master: 'true', loglevel: 'verbose' }, [], '--master, --verbose'],
  ] as const) {
    test(`is refused by name (npm config ${JSON.stringify(settings)})`, (t) => {
      startByNpm(t, settings);
      const message = catchUsageError(() => parse(...args));
      assert.ok(message.startsWith(`npm kept ${flags} for itself; `), message);
      assert.ok(
        message.endsWith(`\`${IS_WINDOWS ? 'npm.cmd' : 'npm'} run x -- ARGUMENTS\``),
        message,
      );
    });
  }

  for (const [settings, flag] of [
    [{ read_only: 'true' }, '--read'],
    [{ replace_registry_host: 'B=D' }, '--replace'],
    [{ all: 'true', yes: 'true' }, '--any'],
    [{ timout: 'true' }, '--timout'],
    [{ 5: 'true' }, '-5'],
  ] as const) {
    test(`is refused by the client: ${JSON.stringify(settings)}`, (t) => {
      startByNpm(t, settings);
      const message = catchUsageError(() => readClientOptions(['A', '5'], 'keys'));
      assert.ok(message.startsWith(`npm kept ${flag} for itself; `), message);
    });
  }

  test('is refused by the server', (t) => {
    startByNpm(t, { store: 'true' });
    assert.throws(() => parseCommandLine(['A']), /npm kept --store for itself/);
  });

  test('causes only a warning if it is also an npm flag, such as --verbose', (t) => {
    startByNpm(t, { loglevel: 'verbose' });
    const warnings = captureWarnings(t);
    assert.equal(parse().flags['verbose'], undefined);
    assert.match(warnings.join('\n'), /^warning: npm kept --verbose .* run x -- ARGUMENTS`$/);
  });

  test('is not reported if it comes from .npmrc, or was also given after --', (t) => {
    const userconfig = join(temporaryDirectory(t), 'npmrc');
    writeFileSync(userconfig, '; settings\nstate-dir = /cache\n');
    startByNpm(t, { userconfig, state_dir: '/cache', seed: '1' });
    assert.equal(parse('--seed=2').flags['seed'], '2');
  });

  test("is not reported for a script of the user's own package", (t) => {
    const manifest = join(temporaryDirectory(t), 'package.json');
    writeFileSync(manifest, '{}');
    startByNpm(t, { master: 'true' });
    process.env['npm_package_json'] = manifest;
    assert.deepEqual(parse().operands, []);
  });

  test('is not reported again in a child process of the npm script', (t) => {
    startByNpm(t, { master: 'true' });
    process.env['npm_lifecycle_script'] = 'node other.ts';
    assert.deepEqual(parse().operands, []);
  });
});

test('The -- that pnpm passes on is ignored', (t) => {
  startByNpm(t, { user_agent: 'pnpm/10.0.0' });
  assert.equal(parse('--', '--master').flags['master'], true);
});

test('onSignal ignores the copy of a signal that npm forwards, but not a second keypress', (t) => {
  startByNpm(t);
  let nowMs = 0;
  let calls = 0;
  t.mock.method(performance, 'now', () => nowMs);
  t.after(onSignal('SIGWINCH', () => (calls += 1)));
  const callsAt = (ms: number) => {
    nowMs = ms;
    process.emit('SIGWINCH');
    return calls;
  };
  assert.deepEqual([0, 5, 1_000].map(callsAt), [1, 1, 2]);
});

test('The error for too many arguments does not split a path with spaces', () => {
  const path = 'traces of the second long experiment/server A.ndjson';
  const message = catchUsageError(() => parse('a', path));
  assert.ok(wrapAdvice(message, 30).some((row) => row.includes(path)));
});
