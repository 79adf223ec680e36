/**
 * Builds the whole documentation site as static files: the pages, the output of the stories that
 * they show, the highlighted sources, and the playground. The build is strict: any problem fails
 * it.
 */
import { availableParallelism } from 'node:os';
import { FailureWithAdvice } from '../../io/cli/failure.ts';
import { PLAYGROUND_PAGE, sitePathOf } from '../../learn/playground/site-paths.ts';
import { buildSitePlayground, bundleScript, bundleStyleSheet } from './assets.ts';
import type { Break } from './break-it.ts';
import { findFork } from './fork.ts';
import {
  bundlePractice,
  readBreakData,
  readGameData,
  readSourceData,
  readStoryData,
} from './pane-data.ts';
import { ProjectFiles } from './project-files.ts';
import { SCRIPT, STYLE_SHEET } from './render/layout.ts';
import { Site, wrapAsDataScript } from './site.ts';
import {
  BREAK_SCRIPTS,
  type BreakData,
  GAMES_SCRIPT,
  PRACTICE_SCRIPT,
  SEARCH_SCRIPT,
  SOURCE_PAGE,
  SOURCE_SCRIPTS,
  STORY_SCRIPTS,
  type StoryData,
  scriptPathOf,
} from './site-data.ts';

export interface BuildOptions {
  /** The URL of the playground's preview image. */
  readonly previewImageUrl?: string | undefined;
  /** The URL from which a reader can clone the code. */
  readonly repositoryUrl?: string | undefined;
  readonly onProgress: (step: string) => void;
}

/** Returns the site's files by their paths. Throws a `Failure` that lists the book's problems. */
export async function buildSite(
  root: string,
  { previewImageUrl, repositoryUrl, onProgress }: BuildOptions,
): Promise<Map<string, string | Buffer>> {
  const files = new ProjectFiles(root);
  const site = new Site(files, null, repositoryUrl);
  const output = new Map<string, string | Buffer>();

  onProgress('rendering the pages');
  failOn(await site.findProblems());
  const pages = (await site.allPages()).map(({ context }) => context);
  for (const { path, images } of pages) {
    output.set(sitePathOf(path), await site.pageHtml(path));
    for (const image of images) output.set(sitePathOf(image), files.readBytes(image));
  }
  output.set(SOURCE_PAGE, await site.sourcePageHtml());
  output.set(SEARCH_SCRIPT, wrapAsDataScript(await site.searchIndex()));
  output.set(STYLE_SHEET, await bundleStyleSheet());
  output.set(SCRIPT, await bundleScript());

  const storyPaths = [...new Set(pages.flatMap(({ stories }) => [...stories]))];
  onProgress(`running ${storyPaths.length} stories`);
  const stories = await readStoryData(files, storyPaths);
  failOn([...new Set([...stories].flatMap(([path, story]) => findStoryProblems(path, story)))]);
  for (const [path, story] of stories) {
    output.set(scriptPathOf(STORY_SCRIPTS, path), wrapAsDataScript(story));
  }

  output.set(GAMES_SCRIPT, wrapAsDataScript(await readGameData(files)));
  output.set(PRACTICE_SCRIPT, await bundlePractice(files));

  const breaks = pages.flatMap((page) => page.breaks);
  onProgress(`running ${breaks.length} breaks`);
  const brokenRuns = await readAllBreaks(files, breaks);
  failOn([...brokenRuns].flatMap(([box, { run }]) => findBreakProblems(box, stories, run)));
  for (const [{ id }, data] of brokenRuns) {
    output.set(scriptPathOf(BREAK_SCRIPTS, id), wrapAsDataScript(data));
  }

  // This loads the Paxos code, which the stories have now shown to run.
  failOn((await import('./build-playground.ts')).findLessonProblems());

  const sources = await site.listSources();
  onProgress(`highlighting ${sources.length} source files`);
  for (const path of sources) {
    output.set(
      scriptPathOf(SOURCE_SCRIPTS, path),
      wrapAsDataScript(await readSourceData(files, path)),
    );
  }

  onProgress('building the playground');
  output.set(PLAYGROUND_PAGE, await buildSitePlayground(root, previewImageUrl));
  return output;
}

/** Runs the breaks, one for each core at a time. */
async function readAllBreaks(
  files: ProjectFiles,
  breaks: readonly Break[],
): Promise<Map<Break, BreakData>> {
  const results = new Map<Break, BreakData>();
  const remaining = breaks.values();
  const work = async () => {
    for (const next of remaining) results.set(next, await readBreakData(files, next));
  };
  await Promise.all(Array.from({ length: availableParallelism() }, work));
  return new Map(breaks.map((next) => [next, results.get(next) as BreakData]));
}

function findBreakProblems(
  box: Break,
  stories: ReadonlyMap<string, StoryData>,
  run: StoryData,
): string[] {
  const name = `${box.id}, "${box.title}"`;
  if ('error' in run) return [`${name}: the story cannot run: ${run.error}`];
  if (run.consequence === null) return [`${name}: the story shows no consequence`];
  const correct = stories.get(box.story);
  if (correct && 'lines' in correct && findFork(correct, run, box) !== null) return [];
  return [`${name}: no step of both runs shows the difference; set its "step" and "instead"`];
}

function findStoryProblems(path: string, story: StoryData): string[] {
  if ('error' in story) return [`the stories cannot run: ${story.error}`];
  if (story.matchesFile) return [];
  return [`${path}: the servers' output differs from the output recorded in this story file`];
}

function failOn(problems: readonly string[]): void {
  if (problems.length === 0) return;
  const count = problems.length === 1 ? 'a problem' : `${problems.length} problems`;
  throw new FailureWithAdvice(`the book has ${count}, so nothing was written`, [
    ...problems,
    'Correct the pages, or undo your edit from a "Break it" exercise with `git checkout`.',
  ]);
}
