/** `client.ts` of dc47437d, as a reader may have copied it. Only the import paths are adjusted. */
import { loadDefaultCluster } from '../../../src/shell/config/cluster.ts';
import { fireAndForget } from '../../../src/shell/net/fire-and-forget.ts';
import { runProgram } from '../../../src/shell/program.ts';
import { npmScript } from '../../../src/shell/runtime/invocation.ts';
import { isValue } from '../../../src/wire/fields.ts';

await runProgram(async (args) => {
  const [uid = '', value = ''] = args;
  const hasFlags = args.some((arg) => arg.startsWith('-'));
  const isSimpleUpdate = args.length === 2 && !hasFlags && isValue(value);
  const needsAuthentication = process.env['PAXOS_KEY'] !== undefined;
  // `npm run` may have consumed flags that were meant for this program.
  const mayHaveLostFlags = npmScript() !== null;
  if (isSimpleUpdate && !needsAuthentication && !mayHaveLostFlags) {
    const address = loadDefaultCluster().get(uid);
    if (address !== undefined) return fireAndForget(address, { type: 'propose', value });
  }
  const { runWithAllFlags } = await import('../../../src/programs/client/tasks.ts');
  await runWithAllFlags(args);
});
