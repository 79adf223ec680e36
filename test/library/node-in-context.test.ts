/**
 * Runs the library as Jest does: in a `node:vm` context, whose `Error`, `Promise` and other classes
 * are not those of Node's modules, or of this file.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import { createContext, runInContext } from 'node:vm';
import { buildSync } from 'esbuild';
import type * as Library from '../../src/library/exports/index.ts';
import type * as Testing from '../../src/library/exports/testing.ts';
import { longTest } from '../support/extent.ts';
import { COUNTER, PATIENT, prepareNodes } from '../support/nodes.ts';
import { PROJECT } from '../support/project.ts';
import { withDeadline } from '../support/timeouts.ts';

function loadInNewContext(): typeof Library & typeof Testing {
  const { outputFiles } = buildSync({
    stdin: {
      contents: 'module.exports = { ...require(`./index.ts`), ...require(`./testing.ts`) };',
      resolveDir: join(PROJECT, 'src/library/exports'),
    },
    bundle: true,
    write: false,
    platform: 'node',
    format: 'cjs',
    keepNames: true,
    banner: { js: "'use strict';" },
    define: { 'import.meta.url': JSON.stringify(import.meta.url) },
  });
  const module = { exports: {} };
  const context = createContext({ module, require: createRequire(import.meta.url) });
  // Add Node's own globals, such as `process` and `Buffer`.
  for (const name of Object.getOwnPropertyNames(globalThis)) {
    if (runInContext(`'${name}' in globalThis`, context)) continue;
    Object.defineProperty(context, name, { get: () => Reflect.get(globalThis, name) });
  }
  runInContext(outputFiles[0]?.text ?? '', context);
  return module.exports as typeof Library & typeof Testing;
}

const { startNode, simulateMachine } = loadInNewContext();

async function prepareNode(t: TestContext) {
  const nodes: { close(): Promise<void> }[] = [];
  t.after(() => Promise.all(nodes.map((node) => node.close())));
  const { cluster, stateDirectory } = await prepareNodes(t, 'A');
  const start = async (options: Partial<Library.NodeOptions<number, number, number>> = {}) => {
    const defaults = { uid: 'A', cluster, stateDirectory, machine: COUNTER };
    const node = await startNode({ ...defaults, ...options });
    nodes.push(node);
    return node;
  };
  return { cluster, stateDirectory, start };
}

suite('In a context with its own built-in classes', () => {
  test('a new node starts, and has its state after a restart', async (t) => {
    const { start } = await prepareNode(t);
    const node = await start();
    assert.equal(await node.propose(2, PATIENT), 2);
    await node.close();
    assert.equal(await (await start()).read(PATIENT), 2);
  });

  test('a node accepts a Buffer as its key, and refuses a Map as its cluster', async (t) => {
    const { start, cluster } = await prepareNode(t);
    await assert.rejects(start({ cluster: new Map(Object.entries(cluster)) as never }), {
      message: /^the option cluster must be an object like /,
    });
    const node = await start({ key: Buffer.from('a secret of sixteen bytes') });
    assert.equal(await node.propose(1, PATIENT), 1);
  });

  test('a node refuses an async apply, and handles its rejection', async (t) => {
    const { start } = await prepareNode(t);
    const apply = () => Promise.reject(new Error('nobody awaits this')) as never;
    const node = await start({ machine: { initial: 0, apply } });
    await assert.rejects(node.propose(1, PATIENT), { message: /apply must not be async/ });
  });

  test('a node without onWarning emits its warnings on the process', async (t) => {
    const { start } = await prepareNode(t);
    const warned = withDeadline('a warning', once(process, 'warning'));
    await start({ machine: { ...COUNTER, initial: -0 } });
    const [{ name, code, message }] = await warned;
    assert.deepEqual([name, code], ['NodeError', 'INVALID_OPTIONS']);
    assert.match(message, /^machine\.initial is -0/);
  });

  test('a node explains the errors of the system', async (t) => {
    const { start, stateDirectory } = await prepareNode(t);
    writeFileSync(join(stateDirectory, 'file'), '');
    await assert.rejects(start({ stateDirectory: join(stateDirectory, 'file') }), {
      code: 'STORAGE',
      message: /\(E[A-Z]+\)/,
    });
    await start();
    await assert.rejects(start({ stateDirectory: join(stateDirectory, 'other') }), {
      code: 'NETWORK',
      message: /in use/,
    });
  });

  longTest('simulateMachine passes a machine whose objects are from another context', () => {
    const machine: Library.Machine<{ sums: number[] }, { by: number }, null> = {
      initial: { sums: [] },
      apply: ({ sums }, { by }) => ({ state: { sums: [by + (sums[0] ?? 0)] }, result: null }),
    };
    assert.equal(simulateMachine(machine, { command: () => ({ by: 1 }), runs: 1 }).runs, 1);
  });
});
