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

import type { Violation } from '../../trace/checker/invariants/checker.ts';
import type { TraceEvent } from '../../trace/events.ts';
import { isError } from '../../validation/built-ins.ts';
import { abridge } from '../../validation/mismatch.ts';
import type { ReplicaClass } from '../world/machine.ts';
import { StoryActions } from './actions.ts';
import { GRAMMAR } from './grammar.ts';
import type { Line } from './output-line.ts';
import { type ReplayedStep, replayStory } from './replay.ts';
import { caseHint } from './tidy.ts';

/** The usage and description of each command, for help texts. */
export const COMMANDS: readonly (readonly [usage: string, description: string])[] = GRAMMAR.map(
  ({ usage, does }) => [usage, does],
);

/** One command of a story, and what happened when it ran. */
export interface StoryStepResult extends ReplayedStep {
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
  /** The first harm, and the index of the step that shows it. */
  readonly harm?: (Violation & { readonly stepIndex: number }) | null;
  /** See `StoryActions.skippedChecks`. */
  readonly skippedChecks?: readonly string[];
  /** The trace events of all servers. */
  readonly events: readonly TraceEvent[];
  /** For the last event of each turn: whether the server then considered itself master. */
  readonly beliefs: ReadonlyMap<TraceEvent, boolean>;
  /** The output of each step, with the facts behind its text. */
  readonly outputs?: readonly (readonly Line[])[];
  /** Runs the commands again, and returns the interpreter, with which a caller can go on. */
  readonly rerun?: () => StoryInterpreter;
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
  const outputs: (readonly Line[])[] = [];
  let harm: StoryResult['harm'] = null;
  const replay = replayStory(story, (command) => {
    const lines = interpreter.execute(command);
    harm ??= interpreter.harm && { ...interpreter.harm, stepIndex: outputs.length };
    outputs.push(lines);
    return lines.map(({ text }) => text);
  });
  const steps = replay.steps.map((step, index) => {
    return {
      ...step,
      violations: outputs[index]?.flatMap(({ violation }) => violation ?? []) ?? [],
    };
  });
  const { violations, skippedChecks, events, isMasterAfterEvent: beliefs } = interpreter;
  const rerun = () => {
    const again = new StoryInterpreter(addBug);
    for (const { command } of steps) again.execute(command);
    return again;
  };
  const { text } = replay;
  return { text, steps, violations, harm, skippedChecks, events, beliefs, outputs, rerun };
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
      if (isError(error)) error.message = abridge(error.message);
      throw error;
    }
  }

  #dispatch(command: string): readonly Line[] {
    for (const { pattern, act } of GRAMMAR) {
      const match = pattern.exec(command);
      if (match === null) continue;
      return this.captureOutput(() => act(this, match[1] ?? '', match[2] ?? '', match[3] ?? ''));
    }
    const hint = caseHint(command) || capitalisationHint(command) || durationHint(command);
    throw new Error(`"${command}" is not a story command${hint}`);
  }
}

/** Names the unit if an invalid command begins like one that takes a duration. */
function durationHint(command: string): string {
  const [verb] = /^(?:wait|save takes|set clock) /.exec(command) ?? [];
  const example = verb && GRAMMAR.find(({ usage }) => usage.startsWith(verb))?.usage;
  return example ? `: write it like "${example}", in milliseconds` : '';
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
