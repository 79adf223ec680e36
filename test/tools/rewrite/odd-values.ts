/** Groups the values of `odd-values.txt` by the message fields that accept them. */
import assert from 'node:assert/strict';
import {
  assertRejected,
  decodeText,
  EVERY_SAMPLE,
  PLACEHOLDER,
  pathsOf,
  withField,
} from '../../support/message-samples.ts';
import { readSourceFile } from '../../support/sources.ts';
import type { DerivedFile } from './derived-file.ts';

const PATH = 'test/protocol/odd-values.txt';

/** Each field of each message, with the message's text that has a placeholder for that field. */
const FIELDS = EVERY_SAMPLE.flatMap((message) =>
  pathsOf({ seq: 1, ...message })
    .filter(([name]) => name !== 'type')
    .map((path) => ({
      name: path.join('.'),
      type: message.type,
      text: withField(message, path, PLACEHOLDER),
    })),
);

/** Returns the fields that accept this value, as a bare name if all messages with it agree. */
function fieldsAccepting(raw: string): readonly string[] {
  const value = raw.replace(/(.)\{([0-9]+)\}/g, (_, character: string, n: string) =>
    character.repeat(Number(n)),
  );
  const accepting = FIELDS.filter(({ text, name, type }) => {
    const decoded = decodeText(text.replace(PLACEHOLDER, () => value));
    if ('rejected' in decoded) {
      assertRejected(decoded, `${type}.${name}: ${raw}`);
      const [field = ''] = name.split('.');
      const isNamed = decoded.rejected.includes(field) || decoded.rejected.startsWith('not JSON');
      assert.ok(isNamed, `${type}.${name}: ${decoded.rejected}`);
    }
    return 'message' in decoded;
  });
  const count = (fields: typeof FIELDS, wanted: string) =>
    fields.filter(({ name }) => name === wanted).length;
  return accepting.map(({ name, type }) =>
    count(accepting, name) === count(FIELDS, name) ? name : `${type}.${name}`,
  );
}

/** Joins words into lines of at most 100 columns. */
function wrapWords(words: readonly string[], gap: string, indent: string): string {
  const lines = [''];
  for (const word of words) {
    const line = `${lines.at(-1)}${lines.at(-1) === '' ? '' : gap}${word}`;
    if (line.length <= 98 || lines.at(-1) === '') lines[lines.length - 1] = line;
    else lines.push(word);
  }
  return lines.join(indent);
}

function regroup(before: string): string {
  const [comment = '', ...groups] = before.trimEnd().split('\n\n');
  const valuesOf = (group: string) => (group.split('\n  ')[0] ?? '').split(/ {2}|\n/);
  const newGroups = new Map<string, string[]>();
  for (const value of new Set(groups.flatMap(valuesOf))) {
    const fieldNames = wrapWords([...new Set(fieldsAccepting(value))].sort(), ' ', '\n  ');
    newGroups.set(fieldNames, [...(newGroups.get(fieldNames) ?? []), value]);
  }
  const newGroupTexts = [...newGroups].map(([fieldNames, values]) => {
    return `${wrapWords(values, '  ', '\n')}\n  ${fieldNames || 'nobody'}`;
  });
  return `${[comment, ...newGroupTexts].join('\n\n')}\n`;
}

export const ODD_VALUES: DerivedFile = {
  path: PATH,
  derive: (warn) => {
    warn('this file says which input a server accepts: check that each change is intended');
    return regroup(readSourceFile(PATH));
  },
};
