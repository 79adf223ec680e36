/**
 * The grammar of stories: one row for each command, with its usage, help text, pattern, action and
 * completions.
 *
 * In the patterns, `[A-Z]\d*` is a server, such as `A` or `B2`, and `c[0-9]` is a client.
 */
import type { MembersChange } from '../../store/messages/messages.ts';
import { type Machine, placeholderAddresses } from '../world/machine.ts';
import type { StoryActions } from './actions.ts';
import { unescapeStoryValue } from './escaping.ts';
import { caseHint } from './tidy.ts';

/**
 * A feature that a cluster must have for a command to be offered as a completion: key-value stores,
 * master leases, membership changes, or servers that save without a journal.
 */
export type Trait = 'stores' | 'leases' | 'members' | 'no journals';

/** One command of a story. */
export interface Command {
  /**
   * The syntax that the help shows. In it, a datagram selector such as `A->BC accept` means all
   * datagrams of that type in flight from A to B or C. The sender, the receivers and the type are
   * each optional. `all` selects everything, and `A->B accept 2nd` selects the second match.
   */
  readonly usage: string;
  /** The description in the help text. */
  readonly does: string;
  readonly pattern: RegExp;
  /** Executes the command. The strings are the pattern's capture groups, empty if unmatched. */
  readonly act: (story: StoryActions, a: string, b: string, c: string) => void;
  /**
   * Completion templates for a prompt. `…` is free text, and words in capitals are placeholders:
   *
   *   - `UP`, `DOWN`, `NEW`, `PAUSED`, `ASLEEP`: a server in that state. `ANY`: any server.
   *   - `FLIGHT`: a datagram in flight. `KEPT`: one that `keep` or `hold back` has stored.
   *   - `LINK`: a network connection, like `A->B`. `CUT`: a connection that is cut.
   *   - `POINT`: a place in the server's code at which it can crash. `STEP`: a step of a save.
   *   - `RULE`: the name of a deliberate bug.
   */
  readonly offers: readonly string[];
  /** The feature without which the command is not offered. */
  readonly needs?: Trait;
}

const SERVERS_PATTERN = '[A-Z]\\d*(?: [A-Z]\\d*)*';
/** The pattern of `cluster`. It captures the servers, all options but the seed, and the seed. */
const CLUSTER_PATTERN_PARTS = [
  `^cluster (${SERVERS_PATTERN})(`,
  '(?: of stores| without a leader)?',
  '(?: with (?:leases|heartbeats)(?: for [A-Z]\\d*)?)?',
  '(?: without lease reads)?',
  '(?: with journals)?',
  '(?: with members(?: [A-Z]\\d*)+)?',
  '(?: clocks(?: [A-Z]\\d* [0-9.]+)+)?',
  ')(?: seed (\\d+))?$',
];

/** Defines a command on one server. `completion` is its template, such as `pause UP`. */
function serverCommand(completion: string, does: string, act: (server: Machine) => void): Command {
  const verb = completion.slice(0, completion.lastIndexOf(' '));
  const pattern = new RegExp(`^${verb} ([A-Z]\\d*)$`);
  const actOnServer: Command['act'] = (story, uid) => act(story.machine(uid));
  return { usage: `${verb} A`, does, pattern, act: actOnServer, offers: [completion] };
}

/** Defines a command on datagrams in flight. */
function datagramCommand(verb: string, does: string, act: Command['act']): Command {
  const offers = [`${verb} all`, `${verb} FLIGHT`];
  return { usage: `${verb} …`, does, pattern: new RegExp(`^${verb} (.+)$`), act, offers };
}

const SETUP_COMMANDS: readonly Command[] = [
  {
    // The syntax is too long for one line of the help, so it continues in the description.
    usage: 'cluster A B [of stores | without a leader] [with leases | heartbeats [for B]] …',
    does:
      '… [without lease reads] [with journals] [with members A] [clocks A 0.5 B 2] [seed 7]: ' +
      'creates the servers',
    pattern: new RegExp(CLUSTER_PATTERN_PARTS.join('')),
    act: (story, uids, options, seed) => story.createCluster(uids, options, seed),
    offers: [
      'cluster A B C',
      'cluster A B C with leases',
      'cluster A B C of stores',
      'cluster A B C without a leader',
      'cluster A B C D E',
      'cluster A B C with journals',
      'cluster A B C D with members A B C',
    ],
  },
  {
    usage: 'start A B C',
    does: 'starts servers; a crashed one recovers from its disk',
    pattern: new RegExp(`^start (${SERVERS_PATTERN})$`),
    act: (story, uids) => story.start(uids),
    offers: ['start NEW', 'start DOWN'],
  },
  {
    usage: 'start C D of the cluster C D',
    does: 'starts servers with a cluster file that lists only the given members',
    pattern: new RegExp(`^start (${SERVERS_PATTERN}) of the cluster (${SERVERS_PATTERN})$`),
    act: (story, uids, cluster) => story.start(uids, cluster),
    offers: [],
  },
];

const CLIENT_COMMANDS: readonly Command[] = [
  {
    usage: 'submit A hello',
    does: "a client's value arrives at A (it may contain escapes like `\\u202e` and `\\\\`)",
    pattern: /^submit ([A-Z]\d*) (.+)$/,
    act: (story, uid, value) => story.submit(uid, value),
    offers: ['submit UP …'],
  },
  {
    usage: 'request A c1 hello',
    does: 'client c1 asks A, and waits for an answer; the same value again is the same request',
    pattern: /^request ([A-Z]\d*) (c[0-9]) (.+)$/,
    act: (story, uid, client, value) =>
      story.sendRequest(uid, client, { type: 'request', value: unescapeStoryValue(value) }),
    offers: ['request UP c1 …'],
  },
  {
    usage: 'query A c1 get color',
    does: 'client c1 sends this query to the key-value store at A',
    pattern: /^query ([A-Z]\d*) (c[0-9]) (.+)$/,
    act: (story, uid, client, query) =>
      story.sendRequest(uid, client, {
        type: 'query',
        query: unescapeStoryValue(query),
        isLocal: false,
      }),
    offers: ['query UP c1 get color', 'query UP c1 lock job'],
    needs: 'stores',
  },
  {
    usage: 'quorum-query A c1 get color',
    does: '… the same, but as a quorum read',
    pattern: /^quorum-query ([A-Z]\d*) (c[0-9]) (.+)$/,
    act: (story, uid, client, query) =>
      story.sendRequest(uid, client, { type: 'quorum_query', query: unescapeStoryValue(query) }),
    offers: ['quorum-query UP c1 get color', 'quorum-query UP c1 lock job'],
    needs: 'stores',
  },
  {
    usage: 'read A c1 [locally]',
    does: 'client c1 asks A for the value',
    pattern: /^read ([A-Z]\d*) (c[0-9])( locally)?$/,
    act: (story, uid, client, locally) =>
      story.sendRequest(uid, client, { type: 'read', isLocal: locally !== '' }),
    offers: ['read UP c1', 'read UP c1 locally'],
  },
  {
    usage: 'change A c1 remove B, vote B2',
    does: 'asks A to change the members (`join D` adds a future voter, `follow E` a non-voter)',
    pattern: /^change ([A-Z]\d*) (c[0-9]) (.+)$/,
    act: (story, uid, client, change) =>
      story.sendRequest(uid, client, { type: 'change', ...parseMembersChange(change) }),
    offers: ['join', 'vote', 'follow', 'remove'].map((verb) => `change UP c4 ${verb} ANY`),
    needs: 'members',
  },
  {
    usage: 'transfer A c1 to B',
    does: 'client c1 asks A to make B the master',
    pattern: /^transfer ([A-Z]\d*) (c[0-9]) to ([A-Z]\d*)$/,
    act: (story, uid, client, to) => story.sendRequest(uid, client, { type: 'transfer', to }),
    offers: ['transfer ANY c3 to ANY'],
    needs: 'leases',
  },
];

const NETWORK_COMMANDS: readonly Command[] = [
  {
    usage: 'deliver all',
    does: 'everything arrives, including the replies, until nothing is in flight',
    pattern: /^deliver all$/,
    act: (story) => story.deliverAll(),
    offers: ['deliver all'],
  },
  {
    usage: 'deliver A->BC accept',
    does: 'delivers the matching datagrams, oldest first',
    pattern: /^deliver (.+)$/,
    act: (story, selector) => story.deliver(selector),
    offers: ['deliver FLIGHT'],
  },
  datagramCommand('drop', 'drops the matching datagrams', (story, selector) =>
    story.drop(selector),
  ),
  datagramCommand('keep', 'puts copies of the matching datagrams aside', (story, selector) =>
    story.stashCopies(selector),
  ),
  {
    usage: 'bring back …',
    does: 'puts matching datagrams from `keep` or `hold back` in flight again',
    pattern: /^bring back (.+)$/,
    act: (story, selector) => story.unstash(selector),
    offers: ['bring back KEPT'],
  },
  datagramCommand(
    'hold back',
    'puts the matching datagrams aside until they are brought back',
    (story, selector) => story.stash(selector),
  ),
  datagramCommand('repeat', 'duplicates the matching datagrams', (story, selector) =>
    story.duplicate(selector),
  ),
  {
    usage: 'cut A',
    does: 'cuts all connections to and from A',
    pattern: /^cut ([A-Z]\d*)$/,
    act: (story, uid) => story.isolate(uid),
    offers: ['cut ANY'],
  },
  {
    usage: 'cut A->BC',
    does: 'cuts the connections from A to B and C',
    pattern: /^cut ([A-Z\d]+)->([A-Z\d]+)$/,
    act: (story, from, to) => story.cut(from, to),
    offers: ['cut LINK'],
  },
  {
    usage: 'cut AB|CDE',
    does: 'partitions the network into two groups; earlier cuts remain',
    pattern: /^cut ([A-Z\d]+)\|([A-Z\d]+)$/,
    act: (story, left, right) => story.partition(left, right),
    offers: [],
  },
  {
    usage: 'mend [A->BC]',
    does: 'restores all connections, or only the given ones',
    pattern: /^mend(?: ([A-Z\d]+)->([A-Z\d]+))?$/,
    act: (story, from, to) => story.reconnect(from, to),
    offers: ['mend', 'mend CUT'],
  },
  {
    usage: 'wait 1000',
    does: 'lets this many milliseconds pass; fractions such as 0.5 are allowed',
    pattern: /^wait ([0-9]+(?:\.[0-9]+)?)$/,
    act: (story, ms) => story.wait(Number(ms)),
    offers: ['wait 100', 'wait 1000'],
  },
  {
    usage: 'forge C->A prepare',
    does: 'sends A a forged message from C, with a huge proposal or instance number',
    pattern: /^forge ([A-Z]\d*)->([A-Z]\d*) ([a-z]+)$/,
    act: (story, from, to, type) => story.forge(from, to, type),
    offers: ['forge LINK prepare'],
  },
  {
    usage: 'forge C->A leap',
    does: '… or a prepare with the highest proposal number that passes validation at A',
    pattern: /^forge ([A-Z]\d*)->([A-Z]\d*) (leap)$/,
    act: (story, from, to, type) => story.forge(from, to, type),
    offers: ['forge LINK leap'],
  },
];

const MACHINE_COMMANDS: readonly Command[] = [
  {
    usage: 'crash A [at POINT] [with power cut]',
    // `rename` is a step of a save. At `half a broadcast`, a message has gone to only some peers.
    does: 'kills A now, or when it next reaches POINT, such as `rename` or `half a broadcast`',
    pattern: /^crash ([A-Z]\d*)(?: at ([a-z ]+?))?( with power cut)?$/,
    act: (story, uid, point, powerCut) => story.crash(uid, point, powerCut),
    offers: [
      'crash UP',
      'crash UP with power cut',
      'crash UP at POINT',
      'crash PAUSED',
      'crash ASLEEP',
    ],
  },
  {
    usage: 'lose disk A [at POINT]',
    does: 'kills A and removes its state file',
    pattern: /^lose disk ([A-Z]\d*)(?: at ([a-z ]+))?$/,
    act: (story, uid, point) => story.loseDisk(uid, point),
    offers: ['lose disk DOWN'],
  },
  serverCommand('rejoin DOWN', 'starts A again, with --rejoin if it has lost its state', (server) =>
    server.rejoin(),
  ),
  serverCommand('flip a bit at DOWN', 'corrupts the disk of A, which is down', (server) =>
    server.flipBit(),
  ),
  {
    usage: 'edit A hello',
    does: 'replaces the value in the state file of A, which must be down',
    pattern: /^edit ([A-Z]\d*) (.+)$/,
    act: (story, uid, value) => story.edit(uid, unescapeStoryValue(value)),
    offers: ['edit DOWN …'],
    needs: 'no journals',
  },
  {
    usage: 'fail save A [at STEP]',
    does: 'makes the next save at A fail at STEP (default: `write`, the first step)',
    pattern: /^fail save ([A-Z]\d*)(?: at ([a-z ]+))?$/,
    act: (story, uid, step) => story.failSave(uid, step),
    offers: ['fail save UP at STEP'],
  },
  {
    usage: 'break quorum-of-one',
    does: 'servers that start from now on have this deliberate bug',
    pattern: /^break ([a-z-]+)$/,
    act: (story, name) => story.injectBug(name),
    offers: ['break RULE'],
  },
  {
    usage: 'switch to leases / plain',
    does: 'servers that start from now on have, or do not have, leases',
    pattern: /^switch to (leases|plain)$/,
    act: (story, mode) => story.switchMode(mode),
    offers: ['switch to leases', 'switch to plain'],
  },
  {
    usage: 'stop A',
    does: 'a clean stop: the server first drains its queue and returns its lease',
    pattern: /^stop ([A-Z]\d*)$/,
    act: (story, uid) => story.stop(uid),
    offers: ['stop UP'],
  },
  serverCommand('pause UP', 'pauses A, like Ctrl-Z', (server) => server.pause()),
  serverCommand('resume PAUSED', 'resumes a paused server', (server) => server.resume()),
  serverCommand(
    'sleep UP',
    'puts the machine to sleep, which stops its monotonic clock',
    (server) => server.sleep(),
  ),
  serverCommand('wake ASLEEP', 'wakes a sleeping machine', (server) => server.wake()),
  {
    usage: 'save takes 2000 at A',
    does: 'makes each save at A take this long, which delays all that A does after the save',
    pattern: /^save takes ([0-9]+(?:\.[0-9]+)?) at ([A-Z]\d*)$/,
    act: (story, ms, uid) => story.setSaveDuration(uid, Number(ms)),
    offers: ['save takes 1000 at UP'],
  },
  {
    usage: 'set clock A by -5000',
    does: "shifts A's wall clock by this many milliseconds",
    pattern: /^set clock ([A-Z]\d*) by (-?[0-9]+)$/,
    act: (story, uid, ms) => story.machine(uid).clock.shiftWallClock(Number(ms)),
    offers: ['set clock ANY by 1000'],
  },
];

const INSPECTION_COMMANDS: readonly Command[] = [
  {
    usage: 'disk A',
    does: 'describes the contents of the disk of A',
    pattern: /^disk ([A-Z]\d*)$/,
    act: (story, uid) => story.showDisk(uid),
    offers: ['disk ANY'],
  },
  {
    usage: 'in flight',
    does: 'lists the datagrams in flight',
    pattern: /^in flight$/,
    act: (story) => story.listInFlight(),
    offers: ['in flight'],
  },
  {
    usage: 'show',
    does: 'prints the instance and the value of every server',
    pattern: /^show$/,
    act: (story) => story.show(),
    offers: ['show'],
  },
  {
    usage: 'verbose on / verbose off',
    does: 'also prints saves, polls and heartbeats, like a server with --verbose',
    pattern: /^verbose (on|off)$/,
    act: (story, mode) => {
      story.isVerbose = mode === 'on';
    },
    offers: ['verbose on', 'verbose off'],
  },
];

/** All commands. The first whose pattern matches is used. */
export const GRAMMAR: readonly Command[] = [
  ...SETUP_COMMANDS,
  ...CLIENT_COMMANDS,
  ...NETWORK_COMMANDS,
  ...MACHINE_COMMANDS,
  ...INSPECTION_COMMANDS,
];

/** The clause that forces a membership change even if a new voter has not caught up. */
const FORCE_CLAUSE = 'level or not';
const CLAUSE_START = /^(?:remove|vote|join|follow) /i;
const CLAUSE = /^(?:remove|vote|join|follow)(?: [A-Z](?:[1-9]\d{0,3})?)+$/;

/** Parses a membership change, such as `remove B, vote D, join E, follow F`. */
export function parseMembersChange(text: string): MembersChange {
  const clauses = text.split(', ');
  const invalid = clauses.find((clause) => CLAUSE_START.test(clause) && !CLAUSE.test(clause));
  if (invalid !== undefined) {
    const expected = 'remove, vote, join or follow, and then servers';
    throw new Error(`invalid change "${invalid}": expected ${expected}${caseHint(invalid)}`);
  }
  const uidsOf = (verb: string) =>
    clauses.flatMap((clause) => (clause.startsWith(`${verb} `) ? clause.split(' ').slice(1) : []));
  const isForced = clauses.includes(FORCE_CLAUSE);
  const vote = isForced
    ? placeholderAddresses(uidsOf('vote'))
    : Object.fromEntries(uidsOf('vote').map((uid) => [uid, null]));
  const join = placeholderAddresses(uidsOf('join'));
  const follow = placeholderAddresses(uidsOf('follow'));
  return { remove: uidsOf('remove'), vote, join, follow, isForced };
}

/** Formats a number as in a datagram selector: 1st, 2nd, 3rd, 4th, 11th, 21st. */
export function ordinal(count: number): string {
  const isTeen = count % 100 >= 11 && count % 100 <= 13;
  const suffix = isTeen ? 'th' : (['th', 'st', 'nd', 'rd'][count % 10] ?? 'th');
  return `${count}${suffix}`;
}
