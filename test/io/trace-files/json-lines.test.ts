/** Tests that a trace or history is read whole, except a torn line, or refused with the cause. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { readTraces } from '../../../src/io/trace-files/read-traces.ts';
import { readHistory } from '../../../src/programs/check/read-history.ts';
import { longTest } from '../../support/extent.ts';
import { NEEDS_SPECIAL_FILES } from '../../support/platform.ts';
import { Program } from '../../support/processes.ts';
import { TraceBuilder } from '../../support/trace-builder.ts';
import { writeFiles } from '../../support/trace-files.ts';

const VALUE = 'für "€"\u0001';
const WRITE = { client: 'c', op: 'write', value: VALUE, call: 1.5, return: null };
const { events } = new TraceBuilder(['A']).startAll().record('A', {
  event: 'receive',
  from: null,
  seq: 0,
  message: { type: 'propose', value: VALUE },
});

/** For each kind of file: its reader, and two valid lines. */
const KINDS = {
  history: {
    read: (path: string) => readHistory([path]),
    items: [1, 2].map(() => ({ ...WRITE, outcome: 'unknown' })),
  },
  trace: { read: (path: string) => readTraces([path]), items: events },
};

function writeFile(t: TestContext, content: string | Buffer): string {
  const [path = ''] = writeFiles(t, '');
  writeFileSync(path, content);
  return path;
}

for (const [kind, { read, items }] of Object.entries(KINDS)) {
  const [first = '', last = ''] = items.map((item) => JSON.stringify(item));
  const text = `${first}\n${last}\n`;

  test(`a ${kind} in another encoding or layout is refused with the cause`, (t) => {
    const encoding = /:[12] is not UTF-8: save the file as UTF-8$/;
    const layout = /:[12] is (?:not JSON|a list): expected one whole object on each line$/;
    for (const [content, pattern] of [
      [Buffer.from(text.replaceAll('€', ''), 'latin1'), encoding],
      [Buffer.from(`\xef\xbb\xbf${text.replaceAll('€', '').trim()}`, 'latin1'), encoding],
      [Buffer.from(text, 'utf16le'), encoding],
      [JSON.stringify(items, null, 2), layout],
      [JSON.stringify(items[0], null, 2), layout],
      [JSON.stringify(items), layout],
      [first + last, layout],
    ] as const) {
      assert.throws(() => read(writeFile(t, content)), pattern);
    }
  });

  test(`a typo in the last line of a ${kind} is refused, with or without a line end`, (t) => {
    for (const typo of [
      last.replace(/\}$/, ',}'),
      last.replace(',', ' '),
      last.replace('":', ':'),
      last.replaceAll('"', "'"),
      last.slice(1),
      `${last}}`,
      `${last} // stale`,
    ]) {
      for (const end of ['', '\n']) {
        assert.throws(() => read(writeFile(t, `${first}\n${typo}${end}`)), /:2 is not JSON/, typo);
      }
    }
  });

  test(`the torn last line of a ${kind} is skipped with a note, unless it has all fields`, (t) => {
    const path = writeFile(t, '');
    const bytes = Buffer.from(text);
    const lastField = kind === 'history' ? bytes.lastIndexOf(':') : Number.POSITIVE_INFINITY;
    for (let end = bytes.indexOf('\n') + 2; end < bytes.length - 1; end += 1) {
      const zerosAfterPowerCut = Buffer.alloc(end % 3);
      writeFileSync(path, Buffer.concat([bytes.subarray(0, end), zerosAfterPowerCut]));
      if (end > lastField) assert.throws(() => read(path), /:2 is not JSON/);
      else assert.match(read(path).remarks.join(), /:2 is not a whole line/);
    }
  });

  longTest(`check refuses a ${kind} from a pipe, and says why`, NEEDS_SPECIAL_FILES, async () => {
    const node = ['sh', '-c', 'echo | "$@"', 'sh', process.execPath];
    const args = [...(kind === 'history' ? ['--history'] : []), '/dev/stdin'];
    const { code, stderr } = await new Program('src/programs/check/check.ts', args, { node }).end();
    assert.match(stderr, /cannot be read: it is a pipe/);
    assert.equal(code, 1);
  });
}

test('a history may have U+FFFD in a value, and a comment in any encoding', (t) => {
  const line = JSON.stringify({ ...WRITE, value: '\ufffd', outcome: 'unknown' });
  const content = Buffer.concat([Buffer.from('// für\r\n', 'latin1'), Buffer.from(line)]);
  assert.equal(readHistory([writeFile(t, content)]).operations[0]?.value, '\ufffd');
});
