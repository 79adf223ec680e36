/** `npm start` and `npm run cluster`: a cluster in one terminal, with a prompt. */
import { isatty } from 'node:tty';
import { Command } from 'commander';
import type { Uid } from '../../composable-paxos.ts';
import {
  addListenOptions,
  type ListenOptions,
  parseListenOptions,
} from '../../io/browser/page-server.ts';
import { describeError } from '../../io/cli/failure.ts';
import { rewriteCommandsForNpx, shellQuote } from '../../io/cli/invocation.ts';
import { createLineReader, MAX_OUTPUT_BYTES } from '../../io/cli/line-input.ts';
import { wrapChildOutput, wrapProse } from '../../io/cli/print-prose.ts';
import { flushOutput, onSignal, parseArguments, parseWholeNumber } from '../../io/cli/program.ts';
import { checkLogIsComplete } from '../../io/cli/redirected.ts';
import { type Cluster, formatAddress } from '../../io/cluster.ts';
import { exitCleanly, makeNonBlocking, wantsColour } from '../../io/host/terminal.ts';
import { spawnProgram } from '../../io/processes/server-process.ts';
import { appendCrashEvent } from '../../io/trace-files/trace-file.ts';
import { Random } from '../../simulator/world/random.ts';
import { proseColumns } from '../../trace/wrap-columns.ts';
import { LiveDiagram } from '../watch/live-diagram.ts';
import { ClusterCommandRunner } from './command-runner.ts';
import { completeClusterCommand, isServerAction } from './commands.ts';
import { describeUnexpectedExit, LocalCluster, type LocalClusterOptions } from './local-cluster.ts';
import { ClusterPrompt } from './prompt.ts';

const MAX_SERVERS = 9;
const MAX_SEED = 1e9;
const INTERRUPTED_EXIT_CODE = 130;
const CHAR_CODE_OF_A = 65;
/** The file descriptors of stdin, stdout and stderr. */
const STANDARD_DESCRIPTORS = [0, 1, 2];

const HELP = `
Each server runs as a separate process, and its output appears above the prompt. The URL that is \
printed first shows a live diagram of the run. Type "help" at the prompt for the commands; Tab \
completes them. Without --directory, everything that the servers write is removed at the end. If \
standard input is not a terminal, each of its lines is a command.

Examples:
  npm run cluster
  npm run cluster -- --master -n 5
  npm run cluster -- --directory run --port 8080
  printf 'set A hello\\nkill B\\nset C there\\n' | npm run cluster`;
const START_HELP = `
  npm start    uses the addresses in config.ts, where clients look by default
  npm start -- --master`;

interface Options extends Pick<LocalClusterOptions, 'uids' | 'wanted' | 'directory'> {
  /** Extra flags for every server. */
  readonly flags: readonly string[];
  readonly isColoured: boolean;
}

/**
 * Parses the arguments and runs a cluster until the user quits. Unless `--servers` is given, the
 * servers are those of `configuredCluster`, and use the configured ports if those are free. If
 * `configuredCluster` is null, the default is three servers on any free ports.
 */
export async function runClusterProgram(
  name: string,
  args: readonly string[],
  configuredCluster: Cluster | null,
): Promise<void> {
  const defaultServers = configuredCluster === null ? '3' : 'the servers in config.ts';
  const startExamples = configuredCluster === null ? '' : START_HELP;
  const command = addListenOptions(new Command(name))
    .description('Starts a cluster in this terminal, with a prompt to set values and cause faults.')
    .option('-n, --servers <N>', `how many servers, 1 to 9 (default: ${defaultServers})`)
    .option('--master', 'elect a master, which is then the only proposer')
    .option('--heartbeats', 'like --master, with faster failover')
    .option('--directory <DIR>', 'keep state and traces here, and reuse them on the next start')
    .option('--no-color', 'no colours')
    .option('-v, --verbose', 'make the servers print all events')
    .addHelpText('after', HELP + startExamples);
  parseArguments(command, args);
  const options = command.opts();
  const servers = parseWholeNumber('--servers', options['servers'] ?? '3', 1, MAX_SERVERS);
  const listenOptions = parseListenOptions(command);
  const wanted = options['servers'] === undefined ? configuredCluster : null;
  const letters = Array.from({ length: servers }, (_, index) => {
    return String.fromCharCode(CHAR_CODE_OF_A + index);
  });
  const uids = wanted === null ? letters : [...wanted.keys()];
  const flags = ['master', 'heartbeats', 'verbose'].map((flag) => options[flag] && `--${flag}`);
  const isColoured = wantsColour({ isColoured: options['color'] });
  const directory: string | null = options['directory'] ?? null;
  await runCluster(
    { uids, wanted, flags: flags.filter(Boolean), directory, isColoured },
    listenOptions,
  );
}

async function runCluster(options: Options, listenOptions: ListenOptions): Promise<void> {
  const { wanted = null } = options;
  // Node aborts at exit if a terminal was closed while it ran. To prevent the abort, `exitCleanly`
  // must know which descriptors were terminals at the start.
  const terminalDescriptors = STANDARD_DESCRIPTORS.filter(isatty);
  makeNonBlocking(process.stdout, process.stderr);
  const prompt = createPrompt(options.uids);
  const writeLine = (line: string) => prompt.printLine(line);
  const writeProse = (line: string) => {
    for (const row of wrapProse([line], proseColumns(process.stdout))) writeLine(row);
  };
  const spawn = (args: readonly string[], uid: Uid) => {
    const child = spawnProgram('server.ts', [...args, ...options.flags], options.isColoured);
    for (const input of [child.stdout, child.stderr]) {
      const prefix = input === child.stderr ? `${uid}: ` : '';
      createLineReader({ input }, MAX_OUTPUT_BYTES).on('line', (line) => {
        for (const row of wrapChildOutput(line, prefix)) writeLine(row);
      });
    }
    return child;
  };
  const cluster = await LocalCluster.create({ ...options, spawn });
  process.once('exit', () => cluster.closeNow());
  // The shell's `fg` continues every process of a job, including the paused servers.
  process.on('SIGCONT', () => {
    for (const server of cluster.servers.values()) if (server.isPaused) server.pause();
  });
  const shutdown = abortOnSignal();
  reportExits(cluster, shutdown.signal, writeLine);
  try {
    const relay = await cluster.openRelay(
      new Random(Math.floor(Math.random() * MAX_SEED), 'relay'),
    );
    const traceFiles = cluster.uids.map((uid) => cluster.directory.traceFileOf(uid));
    const diagram = await LiveDiagram.open(traceFiles, listenOptions, writeProse);
    writeLine(`the diagram is at ${diagram.url}`);
    for (const line of formatConnectHint(cluster, wanted)) writeProse(line);
    await cluster.startAll();
    const diagramUpdates = diagram.follow().catch((error) => {
      writeProse(`the live diagram has stopped updating: ${describeError(error)}`);
    });
    // The runner connects as a client, and executes the typed commands until the user quits.
    const runner = await ClusterCommandRunner.connect(cluster, relay, writeLine);
    await prompt.run((line) => runner.executeLine(line, shutdown), shutdown.signal);
    runner.close();
    diagram.close();
    await diagramUpdates;
  } finally {
    await cluster.stopAll();
    await cluster.close();
  }
  checkLogIsComplete(); // unlike a server's log, this one has the answers to commands
  await flushOutput();
  exitCleanly(terminalDescriptors);
}

/** Prints unexpected exits. Records a kill in the server's trace, which the server could not do. */
function reportExits(
  { servers, directory }: LocalCluster,
  shutdown: AbortSignal,
  writeLine: (line: string) => void,
): void {
  for (const [uid, server] of servers) {
    server.onExit = (status, isRequested) => {
      // The terminal sends its signal to the servers too.
      const problem = isRequested || shutdown.aborted ? null : describeUnexpectedExit(uid, status);
      if (problem !== null) writeLine(problem);
      if (typeof status !== 'string') return;
      try {
        appendCrashEvent(directory.traceFileOf(uid), uid, Date.now());
      } catch (error) {
        writeLine(
          `cannot record in the trace of ${uid} that it was killed: ${describeError(error)}`,
        );
      }
    };
  }
}

/** Returns a hint on how to reach this cluster with a client in another terminal. */
function formatConnectHint(
  { addresses, directory, uids }: LocalCluster,
  wanted: Cluster | null,
): string[] {
  const formatAddresses = (cluster: Cluster) => [...cluster.values()].map(formatAddress).join();
  if (wanted !== null && formatAddresses(wanted) === formatAddresses(addresses)) {
    // In an installed package, the suggested command starts with `npx` instead of `npm run`.
    const command = rewriteCommandsForNpx(`npm run client ${uids[0]} hello`);
    return ['in another terminal, try:', `    ${command}`];
  }
  const why = wanted === null ? '' : 'the servers are not at the addresses of config.ts, so ';
  const flag = `--cluster ${shellQuote(directory.clusterFile)}`;
  return [`${why}clients in other terminals need:`, `    ${flag}`];
}

function createPrompt(uids: readonly Uid[]): ClusterPrompt {
  const isTerminal = process.stdin.isTTY === true && process.stdout.isTTY === true;
  return new ClusterPrompt({
    input: process.stdin,
    output: process.stdout,
    isTerminal,
    complete: (line) => completeClusterCommand(line, uids),
    isBlocking: (line) => isServerAction(line, uids),
  });
}

/** Returns a controller that the first signal aborts. A second signal exits immediately. */
function abortOnSignal(): AbortController {
  const shutdown = new AbortController();
  process.stdout.on('error', () => shutdown.abort()); // the reader of stdout is gone
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    onSignal(signal, () => {
      // SIGHUP comes twice when a terminal closes: from the terminal and from its shell.
      if (shutdown.signal.aborted && signal !== 'SIGHUP') process.exit(INTERRUPTED_EXIT_CODE);
      shutdown.abort();
    });
  }
  return shutdown;
}
