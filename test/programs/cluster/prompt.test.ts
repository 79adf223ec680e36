/** Tests the prompt of `npm run cluster`: parsing, completion, execution and cleanup. */
import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { suite, test } from 'node:test';
import {
  COMMANDS,
  completeClusterCommand,
  parseClusterCommand,
} from '../../../src/programs/cluster/commands.ts';
import { ClusterPrompt } from '../../../src/programs/cluster/prompt.ts';
import { statusWithA } from '../../support/cluster-status.ts';
import { assertNoFilesLeft, startProgram } from '../../support/processes.ts';
import { readBufferedText } from '../../support/read-stream.ts';

const UIDS = ['A', 'B', 'C'];

suite('The cluster prompt', () => {
  test('parses each command and its aliases', () => {
    for (const [line, command] of [
      ['fire A hello', { kind: 'fire', server: 'A', value: 'hello' }],
      ['  set B two  words ', { kind: 'set', server: 'B', value: 'two  words' }],
      ['set B "a \\"b\\""', { kind: 'set', server: 'B', value: 'a "b"' }],
      ['set B "a" "b"', { kind: 'set', server: 'B', value: '"a" "b"' }],
      ['request C x', { kind: 'set', server: 'C', value: 'x' }],
      ['read A', { kind: 'read', server: 'A', isLocal: false }],
      ['read A local', { kind: 'read', server: 'A', isLocal: true }],
      ['status', { kind: 'status', server: null }],
      ['status B', { kind: 'status', server: 'B' }],
      ['kill B', { kind: 'kill', server: 'B' }],
      ['restart B', { kind: 'restart', server: 'B' }],
      ['cut A->BC', { kind: 'cut', directions: ['AB', 'AC'] }],
      ['cut A | B', { kind: 'cut', directions: ['AB', 'BA'] }],
      ['cut A', { kind: 'cut', directions: ['AB', 'AC', 'BA', 'CA'] }],
      ['heal', { kind: 'mend' }],
      ['heal A->BC', { kind: 'mend', directions: ['AB', 'AC'] }],
      ['mend', { kind: 'mend' }], // an unlisted alias, as in stories
      ['mend A->BC', { kind: 'mend', directions: ['AB', 'AC'] }],
      ['pause B', { kind: 'pause', server: 'B' }],
      ['crash B', { kind: 'kill', server: 'B' }], // as in stories
      ['submit A hello', { kind: 'fire', server: 'A', value: 'hello' }],
      ['loss 0.2', { kind: 'loss', probability: 0.2 }],
      ['loss .5', { kind: 'loss', probability: 0.5 }],
      ['wait 1000', { kind: 'wait', ms: 1_000 }],
      ['KILL b', { kind: 'kill', server: 'B' }],
      ['set a hello', { kind: 'set', server: 'A', value: 'hello' }],
      ['read c', { kind: 'read', server: 'C', isLocal: false }],
      ['cut a->b', { kind: 'cut', directions: ['AB'] }],
      ['mend all', { kind: 'mend' }],
      ['quit', { kind: 'quit' }],
    ] as const) {
      const parsed = parseClusterCommand(line, UIDS);
      assert.ok(typeof parsed !== 'string', `${line}: ${parsed}`);
      const directions =
        'directions' in parsed
          ? parsed.directions?.map((direction) => direction.join(''))
          : undefined;
      assert.deepEqual(directions === undefined ? parsed : { ...parsed, directions }, command);
    }
  });

  test('rejects an invalid command with a one-line reason', () => {
    for (const [line, expected] of [
      ['hello', 'there is no command "hello"; "help" lists the commands'],
      ['fire', '"fire" needs a server, like "fire A"'],
      ['fire D x', 'there is no server "D" in this cluster, only A, B, C'],
      ['set A', '"set A" needs a value, like "set A hello"'],
      [`set A ${'x'.repeat(70_000)}`, /^the value takes 70002 bytes, and the limit is /],
      [
        'read A B',
        '"read" takes a server and optionally "local", like "read A local", but got "A B"',
      ],
      ['stauts', 'there is no command "stauts"; "help" lists the commands'],
      ['kill d', 'there is no server "d" in this cluster, only A, B, C'],
      [
        'cut',
        '"cut" must be followed by servers, like A (one server), ' +
          'A->BC (one direction) or A|BC (both directions)',
      ],
      ['cut A|D', 'there is no server "D" in this cluster, only A, B, C'],
      ['cut A|AB', '"cut A|AB" names a server twice: each server may appear only once'],
      ['loss 1.1', '"loss" must be followed by a probability from 0 to 1, like 0.2, but got "1.1"'],
      ['loss', '"loss" must be followed by a probability from 0 to 1, like 0.2'],
      ['heal ?', /^"heal" must be followed by servers, .*, but got "\?"$/],
      ['mend ?', /^"heal" must be followed by servers, .*, but got "\?"$/],
      ['wait 1e9', '"wait" must be followed by 0 to 3600000 whole milliseconds, but got "1e9"'],
      ['help me', '"help" takes no arguments, but got "me"'],
    ] as const) {
      const parsed = String(parseClusterCommand(line, UIDS));
      if (typeof expected === 'string') assert.equal(parsed, expected);
      else assert.match(parsed, expected);
    }
  });

  test('accepts every command that its help lists', () => {
    for (const [usage] of COMMANDS) {
      const parsed = parseClusterCommand(usage.replaceAll(/[[\]]/g, ''), UIDS);
      assert.equal(typeof parsed, 'object', usage);
    }
  });

  test('completes a line to a valid command on Tab', () => {
    assert.deepEqual(completeClusterCommand('re', UIDS), [
      'request ',
      'read ',
      'restart ',
      'resume ',
    ]);
    assert.deepEqual(completeClusterCommand('kill ', UIDS), ['kill A', 'kill B', 'kill C']);
    assert.deepEqual(completeClusterCommand('set B', UIDS), ['set B ']);
    assert.deepEqual(completeClusterCommand('cut B', UIDS), ['cut B|AC', 'cut B->AC']);
    assert.deepEqual(completeClusterCommand('read A ', UIDS), ['read A local']);
    assert.deepEqual(completeClusterCommand('hello ', UIDS), []);
    assert.deepEqual(completeClusterCommand('hea', UIDS), ['heal ']);
    assert.deepEqual(completeClusterCommand('men', UIDS), []);
    const words = completeClusterCommand('', UIDS);
    assert.equal(words.length, new Set(words).size);
    for (const word of words) {
      for (const line of word.endsWith(' ') ? completeClusterCommand(word, UIDS) : [word]) {
        const isComplete = !/^(?:fire|submit|set|request) /.test(line);
        assert.equal(
          typeof parseClusterCommand(isComplete ? line : `${line}x`, UIDS),
          'object',
          line,
        );
      }
    }
  });

  test('runs piped lines one after another, and can be interrupted', async () => {
    const input = new PassThrough();
    const output = new PassThrough();
    const executed: string[] = [];
    const prompt = new ClusterPrompt({ input, output, isTerminal: false, complete: () => [] });
    const controller = new AbortController();
    const running = prompt.run(async (line) => {
      if (line === 'never') {
        setImmediate(() => controller.abort());
        await new Promise(() => {});
      }
      await new Promise((resolve) => setImmediate(resolve));
      executed.push(line);
      prompt.printLine(`did ${line}`);
    }, controller.signal);
    input.end('one\n\ntwo\nnever\nthree\n');
    await running;
    assert.deepEqual(executed, ['one', 'two']);
    assert.equal(readBufferedText(output), 'did one\ndid two\n');
  });
});

suite('npm run cluster', { concurrency: true }, () => {
  test('executes a script of commands, and removes its files on exit', async (t) => {
    const cluster = startProgram(t, 'src/programs/cluster/cluster.ts', [], { hasInput: true });
    cluster.type('set A hello\nkill B\nkill B\nset C there\nread A\nfly\n');
    cluster.type('cut A->B\nheal A\nloss 0.5\nmend\nstart B\nstop C\n');
    const status = await statusWithA(cluster, 'status', /^C {2}.*\n/m);
    cluster.type('fire A x\nset A "two  words"\nquit\n');
    const { code, stdout } = await cluster.end();
    assert.equal(code, 0, stdout);
    const promptLines = stdout.match(/^-- .*$/gm);
    // The answering server depends on timing, since the client leaves slow servers.
    const normalized = promptLines?.map((line) =>
      line.replace(/instance \d+/, 'instance N').replace(/by [ABC]$/, 'by one'),
    );
    assert.deepEqual(normalized, [
      '-- hello: chosen in instance N, answered by one',
      '-- server B was killed',
      '-- server B is not running; "start B" starts it',
      '-- there: chosen in instance N, answered by one',
      '-- "there" is the value, answered by one',
      '-- there is no command "fly"; "help" lists the commands',
      '-- the connection is cut; "heal" restores it',
      '-- these connections are restored',
      '-- datagrams between servers are lost with probability 0.5',
      '-- all connections are restored, and no datagrams are dropped',
      '-- server C has stopped',
      '-- two  words: chosen in instance N, answered by one',
    ]);
    assert.match(status, /^A {2}#\d .*"there"$/m);
    assert.match(status, /^C {2}does not answer$/m);
    assert.match(stdout, /^the diagram is at http:\/\/127\.0\.0\.1:\d+\/\?\S+$/m);
    assert.ok(!stdout.includes('\u001b'));
    assertNoFilesLeft(cluster);
  });
});
