/**
 * `npm start`: runs the default cluster of `config.ts` in one terminal. Clients find it without a
 * flag.
 */
import { loadDefaultCluster } from '../../shell/config/cluster.ts';
import { runProgram } from '../../shell/program.ts';
import { runClusterProgram } from './run-cluster.ts';

await runProgram((args) => runClusterProgram('start', args, loadDefaultCluster()));
