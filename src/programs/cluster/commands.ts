/**
 * Parses and completes the commands of the cluster prompt, from a table with one row per command.
 * Commands for server and network faults have the same syntax as in stories.
 */
import type { Uid } from '../../composable-paxos.ts';
import { normalUid } from '../../shell/config/cluster.ts';
import { closestName } from '../../shell/config/typos.ts';
import { whyNoValue } from '../client/options.ts';
import type { Direction } from '../common/udp-relay.ts';

/** A lifecycle action on a server process. */
export type Turn = 'kill' | 'stop' | 'start' | 'restart' | 'pause' | 'resume';

export type Command =
  | { readonly kind: 'fire' | 'set'; readonly server: Uid; readonly value: string }
  | { readonly kind: 'read'; readonly server: Uid; readonly isLocal: boolean }
  /** A null `server` means all servers. */
  | { readonly kind: 'status'; readonly server: Uid | null }
  | { readonly kind: Turn; readonly server: Uid }
  | { readonly kind: 'cut'; readonly directions: readonly Direction[] }
  /** Without `directions`, all cuts and the packet loss are removed. */
  | { readonly kind: 'mend'; readonly directions?: readonly Direction[] }
  | { readonly kind: 'loss'; readonly probability: number }
  | { readonly kind: 'wait'; readonly ms: number }
  | { readonly kind: 'help' | 'quit' };

const MAX_WAIT_MS = 3_600_000;

interface Row {
  /** The command's name and its aliases. */
  readonly words: readonly string[];
  /** The help lines: syntax and description. */
  readonly help: readonly (readonly [usage: string, does: string])[];
  /** Parses the arguments. Returns an error message if they are invalid. */
  readonly read: (rest: string, uids: readonly Uid[]) => Command | string;
  /** Returns the Tab completions of the arguments. Omitted if the command takes none. */
  readonly offers?: (uids: readonly Uid[]) => readonly string[];
}

const ROWS: readonly Row[] = [
  {
    words: ['fire', 'submit'],
    help: [['fire A hello', 'sends a value to A without waiting (also: submit)']],
    read: (rest, uids) => readValue('fire', rest, uids),
    offers: (uids) => uids.map((uid) => `${uid} `),
  },
  {
    words: ['set', 'request'],
    help: [['set A hello', 'the same, and reports when it is chosen (also: request)']],
    read: (rest, uids) => readValue('set', rest, uids),
    offers: (uids) => uids.map((uid) => `${uid} `),
  },
  {
    words: ['read'],
    help: [['read A', 'reads the latest value (read A local: what A has, possibly stale)']],
    read: readQuestion,
    offers: (uids) => [...uids, ...uids.map((uid) => `${uid} local`)],
  },
  {
    words: ['status'],
    help: [['status [A]', 'the status of A, or of all servers']],
    read: (rest, uids) =>
      rest === '' ? { kind: 'status', server: null } : onServer('status', rest, uids),
    offers: (uids) => uids,
  },
  turn('kill', 'ends B with SIGKILL, in the middle of whatever it does (also: crash)', 'crash'),
  turn('stop', 'stops B gracefully, as Ctrl-C does'),
  turn('start', 'starts B again, on the state that it has saved'),
  turn('restart', 'the same, but stops B first if it is running'),
  turn('pause', 'B is paused, as by Ctrl-Z …'),
  turn('resume', '… and continues'),
  {
    words: ['cut'],
    help: [
      ['cut A', 'from now on A is cut off from its peers; clients still reach A …'],
      ['cut A->BC', '… or nothing gets from A to B or C …'],
      ['cut A|BC', '… or nothing gets from one group to the other; cuts add up'],
    ],
    read: (rest, uids) => readLinks('cut', rest, uids),
    offers: offeredLinks,
  },
  {
    words: ['mend'],
    help: [['mend [A->BC]', 'removes all cuts and the packet loss, or only this cut']],
    read: (rest, uids) =>
      /^(?:all)?$/i.test(rest) ? { kind: 'mend' } : readLinks('mend', rest, uids),
    offers: offeredLinks,
  },
  {
    words: ['loss'],
    help: [['loss 0.2', 'every datagram between servers is lost with this probability']],
    read: readLoss,
    offers: () => [],
  },
  {
    words: ['wait'],
    help: [['wait 1000', 'this many milliseconds pass before the next line of a script']],
    read: readWait,
    offers: () => [],
  },
  alone('help', 'lists the commands'),
  alone('quit', 'ends the servers and this program (also: Ctrl-C, Ctrl-D)'),
];

/** The syntax and description of each command, as `help` lists them. */
export const COMMANDS = ROWS.flatMap(({ help }) => help);

/** Parses a line. Returns an error message if it is invalid. */
export function readCommand(line: string, uids: readonly Uid[]): Command | string {
  const [, word = '', rest = ''] = /^(\S+)\s*(.*)$/su.exec(line.trim()) ?? [];
  const row = ROWS.find(({ words }) => words.includes(word.toLowerCase()));
  if (row !== undefined) return row.read(rest, uids);
  const meant = closestName(
    word,
    ROWS.flatMap(({ words }) => words),
  );
  const advice = meant === null ? '"help" lists the commands' : `did you mean "${meant}"?`;
  return `there is no command "${word}"; ${advice}`;
}

/** Returns the Tab completions of a line, each as a whole line. */
export function completionsOf(line: string, uids: readonly Uid[]): readonly string[] {
  const [, word = '', gap = '', rest = ''] = /^(\S*)(\s*)(.*)$/su.exec(line) ?? [];
  if (gap === '') {
    const all = ROWS.flatMap(({ words, offers }) => {
      return words.map((one) => (offers === undefined ? one : `${one} `));
    });
    return all.filter((it) => it.startsWith(word));
  }
  const offers = ROWS.find(({ words }) => words.includes(word))?.offers?.(uids) ?? [];
  return offers.filter((it) => it.startsWith(rest)).map((it) => `${word} ${it}`);
}

function turn(kind: Turn, does: string, ...others: readonly string[]): Row {
  const read = (rest: string, uids: readonly Uid[]) => onServer(kind, rest, uids);
  return { words: [kind, ...others], help: [[`${kind} B`, does]], read, offers: (uids) => uids };
}

function alone(kind: 'help' | 'quit', does: string): Row {
  const read = (rest: string) => (rest === '' ? { kind } : `"${kind}" takes no arguments`);
  return { words: [kind], help: [[kind, does]], read };
}

function readValue(kind: 'fire' | 'set', rest: string, uids: readonly Uid[]): Command | string {
  const [, name = '', value = ''] = /^(\S+)\s*(.*)$/su.exec(rest) ?? [];
  const server = normalUid(name);
  if (!uids.includes(server)) return noServer(kind, name, uids);
  if (value === '') return `"${kind} ${server}" needs a value, like "${kind} ${server} hello"`;
  const meant = withoutQuotes(value);
  return whyNoValue(meant) ?? { kind, server, value: meant };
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

function readQuestion(rest: string, uids: readonly Uid[]): Command | string {
  const [name = '', local, ...more] = rest.split(/\s+/);
  const server = normalUid(name);
  if (!uids.includes(server)) return noServer('read', name, uids);
  if (more.length > 0 || (local !== undefined && local !== 'local')) {
    return '"read" takes a server and optionally "local", like "read A local"';
  }
  return { kind: 'read', server, isLocal: local === 'local' };
}

function onServer<Kind extends 'status' | Turn>(kind: Kind, name: string, uids: readonly Uid[]) {
  const server = normalUid(name);
  return uids.includes(server) ? { kind, server } : noServer(kind, name, uids);
}

function noServer(word: string, server: string, uids: readonly Uid[]): string {
  const known = uids.join(', ');
  if (server === '') return `"${word}" needs a server, like "${word} ${uids[0]}"`;
  return `there is no server ${JSON.stringify(server)} in this cluster, only ${known}`;
}

function readLinks(kind: 'cut' | 'mend', rest: string, uids: readonly Uid[]): Command | string {
  const [, left = '', sign = '|', right = others(left, uids)] =
    /^([A-Z][A-Z0-9]*)(?:(\||->)([A-Z][A-Z0-9]*))?$/.exec(normalUid(rest).replaceAll(/\s/g, '')) ??
    [];
  if (left === '') return `"${kind}" must be followed by A, A->BC or A|BC`;
  const from = serversIn(left);
  const to = serversIn(right);
  const named = [...from, ...to];
  const stranger = named.find((uid) => !uids.includes(uid));
  if (stranger !== undefined) return noServer(kind, stranger, uids);
  if (new Set(named).size < named.length) return 'a cut may name each server only once';
  const there = from.flatMap((a) => to.map((b): Direction => [a, b]));
  const back = there.map(([a, b]): Direction => [b, a]);
  return { kind, directions: sign === '->' ? there : [...there, ...back] };
}

function offeredLinks(uids: readonly Uid[]): readonly string[] {
  if (uids.length === 1) return [];
  return uids.flatMap((uid) => [`${uid}|${others(uid, uids)}`, `${uid}->${others(uid, uids)}`]);
}

function others(group: string, uids: readonly Uid[]): string {
  return uids.filter((uid) => !serversIn(group).includes(uid)).join('');
}

/** Splits a group like `ABD2` into its servers. */
function serversIn(group: string): readonly Uid[] {
  return group.match(/[A-Z][0-9]*/g) ?? [];
}

function readWait(rest: string): Command | string {
  const ms = Number(rest);
  if (/^\d+$/.test(rest) && ms <= MAX_WAIT_MS) return { kind: 'wait', ms };
  return `"wait" must be followed by milliseconds, ${MAX_WAIT_MS} at most`;
}

function readLoss(rest: string): Command | string {
  const probability = Number(rest);
  if (/^\d*\.?\d+$/.test(rest) && probability <= 1) return { kind: 'loss', probability };
  return '"loss" must be followed by a probability from 0 to 1, like 0.2';
}
