/** Asks TypeScript's language server what an editor shows for an inline `apply`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openInEditor } from '../support/language-server.ts';

const PROGRAM = `import { type Machine, startNode } from '../../src/library/exports/index.ts';
const declared: Machine<number, number, number> = {
  initial: 0,
  apply: (sum, by) => ({ state: sum + by, result: sum }),
};
const place = { uid: 'A', cluster: {}, stateDirectory: 'state' };
startNode({ ...place, machine: {
  initial: 0,
  apply: (sum, by: number) => ({ state: sum + by, result: sum }),
} });
startNode({ ...place, machine: {
  initial: 0,
  apply(sum, by: number) { return by > 0 ? { state: by, result: 1 } : { state: sum, result: '' }; },
} });`;

test('an inline apply shows the documentation of Machine on hover', async (t) => {
  const ask = await openInEditor(t, 'test/library/unsaved.ts', PROGRAM);
  const comments: (string | undefined)[] = [];
  for (const [line, text] of PROGRAM.split('\n').entries()) {
    if (!text.startsWith('  apply')) continue;
    const position = { line, character: text.indexOf('apply') };
    const hover = await ask('hover', position);
    comments.push(/Returns the next state[^"]*/.exec(JSON.stringify(hover))?.[0]);
  }
  const [ofDeclared = 'no comment', ...ofInline] = comments;
  assert.deepEqual(ofInline, [ofDeclared, ofDeclared]);
});
