/**
 * The results of running stories for the documentation site. They are plain data, and can be sent
 * as JSON.
 */
import type { Scene, SceneMessage } from '../../../learn/playground/stage/scene.ts';
import type { Grid } from '../../../learn/textbook/grid.ts';
import type { Consequence } from '../../../simulator/stories/consequence.ts';

/** A line of source code. */
export interface CodeLocation {
  /** The path from the project's root, with forward slashes. */
  readonly file: string;
  /** The line number, from 1. */
  readonly line: number;
  /** The enclosing method or function, such as `Acceptor.receiveAccept`. */
  readonly name: string;
}

/** A scene in a form that JSON can hold. */
export interface RecordedScene extends Omit<Scene, 'owners'> {
  readonly owners: readonly (readonly [value: string, uid: string])[];
}

/** What the stage shows at a line of output. */
export interface Picture {
  /** The index in `StoryRun.scenes`. */
  readonly sceneIndex: number;
  /** The message that the line is about, or null. */
  readonly message: SceneMessage | null;
}

/** A line of a story. */
export interface StoryLine {
  readonly text: string;
  /** A separator is the `----` below a command, or an empty line. */
  readonly kind: 'comment' | 'command' | 'separator' | 'output';
  /** The text that a figure shows. A figure leaves out a line that has none. */
  readonly figureText?: string | undefined;
  /** The server that printed the line, and when. */
  readonly uid?: string | undefined;
  readonly atMs?: number | undefined;
  /** Whether this line shows the run's consequence. */
  readonly isHarm?: boolean;
  /** For a server's line: the kind of its event, such as `refuse` or `send accept`. */
  readonly topic?: string | undefined;
  /** The source line that caused this output, then its callers. Empty if that line is unknown. */
  readonly frames: CodeLocation[];
  readonly picture?: Picture | undefined;
  /** For the first command of its kind in a story: its syntax, and what it does. */
  readonly explanation?: string;
  /** In a story of the textbook log, this takes the place of the picture. */
  readonly grid?: Grid | undefined;
}

/** One story, with the output that the current source code produces for it. */
export interface StoryRun {
  readonly path: string;
  /** If a command fails, the lines end with that command. */
  readonly lines: StoryLine[];
  readonly scenes: readonly RecordedScene[];
  /** What went wrong, and the servers to mark on the stage. Null if that is not known. */
  readonly consequence: Pick<Consequence, 'sentence' | 'servers'> | null;
  /**
   * The failure message that `npm run story` would print, or null if the story passed. It reports a
   * violated invariant, a failed command, or output that differs from the output recorded in the
   * story's file. It may have several lines.
   */
  readonly verdict: string | null;
  /** Whether every command printed the output that the story's file records. */
  readonly matchesFile: boolean;
}

/** A run for each story, or the reason why the stories cannot be run. */
export type StoryResults = { readonly runs: StoryRun[] } | { readonly error: string };
