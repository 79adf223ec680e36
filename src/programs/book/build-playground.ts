/** Builds the playground, an interactive Paxos simulator, as one self-contained HTML page. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { BuildOptions } from 'esbuild';
import { build } from '../../io/browser/bundler.ts';
import { serverClassesPlugin } from '../../io/browser/server-classes.ts';
import { listFiles } from '../../io/cli/list-files.ts';
import { renderPlaygroundHtml } from '../../learn/app/page-html.ts';
import { compressText } from '../../learn/playground/compression.ts';
import { checkLesson } from '../../learn/playground/lesson.ts';
import { formatScript, type NamedStory, parseScript } from '../../learn/playground/script.ts';
import { BROKEN_SERVERS_MODULE, brokenServersPlugin } from './broken-servers.ts';

const PROJECT = join(import.meta.dirname, '..', '..', '..');
const STORIES = join(PROJECT, 'test', 'stories');
const LESSONS = join(STORIES, 'lessons');

/** The oldest supported browsers. */
const TARGETS = ['chrome120', 'firefox121', 'safari17'];

/**
 * Returns the page's HTML. `previewImageUrl` is the image that chat programs show for a link to the
 * page. `bookUrl` is the base URL for links to the documentation. The page starts with
 * `storyToOpen`, unless its URL has a fragment.
 */
export async function buildPlayground(
  previewImageUrl: string | null = null,
  bookUrl: string | null = null,
  storyToOpen?: NamedStory,
): Promise<string> {
  const program = await compressText(
    await bundle('app/main.ts', { inject: [BROKEN_SERVERS_MODULE] }),
  );
  // The page contains a small boot script, which decompresses and starts the program.
  const boot = await bundle('playground/page/boot.ts', {
    define: { PACKED_PROGRAM: JSON.stringify(program) },
  });
  const stories = { lessons: readStories(LESSONS), stories: readStories(STORIES), storyToOpen };
  const parts = {
    style: await bundle('playground/style/playground.css'),
    body: readFileSync(join(PROJECT, 'src/learn/app/body.html'), 'utf8'),
    program: boot,
    stories: await compressText(JSON.stringify(stories)),
  };
  return renderPlaygroundHtml(parts, previewImageUrl, bookUrl);
}

async function bundle(
  file: string,
  options: Pick<BuildOptions, 'define' | 'inject'> = {},
): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [join(PROJECT, 'src/learn', file)],
    bundle: true,
    write: false,
    minify: true,
    charset: 'utf8',
    keepNames: true, // the simulator finds a server's mixins by their class names
    format: 'iife',
    target: TARGETS,
    legalComments: 'none',
    ...options,
    plugins: [serverClassesPlugin(PROJECT), brokenServersPlugin(PROJECT)],
  });
  return outputFiles[0]?.text ?? '';
}

/**
 * Plays the lessons, and returns a line for each that does not fit the code. `buildPlayground` does
 * not check that, so that it still works after a reader's edit.
 */
export function findLessonProblems(): string[] {
  return readStories(LESSONS).flatMap(({ name }) => {
    try {
      checkLesson(readFileSync(join(LESSONS, `${name}.txt`), 'utf8'));
      return [];
    } catch (error) {
      return `lesson ${name}.txt is invalid: ${error instanceof Error ? error.message : error}`;
    }
  });
}

/** Reads the stories in a directory, without their recorded output: the page recomputes it. */
function readStories(directory: string) {
  const files = listFiles(directory, '.txt');
  return files.map((file) => {
    const text = readFileSync(join(directory, file), 'utf8');
    return { name: file.replace(/\.txt$/, ''), text: formatScript(parseScript(text)) };
  });
}
