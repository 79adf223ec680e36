/**
 * Stories: schedules written out step by step, with the output that each step produces.
 *
 * A story is a text of blocks. Lines that begin with `#` tell the reader what is going on. Then
 * comes a command, a line `----`, and every line that the servers print because of it:
 *
 *     # A asks all for a promise.
 *     submit A hello
 *     ----
 *     00:00.000 A →BC prepare …
 *
 * Delivery is manual: a message that is sent stays in flight until the story delivers or drops
 * it. No time passes until the story says `wait`. So a story is the same on every machine, and
 * a test runs its commands again and compares the output.
 *
 * The commands are listed in `grammar.ts`.
 */
import type { TraceEvent } from '../../../beyond/trace/events.ts';
import { abridge } from '../../../checks/mismatch.ts';
import type { Violation } from '../../checker/invariants/checker.ts';
import type { ReplicaClass } from '../machine.ts';
import { type Line, StoryActions } from './actions.ts';
import { escapeStoryComment, escapeStoryLine } from './escaping.ts';
import { GRAMMAR } from './grammar.ts';

export type { Line } from './actions.ts';

/** The usage and description of each command, for help texts. */
export const COMMANDS: readonly (readonly [usage: string, description: string])[] = GRAMMAR.map(
  ({ usage, does }) => [usage, does],
);

/** One command of a story, and what happened when it ran. */
export interface StoryStepResult {
  readonly command: string;
  readonly lineNumber: number;
  /** The output that the story has below the command; null if it has no `----` there. */
  readonly recorded: readonly string[] | null;
  /** The output of this run. */
  readonly printed: readonly string[];
  /** The invariants that this step was the first to violate. */
  readonly violations: readonly Violation[];
}

/** The result of running a story. */
export interface StoryResult {
  /** The story with the output of this run in place of the recorded output. */
  readonly text: string;
  readonly steps: readonly StoryStepResult[];
  /** Which invariants were violated, in order. */
  readonly violations: readonly Violation[];
  /** The trace events of all servers. */
  readonly events: readonly TraceEvent[];
  /** For the last event of each turn: whether the server then considered itself master. */
  readonly beliefs: ReadonlyMap<TraceEvent, boolean>;
}

/**
 * Runs the commands of a story. `addBug` derives a broken replica class from the correct one, to
 * test whether the story detects the bug. Throws, with the line number, if a command is invalid.
 */
export function executeStory(
  story: string,
  addBug?: (correctClass: ReplicaClass) => ReplicaClass,
): StoryResult {
  const interpreter = new StoryInterpreter(addBug);
  const lines: string[] = [];
  const steps: StoryStepResult[] = [];
  const sourceLines = story.trimEnd().split(/\r?\n/);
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
    const violationsBefore = interpreter.violations.length;
    const printed = executeLine(index + 1, line, interpreter);
    for (const outputLine of ['----', ...printed]) lines.push(outputLine);
    steps.push({
      command: line,
      lineNumber: index + 1,
      recorded: recordedOutputAt(index + 1, sourceLines),
      printed,
      violations: interpreter.violations.slice(violationsBefore),
    });
  }
  const { violations, events, isMasterAfterEvent } = interpreter;
  const text = `${lines.join('\n').trimEnd()}\n`;
  return { text, steps, violations, events, beliefs: isMasterAfterEvent };
}

/** Returns the lines from a `----` at `index` to the next empty line, or null without a `----`. */
function recordedOutputAt(index: number, sourceLines: readonly string[]): readonly string[] | null {
  if (sourceLines[index]?.trimEnd() !== '----') return null;
  let end = index + 1;
  while (end < sourceLines.length && sourceLines[end]?.trim() !== '') end += 1;
  return sourceLines.slice(index + 1, end).map((line) => line.trimEnd());
}

function executeLine(lineNumber: number, command: string, interpreter: StoryInterpreter): string[] {
  try {
    return interpreter.execute(command).map(({ text }) => text);
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    throw new Error(`line ${lineNumber}: ${why}`, { cause: error });
  }
}

/** The interpreter of story commands. */
export class StoryInterpreter extends StoryActions {
  /**
   * Executes one command and returns its output. Throws an `Error` with a one-sentence message if
   * the command is unknown or not valid in the current state; it may have been partly executed.
   */
  execute(command: string): readonly Line[] {
    try {
      return this.#dispatch(command);
    } catch (error) {
      // An error may quote the command, which can be very long, so shorten the message.
      if (error instanceof Error) error.message = abridge(error.message);
      throw error;
    }
  }

  #dispatch(command: string): readonly Line[] {
    for (const { pattern, act } of GRAMMAR) {
      const match = pattern.exec(command);
      if (match === null) continue;
      return this.captureOutput(() => act(this, match[1] ?? '', match[2] ?? '', match[3] ?? ''));
    }
    throw new Error(`"${command}" is not a story command${capitalisationHint(command)}`);
  }
}

/** Matches a word that would be a server's name in capitals, such as `a` or `b2`. */
const LOWER_CASE_UID = /\b[a-z]\d*\b/;

/** Suggests the command with its servers in capitals, if that makes it valid. */
function capitalisationHint(command: string): string {
  // Try the first server name alone, because later one-letter words may be values. Then try all.
  const corrected = [LOWER_CASE_UID, new RegExp(LOWER_CASE_UID, 'g')]
    .map((uidPattern) => command.replace(uidPattern, (uid) => uid.toUpperCase()))
    .find((line) => GRAMMAR.some(({ pattern }) => pattern.test(line)));
  return corrected === undefined ? '' : `; servers are written in capitals: ${corrected}`;
}
