/**
 * `npm run play`: serves the playground (a web page that simulates a Paxos cluster), or writes it
 * to a file.
 */
import type { RequestListener } from 'node:http';
import { Command } from 'commander';
import { addOpenOption, openBrowser } from '../../io/browser/open-browser.ts';
import {
  addListenOptions,
  type ListenOptions,
  parseListenOptions,
  sendNotFound,
  sendText,
  servePage,
} from '../../io/browser/page-server.ts';
import { printAdvice } from '../../io/cli/advice.ts';
import { describeError, UsageError } from '../../io/cli/failure.ts';
import { warnAboutIgnoredFlags } from '../../io/cli/ignored-flags.ts';
import { printProse } from '../../io/cli/print-prose.ts';
import { parseArguments, runProgram } from '../../io/cli/program.ts';
import { checkOutput, type OutputKind, writeOutput } from '../../io/cli/write-output.ts';
import { PLAYGROUND_PAGE, SAME_DIRECTORY_BOOK_URL } from '../../learn/playground/site-paths.ts';
import { buildPlayground } from '../book/build-playground.ts';
import { findCheckoutProblem, PROJECT } from '../book/checkout.ts';
import { readStoryToOpen } from './story-to-open.ts';

const PLAYGROUND: OutputKind = {
  name: 'the playground',
  sign: '<title>Paxos playground</title>',
};

/** A path that starts with a `#` that was percent-encoded once (%23) or repeatedly (%2523). */
const ENCODED_FRAGMENT = /^\/%(?:25)*23(.*)$/;
const PAGE_PATHS = ['/', `/${PLAYGROUND_PAGE}`];
const DEFAULT_PORT = 7_270;

const HELP = `
In a terminal, the page opens in your browser. In a checkout, the book is served with it. A story \
opens at its harm, or else where it first violates an invariant, or else at its start. The page \
needs no server: the file that --output writes works from the disk, without a network.

Examples:
  npm run play
  npm run play -- violation.txt
  npm run play -- test/stories/02-duel.txt
  npm run play -- --port 8080 --no-open
  npm run play -- --output playground.html
  npm run play -- --output index.html --picture https://example.org/paxos.png`;

await runProgram(async (args) => {
  const command = addOpenOption(addListenOptions(new Command('play'), DEFAULT_PORT))
    .description('Plays Paxos in the browser, a step at a time, forwards and backwards.')
    .argument('[file]', 'a story to open, such as the violation.txt that simulate writes')
    .option('-o, --output <FILE>', 'writes the page to a file instead of serving it')
    .option('--picture <URL>', 'the preview image that chat programs show for the URL of the page')
    .option('--book <URL>', 'the base URL of the repository, for links to the documentation')
    .addHelpText('after', HELP);
  const [file] = parseArguments(command, args);
  const { output, picture, book } = command.opts<Partial<Record<string, string>>>();
  for (const [flag, url] of Object.entries({ picture, book })) {
    if (url === undefined || /^https?:\/\/\S+$/.test(url)) continue;
    throw new UsageError(`--${flag} must be a URL like https://…, not "${url}"`);
  }
  const listenOptions = parseListenOptions(command);
  if (output !== undefined) {
    checkOutput(PLAYGROUND, output);
    warnAboutIgnoredFlags(command, ['--port', '--host'], 'with --output');
  }
  const hasBook = output === undefined && findCheckoutProblem() === null;
  const toOpen = file === undefined ? null : await readStoryToOpen(file);
  const bookUrl = book ?? (hasBook ? SAME_DIRECTORY_BOOK_URL : null);
  const page = await buildPlayground(picture, bookUrl, toOpen?.story);
  if (toOpen !== null) printProse(toOpen.note);
  if (output !== undefined) return writePage(output, page, /* hasStory */ toOpen !== null);
  const url = await serveUntilInterrupted(page, hasBook, listenOptions);
  openBrowser(url, command);
});

function writePage(output: string, page: string, hasStory: boolean): void {
  const replacedNote = writeOutput({ ...PLAYGROUND, isPublic: !hasStory }, output, page);
  const size = `${Math.round(Buffer.byteLength(page) / 1_000)} kB`;
  printProse(`the playground is in ${output}: ${size}${replacedNote}`);
}

/** Loads the book, to pass requests to it. The playground starts faster without it. */
async function loadBook(): Promise<RequestListener> {
  try {
    const { createBookHandler } = await import('../book/serve.ts');
    return createBookHandler(PROJECT, (problem) => printAdvice(`warning: ${problem}`));
  } catch (error) {
    printAdvice(`warning: the book cannot be loaded: ${describeError(error)}`);
    // Node remembers a failed import, so a reload would not help.
    const message =
      'the book cannot be loaded: the terminal says why. Correct that, and restart npm run play';
    return (_request, response) => sendText(response, 500, message);
  }
}

/** Starts a server that runs until Ctrl-C, and returns the page's URL. */
async function serveUntilInterrupted(
  page: string,
  hasBook: boolean,
  listenOptions: ListenOptions,
): Promise<string> {
  let book: Promise<RequestListener> | null = null;
  const handle: RequestListener = async (request, response) => {
    const { url = '' } = request;
    // Chat apps and mail filters may encode a URL's # as %23. Redirect to the real fragment.
    const [, fragment] = ENCODED_FRAGMENT.exec(url) ?? [];
    if (fragment !== undefined) {
      // The location is relative, because a proxy may serve the page below a path.
      const root = '../'.repeat(fragment.replace(/\?.*/, '').split('/').length - 1);
      return response.writeHead(302, { location: `./${root}#${fragment}` }).end();
    }
    if (isPage(url)) {
      return response.writeHead(200, { 'content-type': 'text/html; charset=utf-8' }).end(page);
    }
    if (!hasBook) return sendNotFound(response, url);
    book ??= loadBook();
    return (await book)(request, response);
  };
  // The playground works behind any proxy. The book does not, because it serves the source files.
  const isPublic = (url: string) => isPage(url) || ENCODED_FRAGMENT.test(url);
  const { http, url } = await servePage(
    { name: 'the playground', handle, isPublic },
    listenOptions,
  );
  console.log(`the playground is at ${url} (Ctrl-C ends it)`);
  process.once('SIGINT', () => http.close().closeAllConnections());
  return url;
}

function isPage(url: string): boolean {
  return PAGE_PATHS.includes(url.replace(/\?.*/, ''));
}
