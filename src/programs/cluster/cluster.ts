/** `npm run cluster`: a cluster in one terminal, on free ports. */
import { runProgram } from '../../io/cli/program.ts';
import { runClusterProgram } from './run-cluster.ts';

await runProgram((args) => runClusterProgram('cluster', args, null));
