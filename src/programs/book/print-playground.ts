/**
 * Prints the playground's HTML for the documentation site. This runs in a child process, because
 * the build loads the Paxos sources, and a user's edits may have broken them. The optional argument
 * is a preview image's URL.
 */

import { describeError } from '../../io/cli/failure.ts';
import { SAME_DIRECTORY_BOOK_URL } from '../../learn/playground/site-paths.ts';

try {
  // Import dynamically, so that a syntax error is caught below and printed without a stack trace.
  const { buildPlayground } = await import('./build-playground.ts');
  const previewImageUrl = process.argv[2] ?? null;
  process.stdout.write(await buildPlayground(previewImageUrl, SAME_DIRECTORY_BOOK_URL));
} catch (error) {
  console.error(describeError(error));
  process.exitCode = 1;
}
