/**
 * Compares the servers' states at a story's last `show` with the recorded ones. A run in which a
 * server stays behind, or a value starves, violates no invariant, and shows only in this way.
 */
import type { Uid } from '../../composable-paxos.ts';
import { formatList } from '../../trace/printable.ts';
import type { Line, ShownState } from './output-line.ts';
import { RUN_ON_MINUTES, runOn } from './run-on.ts';
import type { StoryResult } from './story.ts';

/** Captures a running server's state in the recorded output of `show`. */
const RECORDED_STATE = /^(?<uid>\w+) #(?<instance>\d+) (?<value>".*")?/;

/** A server that ends with another value than the story records. */
interface Mismatch extends ShownState {
  readonly recorded: ShownState;
  readonly isBehind: boolean;
  readonly at: Line;
}

/** A `Consequence` that violates no invariant. */
interface WrongFinalState {
  readonly sentence: string;
  readonly at: Line;
  readonly servers: readonly { readonly uid: Uid; readonly note: string }[];
  readonly isStuck?: boolean;
}

/** Describes the servers that end with another value than the recorded one, if there are any. */
export function findWrongFinalState(result: StoryResult): WrongFinalState | null {
  const mismatches = listMismatches(result);
  const [first] = mismatches;
  if (first === undefined) return null;
  const { value, recorded, isBehind, at } = first;
  const servers = mismatches.map((one) => ({ uid: one.uid, note: formatNote(one) }));
  // The first sentence names the servers of which it is true. Each other server gets its own.
  const isLikeFirst = (other: Mismatch) =>
    other.recorded.value === recorded.value && (isBehind ? other.isBehind : other.value === value);
  const uids = mismatches.filter(isLikeFirst).map(({ uid }) => uid);
  const others = mismatches.filter((other) => !isLikeFirst(other)).map(formatOther);
  if (isBehind) {
    const { sentence, isStuck } = describeLag(uids, recorded, result);
    return { sentence: [sentence, ...others].join(' '), at, servers, isStuck };
  }
  const subject = `${formatList(uids)} ${uids.length === 1 ? 'ends' : 'end'}`;
  const actual = value === null ? 'no value' : `the value ${value}`;
  const ending = [`${subject} with ${actual} instead of ${recorded.value ?? 'none'}.`, ...others];
  const sentence = describeStarving(recorded.value, result.events) ?? ending.join(' ');
  return { sentence, at, servers };
}

function listMismatches({ steps, outputs = [] }: StoryResult): Mismatch[] {
  const index = outputs.findLastIndex((lines) => lines.some(({ state }) => state !== undefined));
  const recordedStates = steps[index]?.recorded?.map(parseState) ?? [];
  return (outputs[index] ?? []).flatMap((at) => {
    const { state } = at;
    const recorded = recordedStates.find(({ uid }) => uid === state?.uid);
    if (!state || !recorded || state.value === recorded.value) return [];
    return [{ ...state, recorded, isBehind: state.instanceNumber < recorded.instanceNumber, at }];
  });
}

function parseState(text: string): ShownState {
  const { uid = '', instance, value = null } = RECORDED_STATE.exec(text)?.groups ?? {};
  return { uid, instanceNumber: Number(instance), value };
}

function formatNote({ value, recorded, isBehind }: Mismatch): string {
  return isBehind ? `has not learned ${recorded.value}` : `ends with ${value ?? 'no value'}`;
}

function formatOther(mismatch: Mismatch): string {
  const instead = mismatch.isBehind ? '' : ` instead of ${mismatch.recorded.value ?? 'none'}`;
  return `${mismatch.uid} ${formatNote(mismatch)}${instead}.`;
}

/** Says that servers are behind. If the story can be run again, also says whether they catch up. */
function describeLag(uids: readonly Uid[], recorded: ShownState, { rerun }: StoryResult) {
  const [has, needs] = uids.length === 1 ? ['has', 'needs'] : ['have', 'need'];
  const lag = `${formatList(uids)} ${has} not learned ${recorded.value} when the story ends`;
  if (rerun === undefined) return { sentence: `${lag}.`, isStuck: false };
  const { afterMs, down } = runOn(rerun(), uids, recorded.instanceNumber);
  if (afterMs === null) {
    const meanwhile = down.length === 0 ? '' : `, with ${formatList(down)} still down`;
    const future = `nor after ${RUN_ON_MINUTES} more minutes on a perfect network${meanwhile}`;
    return { sentence: `${lag}, ${future}.`, isStuck: true };
  }
  const delay =
    afterMs > 0 ? `another ${(afterMs / 1_000).toFixed(1)} s` : 'the messages in flight';
  return { sentence: `${lag}, and ${needs} ${delay} for that.`, isStuck: false };
}

/** Returns null unless a value, given as JSON, still waits in a queue that others have passed. */
function describeStarving(value: string | null, events: StoryResult['events']): string | null {
  const index = events.findLastIndex(
    (event) => event.event === 'update' && JSON.stringify(event.value) === value,
  );
  const [arrival, ...later] = index === -1 ? [] : events.slice(index);
  if (arrival?.event !== 'update' || arrival.what !== 'queued') return null;
  const own = later.filter(({ server }) => server === arrival.server);
  const count = own.filter(({ event }) => event === 'chosen').length;
  if (count < 2 || own.some(({ event }) => event === 'start' || event === 'crash')) return null;
  const waiting = `${value} still waits at ${arrival.server} when the story ends`;
  return `${waiting}, and ${count} other values have been chosen since it arrived.`;
}
