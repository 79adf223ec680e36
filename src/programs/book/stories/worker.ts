/** The entry point of the private bundle: runs the stories of a job, in a worker thread. */
import '../../../exports/hook-aliases.ts';
import { parentPort, workerData } from 'node:worker_threads';
import { readScript } from '../../../learn/playground/script.ts';
import { type StoryResult, StoryTeller, tellStory } from '../../../learn/simulation/story/story.ts';
import { formatVerdict } from '../../../learn/simulation/story/verdict.ts';
import { DecidingLines } from './deciding-line.ts';
import type { StoryFile, StoryJob, WorkerMessage } from './job.ts';
import { Outline } from './outline.ts';
import { framesOfLine } from './output-frames.ts';
import { startRecording } from './recorder.ts';
import type { StoryLine, StoryRun } from './results.ts';

const { stories, bundle } = workerData as StoryJob;
const outline = new Outline(bundle);
const decidingLines = new DecidingLines(outline);
const { obey } = StoryTeller.prototype;

startRecording(outline);
post({ kind: 'done', results: { runs: stories.map(runStory) } });

function post(message: WorkerMessage): void {
  parentPort?.postMessage(message);
}

function runStory({ path, text }: StoryFile): StoryRun {
  const story = text.replace(/^\uFEFF/, '');
  const outputs: StoryLine[][] = [];
  // `tellStory` keeps only the text of the output, so the events behind it are collected here.
  StoryTeller.prototype.obey = function (command) {
    post({ kind: 'progress', path, command });
    const lines = obey.call(this, command);
    const output = lines.flatMap((line) => {
      const frames = framesOfLine(line, this.events, decidingLines);
      return line.text.split('\n').map((text): StoryLine => ({ text, kind: 'output', frames }));
    });
    outputs.push(output);
    return lines;
  };
  try {
    readScript(story); // throws a clear error if the text is not a story
    const result = tellStory(story);
    const verdict = formatVerdict(result).join('\n');
    const lines = mergeOutputs(story, outputs);
    return { path, lines, verdict: verdict === '' ? null : verdict, matchesFile: matches(result) };
  } catch (error) {
    const verdict = error instanceof Error ? error.message : String(error);
    return { path, lines: mergeOutputs(story, outputs), verdict, matchesFile: false };
  }
}

function matches({ steps }: StoryResult): boolean {
  return steps.every(({ recorded, printed }) => (recorded ?? []).join('\n') === printed.join('\n'));
}

/**
 * Returns the story's lines, with the output of this run in place of the recorded output. Stops at
 * the first command that has no output, because it failed.
 */
function mergeOutputs(story: string, outputs: readonly StoryLine[][]): StoryLine[] {
  const lines: StoryLine[] = [];
  const add = (kind: StoryLine['kind'], text: string) => lines.push({ text, kind, frames: [] });
  const remaining = outputs.values();
  let isRecordedOutput = false; // true from a `----` to the next empty line
  for (const text of story.trimEnd().split(/\r?\n/)) {
    const trimmed = text.trim();
    if (trimmed === '' || trimmed === '----') isRecordedOutput = trimmed === '----';
    if (isRecordedOutput) continue;
    if (trimmed === '') add('separator', '');
    else if (trimmed.startsWith('#')) add('comment', text);
    else {
      add('command', text);
      const { value: output } = remaining.next();
      if (output === undefined) break;
      add('separator', '----');
      for (const line of output) lines.push(line);
    }
  }
  return lines;
}
