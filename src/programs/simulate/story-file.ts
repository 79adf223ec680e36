/** Reads and runs the story that a user names on the command line. */
import { createReadStream } from 'node:fs';
import { describeError, Failure } from '../../io/cli/failure.ts';
import { readStreamText } from '../../io/cli/text-file.ts';
import { refuseOtherKind } from '../../io/trace-files/file-kind.ts';
import { parseScript } from '../../learn/playground/script.ts';
import { executeStory, type StoryResult } from '../../simulator/stories/story.ts';

/** Reads a file, or standard input for `-`. Throws a `Failure` if it is no text. */
export async function readStory(file: string): Promise<string> {
  if (file !== '-') refuseOtherKind(file, 'story');
  try {
    return await readStreamText(file === '-' ? process.stdin : createReadStream(file));
  } catch (error) {
    throw new Failure(`the story ${file} cannot be read: ${describeError(error)}`);
  }
}

/** Runs a story. Throws a `Failure` if the text is not a story. */
export function parseAndExecute(story: string): StoryResult {
  return runOrFail(() => {
    parseScript(story); // throws a clear error if the text has no commands, or too many
    return executeStory(story);
  });
}

/** Runs the action, and converts any error to a `Failure`. */
export function runOrFail<T>(action: () => T): T {
  try {
    return action();
  } catch (error) {
    throw new Failure(describeError(error));
  }
}
