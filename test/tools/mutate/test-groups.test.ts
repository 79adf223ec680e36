/** Tests how `npm test` divides the test files among processes. */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../support/processes.ts';
import { groupTests } from './test-groups.ts';

test('groupTests decides by imports, not by strings, which test files wait for I/O', (t) => {
  const root = temporaryDirectory(t);
  const files = {
    'comment.test.ts': '// import "node:child_process";\nconsole.log("SIGINT", "node:http");',
    'cycle.test.ts': 'import "./cycle.ts";',
    'cycle.ts': 'import "./cycle.test.ts";',
    'folder/nested.test.ts': '',
    'direct.test.ts': 'import "node:http";',
    'dynamic.test.ts': 'await import("./spawn.ts");',
    'indirect.test.ts': 'import "./spawn.ts";',
    'spawn.ts': 'export { spawn } from "node:child_process";',
    'type.test.ts': 'import type { ChildProcess } from "node:child_process";',
  };
  mkdirSync(join(root, 'test', 'folder'), { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(root, 'test', name), text);

  assert.deepEqual(groupTests(root), {
    computing: [
      'test/comment.test.ts',
      'test/cycle.test.ts',
      'test/folder/nested.test.ts',
      'test/type.test.ts',
    ],
    waiting: ['test/direct.test.ts', 'test/dynamic.test.ts', 'test/indirect.test.ts'],
  });
});
