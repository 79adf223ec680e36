/**
 * Parsing and Tab completion for the interactive prompt of `npm run cluster`. A table with one row
 * per command drives both. Commands for server and network faults accept the same syntax as in
 * stories.
 */
import type { Uid } from '../../composable-paxos.ts';
import { normalizeUid } from '../../io/cluster.ts';
import { validateValue } from '../client/options.ts';
import type { Direction } from './udp-relay.ts';

const SERVER_ACTIONS = ['kill', 'stop', 'start', 'restart', 'pause', 'resume'] as const;
/** A lifecycle action on a server process. */
export type ServerAction = (typeof SERVER_ACTIONS)[number];

export type ClusterCommand =
  /** A write. `set` waits for the reply, and `fire` (fire-and-forget) does not. */
  | { readonly kind: 'fire' | 'set'; readonly server: Uid; readonly value: string }
  | { readonly kind: 'read'; readonly server: Uid; readonly isLocal: boolean }
  /** A null `server` means all servers. */
  | { readonly kind: 'status'; readonly server: Uid | null }
  | { readonly kind: ServerAction; readonly server: Uid }
  | { readonly kind: 'cut'; readonly directions: readonly Direction[] }
  /** `heal`, or its alias `mend`. Without `directions`, it removes all cuts and the packet loss. */
  | { readonly kind: 'mend'; readonly directions?: readonly Direction[] }
  | { readonly kind: 'loss'; readonly probability: number }
  | { readonly kind: 'wait'; readonly ms: number }
  | { readonly kind: 'help' | 'quit' };

const MAX_WAIT_MS = 3_600_000;

const FIRST_WORD_AND_REST = /^(\S+)\s*(.*)$/su;
/** Like `FIRST_WORD_AND_REST`, but also captures the spaces, and matches an empty line. */
const WORD_SPACES_AND_REST = /^(\S*)(\s*)(.*)$/su;
const EMPTY_OR_ALL = /^(?:all)?$/i;
const DECIMAL_NUMBER = /^\d*\.?\d+$/;

interface CommandSpec {
  /** The command's name and its aliases. */
  readonly names: readonly string[];
  /** A name that is accepted, but neither listed nor completed. */
  readonly unlistedAlias?: string;
  /** The help lines: syntax and description. */
  readonly help: readonly (readonly [usage: string, description: string])[];
  /** Parses the arguments. Returns an error message if they are invalid. */
  readonly parse: (args: string, uids: readonly Uid[]) => ClusterCommand | string;
  /** Returns the Tab completions of the arguments. Omitted if the command takes none. */
  readonly completions?: (uids: readonly Uid[]) => readonly string[];
}

const COMMAND_SPECS: readonly CommandSpec[] = [
  {
    names: ['fire', 'submit'],
    help: [['fire A hello', 'sends a value to A without waiting (also: submit)']],
    parse: (args, uids) => parseWrite('fire', args, uids),
    completions: (uids) => uids.map((uid) => `${uid} `),
  },
  {
    names: ['set', 'request'],
    help: [['set A hello', 'the same, and reports when it is chosen (also: request)']],
    parse: (args, uids) => parseWrite('set', args, uids),
    completions: (uids) => uids.map((uid) => `${uid} `),
  },
  {
    names: ['read'],
    help: [['read A', 'reads the latest value (read A local: what A has, maybe stale)']],
    parse: parseRead,
    completions: (uids) => [...uids, ...uids.map((uid) => `${uid} local`)],
  },
  {
    names: ['status'],
    help: [['status [A]', 'the status of A, or of all servers']],
    parse: (args, uids) =>
      args === '' ? { kind: 'status', server: null } : parseServerArgument('status', args, uids),
    completions: (uids) => uids,
  },
  serverActionSpec('kill', 'kills B immediately with SIGKILL (also: crash)', 'crash'),
  serverActionSpec('stop', 'stops B gracefully, as Ctrl-C does'),
  serverActionSpec('start', 'starts B again from its saved state'),
  serverActionSpec('restart', 'the same, but stops B first if it is running'),
  serverActionSpec('pause', 'suspends B, as Ctrl-Z does'),
  serverActionSpec('resume', 'lets a paused B continue'),
  {
    names: ['cut'],
    help: [
      ['cut A', 'cuts A off from its peers; clients still reach A'],
      ['cut A->BC', 'blocks datagrams from A to B and C'],
      ['cut A|BC', 'blocks datagrams between the two groups; earlier cuts remain'],
    ],
    parse: (args, uids) => parseDirections('cut', args, uids),
    completions: completeDirections,
  },
  {
    names: ['heal'],
    unlistedAlias: 'mend',
    help: [['heal [A->BC]', 'removes all cuts and the packet loss, or only this cut']],
    parse: (args, uids) =>
      EMPTY_OR_ALL.test(args) ? { kind: 'mend' } : parseDirections('mend', args, uids),
    completions: completeDirections,
  },
  {
    names: ['loss'],
    help: [['loss 0.2', 'drops each datagram between servers with this probability']],
    parse: parseLoss,
    completions: () => [],
  },
  {
    names: ['wait'],
    help: [['wait 1000', 'waits this many milliseconds before the next line of a script']],
    parse: parseWait,
    completions: () => [],
  },
  noArgumentSpec('help', 'lists the commands'),
  noArgumentSpec('quit', 'ends the servers and this program (also: Ctrl-C, Ctrl-D)'),
];

/** The syntax and description of each command, as `help` lists them. */
export const COMMANDS = COMMAND_SPECS.flatMap(({ help }) => help);

/** Parses a line. Returns an error message if it is invalid. */
export function parseClusterCommand(line: string, uids: readonly Uid[]): ClusterCommand | string {
  const [, word = '', args = ''] = FIRST_WORD_AND_REST.exec(line.trim()) ?? [];
  const spec = findSpec(word.toLowerCase());
  if (spec !== undefined) return spec.parse(args, uids);
  return `there is no command "${word}"; "help" lists the commands`;
}

/** Whether a line is a valid command that acts on a server process. */
export function isServerAction(line: string, uids: readonly Uid[]): boolean {
  const command = parseClusterCommand(line, uids);
  return typeof command !== 'string' && SERVER_ACTIONS.some((kind) => kind === command.kind);
}

/** Returns the Tab completions of a line, each as a whole line. */
export function completeClusterCommand(line: string, uids: readonly Uid[]): readonly string[] {
  const [, word = '', separator = '', args = ''] = WORD_SPACES_AND_REST.exec(line) ?? [];
  if (separator === '') {
    const all = COMMAND_SPECS.flatMap(({ names, completions }) => {
      return names.map((name) => (completions === undefined ? name : `${name} `));
    });
    return all.filter((completion) => completion.startsWith(word));
  }
  const completions = findSpec(word)?.completions?.(uids) ?? [];
  return completions
    .filter((completion) => completion.startsWith(args))
    .map((completion) => `${word} ${completion}`);
}

function findSpec(name: string): CommandSpec | undefined {
  return COMMAND_SPECS.find((spec) => spec.names.includes(name) || spec.unlistedAlias === name);
}

function serverActionSpec(
  kind: ServerAction,
  description: string,
  ...aliases: readonly string[]
): CommandSpec {
  const parse = (args: string, uids: readonly Uid[]) => parseServerArgument(kind, args, uids);
  return {
    names: [kind, ...aliases],
    help: [[`${kind} B`, description]],
    parse,
    completions: (uids) => uids,
  };
}

function noArgumentSpec(kind: 'help' | 'quit', description: string): CommandSpec {
  const parse = (args: string) =>
    args === '' ? { kind } : `"${kind}" takes no arguments, but got "${args}"`;
  return { names: [kind], help: [[kind, description]], parse };
}

function parseWrite(
  kind: 'fire' | 'set',
  args: string,
  uids: readonly Uid[],
): ClusterCommand | string {
  const [, name = '', value = ''] = FIRST_WORD_AND_REST.exec(args) ?? [];
  const server = normalizeUid(name);
  if (!uids.includes(server)) return describeBadServer(kind, name, uids);
  if (value === '') return `"${kind} ${server}" needs a value, like "${kind} ${server} hello"`;
  const unquoted = withoutQuotes(value);
  return validateValue(unquoted) ?? { kind, server, value: unquoted };
}

/** Removes surrounding double quotes, which shell users put around text with spaces. */
function withoutQuotes(text: string): string {
  if (!/^".*"$/s.test(text)) return text;
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'string' ? value : text;
  } catch {
    return text;
  }
}

function parseRead(args: string, uids: readonly Uid[]): ClusterCommand | string {
  const [name = '', local, ...more] = args.split(/\s+/);
  const server = normalizeUid(name);
  if (!uids.includes(server)) return describeBadServer('read', name, uids);
  if (more.length > 0 || (local !== undefined && local !== 'local')) {
    return `"read" takes a server and optionally "local", like "read A local", but got "${args}"`;
  }
  return { kind: 'read', server, isLocal: local === 'local' };
}

function parseServerArgument<Kind extends 'status' | ServerAction>(
  kind: Kind,
  name: string,
  uids: readonly Uid[],
) {
  const server = normalizeUid(name);
  return uids.includes(server) ? { kind, server } : describeBadServer(kind, name, uids);
}

function describeBadServer(word: string, server: string, uids: readonly Uid[]): string {
  const known = uids.join(', ');
  if (server === '') return `"${word}" needs a server, like "${word} ${uids[0]}"`;
  return `there is no server ${JSON.stringify(server)} in this cluster, only ${known}`;
}

function parseDirections(
  kind: 'cut' | 'mend',
  args: string,
  uids: readonly Uid[],
): ClusterCommand | string {
  // Matches `A`, `A->BC` or `A|BC`. A single group is cut off from all other servers.
  const [, left = '', operator = '|', right = remainingServers(left, uids)] =
    /^([A-Z][A-Z0-9]*)(?:(\||->)([A-Z][A-Z0-9]*))?$/.exec(
      normalizeUid(args).replaceAll(/\s/g, ''),
    ) ?? [];
  const name = kind === 'mend' ? 'heal' : kind;
  if (left === '') {
    const forms = 'A (one server), A->BC (one direction) or A|BC (both directions)';
    return `"${name}" must be followed by servers, like ${forms}${butGot(args)}`;
  }
  const from = splitGroup(left);
  const to = splitGroup(right);
  const allServers = [...from, ...to];
  const unknownUid = allServers.find((uid) => !uids.includes(uid));
  if (unknownUid !== undefined) return describeBadServer(name, unknownUid, uids);
  if (new Set(allServers).size < allServers.length) {
    return `"${name} ${args}" names a server twice: each server may appear only once`;
  }
  const forward = from.flatMap((a) => to.map((b): Direction => [a, b]));
  const backward = forward.map(([a, b]): Direction => [b, a]);
  return { kind, directions: operator === '->' ? forward : [...forward, ...backward] };
}

function completeDirections(uids: readonly Uid[]): readonly string[] {
  if (uids.length === 1) return [];
  return uids.flatMap((uid) => [
    `${uid}|${remainingServers(uid, uids)}`,
    `${uid}->${remainingServers(uid, uids)}`,
  ]);
}

function remainingServers(group: string, uids: readonly Uid[]): string {
  return uids.filter((uid) => !splitGroup(group).includes(uid)).join('');
}

/** Splits a group like `ABD2` into its servers. */
function splitGroup(group: string): readonly Uid[] {
  return group.match(/[A-Z][0-9]*/g) ?? [];
}

function parseWait(args: string): ClusterCommand | string {
  const ms = Number(args);
  if (/^\d+$/.test(args) && ms <= MAX_WAIT_MS) return { kind: 'wait', ms };
  return `"wait" must be followed by 0 to ${MAX_WAIT_MS} whole milliseconds${butGot(args)}`;
}

function parseLoss(args: string): ClusterCommand | string {
  const probability = Number(args);
  if (DECIMAL_NUMBER.test(args) && probability <= 1) return { kind: 'loss', probability };
  return `"loss" must be followed by a probability from 0 to 1, like 0.2${butGot(args)}`;
}

/** Returns the end of an error message that quotes the arguments; empty if there are none. */
function butGot(args: string): string {
  return args === '' ? '' : `, but got "${args}"`;
}
