/** Runs the commands of a story's text, whatever they mean, and puts their output below them. */

import { isError } from '../../validation/built-ins.ts';
import { escapeStoryComment, escapeStoryLine } from './escaping.ts';
import { tidyLines } from './tidy.ts';

/** One command of a story, and its output. */
export interface ReplayedStep {
  readonly command: string;
  readonly lineNumber: number;
  /** The output that the story has below the command; null if it has no `----` there. */
  readonly recorded: readonly string[] | null;
  /** The output of this run. */
  readonly printed: readonly string[];
}

export interface Replay {
  /** The story with the output of this run in place of the recorded output. */
  readonly text: string;
  readonly steps: readonly ReplayedStep[];
}

/** Runs one command, and returns the lines that it prints. */
type Execute = (command: string) => readonly string[];

/** Calls `execute` for each command. If that throws, throws an error with the line number. */
export function replayStory(story: string, execute: Execute): Replay {
  const lines: string[] = [];
  const steps: ReplayedStep[] = [];
  const sourceLines = tidyLines(story.trimEnd());
  let isRecordedOutput = false; // true from a `----` to the next empty line
  let isAfterBlankOrComment = true; // if false, a blank line is inserted before the next block
  for (const [index, raw] of sourceLines.entries()) {
    const line = raw.startsWith('#') ? escapeStoryComment(raw) : escapeStoryLine(raw);
    if (line === '') isRecordedOutput = false;
    if (line === '----') isRecordedOutput = true;
    if (isRecordedOutput) continue;
    if (!isAfterBlankOrComment && line !== '') lines.push('');
    lines.push(line);
    isAfterBlankOrComment = line === '' || line.startsWith('#');
    if (isAfterBlankOrComment) continue;
    const printed = executeLine(index + 1, line, execute);
    for (const outputLine of ['----', ...printed]) lines.push(outputLine);
    const recorded = recordedOutputAt(index + 1, sourceLines);
    steps.push({ command: line, lineNumber: index + 1, recorded, printed });
  }
  return { text: `${lines.join('\n').trimEnd()}\n`, steps };
}

/** Returns the lines from a `----` at `index` to the next empty line, or null without a `----`. */
function recordedOutputAt(index: number, sourceLines: readonly string[]): readonly string[] | null {
  if (sourceLines[index] !== '----') return null;
  let end = index + 1;
  while (end < sourceLines.length && sourceLines[end] !== '') end += 1;
  return sourceLines.slice(index + 1, end);
}

function executeLine(lineNumber: number, command: string, execute: Execute): readonly string[] {
  try {
    return execute(command);
  } catch (error) {
    const why = isError(error) ? error.message : String(error);
    throw new Error(`line ${lineNumber}: ${why}`, { cause: error });
  }
}
