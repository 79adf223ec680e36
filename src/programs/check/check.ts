/**
 * `npm run check`: checks traces against the invariants, checks client histories for
 * linearizability, and compares the replicated logs of key-value servers.
 */
import { Command } from 'commander';
import { Failure, UsageError } from '../../io/cli/failure.ts';
import { warnAboutIgnoredFlags } from '../../io/cli/ignored-flags.ts';
import { printProse } from '../../io/cli/print-prose.ts';
import { parseArguments, runProgram } from '../../io/cli/program.ts';
import type { TraceStream } from '../../io/trace-files/read-traces.ts';
import { INVARIANTS } from '../../trace/checker/invariants/all.ts';
import type { Violation } from '../../trace/checker/invariants/checker.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { formatViolationKind, otherCausesOf } from '../../trace/checker/violation.ts';
import { checkHistory } from './history.ts';
import { compareLogFiles } from './logs.ts';
import { checkTraceFiles, describeViolation, type TraceCheckResult } from './traces.ts';

const HELP = `
Pass the traces of all servers of one run, each with all its restarts. If some are missing, the \
command cannot check that each value reported as chosen was accepted by a quorum and requested by \
a client, or that each answered request is in the replicated log.

A history lists the requests of clients and the answers that they received. All its files together \
are checked for linearizability, as operations on one register that was empty at first. Each line \
of a history describes one operation:
  {"client":"c1","op":"write","value":"x","call":1,"return":2,"outcome":"ok"}
with op write or read, times in ms, and outcome ok, unknown (return: null) or refused. For a \
key-value store, replace op and value with "line" (a command or query on one key) and "answer":
  {"client":"c1","line":"get n","answer":"3","call":1,"return":2,"outcome":"ok"}

With --store, the files are traces or state files of key-value servers, or directories with such \
files. All servers must have the same log entries, and the same state after each entry. The \
command changes no file.

A trace does not show what is on a disk, what a client concludes, or whether its server has also \
run without --trace. So the simulator finds some violations that this command does not find in the \
trace of the same run, and this command may report a lost write only as a broken rule.

The clocks of the machines must agree within half a second.

The invariants:
${INVARIANTS.map(({ number, name, sentence }) => `  ${number}. ${name}: ${sentence}`).join('\n')}

Examples:
  npm run check -- a.ndjson b.ndjson c.ndjson
  npm run check -- --healed a.ndjson b.ndjson c.ndjson
  npm run check -- --history history.ndjson
  npm run check -- --store state`;

/** The invariants that can be checked fully only with the traces of all servers. */
const INVARIANTS_NEEDING_ALL_TRACES =
  `${INVARIANT.agreement}, ${INVARIANT.stability}, ${INVARIANT.validity} ` +
  `and ${INVARIANT.correctReplies}`;

await runProgram(async (args) => {
  const command = new Command('check')
    .description('Checks the traces of a run ("server.ts --trace FILE") against the invariants.')
    .argument('[traces...]', 'trace files, with one JSON event per line')
    .option('--healed', 'all faults ended before the run did: also check that servers caught up')
    .option('--store', 'compare the logs and states of key-value servers')
    .option('--history <files...>', 'client requests and their answers, one operation per line')
    .addHelpText('after', HELP);
  const paths = parseArguments(command, args);
  const { healed = false, history = [], store = false } = command.opts();
  if (paths.length + history.length === 0) {
    throw new UsageError("missing required argument 'traces'; see --help");
  }
  if (paths.length === 0) {
    warnAboutIgnoredFlags(command, ['--healed', '--store'], 'without trace files');
  }
  const checkFiles = store ? checkLogFiles : reportOnTraces;
  const hasPassed =
    (paths.length === 0 || checkFiles(paths, healed)) &&
    (history.length === 0 || checkHistoryFiles(history));
  process.exitCode = hasPassed ? 0 : 1;
});

/**
 * Prints the result of the check, and returns whether the traces passed it. `isHealed` means that
 * all faults ended before the run did, so every running server must have caught up.
 */
function reportOnTraces(paths: readonly string[], isHealed: boolean): boolean {
  const { traces, result } = checkTraceFiles(paths, isHealed);
  const { uids, tracedUids } = traces;
  for (const remark of [...traces.remarks, ...result.remarks]) printProse(`note: ${remark}`);
  const { events, violation, harm } = result;
  if (events === 0) {
    const advice = 'start the servers with --trace FILE, and pass those files';
    throw new Failure(`nothing was checked: there is no event in ${paths.join(', ')}; ${advice}`);
  }
  for (const path of traces.emptyTracePaths) printProse(`note: there is no event in ${path}`);
  const untracedUids = uids.filter((uid) => !tracedUids.includes(uid));
  if (untracedUids.length > 0) {
    const consequence = `invariants ${INVARIANTS_NEEDING_ALL_TRACES} are only partly checked`;
    printProse(`note: no trace of ${untracedUids.join(', ')}: ${consequence}`);
  }
  if (violation !== null) {
    printViolation(violation, traces);
    if (harm && !violation.isHarm) {
      printProse('The trace goes on to a harm:');
      printViolation(harm, traces);
    }
    return false;
  }
  // Liveness can be checked only with complete traces of a Multi-Paxos run whose faults have ended.
  const isLivenessChecked = isHealed && traces.firstOrphanEvent === null && !result.isLeaderless;
  printProse(
    `${events} events of ${tracedUids.join(', ')}: ${formatVerdict(result, isLivenessChecked)}`,
  );
  return true;
}

function printViolation(violation: Violation, traces: TraceStream): void {
  printProse(...describeViolation(violation, (event) => traces.locationOf(event)));
  for (const cause of otherCausesOf(violation)) printProse(`note: ${cause}`);
  printProse(formatViolationKind(violation));
}

/** Says what a check without a violation has established. */
function formatVerdict(result: TraceCheckResult, isLivenessChecked: boolean): string {
  const liveness = isLivenessChecked ? '' : '; liveness was not checked';
  if (result.hasSkippedChecks) return `no violation found, but some checks were skipped${liveness}`;
  let invariants = isLivenessChecked ? 'all invariants' : 'all safety invariants';
  if (result.isLeaderless) invariants = 'the EPaxos invariants (1, 2, 4, 5, 9 and 13)';
  return `${invariants} hold, as far as a trace shows${liveness}`;
}

function checkLogFiles(paths: readonly string[], isHealed: boolean): boolean {
  const { isSame, isLevel, sentence } = compareLogFiles(paths);
  printProse(sentence);
  return isSame && (isLevel || !isHealed);
}

function checkHistoryFiles(paths: readonly string[]): boolean {
  const { isRight, operations, ofStore, lines } = checkHistory(paths);
  if (operations.length + ofStore.length === 0) {
    const why = `there is no operation in ${paths.join(', ')}`;
    throw new Failure(`nothing was checked: ${why}; see --help for the format of a history`);
  }
  printProse(...lines);
  if (!isRight) printProse(formatViolationKind(INVARIANT.correctReplies));
  return isRight;
}
