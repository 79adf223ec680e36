/** `npm run lost-master`: measures the duration of a master failover in the simulator. */
import { Command } from 'commander';
import { LOSSES, type Loss, masterlessMs } from '../learn/simulation/lost-master.ts';
import { parseArguments, runProgram, wholeNumber } from '../shell/program.ts';

const SERVERS = [3, 4, 5];
const COLUMN = 14;

/** Formats the shortest and longest time without a master over `runs` seeds, in seconds. */
function measure(loss: Loss, servers: number, runs: number): string {
  const times = Array.from({ length: runs }, (_, index) => masterlessMs(loss, servers, index + 1));
  if (times.includes(Number.POSITIVE_INFINITY)) return 'stays master';
  return [Math.min(...times), Math.max(...times)].map((ms) => (ms / 1_000).toFixed(1)).join(' - ');
}

await runProgram(async (args) => {
  const command = new Command('npm run lost-master --')
    .description('Measures, in the simulator, how long a cluster has no master after one is lost.')
    .option('--runs <N>', 'runs of each kind', '100')
    .addHelpText('after', '\nExamples:\n  npm run lost-master\n  npm run lost-master -- --runs 10');
  parseArguments(command, args);
  const runs = wholeNumber('--runs', command.opts()['runs'], 1, 10_000);

  const widest = Math.max(...LOSSES.map(({ length }) => length));
  const row = (name: string, cells: readonly string[]) =>
    name.padEnd(widest) + cells.map((cell) => cell.padStart(COLUMN)).join('');
  console.log(
    row(
      'seconds without a master, if',
      SERVERS.map((servers) => `${servers} servers`),
    ),
  );
  for (const loss of LOSSES) {
    console.log(
      row(
        loss,
        SERVERS.map((servers) => measure(loss, servers, runs)),
      ),
    );
  }
});
