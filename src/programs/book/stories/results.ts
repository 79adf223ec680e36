/**
 * The results of running stories (scripted simulations) for the documentation site. They are plain
 * data, and can be sent as JSON.
 */

/** A line of source code. */
export interface CodeLocation {
  /** The path from the project's root, with forward slashes. */
  readonly file: string;
  /** The line number, from 1. */
  readonly line: number;
  /** The enclosing method or function, such as `Acceptor.receiveAccept`. */
  readonly name: string;
}

/** A line of a story. */
export interface StoryLine {
  readonly text: string;
  /** A separator is the `----` below a command, or an empty line. */
  readonly kind: 'comment' | 'command' | 'separator' | 'output';
  /** The source line that caused this output, then its callers. Empty if that line is unknown. */
  readonly frames: CodeLocation[];
}

/** One story, with the output that the current source code produces for it. */
export interface StoryRun {
  readonly path: string;
  /** If a command fails, the lines end with that command. */
  readonly lines: StoryLine[];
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
