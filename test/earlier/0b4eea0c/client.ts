/**
 * The command-line client. It sets or reads the replicated value, and queries the servers' status.
 *
 *   node --import tsx client.ts A hello           sends a value, and does not wait
 *   node --import tsx client.ts A hello --wait    waits until the value is chosen
 *   node --import tsx client.ts --help            lists all options
 *
 * Without flags, the client sends one datagram and exits; the servers' terminals show the result. A
 * client that waits for an answer retries, also at other servers: `src/client/session.ts` explains
 * why that is safe. Flags are handled by `src/programs/client/`, which is loaded only when needed.
 */

import { isValue } from '../../../src/fields.ts';
import { loadDefaultCluster } from '../../../src/shell/config/cluster.ts';
import { fireAndForget } from '../../../src/shell/net/fire-and-forget.ts';
import { runProgram } from '../../../src/shell/program.ts';
import { npmScript } from '../../../src/shell/runtime/invocation.ts';

await runProgram(async (args) => {
  const [uid = '', value = ''] = args;
  // A flag that is pasted from a chat may have another dash, or invisible characters before it.
  const hasFlags = args.some((arg) => /^[\s\p{Cf}]*\p{Dash}/u.test(arg));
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
