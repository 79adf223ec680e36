/** `npm run watch`: serves a live diagram of traces that are still growing. */
import { Command } from 'commander';
import { addListenOptions, parseListenOptions } from '../../io/browser/page-server.ts';
import { UsageError } from '../../io/cli/failure.ts';
import { printProse } from '../../io/cli/print-prose.ts';
import { parseArguments, runProgram } from '../../io/cli/program.ts';
import { LiveDiagram } from './live-diagram.ts';

const HELP = `
Pass the traces of all servers of one run ("server.ts --trace FILE"), which need not exist yet, or \
the one trace of a simulated run. Open the URL that the command prints: the page follows the run, \
and scrolls along unless you have scrolled up. Invariants are checked as the events arrive. The \
page keeps only the end of a long run. To draw an earlier part, use "npm run diagram".

Examples:
  npm run watch -- a.ndjson b.ndjson c.ndjson
  npm run watch -- a.ndjson b.ndjson c.ndjson --port 8080`;

await runProgram(async (args) => {
  const command = addListenOptions(new Command('watch'))
    .description('Serves the space-time diagram of a run in progress.')
    .argument('<traces...>', 'trace files, with one JSON event per line')
    .addHelpText('after', HELP);
  const paths = parseArguments(command, args);
  const listenOptions = parseListenOptions(command);
  const duplicate = paths.find((path, index) => paths.indexOf(path) < index);
  if (duplicate !== undefined) {
    throw new UsageError(`the trace file ${duplicate} is given twice: pass each file once`);
  }

  const diagram = await LiveDiagram.open(paths, listenOptions, printProse);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.once(signal, () => diagram.close());
  }
  console.log(`the diagram is at ${diagram.url} (Ctrl-C ends it)`);
  await diagram.follow();
});
