/**
 * Prepares what the documentation site's code pane shows: highlighted source files, and the output
 * of stories (scripted simulations). The reader may edit the sources, so each file is compared with
 * its original, and each story's output with the recorded output.
 */
import { posix } from 'node:path';
import { diffLines } from './line-diff.ts';
import type { ProjectFiles } from './project-files.ts';
import { highlight } from './render/highlight.ts';
import { escapeHtml } from './render/html.ts';
import type { SourceData, StoryData } from './site-data.ts';
import { runStories, type StoryRun } from './stories/run-stories.ts';

/** Returns a file's highlighted lines, with the lines that the reader added or removed marked. */
export async function readSourceData(files: ProjectFiles, path: string): Promise<SourceData> {
  const original = await files.readOriginalLines(path);
  const lines = files.readLines(path);
  const highlighted = await highlight(lines, posix.extname(path).slice(1));
  const rows = diffLines(original, lines).map(({ oldIndex, newIndex }) => {
    if (newIndex === null) {
      return { html: escapeHtml(original[oldIndex ?? 0] ?? ''), change: 'removed' as const };
    }
    const html = highlighted[newIndex] ?? '';
    return oldIndex === null ? { html, change: 'added' as const } : { html };
  });
  return { rows };
}

/** Runs the stories against the current sources, and returns the data of each by its path. */
export async function readStoryData(
  files: ProjectFiles,
  paths: readonly string[],
): Promise<Map<string, StoryData>> {
  const results = await runStories(paths, files.root);
  if ('error' in results) return new Map(paths.map((path) => [path, results]));
  return new Map(results.runs.map((run) => [run.path, compareWithFile(run, files)]));
}

/**
 * Pairs each line of a run's output with its line number in the story file, which records the
 * expected output. The number is null if the file lacks the line.
 */
function compareWithFile(run: StoryRun, files: ProjectFiles): StoryData {
  const { path, lines, verdict, matchesFile } = run;
  const texts = lines.map(({ text }) => text);
  const compared = diffLines(files.readLines(path), texts).flatMap(({ oldIndex, newIndex }) => {
    const line = newIndex === null ? undefined : lines[newIndex];
    const recordedLine = oldIndex === null ? null : oldIndex + 1;
    return line === undefined ? [] : [{ ...line, recordedLine }];
  });
  return { lines: compared, verdict, matchesFile };
}
