/**
 * Help and error texts about the server's extensions: the key-value store, membership changes and
 * leaderless mode. A server that runs without extensions still lists their flags, and explains why
 * it refuses requests that need one. Such a server imports nothing from `src/store/`, where the
 * extensions are defined, so the texts are repeated here. Tests check that both copies match.
 */

type FlagHelp = readonly [flags: string, help: string];

/** The flags that select a kind of server. */
const MODE_FLAGS: readonly FlagHelp[] = [
  ['--store', 'run a key-value store (all servers or none)'],
  ['--leaderless', 'run a leaderless key-value store (all servers or none)'],
  ['--members', 'allow membership changes at run time (all servers or none)'],
];

/** The last lines of `server.ts --help`. */
export const SHORT_HELP: readonly FlagHelp[] = [
  ...MODE_FLAGS,
  ['--http <ADDRESS>', 'serve HTTP (for a key-value store)'],
  ['--help all', 'all flags, with examples'],
];

/** The flags that configure the key-value store and membership changes. */
export const STORE_AND_MEMBERSHIP_FLAGS: readonly FlagHelp[] = [
  ['--prefer <UID>', 'with --master: hand the lease to this server once it has caught up'],
  ['--keep-links <N>', 'with --store: the most links that a compaction keeps (default: 10000)'],
  ['--join <A=ADDRESS>', 'join the cluster through this server; needs --listen'],
  ['--passive', 'with --join: replicate, but never vote'],
];

/**
 * All flags of the extensions, so that they can be recognised in a mistyped command line.
 * The help texts in this list are never printed, so some are empty.
 */
export const EXTENSION_FLAGS: readonly FlagHelp[] = [
  ...MODE_FLAGS,
  ...STORE_AND_MEMBERSHIP_FLAGS,
  ['--thrifty', ''],
  ['--journal', ''],
  ['--http <ADDRESS>', ''],
  ['--http-token-file <FILE>', ''],
  ['--http-cert-file <FILE>', ''],
  ['--http-key-file <FILE>', ''],
  ['--http-allow-origin <ORIGIN>', ''],
];

const NOT_A_STORE =
  'this server is not a store: start all servers with --store, and with a new --state-dir';
const FIXED_MEMBERS = 'this server has fixed members: start all servers with --members';

/** The reason for refusing each type of client request that only an extension handles. */
export const EXTENSION_REQUEST_REFUSALS: ReadonlyMap<string, string> = new Map([
  ['query', NOT_A_STORE],
  ['quorum_query', NOT_A_STORE],
  ['members', FIXED_MEMBERS],
  ['change', FIXED_MEMBERS],
]);
