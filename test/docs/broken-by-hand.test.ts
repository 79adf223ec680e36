/**
 * Tests the book's "Break it" exercises, in which the reader changes one line and runs a story.
 * Each change must match exactly one place in the source. The story must then print what the book
 * shows, and end with a violation.
 */
import assert from 'node:assert/strict';
import { basename, join } from 'node:path';
import { after, suite, test } from 'node:test';
import { runInThisContext } from 'node:vm';
import { context, type PluginBuild } from 'esbuild';
import type { executeStory } from '../../src/learn/simulation/story/story.ts';
import { formatVerdict } from '../../src/learn/simulation/story/verdict.ts';
import {
  BREAK_IT_LISTINGS,
  findMissingParts,
  readBookFile,
  splitAtElisions,
} from '../support/book.ts';
import { PROJECT } from '../support/project.ts';

const CHANGE =
  /^Break it: (?:in `(\S+)`, )?(?:delete|change) (the line with )?`(.+?)`(?: to `(.+)`)?$/;

/**
 * Returns the source of the functions, classes and constants with this name, without doc comments.
 */
function findDeclarations(name: string, source: string): string[] {
  const starts = source.matchAll(new RegExp(`^( *)(?:[a-z]+ )*#?${name}\\b[^;]*?[{};]$`, 'gm'));
  return [...starts].map(({ index, 0: start, 1: indent }) => {
    if (!start.endsWith('{')) return start;
    return source.slice(index, source.indexOf(`\n${indent}}`, index));
  });
}

/** Applies the change that a listing's title describes. Asserts that it matches exactly once. */
function applyChange(source: string, title: string): string {
  const match = CHANGE.exec(title.replaceAll(/`\+(.+?)\+`/g, '`$1`'));
  assert.ok(match !== null, `cannot parse the change in this title: ${title}`);
  const [, declaration, isLine, text = '', replacement = ''] = match;
  const parts = declaration === undefined ? [source] : findDeclarations(declaration, source);
  const [part = '', ...others] = parts.filter((part) => part.includes(text));
  const [before = '', after = '', ...more] = part.split(text);
  assert.deepEqual([...others, ...more], [], `${text} occurs more than once in the source`);
  assert.notEqual(part, '', `${text} does not occur in the source`);
  const head = before.lastIndexOf('\n');
  const tail = after.indexOf('\n');
  const edited = isLine
    ? `${before.slice(0, head)}${after.slice(tail)}`
    : `${before}${replacement}${after}`;
  return source.replace(part, () => edited);
}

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
      logLevel: 'error',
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
      const runStory = await builder.buildWith(path, applyChange(readBookFile(path), title));
      const result = runStory(readBookFile(story));
      const verdict = formatVerdict(result);
      assert.match(verdict[0] ?? '', /^✗ /, 'expected the story to report a violation');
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
