/**
 * Prints the playground's HTML for the documentation site. This runs in a child process, because
 * the build loads the Paxos sources, which the user may have edited so that they no longer compile.
 * The optional argument is a preview image's URL.
 */
import { SAME_DIRECTORY_BOOK_URL } from '../../learn/playground/site-paths.ts';
import { describeError } from '../../shell/runtime/failure.ts';

try {
  // A static import would report a syntax error with a stack trace.
  const { buildPlayground } = await import('../play/build.ts');
  process.stdout.write(await buildPlayground(process.argv[2] ?? null, SAME_DIRECTORY_BOOK_URL));
} catch (error) {
  console.error(describeError(error));
  process.exitCode = 1;
}
