/**
 * `npm run check`: checks traces against the invariants, checks client histories for
 * linearizability, and compares the logs of stores.
 */
import { Command } from 'commander';
import { INVARIANTS } from '../../learn/checker/invariants/all.ts';
import { parseArguments, runProgram } from '../../shell/program.ts';
import { Failure, UsageError } from '../../shell/runtime/failure.ts';
import { printable } from '../../trace/printable.ts';
import { TraceStream } from '../common/read-traces.ts';
import { checkHistory } from './history.ts';
import { compareLogFiles } from './logs.ts';
import { checkTraces, describeViolation } from './traces.ts';

const HELP = `
Give the traces of all servers of one run, each with all its restarts. If some are missing, these
things cannot be checked: that a quorum accepted what was announced, that a client asked for it, and
that an answered request is in the chain.

A history contains what clients asked and what they were told. All its files together are checked as
the history of one register, which was empty at first. A line is
  {"client":"c1","op":"write","value":"x","call":12,"return":13.5,"outcome":"ok"}
with op write or read, times in ms, and outcome ok, unknown (return: null) or refused. In a history
of stores, a line has a command or query about one key, and its answer, instead of op and value:
  {"client":"c1","line":"add n 1","answer":"3","call":12,"return":13.5,"outcome":"ok"}

With --store, the files are traces or state files of stores, or directories with such files. All
servers must have the same links, and the same state after the same link. Nothing is changed.

The clocks of the machines must agree within half a second.

The invariants:
${INVARIANTS.map(({ number, name, sentence }) => `  ${number}. ${name}: ${sentence}`).join('\n')}

Examples:
  npm run check -- a.ndjson b.ndjson c.ndjson
  npm run check -- --healed a.ndjson b.ndjson c.ndjson
  npm run check -- --history history.ndjson
  npm run check -- --store state`;

await runProgram(async (args) => {
  const command = new Command('check')
    .description('Checks the traces of a run (server.ts --trace FILE) against the invariants.')
    .argument('[traces...]', 'trace files, with one JSON event per line')
    .option('--healed', 'faults had stopped: running servers must have caught up (invariant 10)')
    .option('--store', 'compare the logs of stores: the same links, the same state')
    .option('--history <files...>', 'client requests and their answers, one operation per line')
    .addHelpText('after', HELP);
  const paths = parseArguments(command, args);
  const { healed: isHealed = false, history = [], store: isStore = false } = command.opts();
  if (paths.length + history.length === 0) {
    throw new UsageError("missing required argument 'traces'; see --help");
  }
  const checkFiles = isStore ? checkLogFiles : checkTraceFiles;
  const hasPassed =
    (paths.length === 0 || checkFiles(paths, isHealed)) &&
    (history.length === 0 || checkHistoryFiles(history));
  process.exitCode = hasPassed ? 0 : 1;
});

function checkTraceFiles(paths: readonly string[], isHealed: boolean): boolean {
  const traces = new TraceStream(paths);
  const { uids, tracedUids: traced, resumedStates: resumed } = traces;
  const events = traces.events();
  const run = {
    uids,
    traced,
    resumed,
    events,
    // The first event whose cause is missing because a trace was cut off. It is found while
    // reading.
    get cutAt() {
      return traces.firstOrphanEvent;
    },
  };
  const result = checkTraces(run, isHealed);
  for (const remark of [...traces.remarks, ...result.remarks]) print(`note: ${remark}`);
  if (result.events === 0) {
    const advice = 'start the servers with --trace FILE, and name these files';
    throw new Failure(`nothing was checked: there is no event in ${paths.join(', ')}; ${advice}`);
  }
  // `emptyTracePaths` lists the empty trace files.
  for (const path of traces.emptyTracePaths) print(`note: there is no event in ${path}`);
  const missing = traces.uids.filter((uid) => !traces.tracedUids.includes(uid));
  if (missing.length > 0) {
    print(
      `note: no trace of ${missing.join(', ')}: invariants 1, 2, 3 and 9 are only partly checked`,
    );
  }
  const { violation } = result;
  if (violation !== null) {
    // `locationOf` returns an event's file and line.
    const lines = describeViolation(violation, (event) => traces.locationOf(event));
    for (const line of lines) print(line);
    return false;
  }
  // Invariant 10 is liveness. It needs complete traces of a run whose faults have ended.
  const isLivenessChecked = isHealed && traces.firstOrphanEvent === null;
  const verdict = isLivenessChecked ? 'all invariants hold' : 'all invariants but 10 hold';
  print(`${result.events} events of ${traced.join(', ')}: ${verdict}`);
  return true;
}

function checkLogFiles(paths: readonly string[], isHealed: boolean): boolean {
  const { isSame, isLevel: isCaughtUp, sentence: summary } = compareLogFiles(paths);
  print(summary);
  return isSame && (isCaughtUp || !isHealed);
}

function checkHistoryFiles(paths: readonly string[]): boolean {
  const { isRight: hasPassed, lines, operations, ofStore: storeOperations } = checkHistory(paths);
  if (operations.length + storeOperations.length === 0) {
    const why = `there is no operation in ${paths.join(', ')}`;
    throw new Failure(`nothing was checked: ${why}; see --help for the format of a history`);
  }
  for (const line of lines) print(line);
  return hasPassed;
}

function print(line: string): void {
  console.log(printable(line));
}
