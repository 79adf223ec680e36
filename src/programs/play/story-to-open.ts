/** The story file with which `npm run play -- FILE` opens the playground. */
import { basename } from 'node:path';
import { describeError, Failure } from '../../io/cli/failure.ts';
import { rewriteCommandsForNpx, shellQuote } from '../../io/cli/invocation.ts';
import { formatScript, type NamedStory, parseScript } from '../../learn/playground/script.ts';
import { isTextbookStory } from '../../learn/textbook/story.ts';
import { parseAndExecute, readStory } from '../simulate/story-file.ts';

export interface StoryToOpen {
  readonly story: NamedStory;
  /** A line that tells the user where in the story the page will open. */
  readonly note: string;
}

/** Reads a story, and runs it once. Throws a `Failure` if the playground could not play it. */
export async function readStoryToOpen(file: string): Promise<StoryToOpen> {
  const text = await readStory(file);
  if (isTextbookStory(text)) {
    const command = `${rewriteCommandsForNpx('npm run story --')} ${shellQuote(file)}`;
    throw new Failure('the playground cannot show the textbook log; play this story with:', {
      command,
    });
  }
  try {
    const { harm, violations } = parseAndExecute(text);
    const violation = harm ?? violations[0];
    const place = harm ? 'at its harm' : `where it violates invariant ${violation?.invariant}`;
    const note =
      violation === undefined
        ? `${file} violates no invariant on the present code, so it opens at its start`
        : `${file} opens ${place}; press Back to see why`;
    return { story: { name: basename(file), text: formatScript(parseScript(text)) }, note };
  } catch (error) {
    throw new Failure(`${file} is not a valid story: ${describeError(error)}`);
  }
}
