/**
 * Generators of edge-case input for `project/parser-properties.test.ts`, and mutators that corrupt
 * valid input.
 */
import fc, { type Arbitrary } from 'fast-check';
import { quoteWord } from '../../src/store/machine/state-machine.ts';

/** Strings that mean something in JSON, in a story, in a terminal or on a JavaScript object. */
const SPECIAL = [
  ...' \t\r\n\0"\'\\#,/*{}[]\u001b\u00a0\u202e\u2028\ufeff€😀',
  ...['__proto__', 'toString', 'constructor', '\\u0041', '\\x41', '//', '----', 'if', 'none'],
];

/** Short, well-formed Unicode text that is dense in special characters. */
export const text: Arbitrary<string> = fc.string({
  unit: fc.oneof(
    fc.constantFrom(...SPECIAL),
    fc.constantFrom(...'abA1'),
    fc.string({ unit: 'binary', minLength: 1, maxLength: 1 }),
  ),
  maxLength: 6,
});

/** Returns the data as it is after `JSON.stringify` and `JSON.parse`. */
export function throughJson<T>(data: T): T {
  return JSON.parse(JSON.stringify(data));
}

/** JSON data with few distinct keys, so that successive values share some of them. */
export const data: Arbitrary<unknown> = fc
  .letrec((self) => ({
    node: fc.oneof(
      { maxDepth: 3 },
      fc.constantFrom(null, true, 0, 1),
      text,
      fc.array(self('node'), { maxLength: 3 }),
      fc.dictionary(fc.constantFrom('a', 'b', 'set', 'length', '__proto__'), self('node')),
    ),
  }))
  .node.map(throughJson);

/** Values that a parser may mistake for valid ones. `undefined` removes a field. */
const edgeCaseValue = fc.oneof(
  fc.constantFrom<unknown>(undefined, null, -1, 0, 1, 0.5, 2 ** 53, '', 'A', 'Z', 'toString'),
  fc.constantFrom<unknown>([], {}, [null], [[]], { toString: null }, [{ toString: null }]),
  data,
);

/** Copies of one of the samples in which one field, at any depth, is replaced or removed. */
export function withDamagedField<T extends object>(samples: readonly T[]): Arbitrary<T> {
  return fc
    .tuple(fc.constantFrom(...samples), fc.nat(), edgeCaseValue)
    .map(([sample, pick, replacement]) => {
      const copy = throughJson(sample);
      const fields = listFields(copy);
      const [owner, name] = fields[pick % fields.length] ?? [{}, ''];
      Object.assign(owner, { [name]: replacement });
      return throughJson(copy);
    });
}

function listFields(owner: unknown): (readonly [owner: object, name: string])[] {
  if (typeof owner !== 'object' || owner === null) return [];
  return Object.entries(owner).flatMap(([name, value]) => [[owner, name], ...listFields(value)]);
}

/** Copies of one of the samples in which a few characters are replaced by other text. */
export function withTypo(samples: readonly string[], typo = text): Arbitrary<string> {
  const edit = fc.tuple(fc.constantFrom(...samples), fc.nat(), fc.nat(4), typo);
  return edit.map(([sample, pick, removed, inserted]) => {
    const position = pick % (sample.length + 1);
    return sample.slice(0, position) + inserted + sample.slice(position + removed);
  });
}

const key = fc.oneof(fc.constantFrom('a', 'b', 'c'), text);
const number = fc.constantFrom('0', '1', '2', '5000', '-1', '1e3', `${2 ** 53}`, 'none');
const commandLine = (...words: readonly (string | Arbitrary<string>)[]) =>
  fc
    .tuple(...words.map((word) => (typeof word === 'string' ? fc.constant(word) : word)))
    .map((parts) => parts.map(quoteWord).join(' '));

const keyCommand = fc.oneof(
  commandLine('set', key, text),
  commandLine('set', key, text, 'if', number),
  commandLine('delete', key),
  commandLine('add', key, number),
);

/** Commands of a store: mostly valid ones, some with wrong arguments, and some nonsense. */
export const storeCommand: Arbitrary<string> = fc.oneof(
  { weight: 4, arbitrary: keyCommand },
  commandLine('all', keyCommand, keyCommand),
  commandLine('lock', key, text, number),
  commandLine(fc.constantFrom('renew', 'unlock', 'swap', 'toString'), key, fc.oneof(key, number)),
  text,
);

/** Queries of a store, valid or not. */
export const storeQuery: Arbitrary<string> = fc.oneof(
  commandLine(
    fc.constantFrom('get', 'entry', 'entries', 'keys', 'lock', 'size', 'constructor'),
    key,
  ),
  text,
);
