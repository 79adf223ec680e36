/**
 * Tests the book's "Break it" exercises, in which the reader changes one line and runs a story.
 * Each change must match exactly one place in the source. The story must then print what the book
 * shows, and end with a harm, not just with a rule that is broken. The stage
 * must agree with each line, in these runs and in those that the book quotes.
 */
import assert from 'node:assert/strict';
import { basename, join } from 'node:path';
import { after, suite, test } from 'node:test';
import { runInThisContext } from 'node:vm';
import { context, type PluginBuild } from 'esbuild';
import { serverClassesPlugin, withoutProgram } from '../../src/io/browser/server-classes.ts';
import { formatUnquotedValue } from '../../src/learn/playground/labels.ts';
import { type executeTextbookStory, isTextbookStory } from '../../src/learn/textbook/story.ts';
import { applyBreak } from '../../src/programs/book/break-it.ts';
import { recordScenes } from '../../src/programs/book/stories/scenes.ts';
import { findConsequence } from '../../src/simulator/stories/consequence.ts';
import { eventOf } from '../../src/simulator/stories/output-line.ts';
import { executeStory } from '../../src/simulator/stories/story.ts';
import { formatVerdict } from '../../src/simulator/stories/verdict.ts';
import { INVARIANT } from '../../src/trace/checker/invariants/numbers.ts';
import { findFalsePictures } from '../programs/book/picture-checks.ts';
import {
  BREAK_IT_LISTINGS,
  findMissingParts,
  LISTINGS,
  readBookFile,
  splitAtElisions,
} from '../support/book.ts';
import { PROJECT } from '../support/project.ts';

interface Runners {
  readonly executeStory: typeof executeStory;
  readonly executeTextbookStory: typeof executeTextbookStory;
  readonly recordScenes: typeof recordScenes;
}

/** Runs a story, and returns its output and whether it shows a harm. */
function run(runners: Runners, story: string) {
  if (isTextbookStory(story)) {
    const { text, verdict, harm } = runners.executeTextbookStory(story);
    return { output: [text, ...verdict].join('\n'), endsInHarm: harm !== null };
  }
  const result = runners.executeStory(story);
  const output = [result.text, ...formatVerdict(result)].join('\n');
  const consequence = findConsequence(result);
  return { output, endsInHarm: consequence !== null && consequence.isRuleOnly !== true };
}

/** Asserts that a disagreement marks just the servers that have not learned the first value. */
function assertFairBlame(runners: Runners, story: string): void {
  if (isTextbookStory(story)) return;
  const result = runners.executeStory(story);
  if (result.harm?.invariant === INVARIANT.correctReplies) return; // all learn the same value
  const { servers = [], at } = findConsequence(result) ?? {};
  const last = at && eventOf(at);
  if (at === undefined || last?.event !== 'chosen') return;
  const { instanceNumber } = last;
  const { scenes, pictures } = runners.recordScenes(story, result.steps.length);
  const lines = result.outputs?.flat() ?? [];
  const end = lines.indexOf(at);
  const strip = scenes[pictures.flat()[end]?.sceneIndex ?? -1]?.chosen;
  const rightful = strip?.find(({ number }) => number === instanceNumber)?.values[0];
  const mistaken = lines.slice(0, end + 1).flatMap((line) => {
    const event = eventOf(line);
    if (event?.event !== 'chosen' || event.instanceNumber !== instanceNumber) return [];
    return formatUnquotedValue(event.value) === rightful ? [] : [event.server];
  });
  assert.deepEqual(
    servers.map(({ uid }) => uid),
    mistaken,
  );
}

function assertTruePictures(runners: Omit<Runners, 'executeTextbookStory'>, story: string): void {
  if (isTextbookStory(story)) return; // `textbook/story.test.ts` checks their grids
  const { outputs = [], violations } = runners.executeStory(story);
  const recording = runners.recordScenes(story, outputs.length);
  const hasFixedQuorum = !/^cluster .*(?:with members|without a leader)/m.test(story);
  assert.deepEqual(
    findFalsePictures(outputs, recording, { hasFixedQuorum, isBroken: violations.length > 0 }),
    [],
  );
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
        if (path !== changedPath) return null;
        const isServer = path === join(PROJECT, 'server.ts');
        return { contents: isServer ? withoutProgram(contents) : contents, loader: 'ts' };
      });
    this.#context = context({
      stdin: {
        contents: `export { executeStory } from '../../src/simulator/stories/story.ts';
          export { recordScenes } from '../../src/programs/book/stories/scenes.ts';
          export { executeTextbookStory } from '../../src/learn/textbook/story.ts';`,
        resolveDir: import.meta.dirname,
      },
      write: false,
      bundle: true,
      format: 'iife',
      globalName: 'story',
      footer: { js: 'story;' },
      keepNames: true, // layers report their names
      plugins: [{ name: 'instead', setup }, serverClassesPlugin(PROJECT)],
    });
  }

  async buildWith(path: string, contents: string): Promise<Runners> {
    this.#override = { path: join(PROJECT, path), contents };
    const { outputFiles = [] } = await (await this.#context).rebuild();
    return runInThisContext(outputFiles[0]?.text ?? '');
  }

  async dispose(): Promise<void> {
    await (await this.#context).dispose();
  }
}

const BREAKS = BREAK_IT_LISTINGS.map(({ chapter, title, text }) => {
  const [, story = '', expected = '', path = ''] =
    /^\$ npm run story -- (\S+)\n(.*)\n\$ git checkout (\S+)$/s.exec(text) ?? [];
  return { chapter, title, story, said: expected, path };
});

suite('A story prints the output shown in the book after this exercise injects a bug', () => {
  const builder = new StoryRunnerBuilder(BREAKS.map(({ path }) => basename(path)));
  after(() => builder.dispose());

  for (const { chapter, title, story, said, path } of BREAKS) {
    test(`${chapter}: ${title}`, async () => {
      const runners = await builder.buildWith(path, applyBreak(readBookFile(path), title));
      const { output, endsInHarm } = run(runners, readBookFile(story));
      assert.ok(
        endsInHarm,
        `the story ends before the bug has done any harm:\n${output.slice(-500)}`,
      );
      assertTruePictures(runners, readBookFile(story));
      assertFairBlame(runners, readBookFile(story));
      const [outdated] = findMissingParts(output, splitAtElisions(said));
      const ending = `The story now ends with:\n${output.split('\n').at(-1)}`;
      assert.ok(outdated === undefined, `Change this in ${chapter}:\n${outdated}\n${ending}`);
      assert.notDeepEqual(
        findMissingParts(readBookFile(story), splitAtElisions(said)),
        [],
        'the unmodified story prints the same output',
      );
    });
  }
});

const QUOTED = LISTINGS.map(({ title }) => title).filter((title) =>
  title.startsWith('test/stories/'),
);

for (const path of new Set([...QUOTED, ...BREAKS.map(({ story }) => story)])) {
  test(`the stage agrees with each line of ${path}`, () => {
    assertTruePictures({ executeStory, recordScenes }, readBookFile(path));
  });
}
