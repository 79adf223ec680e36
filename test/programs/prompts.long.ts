/** Tests that all prompts behave alike in a pseudo-terminal. */
import assert from 'node:assert/strict';
import { suite, type TestContext, test } from 'node:test';
import { type Program, startCluster } from '../support/processes.ts';
import { AS_JOB, COLUMNS, NEEDS_TERMINAL, startInTerminal } from '../support/pseudo-terminal.ts';
import { CURSOR, renderScreen } from '../support/screen.ts';

const STORY = 'src/programs/story/story.ts';
const [CTRL_C, CTRL_D, CTRL_Z] = ['\x03', '\x04', '\x1a'];
const LEFT = '\x1b[D';
const CLEAR_INPUT = '\x05\x15';

/** Each `command` prints its `answer` once. `afterCtrlC` is an exit code, or a negated signal. */
const PROMPTS = [
  {
    label: 'value> ',
    file: 'client.ts',
    args: ['A', '--timeout', '300000'],
    command: 'fig',
    answer: 'chosen in instance',
    afterCtrlC: 0,
  },
  {
    label: 'cluster> ',
    file: 'src/programs/cluster/cluster.ts',
    args: ['--servers', '1'],
    command: 'restart A',
    answer: 'server A listens',
    afterCtrlC: 0,
  },
  {
    label: 'story> ',
    file: STORY,
    args: [],
    command: 'undo',
    answer: 'there is nothing to undo',
    afterCtrlC: 0,
  },
  {
    label: '1 to 3? ',
    file: STORY,
    args: ['test/stories/lessons/04-orphan.txt'],
    command: '7',
    answer: 'Type the number of an answer',
    afterCtrlC: -2,
  },
];

function screenOf({ stdout }: Program): string {
  return renderScreen(stdout, COLUMNS);
}

for (const { label, file, args, command, answer, afterCtrlC } of PROMPTS) {
  const countAnswers = (text: string) => text.split(answer).length - 1;

  /** Waits until the last line of the screen shows this input. */
  const waitForInput = (program: Program, input: string) =>
    program.waitUntil(
      `the input ${input}`,
      () => screenOf(program).split('\n').at(-1) === label + input,
    );

  const start = async (t: TestContext, wrapper: readonly string[] = []) => {
    const cluster = file === 'client.ts' ? await startCluster(t, { uids: ['A'] }) : null;
    const flags = cluster === null ? [] : ['--cluster', cluster.clusterFile];
    const program = startInTerminal(t, file, [...args, ...flags], wrapper);
    await waitForInput(program, CURSOR);
    return program;
  };

  /** Enters the command, and types the next input before the answer is there. */
  const typeAhead = async (program: Program, before: string, after = '') => {
    const count = countAnswers(program.stdout) + 1;
    program.type(`${command}\r${before}${after}${LEFT.repeat(after.length)}`);
    await program.waitUntil('the answer', () => countAnswers(program.stdout) === count);
    await waitForInput(program, before + CURSOR + after);
    assert.equal(countAnswers(screenOf(program)), count, screenOf(program));
    assert.equal(screenOf(program).split(before.slice(0, 5)).length, 2, 'one copy of the input');
  };

  suite(`The prompt "${label}"`, NEEDS_TERMINAL, () => {
    test('prints above the input, and keeps its text and cursor', async (t) => {
      const program = await start(t);
      for (const [before, after] of [
        ['water', ''],
        ['water', 'melon'],
        ['x'.repeat(COLUMNS - label.length - 5), 'melon'],
        ['x'.repeat(COLUMNS - label.length - 5), ''],
        ['x'.repeat(COLUMNS), 'melon'],
        ['漢'.repeat(COLUMNS / 2), '字'],
      ] as const) {
        await typeAhead(program, `fresh${before}`, after);
        program.type('pasted');
        await waitForInput(program, `fresh${before}pasted${CURSOR}${after}`);
        program.type(CLEAR_INPUT);
      }
    });

    test('keeps the input in a dumb terminal, without escape sequences', async (t) => {
      const program = await start(t, ['env', 'TERM=dumb']);
      await typeAhead(program, 'water');
      assert.ok(!program.stdout.includes('\x1b'));
    });

    test("returns to the shell on Ctrl-Z, and reappears below the shell's lines", async (t) => {
      const job = await start(t, AS_JOB);
      const text = 'x'.repeat(2 * COLUMNS);
      job.type(`${text}y${LEFT}`);
      for (const count of [1, 2]) {
        job.type(CTRL_Z);
        await job.waitForOutput(new RegExp(`(suspended.*){${count}}`, 's'));
        await waitForInput(job, `${text}${CURSOR}y`);
        assert.equal(screenOf(job).match(/^suspended$/gm)?.length, count, screenOf(job));
      }
    });

    for (const [name, keys] of [
      ['exit', `exit\r${command}\r`],
      ['quit', ' quit \r'],
      ['Ctrl-D', CTRL_D],
    ]) {
      test(`finishes the pasted commands before ${name}, and exits`, async (t) => {
        const program = await start(t);
        const count = countAnswers(program.stdout) + 2;
        program.type(`${command}\r${command}\r${keys}`);
        await program.end();
        assert.equal(countAnswers(screenOf(program)), count, screenOf(program));
        assert.doesNotMatch(screenOf(program), /The answer is/);
        assert.match(screenOf(program), /^ended with 0$/m);
      });
    }

    test('exits on Ctrl-C, and leaves the cursor below the input', async (t) => {
      const program = await start(t);
      program.type(`${'x'.repeat(COLUMNS)}\x01${CTRL_C}`);
      await program.end();
      assert.match(
        screenOf(program),
        new RegExp(`x{${COLUMNS}}\n(.*\n)*ended with ${afterCtrlC}\n`),
      );
    });
  });
}
