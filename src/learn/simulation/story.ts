/**
 * Stories: schedules written out step by step, with what the cluster then says.
 *
 * A story is a text of blocks. Lines that begin with `#` tell the reader what is going on. Then
 * comes a command, a line `----`, and every line that the servers print because of it:
 *
 *     # A asks all for a promise.
 *     submit A hello
 *     ----
 *     00:00.000 A →BC prepare …
 *
 * The network is driven by hand: what is sent stays in flight until the story delivers or drops
 * it. No time passes until the story says `wait`. So a story is the same on every machine, and
 * a test runs its commands again and compares.
 *
 * The commands are listed in `story-grammar.ts`.
 */
import type { TraceEvent } from '../../trace/events.ts';
import type { Violation } from '../checker/invariants/checker.ts';
import type { ReplicaClass } from './machine.ts';
import { type Line, StoryActions } from './story-actions.ts';
import { GRAMMAR } from './story-grammar.ts';
import { writtenComment, writtenLine } from './story-text.ts';

export type { Line } from './story-actions.ts';

/** How each command is written, and what it does: for people who ask for help. */
export const COMMANDS: readonly (readonly [usage: string, does: string])[] = GRAMMAR.map(
  ({ usage, does }) => [usage, does],
);

/** What a run of a story gave. */
export interface Told {
  /** The story again, with what the servers say now. */
  readonly text: string;
  /** Which invariants were violated, in order. */
  readonly violations: readonly Violation[];
  /** All that the servers traced. */
  readonly events: readonly TraceEvent[];
  /** By the last event of a turn: whether its server then believed itself master. */
  readonly beliefs: ReadonlyMap<TraceEvent, boolean>;
}

/**
 * Runs the commands of a story. `broken` makes another replica class of the right one, to see
 * whether the story notices. Throws, naming the line, if the story cannot be understood.
 */
export function tellStory(story: string, broken?: (right: ReplicaClass) => ReplicaClass): Told {
  const teller = new StoryTeller(broken);
  const lines: string[] = [];
  let isTold = false; // behind `----` is what the command printed last time, up to an empty line
  let isOver = true; // so that an empty line follows what each command prints
  for (const [index, raw] of story.trimEnd().split(/\r?\n/).entries()) {
    const line = raw.startsWith('#') ? writtenComment(raw) : writtenLine(raw);
    if (line === '') isTold = false;
    if (line === '----') isTold = true;
    if (isTold) continue;
    if (!isOver && line !== '') lines.push('');
    lines.push(line);
    isOver = line === '' || line.startsWith('#');
    if (!isOver) lines.push('----', ...obeyAt(index + 1, line, teller));
  }
  const { violations, events, beliefs } = teller;
  return { text: `${lines.join('\n').trimEnd()}\n`, violations, events, beliefs };
}

function obeyAt(lineNumber: number, command: string, teller: StoryTeller): string[] {
  try {
    return teller.obey(command).map(({ text }) => text);
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    throw new Error(`line ${lineNumber}: ${why}`, { cause: error });
  }
}

/** Carries out the commands of a story, one after the other. */
export class StoryTeller extends StoryActions {
  /**
   * Carries out one command, and returns what was printed meanwhile. Throws an `Error` with one
   * plain sentence if that is no command, or not one for now. Then a part of it may have happened.
   */
  obey(command: string): readonly Line[] {
    for (const { pattern, act } of GRAMMAR) {
      const match = pattern.exec(command);
      if (match === null) continue;
      return this.carryOut(() => act(this, match[1] ?? '', match[2] ?? '', match[3] ?? ''));
    }
    throw new Error(`"${command}" is not a command of stories${hintFor(command)}`);
  }
}

/** Suggests the command with its servers in capitals, if that makes it valid. */
function hintFor(command: string): string {
  const meant = [/\b[a-z]\d*\b/, /\b[a-z]\d*\b/g]
    .map((servers) => command.replace(servers, (uid) => uid.toUpperCase()))
    .find((line) => GRAMMAR.some(({ pattern }) => pattern.test(line)));
  return meant === undefined ? '' : `; servers are written in capitals: ${meant}`;
}
