/**
 * `npm run book`: serves the documentation (the *book*) as a website that shows the source code
 * beside the text. With `--output`, it writes the site to a directory instead.
 */
import { join } from 'node:path';
import { Command, Option } from 'commander';
import { addOpenOption, openBrowser } from '../../io/browser/open-browser.ts';
import { addListenOptions, parseListenOptions, servePage } from '../../io/browser/page-server.ts';
import { printAdvice } from '../../io/cli/advice.ts';
import { UsageError } from '../../io/cli/failure.ts';
import { printProse } from '../../io/cli/print-prose.ts';
import { parseArguments, runProgram } from '../../io/cli/program.ts';
import { findCheckoutProblem, PROJECT } from './checkout.ts';
import { checkOutputDirectory, writeOutputDirectory } from './output-directory.ts';

const DEFAULT_PORT = 7_280;
/** Matches a URL that has no password, and needs no quoting in a page or in a shell. */
const REPOSITORY_URL = /^https?:\/\/[\w.:/~%-]+$/;

const HELP = `
While the book is served, edit a source file: the open page shows your change, reruns the story \
(scripted run) that it shows, and reports whether the output still matches.

The files that --output writes need no server: open index.html in a browser. That build fails if a \
link is dead, or if a code excerpt or a story's output no longer matches the source. Without a \
server, some browsers do not share the theme and your reading position between pages.

Examples:
  npm run book
  npm run book -- --port 8080 --no-open
  npm run book -- --output site`;

await runProgram(async (args) => {
  const outputOption = new Option('-o, --output <DIR>', 'writes the site to a directory instead');
  const command = addOpenOption(addListenOptions(new Command('book'), DEFAULT_PORT))
    .description('Serves the book in your browser, with the source code beside the text.')
    .addOption(outputOption.conflicts(['port', 'host']))
    .option('--picture <URL>', 'with --output: the preview image for links to the playground')
    .option('--repository <URL>', 'with --output: the repository that readers are told to clone')
    .addHelpText('after', HELP);
  parseArguments(command, args);
  const { output, picture, repository } = command.opts<{
    output?: string;
    picture?: string;
    repository?: string;
  }>();
  if (output === '') throw new UsageError('--output must name a directory, such as site');
  for (const [flag, url, pattern] of [
    ['--picture', picture, /^https?:\/\/\S+$/],
    ['--repository', repository, REPOSITORY_URL],
  ] as const) {
    if (url === undefined) continue;
    if (output === undefined) {
      throw new UsageError(`${flag} is only for a published site: add --output DIR`);
    }
    if (!pattern.test(url))
      throw new UsageError(`${flag} must be a URL like https://…, not "${url}"`);
  }
  const problem = findCheckoutProblem();
  if (problem !== null) throw problem;
  await (output === undefined ? serve(command) : write(output, picture, repository));
});

async function serve(command: Command): Promise<void> {
  const listenOptions = parseListenOptions(command);
  const { createBookHandler } = await import('./serve.ts');
  const handle = createBookHandler(PROJECT, (problem) => printAdvice(`warning: ${problem}`));
  const { url } = await servePage({ name: 'the book', handle }, listenOptions);
  // There is nothing to save, so this does not wait for a build or a story that is running.
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(0));
  console.log(`the book is at ${url} (Ctrl-C ends it)`);
  openBrowser(url, command);
}

async function write(
  directory: string,
  previewImageUrl?: string,
  repositoryUrl?: string,
): Promise<void> {
  checkOutputDirectory(directory);
  const { buildSite } = await import('./build.ts');
  const files = await buildSite(PROJECT, {
    previewImageUrl,
    repositoryUrl,
    onProgress: (step) => console.log(step),
  });
  const note = writeOutputDirectory(directory, files) ? ' (replaced the earlier build)' : '';
  const index = join(directory, 'index.html');
  printProse(`the book begins at ${index}: ${files.size} files${note}`);
}
