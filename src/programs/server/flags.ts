/** Defines the flags of `server.ts` and its help, and parses a command line. */

import { Command, type Option, type OptionValues } from 'commander';
import { DEFAULT_STATE_DIR } from '../../../config.ts';
import type { Uid } from '../../composable-paxos.ts';
import { DEFAULT_WINDOW_MS } from '../../heartbeat-strategy.ts';
import { KEY_FILE_HELP, parseArguments, useShortHelp } from '../../io/cli/program.ts';
import { parseServerName } from '../../io/cluster.ts';
import { MIN_KEY_BYTES } from '../../io/udp/envelope.ts';

/** Adds the flags that select the kind of cluster. The simulator and the chaos tool share them. */
export function addKindFlags(command: Command): Command {
  return command
    .option('--master', 'elect a master as sole proposer (all servers or none)')
    .option('--heartbeats', 'like --master, with faster failover (all servers or none)')
    .option('--lease-reads', 'the master reads from memory: faster, but stale if its clock stops')
    .option('--store', 'run a key-value store (all servers or none)')
    .option('--leaderless', 'run a leaderless key-value store (all servers or none)')
    .option('--thrifty', 'with --leaderless: ask only as many servers as a quorum needs')
    .option(
      '--journal',
      'keep the state in a journal (write-ahead log): a save appends only the changes',
    )
    .option('--members', 'allow membership changes at run time (all servers or none)');
}

function addServerFlags(command: Command): void {
  command
    .option('--lease <MS>', `with --heartbeats: the lease's length (default: ${DEFAULT_WINDOW_MS})`)
    .option('--cluster <FILE>', 'JSON like {"A": "10.0.0.1:1234", …}; replaces config.ts')
    .option('--listen <ADDRESS>', 'override the address to bind to, like 0.0.0.0:1234')
    .option('--state-dir <DIR>', 'where the state is kept', DEFAULT_STATE_DIR)
    .option('--rejoin', 'if the state is lost: catch up, and vote once it is safe')
    .option('--new-cluster', 'this server has never voted: wait only for a quorum')
    .option('--moved', 'these copied files are the latest: wait only for a quorum')
    .option('--external-lock', 'start even if the system cannot lock the files')
    .option('--prefer <UID>', 'with --master: hand the lease to this server once it has caught up')
    .option(
      '--keep-links <N>',
      'with --store: the most links that a compaction keeps (default: 10000)',
    )
    .option('--join <A=ADDRESS>', 'join the cluster through this server; needs --listen')
    .option('--passive', 'with --join: replicate, but never vote');
}

function addHttpFlags(command: Command): void {
  command
    .option('--http <ADDRESS>', 'serve a store over HTTP, on this port or on HOST:PORT')
    .option(
      '--http-token-file <FILE>',
      `the bearer token for HTTP clients, ${MIN_KEY_BYTES} characters or more, in a file that ` +
        'only you may read',
    )
    .option('--http-cert-file <FILE>', 'serve HTTPS with this certificate (PEM)')
    .option('--http-key-file <FILE>', "the certificate's key (PEM), in a private file")
    .option(
      '--http-allow-origin <ORIGIN>',
      'allow CORS requests from this origin, like http://localhost:5173 (repeatable)',
      (origin: string, origins: readonly string[] = []) => [...origins, origin],
    );
}

function addNetworkFlags(command: Command): void {
  command
    .option('--key-file <FILE>', KEY_FILE_HELP)
    .option('--trust-network', 'allow unencrypted access from other machines')
    .option('--drop <P>', 'drop a datagram to a peer with this probability', '0')
    .option('--duplicate <P>', 'send a datagram to a peer twice with this probability', '0')
    .option('--delay <MIN-MAX>', 'delay datagrams to peers, in milliseconds', '0-0');
}

function addOutputFlags(command: Command): void {
  command
    .option('-v, --verbose', 'show all events, not only the main ones')
    .option('-q, --quiet', 'show no events, which saves the time to format them')
    .option('--time <STYLE>', 'short: minutes and seconds; full: date and time of day', 'short')
    .option('--no-color', 'plain text (also: NO_COLOR; the opposite: FORCE_COLOR)')
    .option('--trace <FILE>', 'append every event to this file, one line of JSON each')
    .option('--trace-limit <MB>', 'rotate the trace file to FILE.1 at this size');
}

/** Matches the names of the flags that need the code of parts II and III. */
const EXTENSION_FLAG =
  /^(?:store|leaderless|thrifty|journal|members|prefer|keep-links|join|passive|http.*)$/;

/** `--help` fits on one screen, with these flags of part I, and then these of the other parts. */
const SHORT_HELP = {
  plain: `master heartbeats cluster state-dir rejoin new-cluster key-file trust-network drop delay
    verbose quiet trace`.split(/\s+/),
  extensions: ['store', 'leaderless', 'members', 'http'],
};

const EXAMPLES = `
Examples:
  node --import tsx server.ts A
  node --import tsx server.ts B --master --state-dir /var/lib/paxos
  node --import tsx server.ts A --store --state-dir stores --http 8001
  node --import tsx server.ts A --leaderless --http 8001
  node --import tsx server.ts B --journal
  node --import tsx server.ts C --master --prefer B    same flags on all servers
  node --import tsx server.ts A --members --new-cluster  at its first start
  node --import tsx server.ts D --join A=127.0.0.1:1234 --listen 127.0.0.1:1237
  node --import tsx server.ts D --members              after it has joined
  node --import tsx server.ts C --drop 0.2 --duplicate 0.1 --delay 0-50 --trace c.ndjson

Ctrl-C stops the server gracefully; a second Ctrl-C stops it at once.`;

function createCommand(): Command {
  const command = new Command('server.ts')
    .description('One server of the cluster. Start each in a terminal of its own.')
    .argument('<uid>', 'which server this is, like A or D2');
  addKindFlags(command.optionsGroup('The cluster:'));
  addServerFlags(command.optionsGroup('The server:'));
  addHttpFlags(command.optionsGroup('HTTP (with --store or --leaderless):'));
  addNetworkFlags(command.optionsGroup('The network:'));
  addOutputFlags(command.optionsGroup('What is printed and recorded:'));
  return command;
}

function shortenHelp(command: Command): void {
  const lastRows = command.options
    .filter((option) => SHORT_HELP.extensions.includes(option.name()))
    .map(({ flags, description }) => [flags, description] as const);
  useShortHelp(
    command,
    [...lastRows, ['--help all', 'all flags, with examples']],
    (option) => SHORT_HELP.plain.includes(option.name()),
    'node --import tsx server.ts A --master',
  );
}

/** A parsed command line. The values of its flags are not validated yet. */
export interface CommandLine {
  readonly uid: Uid;
  readonly flags: OptionValues;
  /** Whether a flag needs part II or III. */
  readonly needsExtensions: boolean;
}

/** Parses the arguments after the program's name. Throws a `UsageError`. Exits after the help. */
export function parseCommandLine(args: readonly string[]): CommandLine {
  const command = createCommand();
  if (args.includes('all')) command.addHelpText('after', EXAMPLES);
  else shortenHelp(command);
  const [name = ''] = parseArguments(command, args);
  if (command.opts()['heartbeats'] === true) command.setOptionValue('master', true);
  const flags = command.opts();
  const isGiven = (option: Option) => flags[option.attributeName()] !== undefined;
  return {
    uid: parseServerName(name),
    flags,
    needsExtensions: command.options
      .filter(isGiven)
      .some((flag) => EXTENSION_FLAG.test(flag.name())),
  };
}
