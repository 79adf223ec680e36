/** `client.ts` of 627b37e, as a reader may have copied it. Only the import paths are adjusted. */
import { readClientOptions } from '../../../src/node/client-options.ts';
import { runClient } from '../../../src/node/client-tasks.ts';
import { runProgram } from '../../../src/node/program.ts';

await runProgram(async (args) => {
  const isTerminal = process.stdin.isTTY === true && process.stdout.isTTY === true;
  await runClient(readClientOptions(args, isTerminal));
});
