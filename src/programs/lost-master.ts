/** `npm run lost-master`: measures in the simulator how long a master failover takes. */
import { Command } from 'commander';
import { parseArguments, parseWholeNumber, runProgram } from '../io/cli/program.ts';
import {
  MASTER_LOSSES,
  type MasterLoss,
  measureFailoverMs,
} from '../simulator/experiments/lost-master.ts';
import type { ReplicaClass } from '../simulator/world/machine.ts';
import { HeartbeatReplica, MasterReplica } from '../simulator/world/replicas.ts';
import { printTable } from './print-table.ts';

const CLUSTER_SIZES = [3, 4, 5];
const MAX_RUNS = 10_000;

/**
 * Simulates `runs` failovers, and formats the shortest and longest time without a master, in
 * seconds. `loss` is the way in which the master fails, and labels the table row.
 */
function measure(loss: MasterLoss, servers: number, runs: number, Replica: ReplicaClass): string {
  const times = Array.from({ length: runs }, (_, index) =>
    measureFailoverMs(loss, servers, index + 1, Replica),
  );
  // An infinite time means that no failover happened: the old master kept its lease.
  if (times.includes(Number.POSITIVE_INFINITY)) return 'stays master';
  return [Math.min(...times), Math.max(...times)].map((ms) => (ms / 1_000).toFixed(1)).join('-');
}

await runProgram(async (args) => {
  const command = new Command('npm run lost-master --')
    .description('Measures, in the simulator, how long a cluster has no master after one is lost.')
    .option('--runs <N>', 'runs per failure type and cluster size', '100')
    .option('--heartbeats', 'measure servers with --heartbeats instead of --master')
    .addHelpText('after', '\nExamples:\n  npm run lost-master\n  npm run lost-master -- --runs 10');
  parseArguments(command, args);
  const runs = parseWholeNumber('--runs', command.opts()['runs'], 1, MAX_RUNS);
  const Replica = command.opts()['heartbeats'] === true ? HeartbeatReplica : MasterReplica;

  // Each row's label completes the heading, as in "seconds without a master, if it is killed".
  const sizes = CLUSTER_SIZES.map((servers) => `${servers} servers`);
  printTable(['seconds without a master, if it', ...sizes], MASTER_LOSSES, (loss) => [
    loss.replace(/^it /, ''),
    ...CLUSTER_SIZES.map((servers) => measure(loss, servers, runs, Replica)),
  ]);
});
