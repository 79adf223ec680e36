/** `npm start`: the cluster of `config.ts` in one terminal, so that clients need no flag. */
import { loadDefaultCluster } from '../../shell/config/cluster.ts';
import { runProgram } from '../../shell/program.ts';
import { runClusterProgram } from './run-cluster.ts';

await runProgram((args) => runClusterProgram('start', args, loadDefaultCluster()));
