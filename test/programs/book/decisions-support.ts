/** Helpers for the tests of `runStories`. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type {
  CodeLocation,
  StoryLine,
  StoryRun,
} from '../../../src/programs/book/stories/results.ts';
import { runStories } from '../../../src/programs/book/stories/run-stories.ts';
import { PROJECT } from '../../support/project.ts';

/** Runs stories, and fails the test if they cannot be run. */
export async function runsOf(paths: readonly string[], root?: string): Promise<StoryRun[]> {
  const results = await runStories(paths, root);
  if ('error' in results) assert.fail(results.error);
  return results.runs;
}

export async function runOf(path: string, root?: string): Promise<StoryRun> {
  const [run] = await runsOf([path], root);
  assert.ok(run !== undefined);
  return run;
}

/** Returns the first line of output whose event has this topic. */
export function outputLine({ lines, path }: StoryRun, topic: string): StoryLine {
  const line = lines.find((line) => line.topic === topic);
  assert.ok(line !== undefined, `${path} has no event: ${topic}`);
  return line;
}

/** Formats a frame as its method's name and the text of its source line. */
export function describeFrame(frame: CodeLocation | undefined, root = PROJECT): string {
  if (frame === undefined) return 'no frames';
  const lines = readFileSync(join(root, frame.file), 'utf8').split('\n');
  return `${frame.name}: ${lines[frame.line - 1]?.trim()}`;
}
