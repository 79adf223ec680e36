/**
 * `npm run compare-strategies`: measures in the simulator how much time and how many messages each
 * strategy needs.
 */
import { Command } from 'commander';
import { parseArguments, parseWholeNumber, runProgram } from '../io/cli/program.ts';
import { type Cost, meanCost, SCENARIOS } from '../learn/strategies/comparison.ts';
import { STRATEGIES } from '../learn/strategies/replicas.ts';
import { printTable } from './print-table.ts';

const MAX_RUNS = 10_000;

const EXAMPLES = `
Each cell has the simulated milliseconds until all three servers know all values, and the number \
of messages that they sent to each other in that time. To add a column, add your strategy to \
src/learn/strategies/replicas.ts.

Examples:
  npm run compare-strategies
  npm run compare-strategies -- --runs 1000`;

function formatCost({ durationMs, messages }: Cost): string {
  return `${Math.round(durationMs)} / ${String(Math.round(messages)).padStart(3)}`;
}

await runProgram(async (args) => {
  const command = new Command('npm run compare-strategies --')
    .description('Compares the default strategies with their alternatives, in the simulator.')
    .option('--runs <N>', 'runs for each cell, with the seeds 1 to N', '100')
    .addHelpText('after', EXAMPLES);
  parseArguments(command, args);
  const runs = parseWholeNumber('--runs', command.opts()['runs'], 1, MAX_RUNS);

  printTable(['mean ms / messages', ...Object.keys(STRATEGIES)], SCENARIOS, (scenario) => {
    const costs = Object.values(STRATEGIES).map((Replica) => meanCost(scenario, Replica, runs));
    return [scenario.name, ...costs.map(formatCost)];
  });
});
