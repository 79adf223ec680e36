/** `client.ts` of b0a1f58, as a reader may have copied it. Only the import paths are adjusted. */
import { runProgram } from '../../../src/node/program.ts';
import { readClientOptions } from '../../../src/programs/client/options.ts';
import { runClient } from '../../../src/programs/client/tasks.ts';

await runProgram(async (args) => {
  const isTerminal = process.stdout.isTTY === true;
  const input = process.stdin.isTTY !== true ? 'lines' : isTerminal ? 'keys' : 'unseen keys';
  await runClient(readClientOptions(args, input));
});
