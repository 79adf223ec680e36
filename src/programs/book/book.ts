/**
 * `npm run book`: serves the documentation (the *book*) as a website that shows the source code
 * beside the text. With `--output`, it writes the site to a directory instead.
 */
import { join } from 'node:path';
import { Command, Option } from 'commander';
import { parseArguments, runProgram } from '../../shell/program.ts';
import { UsageError } from '../../shell/runtime/failure.ts';
import { printable } from '../../trace/printable.ts';
import { addOpenOption, openBrowser } from '../common/open-browser.ts';
import { addListenOptions, parseListenOptions, startHttpServer } from '../common/page-server.ts';
import { findCheckoutProblem, PROJECT } from './checkout.ts';
import { checkOutputDirectory, writeOutputDirectory } from './output-directory.ts';

const DEFAULT_PORT = 7_280;

const HELP = `
While the book is served, edit a source file: the open page shows your change, reruns the story
(scripted run) that it shows, and reports whether the output still matches.

The files that --output writes need no server: open index.html in a browser. That build fails if a
link is dead, or if a code excerpt or a story's output no longer matches the source.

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
    .addHelpText('after', HELP);
  parseArguments(command, args);
  const { output, picture } = command.opts<{
    output?: string;
    picture?: string;
  }>();
  if (output === '') throw new UsageError('--output must name a directory, such as site');
  if (picture !== undefined && output === undefined) {
    throw new UsageError('--picture is only for a published site: add --output DIR');
  }
  if (picture !== undefined && !/^https?:\/\/\S+$/.test(picture)) {
    throw new UsageError(`--picture must be a URL like https://…, not "${picture}"`);
  }
  const problem = findCheckoutProblem();
  if (problem !== null) throw problem;
  await (output === undefined ? serve(command) : write(output, picture));
});

async function serve(command: Command): Promise<void> {
  const listenOptions = parseListenOptions(command);
  const { createBookServer } = await import('./serve.ts');
  const server = createBookServer(PROJECT, listenOptions, (problem) => {
    console.error(printable(`warning: ${problem}`));
  });
  const url = await startHttpServer('the book', server, listenOptions);
  // There is nothing to save, so this does not wait for a build or a story that is running.
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(0));
  console.log(`the book is at ${url} (Ctrl-C ends it)`);
  openBrowser(url, command);
}

async function write(directory: string, previewImageUrl: string | undefined): Promise<void> {
  checkOutputDirectory(directory);
  const { buildSite } = await import('./build.ts');
  const files = await buildSite(PROJECT, {
    previewImageUrl,
    onProgress: (step) => console.log(step),
  });
  const note = writeOutputDirectory(directory, files) ? ' (replaced the earlier build)' : '';
  const index = join(directory, 'index.html');
  console.log(printable(`the book begins at ${index}: ${files.size} files${note}`));
}
