/** Tests the generation of mutants, and the list of surviving ones in `survivors.txt`. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { PROJECT } from '../support/project.ts';
import { SLOW_CHECKS } from './mutate/checks.ts';
import { applyMutant, formatSurvivors, locateMutants, parseSurvivors } from './mutate/mutants.ts';
import { generateMutants } from './mutate/operators.ts';

const SURVIVORS_TEXT = readFileSync(join(PROJECT, 'test/tools/mutate/survivors.txt'), 'utf8');
const SURVIVORS = parseSurvivors(SURVIVORS_TEXT);

test('each surviving mutant in survivors.txt has a reason', () => {
  for (const { reason, before } of SURVIVORS) {
    assert.ok(reason.length > 10, `${before.join(' ')}: give a reason why this mutant survives`);
  }
});

test('survivors.txt has the format that `npm run mutate -- --write` writes', () => {
  assert.equal(formatSurvivors(SURVIVORS), SURVIVORS_TEXT);
});

test('every file in the list of slow mutation checks exists', () => {
  const missing = SLOW_CHECKS.filter((name) => !existsSync(join(PROJECT, name)));
  assert.deepEqual(missing, []);
});

/** Returns the changed lines of each mutant of this source text. */
function changedLinesOf(text: string): readonly string[] {
  return generateMutants('a.ts', text).map(({ before, after }) => {
    const isNew = (line: string, index: number) => line !== before[index];
    return after.filter(isNew).join(' ').trim();
  });
}

test('locateMutants finds a mutant whose code moved, and reports one whose code is gone', () => {
  const mutantOf = (file: string, line: string) => ({ file, before: [line], after: [''] });
  const mutants = [mutantOf('a.ts', 'f();'), mutantOf('a.ts', 'g();'), mutantOf('b.ts', 'h();')];
  const sources = new Map([
    ['a.ts', 'f();\n'],
    ['c.ts', '  f();\n  g();\n'],
  ]);
  const { found, lost } = locateMutants(mutants, sources);
  assert.deepEqual(found, [mutants[0], { ...mutants[1], file: 'c.ts' }]);
  assert.deepEqual(lost, [mutants[2]]);
});

test('generateMutants replaces a condition with true, drops operands and changes operators', () => {
  const text = 'function f(a: number, b: boolean) {\n  if (a < 5 && !b) return a;\n  g();\n}\n';
  assert.deepEqual(changedLinesOf(text).toSorted(), [
    '',
    '',
    'g(); if (a < 5 && !b) return a;',
    'if (!b) return a;',
    'if (a < 5 && b) return a;',
    'if (a < 5 || !b) return a;',
    'if (a < 5) return a;',
    'if (a <= 5 && !b) return a;',
    'if (true) return a;',
  ]);
});

test("generateMutants makes a ternary's condition constant, and inserts an early return", () => {
  assert.deepEqual(changedLinesOf('export const f = (a: boolean) => (a ? g() : h());\n'), [
    'export const f = (a: boolean) => ( true ? g() : h());',
    'export const f = (a: boolean) => ( false ? g() : h());',
  ]);
  const bodies = changedLinesOf('export function f(): boolean {\n  return g();\n}\n');
  assert.ok(bodies.includes('export function f(): boolean { return true;'));
});

test('generateMutants replaces a field validator with one that accepts everything', () => {
  assert.deepEqual(changedLinesOf('export const f = { a: isUid, b: orNull(isLink) };\n'), [
    'export const f = { a: () => true, b: orNull(isLink) };',
    'export const f = { a: isUid, b: orNull(() => true) };',
  ]);
});

test('generateMutants leaves comments, strings and types alone', () => {
  const text = [
    '// a < b',
    "type A = 'x < y' | 0;",
    'interface B {',
    '  readonly c: 1 | 2;',
    '}',
    "const d = 'a === b';",
    '',
  ];
  assert.deepEqual(generateMutants('a.ts', text.join('\n')), []);
});

test('a mutant of a repeated line is identified by its neighbouring lines', () => {
  const text = 'function f() {\n  g();\n  h();\n  g();\n}\n';
  const mutants = generateMutants('a.ts', text);
  assert.deepEqual(
    mutants.map((mutant) =>
      applyMutant(mutant, text)
        .match(/[gh](?=\(\))/g)
        ?.join(''),
    ),
    ['hgg', 'hg', 'ggh', 'gg', 'gh'],
  );
  assert.throws(
    () => applyMutant({ file: 'a.ts', before: ['g();'], after: [''] }, text),
    /2 times/,
  );
  assert.throws(
    () => applyMutant({ file: 'a.ts', before: ['i();'], after: [''] }, text),
    /nowhere/,
  );
});
