/**
 * The runs that the live log can show by itself: its opening, the classic moments, and the harm of
 * each removed rule. A script is played once, unseen, to find its moves. So a URL holds plain
 * moves, and does not depend on the script.
 */
import { abridge } from '../../../validation/mismatch.ts';
import { parseAction } from './action.ts';
import { NOTE_MS } from './commentary.ts';
import type { Topic } from './notes.ts';
import { type BrokenServers, isRuleName, type RuleName } from './rules.ts';
import type { SavedRun, Setup } from './saved-run.ts';
import { LiveSession } from './session.ts';
import { LATENCY_MS } from './traffic.ts';

/** An action in its notation, a wait in milliseconds, or a wait for the next note on a topic. */
type Step = string | number | { readonly until: Topic };

interface Script {
  /** The part that the reader does not see. */
  readonly before: readonly Step[];
  /** The part that plays. It ends at the script's point. */
  readonly shown: readonly Step[];
}

export interface ScriptedRun extends SavedRun {
  /** The time at which to pause, or null to play on. */
  readonly pauseAtMs: number | null;
}

const ROUND_TRIP_MS = 2 * LATENCY_MS;
/** A wait for a note gives up after this long. The reader may have edited the servers. */
const MAX_WAIT_MS = 10_000;

const A_LEADS = ['elect A', ROUND_TRIP_MS];
const A_LEADS_IDLE = ['client off', ...A_LEADS, 10];
/** The client sends a command every 100 ms. Slot 8 gets its command at 1,000 ms. */
const A_IS_BUSY = [...A_LEADS, 705];
/** The accepts for slot 8 are almost halfway when they are lost, so the reader sees them vanish. */
const A_DIES_WITH_A_GAP = [
  105,
  'lose A 8 1500',
  { until: 'gap' },
  160,
  'kill A',
  { until: 'no-op' },
] as const;

export const OPENING_NAME = '';
const OPENING: Script = {
  before: [...A_LEADS, 400],
  shown: [305, ...A_DIES_WITH_A_GAP, 1_200, 'restart A'],
};

export const MOMENTS = {
  'leader-dies': {
    label: 'Leader dies',
    title: 'The leader dies with slots open',
    before: A_IS_BUSY,
    shown: A_DIES_WITH_A_GAP,
  },
  'leader-returns': {
    label: 'Old leader returns',
    title: 'The old leader is cut off, and returns',
    before: A_IS_BUSY,
    shown: [
      40,
      'submit A tea',
      60,
      'isolate A',
      { until: 'takeover' },
      700,
      'reconnect A',
      { until: 'leftover' },
    ],
  },
  duel: {
    label: 'Duel',
    title: 'Two candidates duel',
    before: [...A_IS_BUSY, 'kill A', ROUND_TRIP_MS],
    // Each prepare overtakes the accepts of the other candidate.
    shown: ['elect B', 180, 'elect C', 90, 'submit B tea', 90, 'elect B', { until: 'outbid' }],
  },
} as const satisfies Record<string, Script & { label: string; title: string }>;

/** Long enough to read the note on the previous step. */
const BEAT_MS = NOTE_MS + 20;
const lead = (uid: string) => [`elect ${uid}`, ROUND_TRIP_MS + BEAT_MS];
const choose = (command: string) => [`submit ${command}`, ROUND_TRIP_MS + BEAT_MS];
const losePlum = (forMs: number) => ['submit A plum', NOTE_MS, `lose A 1 ${forMs}`, BEAT_MS];

/** The steps that each rule's run shows, after A has become the leader of an idle cluster. */
const BREAKS: Readonly<Record<RuleName, readonly Step[]>> = {
  adopt: ['cut A C', BEAT_MS, ...choose('A plum'), 'isolate A', BEAT_MS, 'elect C'],
  'highest-id': [
    ...['isolate A', BEAT_MS, 'submit A plum', BEAT_MS, ...lead('B'), ...choose('B pear')],
    ...['isolate B', BEAT_MS, 'heal A C', { until: 'step down' } as const, BEAT_MS, 'elect A'],
  ],
  'no-op': [...losePlum(1_500), ...choose('A pear'), 'kill A', 2 * BEAT_MS, 'elect B'],
  'one-promise': [
    ...choose('A plum'),
    'cut A C',
    BEAT_MS,
    ...lead('C'),
    ...choose('A pear'),
    'submit C fig',
  ],
  'slot-order': [...losePlum(100), 'submit A pear'],
  'own-entries': [
    'isolate A',
    BEAT_MS,
    'submit A plum',
    BEAT_MS,
    ...lead('B'),
    ...choose('B pear'),
    'reconnect A',
  ],
  'step-down': [
    ...['cut A C D E', BEAT_MS, 'cut B C D E', BEAT_MS, 'submit A plum', 2 * BEAT_MS],
    ...[...lead('C'), ...choose('C pear'), 'heal A C'],
  ],
};

/** Returns the name of the script that removes a rule. */
export const withoutRule = (rule: RuleName): string => `without-${rule}`;

/**
 * Returns the run of a script: `OPENING_NAME`, a key of `MOMENTS`, or a result of
 * `withoutRule`. Throws an `Error` for the user if there is no such script.
 */
export function runOfScript(
  name: string,
  serverCount: Setup['serverCount'],
  broken: BrokenServers,
): ScriptedRun {
  const intact = { serverCount, without: null };
  if (name === OPENING_NAME) return { ...record(OPENING, intact, broken), pauseAtMs: null };
  if (Object.hasOwn(MOMENTS, name))
    return record(MOMENTS[name as keyof typeof MOMENTS], intact, broken);
  const rule = name.replace(/^without-/, '');
  if (!isRuleName(rule) || rule === name)
    throw new Error(`The live log has no run named "${abridge(name)}".`);
  const script = { before: A_LEADS_IDLE, shown: [...BREAKS[rule], { until: 'harm' } as const] };
  // With three servers, an entry that the old leader shares with a follower is chosen.
  return record(script, { serverCount: rule === 'step-down' ? 5 : 3, without: rule }, broken);
}

function record({ before, shown }: Script, setup: Setup, broken: BrokenServers): ScriptedRun {
  const session = new LiveSession({ ...setup, moves: [], nowMs: 0 }, broken);
  for (const step of before) perform(step, session);
  const { nowMs } = session.run;
  for (const step of shown) perform(step, session);
  // By then, the messages of the last turn have left their sender.
  return { ...session.saved, nowMs, pauseAtMs: session.run.nowMs + NOTE_MS - 1 };
}

function perform(step: Step, session: LiveSession): void {
  const { run } = session;
  if (typeof step === 'string') {
    const action = parseAction(step, session.setup.serverCount);
    if (action === null) throw new Error(`a script has the invalid action "${step}"`);
    return session.act(action);
  }
  if (typeof step === 'number') return session.seek(run.nowMs + step);
  const { notes } = run.commentary;
  const [noteCount, limitMs] = [notes.length, run.nowMs + MAX_WAIT_MS];
  const isReached = () => notes.slice(noteCount).some(({ topic }) => topic === step.until);
  while (!isReached() && run.nowMs < limitMs) session.stepForward();
}
