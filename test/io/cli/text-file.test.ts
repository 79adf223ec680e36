import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import { Command } from 'commander';
import { parseArguments } from '../../../src/io/cli/program.ts';
import { decodeTextFile, readStreamLines } from '../../../src/io/cli/text-file.ts';
import { parseClusterText, readClusterFile } from '../../../src/io/cluster-file.ts';
import { parseHttpOptions } from '../../../src/io/http/options.ts';
import { describeInvisibleCharacters, loadSharedKey } from '../../../src/io/udp/shared-key.ts';
import { readHistory } from '../../../src/programs/check/read-history.ts';
import { temporaryDirectory } from '../../support/processes.ts';

const bigEndian = (text: string) => Buffer.from(text, 'utf16le').swap16();
/** The same text, as different editors and shells save it. */
const ENCODINGS: Readonly<Record<string, (text: string) => Buffer>> = {
  'in plain UTF-8': (text) => Buffer.from(text),
  'with a byte order mark': (text) => Buffer.from(`\ufeff${text}`),
  'in UTF-16': (text) => Buffer.from(`\ufeff${text}`, 'utf16le'),
  'in big-endian UTF-16': (text) => bigEndian(`\ufeff${text}`),
  'with CRLF': (text) => Buffer.from(text.replaceAll('\n', '\r\n')),
  'with empty lines at the end': (text) => Buffer.from(`${text}\n \r\n\n`),
};

async function* inChunks(bytes: Uint8Array, length: number): AsyncGenerator<Uint8Array> {
  for (let from = 0; from < bytes.length; from += length) yield bytes.subarray(from, from + length);
}

async function collect<T>(values: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const value of values) all.push(value);
  return all;
}

suite('A text file', () => {
  for (const [how, save] of Object.entries(ENCODINGS)) {
    test(`is parsed the same if it is saved ${how}`, async (t) => {
      const file = join(temporaryDirectory(t), 'file');
      writeFileSync(file, save('{"A": "10.0.0.1:1",\n"B": "b.example:2"}\n'));
      assert.deepEqual([...readClusterFile(file).keys()], ['A', 'B']);

      const times = '"call":1,"return":2,"outcome":"ok"';
      const line = `{"client":"c1","op":"write","value":"größer",${times}}`;
      writeFileSync(file, save(`${line}\n${line.replace('c1', 'c2')}\n`));
      const { operations, remarks } = readHistory([file]);
      assert.deepEqual(
        operations.map(({ client, value }) => [client, value]),
        [
          ['c1', 'größer'],
          ['c2', 'größer'],
        ],
      );
      assert.deepEqual(remarks, []);

      const token = '0123456789abcdef';
      writeFileSync(`${file}-token`, save(`${token}\n`), { mode: 0o600 });
      const flags = { http: '8001', httpTokenFile: `${file}-token` };
      assert.equal(parseHttpOptions(flags, true, { key: null, trustsNetwork: true })?.token, token);
    });
  }

  test('is read line by line, however it is split into chunks', async () => {
    for (const save of Object.values(ENCODINGS)) {
      for (const length of [1, 2, 3, 5, 100]) {
        const lines = await collect(readStreamLines(inChunks(save('größer\n\nb 𝒳\nc'), length)));
        assert.deepEqual(lines.slice(0, 4), ['größer', '', 'b 𝒳', 'c']);
        assert.deepEqual(lines.slice(4).join('').trim(), '');
      }
    }
    const crOnly = Buffer.from('a\rb\r');
    assert.deepEqual(await collect(readStreamLines(inChunks(crOnly, 2))), ['a', 'b']);
  });

  test('with an invalid encoding is rejected with the line number', async () => {
    assert.throws(
      () => decodeTextFile(Buffer.from('a\nbä', 'latin1')),
      /^Error: line 2 is not UTF-8/,
    );
    assert.throws(
      () => decodeTextFile(Buffer.from('a\nb', 'utf16le')),
      /^Error: line 1 has a zero byte/,
    );
    for (const length of [4, 100]) {
      const read: string[] = [];
      const lines = readStreamLines(inChunks(Buffer.from('a\nb\nä\nc', 'latin1'), length));
      const reading = (async () => {
        for await (const line of lines) read.push(line);
      })();
      await assert.rejects(reading, /^Error: line 3 is not UTF-8/);
      assert.deepEqual(read, ['a', 'b'], 'and the lines before it are read');
    }
  });
});

test('readHistory accepts a JSON list with comments, and reports a truncated line', (t) => {
  const file = join(temporaryDirectory(t), 'history.json');
  const line = '{"client":"c1","op":"write","value":"x","call":1,"return":2,"outcome":"ok"}';
  writeFileSync(file, `[\n  // by hand\n  ${line},\n${line}\n]\n${line.slice(0, 20)}`);
  const { operations, remarks } = readHistory([file]);
  assert.equal(operations.length, 2);
  assert.match(remarks.join('\n'), /^[^\n]*:6 is not a whole line/);
  writeFileSync(file, `${line}\nhello\n`);
  assert.throws(() => readHistory([file]), /history.json:2 is not JSON: /);
});

test('a cluster file may have comments, trailing commas and Unicode spaces', () => {
  const text = '{"A": "a:1", // one\n/* two */\u00a0"B": "b:2",\n}';
  assert.deepEqual([...parseClusterText(text).keys()], ['A', 'B']);
});

test('an invalid cluster file is refused with the line and the cause', () => {
  const invalidCases: readonly (readonly [string, RegExp])[] = [
    ['', /it is empty/],
    ['// nothing', /^Error: line 1 is not JSON: value expected/],
    ['{"A": "a:1"\n\n"B": "b:2"}', /^Error: line 3 is not JSON: comma expected/],
    ['{\n"A":\n}', /^Error: line 3 is not JSON: value expected/],
    ['{"A": "a:1"', /^Error: line 1 is not JSON: close brace expected/],
    ['{\n"A": "a:1"\n}\n}', /^Error: line 4 is not JSON: end of file expected/],
    ['{\n\n“A”: "a:1"}', /^Error: line 3 is not JSON: invalid symbol; .* straight double quotes$/],
    ['{"A": "a:1\n"}', /^Error: line 1 is not JSON: unexpected end of string/],
    ['```json\n{"A": "a:1"}\n```', /^Error: line 1 is not JSON: [^\n]+$/],
    ['{"A": "a:1",\n"B": {"A": 2},\n"A": "a:2"}', /^Error: line 3 has the duplicate key "A"$/],
    ['{"A": "a:1",\n"\\u0041": "a:2"}', /^Error: line 2 has the duplicate key "A"$/],
    ['{"A": "a:1",\n"a": "a:2"}', /^Error: line 2: the cluster names server A twice$/],
    ['{"A": "a:1",\n"__proto__": {}}', /^Error: line 2: invalid server name/],
  ];
  for (const [text, expected] of invalidCases) {
    assert.throws(() => parseClusterText(text), expected, text);
  }
});

test('a cluster file is refused if any quote, colon or comma is missing', () => {
  const text = '{\n  "A": "a:1",\n\n  "B": "b:2",\n  "C": "c:3"\n}\n';
  for (const { index } of text.matchAll(/"|: |,/g)) {
    const broken = text.slice(0, index) + text.slice(index + 1);
    // A missing comma is noticed at the entry after it.
    const noticedAt = text[index] === ',' ? text.indexOf('"', index) : index;
    const line = text.slice(0, noticedAt).split('\n').length;
    const expected = new RegExp(`^Error: line ${line} is not JSON`);
    assert.throws(() => parseClusterText(broken), expected, broken);
  }
});

test('a path argument is relative to where npm was run, or else to the project root', (t) => {
  const before = process.env;
  process.env = { ...before };
  t.after(() => {
    process.env = before;
  });
  const root = process.cwd();
  const stories = join(root, 'test', 'stories');
  Object.assign(process.env, { INIT_CWD: stories, npm_package_json: join(root, 'package.json') });
  const parse = (...args: string[]) => {
    const command = new Command('x').argument('[file]').option('-o, --output <FILE>', '', 'x.svg');
    return [...parseArguments(command, args), command.opts()['output']];
  };
  const storyPath = join('test', 'stories', '02-duel.txt');
  assert.deepEqual(parse('02-duel.txt', '-o', 'new.svg'), [
    storyPath,
    join('test', 'stories', 'new.svg'),
  ]);
  for (const path of [storyPath, '-', join(stories, '02-duel.txt')]) {
    assert.deepEqual(parse(path), [path, 'x.svg']);
  }
  process.env['npm_package_json'] = join(stories, 'package.json');
  assert.deepEqual(
    parse('02-duel.txt'),
    ['02-duel.txt', 'x.svg'],
    'npm did not change the directory',
  );
});

test('a byte order mark or outer white space in a shared key causes a warning', (t) => {
  const warnings: string[] = [];
  t.mock.method(console, 'error', (line: string) => warnings.push(line));
  const key = '0123456789abcdef';
  assert.equal(describeInvisibleCharacters(Buffer.from(key)), null);
  assert.equal(describeInvisibleCharacters(Buffer.from(`\ufeff${key}`)), 'a byte order mark');
  assert.equal(
    describeInvisibleCharacters(Buffer.from(`\ufeff${key}`, 'utf16le')),
    'a byte order mark',
  );
  for (const text of [`${key} `, ` ${key}`, `${key}\n`]) {
    assert.equal(describeInvisibleCharacters(Buffer.from(text)), 'leading or trailing white space');
  }
  assert.equal(
    describeInvisibleCharacters(Buffer.from([0xff, 0xfe, 1, 2, 3])),
    null,
    'random bytes',
  );
  assert.equal(describeInvisibleCharacters(Buffer.from([1, 2, 3, 0x20])), null, 'random bytes');

  const file = join(temporaryDirectory(t), 'key');
  writeFileSync(file, `${key}\r\n`, { mode: 0o600 });
  assert.equal(loadSharedKey(file)?.export().toString(), key);
  assert.deepEqual(warnings, []);
  writeFileSync(file, `${key} \n`);
  assert.equal(loadSharedKey(file)?.export().toString(), `${key} `);
  assert.match(
    warnings.join('\n'),
    /^warning: the key file .* has leading .*, which is part of the key: /,
  );

  assert.equal(loadSharedKey(undefined, { PAXOS_KEY: file })?.export().toString(), file);
  assert.match(warnings.at(-1) ?? '', /^warning: PAXOS_KEY looks like a path.* --key-file$/);
});
