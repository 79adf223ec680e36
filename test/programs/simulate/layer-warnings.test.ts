/** Tests what `simulate`, `story` and `explore` say about slips in a layer of a project's copy. */
import assert from 'node:assert/strict';
import { copyFileSync, mkdtempSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, suite, type TestContext, test } from 'node:test';
import { removeTree } from '../../../src/io/cli/remove-tree.ts';
import { copyTree } from '../../support/copy.ts';
import { type Exit, startProgram } from '../../support/processes.ts';
import { PROJECT } from '../../support/project.ts';
import { NEEDS_TERMINAL, startInTerminal } from '../../support/pseudo-terminal.ts';
import { editServer } from '../../support/sources.ts';

const SIMULATE = ['simulate/simulate.ts', '--seed', '1', '--seconds', '10'];
const EXPLORE = ['explore/explore.ts', '--deviations', '0'];
const STORY = ['story/story.ts', '-'];
const PROMPT = ['story/story.ts'];
const COMMANDS = 'cluster A B C\n\nstart A B C\n\nsubmit A x\n\ndeliver all\n\nshow\n';

suite('A program that runs a reader’s layer', () => {
  let root = '';
  let layerLines: string[] = [];

  before(() => {
    root = realpathSync.native(mkdtempSync(join(tmpdir(), 'paxos-slips-')));
    copyTree(join(PROJECT, 'src'), join(root, 'src'));
    copyFileSync(join(PROJECT, 'package.json'), join(root, 'package.json'));
    copyFileSync(join(PROJECT, 'test/support/book-config.ts'), join(root, 'config.ts'));
    symlinkSync(join(PROJECT, 'node_modules'), join(root, 'node_modules'), 'junction');
    const server = editServer('UpdateQueue', '(Base) => Mine(Original(Base))');
    writeFileSync(join(root, 'server.ts'), `import { Mine } from "./src/mine.ts";\n${server}`);
  });
  after(() => removeTree(root));

  function writeLayer(members: string, prelude = ''): void {
    const text = `${prelude}\nexport const Mine = (B) => class Mine extends B {${members}\n};`;
    layerLines = text.split('\n');
    writeFileSync(join(root, 'src/mine.ts'), text);
  }

  function start(t: TestContext, [file = '', ...args]: readonly string[], input = COMMANDS) {
    const options = { cwd: root, hasInput: true };
    const program = startProgram(t, join(root, 'src/programs', file), args, options);
    program.type(input);
    program.endInput();
    return program;
  }

  /** Asserts that stderr ends with one warning for each cause, with the line that has `code`. */
  function assertWarns({ stderr }: Exit, ...slips: (readonly [cause: string, code?: string])[]) {
    const warnings = stderr.split(/^warning: /m).slice(1);
    assert.equal(warnings.length, slips.length, stderr);
    for (const [cause, code] of slips) {
      const warning = warnings.find((text) => text.includes(cause)) ?? `no "${cause}": ${stderr}`;
      const line = layerLines.findIndex((text) => text.includes(code ?? '')) + 1;
      const frame = code === undefined ? '' : ` {4}at .*src.mine\\.ts:${line}:\\d+\\)?\\n`;
      assert.match(
        warning,
        new RegExp(`^.*(?:this\\.environment\\.|first\\.|instead\\.).*\\n${frame}$`),
      );
    }
  }

  test('warns once of each kind of slip, exits, and passes a harmless layer', async (t) => {
    writeLayer(`
      start() {
        super.start();
        setInterval(() => console.log('tick'), 1);
        const again = () => setTimeout(again, 50);
        again();
        Date.now();
        Math.random();
        this.#log();
      }
      async #log() {}`);
    for (const program of [SIMULATE, EXPLORE, STORY, PROMPT]) {
      const exit = await start(t, program).end();
      assert.equal(exit.code, 0, exit.stderr);
      if (program !== PROMPT) assert.doesNotMatch(exit.stdout, /tick/);
      assertWarns(
        exit,
        ['calls setInterval', 'setInterval'],
        ['calls Date.now', 'Date.now'],
        ['calls Math.random', 'Math.random'],
        ['async function', 'async #log'],
      );
    }
  });

  test('warns of imported and captured functions, and before a fatal error', async (t) => {
    const prelude = `
      import { randomInt } from 'node:crypto';
      import { setTimeout as sleep } from 'node:timers/promises';
      const RealDate = Date;
      setInterval(() => {}, 1000);`;
    const members = `
      #salt = randomInt(9);
      submit(value) {
        new RealDate();
        sleep(5).then(() => super.submit(value));
      }`;
    writeLayer(members, prelude);
    const exit = await start(t, STORY, `${COMMANDS}\nno such command\n`).end();
    assert.equal(exit.code, 1);
    assertWarns(
      exit,
      ['calls setInterval', 'setInterval'],
      ['calls crypto.randomInt', 'randomInt(9)'],
      ['calls new Date()', 'new RealDate'],
      ['creates a Promise', 'sleep(5)'],
    );
  });

  test('does not warn of a layer that keeps the rules', async (t) => {
    writeLayer(`
      start() {
        console.log(new Date(this.environment.clock.wallNow()), this.environment.random());
        if (new Date(0).constructor !== Date) throw new Error('Date has changed');
        super.start();
        this.environment.clock.after(0, () => console.log('up'));
      }`);
    assert.equal((await start(t, STORY).end()).stderr, '');
  });

  test('lets no injected fault escape from a promise, but shows any other error', async (t) => {
    const crash = COMMANDS.replace('submit', 'crash A at write\n\nsubmit');
    writeLayer('async submit(value) { super.submit(value); }');
    const exit = await start(t, STORY, crash).end();
    assert.equal(exit.code, 0, exit.stderr);
    assertWarns(exit, ['async function', 'async submit']);

    writeLayer("async submit() { throw new Error('mine'); }");
    const failed = await start(t, STORY).end();
    assert.equal(failed.code, 1);
    assert.match(failed.stderr, /^error: mine$/m);
    assertWarns(failed, ['async function', 'async submit']);
  });

  test('warns of a layer whose start returns early', async (t) => {
    writeLayer("start() { if (this.uid === 'B') return; super.start(); }");
    for (const program of [[...EXPLORE, '--master'], PROMPT]) {
      assertWarns(await start(t, program).end(), ['start of a layer has not called super.start()']);
    }
  });

  test('names the layer whose constructor loses its arguments, and no start', async (t) => {
    const slips = [
      [STORY, 'constructor() { super(); }'],
      [
        EXPLORE,
        'constructor(uid, uids) { super(uid, uids); } start() { this.n = 1; super.start(); }',
      ],
    ] as const;
    for (const [program, members] of slips) {
      writeLayer(members);
      const { stdout, stderr } = await start(t, program).end();
      assert.match(stdout + stderr, /the replica has no environment.*at new Mine/s);
      assert.doesNotMatch(stderr, /super\.start/);
    }
  });

  test("refuses a layer that uses its constructor's storage", async (t) => {
    writeLayer(`#storage;
      constructor(...args) { super(...args); this.#storage = args[2].storage; }
      submit(value) { this.#storage.save(this.#storage.load()); super.submit(value); }`);
    const { stdout, stderr } = await start(t, STORY).end();
    assert.match(stdout + stderr, /a layer cannot use the storage/);
  });

  test('warns at a prompt in a terminal right after the command', NEEDS_TERMINAL, async (t) => {
    writeLayer('start() { super.start(); Math.random(); }');
    const program = startInTerminal(t, join(root, 'src/programs/story/story.ts'));
    await program.waitForOutput(/story> /);
    program.type('cluster A\nstart A\n');
    await program.waitForOutput(/warning: a layer calls Math\.random.*mine\.ts.*story> /s);
  });

  test('names a slip in the line of progress of a long search', NEEDS_TERMINAL, async (t) => {
    writeLayer('start() { super.start(); Date.now(); }');
    const file = join(root, 'src/programs/simulate/simulate.ts');
    const program = startInTerminal(t, file, ['--seeds', '1-100000']);
    await program.waitForOutput(/a layer calls Date\.now; \d+ seeds/);
    program.type('\u0003');
  });

  test('names the order of the arguments of clock.after', async (t) => {
    writeLayer('submit(value) { this.environment.clock.after(() => super.submit(value), 5); }');
    assert.match((await start(t, STORY).end()).stderr, /delay first.*mine\.ts/s);
  });

  test('shows the stack of a crash before simulate searches for a harm', async (t) => {
    writeLayer('receivePrepare(from, message) { this.receivePrepare(from, message); }');
    const [output = ''] = await start(t, SIMULATE).waitForOutput(/.*The search goes on/s);
    assert.match(output, /Maximum call stack.*\n +at .*mine\.ts/);
  });
});
