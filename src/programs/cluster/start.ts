/**
 * `npm start`: runs the default cluster of `config.ts` in one terminal. Clients find it without a
 * flag.
 */

import { runProgram } from '../../io/cli/program.ts';
import { loadDefaultCluster } from '../../io/cluster.ts';
import { runClusterProgram } from './run-cluster.ts';

await runProgram((args) => runClusterProgram('start', args, loadDefaultCluster()));
