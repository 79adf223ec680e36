/** `client.ts` of 3fe5297, as a reader may have copied it. Only the import paths are adjusted. */
import { usualCluster } from '../../../src/shell/cluster.ts';
import { fire } from '../../../src/shell/fire.ts';
import { runProgram } from '../../../src/shell/program.ts';
import { isValue } from '../../../src/wire/fields.ts';

await runProgram(async (args) => {
  const [uid = '', value = ''] = args;
  const isPlain = args.length === 2 && !args.some((arg) => arg.startsWith('-')) && isValue(value);
  if (isPlain && process.env['PAXOS_KEY'] === undefined) {
    const address = usualCluster().get(uid);
    if (address !== undefined) return fire(address, { type: 'propose', value });
  }
  const { runWithAllFlags } = await import('../../../src/programs/client/tasks.ts');
  await runWithAllFlags(args);
});
