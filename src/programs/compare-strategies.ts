/**
 * `npm run compare-strategies`: measures in the simulator how much time and how many messages each
 * strategy needs.
 */
import { Command } from 'commander';
import { type Cost, meanCost, SCENARIOS } from '../learn/strategies/comparison.ts';
import { STRATEGIES } from '../learn/strategies/replicas.ts';
import { parseArguments, parseWholeNumber, runProgram } from '../shell/program.ts';

const HEADING = 'mean ms / messages';
const LABEL_WIDTH = Math.max(HEADING.length, ...SCENARIOS.map(({ name }) => name.length));
const COLUMN_WIDTH = 14;
const MAX_RUNS = 10_000;

const EXAMPLES = `
Each cell has the simulated milliseconds until all three servers know all values, and the number of
messages that they sent to each other in that time. To add a column, add your strategy to
src/learn/strategies/replicas.ts.

Examples:
  npm run compare-strategies
  npm run compare-strategies -- --runs 1000`;

function formatCost({ durationMs, messages }: Cost): string {
  return `${Math.round(durationMs)} / ${String(Math.round(messages)).padStart(3)}`;
}

function formatRow(label: string, cells: readonly string[]): string {
  return (
    label.padEnd(LABEL_WIDTH) + cells.map((cell) => ` ${cell}`.padStart(COLUMN_WIDTH)).join('')
  );
}

await runProgram(async (args) => {
  const command = new Command('npm run compare-strategies --')
    .description('Compares the default strategies with their alternatives, in the simulator.')
    .option('--runs <N>', 'runs for each cell, with the seeds 1 to N', '100')
    .addHelpText('after', EXAMPLES);
  parseArguments(command, args);
  const runs = parseWholeNumber('--runs', command.opts()['runs'], 1, MAX_RUNS);

  console.log(formatRow(HEADING, Object.keys(STRATEGIES)));
  for (const scenario of SCENARIOS) {
    const costs = Object.values(STRATEGIES).map((Replica) => meanCost(scenario, Replica, runs));
    console.log(formatRow(scenario.name, costs.map(formatCost)));
  }
});
