/** What an editor finds in the source, asked through TypeScript's language server. */
import assert from 'node:assert/strict';
import { join, posix } from 'node:path';
import { test } from 'node:test';
import { listFiles } from '../../src/io/cli/list-files.ts';
import { openInEditor } from '../support/language-server.ts';
import { PROJECT } from '../support/project.ts';
import { readSourceFile } from '../support/sources.ts';

const BASE_CLASS = 'src/replicated-value.ts';

test('"Go to Implementation" on a hook lists every layer that overrides it', async (t) => {
  const ask = await openInEditor(t, BASE_CLASS, readSourceFile(BASE_CLASS));
  const layers = ['src', 'test/examples']
    .flatMap((root) => {
      const names = listFiles(join(PROJECT, root), '.ts', { recursive: true });
      return names.map((name) => posix.join(root, name));
    })
    .filter((path) => !path.includes('/broken/'))
    .filter((path) => readSourceFile(path).includes('<TBase extends Constructor<'));
  const lines = readSourceFile(BASE_CLASS).split('\n');
  for (const hook of ['pursue', 'nextLink', 'lead', 'advanced', 'receive']) {
    const line = lines.findIndex((text) => text.includes(`this.${hook}(`));
    const character = (lines[line] ?? '').indexOf(`this.${hook}(`) + 'this.x'.length;
    const places = await ask('implementation', { line, character });
    const overriding = layers.filter((path) => readSourceFile(path).includes(`override ${hook}(`));
    assert.ok(overriding.length > 2, hook);
    const missing = overriding.filter((path) => !JSON.stringify(places).includes(`/${path}"`));
    assert.deepEqual(missing, [], `add "implements ReplicatedValue" to the layers with ${hook}`);
  }
});
