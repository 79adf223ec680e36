/**
 * Tests the book's "Break it" exercises, in which the reader changes one line and runs a story.
 * Each change must match exactly one place in the source. The story must then print what the book
 * shows, and end with a sentence that says what went wrong.
 */
import assert from 'node:assert/strict';
import { basename, join } from 'node:path';
import { after, suite, test } from 'node:test';
import { runInThisContext } from 'node:vm';
import { context, type PluginBuild } from 'esbuild';
import { findConsequence } from '../../src/learn/simulation/story/consequence.ts';
import type { executeStory } from '../../src/learn/simulation/story/story.ts';
import { formatVerdict } from '../../src/learn/simulation/story/verdict.ts';
import { applyBreak } from '../../src/programs/book/break-it.ts';
import {
  BREAK_IT_LISTINGS,
  findMissingParts,
  readBookFile,
  splitAtElisions,
} from '../support/book.ts';
import { PROJECT } from '../support/project.ts';

/** Rebuilds the story runner with esbuild, each time with one modified source file. */
class StoryRunnerBuilder {
  readonly #context: ReturnType<typeof context>;
  #override = { path: '', contents: '' };

  /** `names` are the files that may be modified. Only they pass through the slow JS plugin. */
  constructor(names: readonly string[]) {
    const filter = new RegExp(`(?:${names.join('|')})$`);
    const setup = ({ onLoad }: PluginBuild) =>
      onLoad({ filter }, ({ path }) => {
        const { path: changedPath, contents } = this.#override;
        return path === changedPath ? { contents, loader: 'ts' } : null;
      });
    this.#context = context({
      entryPoints: [join(PROJECT, 'src/learn/simulation/story/story.ts')],
      write: false,
      bundle: true,
      format: 'iife',
      globalName: 'story',
      footer: { js: 'story;' },
      keepNames: true, // layers report their names
      plugins: [{ name: 'instead', setup }],
    });
  }

  async buildWith(path: string, contents: string): Promise<typeof executeStory> {
    this.#override = { path: join(PROJECT, path), contents };
    const { outputFiles = [] } = await (await this.#context).rebuild();
    return runInThisContext(outputFiles[0]?.text ?? '').executeStory;
  }

  async dispose(): Promise<void> {
    await (await this.#context).dispose();
  }
}

const BREAKS = BREAK_IT_LISTINGS.map(({ title, text }) => {
  const [, story = '', expected = '', path = ''] =
    /^\$ npm run story -- (\S+)\n(.*)\n\$ git checkout (\S+)$/s.exec(text) ?? [];
  return { title, story, said: expected, path };
});

suite('A story prints the output shown in the book after this exercise injects a bug', () => {
  const builder = new StoryRunnerBuilder(BREAKS.map(({ path }) => basename(path)));
  after(() => builder.dispose());

  for (const { title, story, said, path } of BREAKS) {
    test(`${path}: ${title}`, async () => {
      const runStory = await builder.buildWith(path, applyBreak(readBookFile(path), title));
      const result = runStory(readBookFile(story));
      const verdict = formatVerdict(result);
      assert.notEqual(findConsequence(result.steps), null, 'no sentence says what went wrong');
      const output = [result.text, ...verdict].join('\n');
      assert.deepEqual(findMissingParts(output, splitAtElisions(said)), [], output);
      assert.notDeepEqual(
        findMissingParts(readBookFile(story), splitAtElisions(said)),
        [],
        'the unmodified story prints the same output',
      );
    });
  }
});
