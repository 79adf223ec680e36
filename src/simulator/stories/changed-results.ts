/**
 * Describes a result that differs from the story's recording: an answer, or a server's final state.
 * A run can go wrong in this way without violating an invariant. The recording exists only as text,
 * and is read by its columns.
 */
import type { Uid } from '../../composable-paxos.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { formatReason } from '../../trace/checker/violation.ts';
import { formatList } from '../../trace/printable.ts';
import type { Consequence } from './consequence-types.ts';
import { listLearned } from './observed-harms.ts';
import { eventOf, formatForVerdict, type Line, type ShownState } from './output-line.ts';
import { upgradeRecording } from './recorded-output.ts';
import { RUN_ON_MINUTES, runOn } from './run-on.ts';
import type { StoryResult } from './story.ts';

/** A line that quotes another value than the recorded line. Other words may just be reworded. */
interface Change {
  readonly uid: Uid;
  readonly words: string;
  readonly recordedWords: string;
  readonly at: Line;
}

/** Captures the columns of a server's line that has no proposal id. */
const COLUMNS = /^\S+ (?<uid>\w+) +(?<arrow>\S+) +(?<verb>\S+) +(?<instance>#\d+)? *(?<words>.*)/;
/** Captures the columns of a running server's line in the output of `show`. */
const STATE_COLUMNS = /^(?<uid>\w+) #(?<instance>\d+) (?<value>".*")?/;
const QUOTED_VALUE = /".*"/;

/**
 * Describes an answer to a client that the checker has proven wrong. Failing that, describes a
 * changed result of a command, or else any changed answer.
 */
export function findWrongReply(lines: readonly Line[], result: StoryResult): Consequence | null {
  const recorded = result.steps.flatMap(upgradeRecording);
  const answer = findWrongAnswer(lines, recorded, result);
  if (answer?.invariant === INVARIANT.correctReplies) return answer;
  return findWrongResult(lines, recorded) ?? answer;
}

/** Pairs each server's lines for an event with its recorded ones, and returns the first change. */
function findChange(
  lines: readonly Line[],
  recorded: readonly string[],
  eventName: 'apply' | 'reply',
): Change | null {
  const columnsOf = (text: string) => {
    const { uid = '', arrow, verb, instance, words = '' } = COLUMNS.exec(text)?.groups ?? {};
    // A wrong reply may name another instance than the correct one.
    return { uid, words, key: [uid, arrow, verb, eventName === 'apply' ? instance : ''].join() };
  };
  const unpaired = recorded.map(columnsOf);
  for (const at of lines.filter((line) => eventOf(line)?.event === eventName)) {
    const { uid, words, key } = columnsOf(at.text);
    const index = unpaired.findIndex((other) => other.key === key);
    const [before] = index === -1 ? [] : unpaired.splice(index, 1);
    if (before === undefined || isRefusal(at) || isBatchResult(at)) continue;
    if (QUOTED_VALUE.exec(words)?.[0] === QUOTED_VALUE.exec(before.words)?.[0]) continue;
    return { uid, words, recordedWords: before.words, at };
  }
  return null;
}

/** A refusal is never a wrong answer. With other timers, another server may be master by then. */
function isRefusal(line: Line): boolean {
  const event = eventOf(line);
  return event?.event === 'reply' && event.message.type === 'refused';
}

/** The line of a batch does not say which command has which result. The replies do. */
function isBatchResult(line: Line): boolean {
  const event = eventOf(line);
  return event?.event === 'apply' && event.answers.length > 1;
}

function findWrongResult(lines: readonly Line[], recorded: readonly string[]): Consequence | null {
  const change = findChange(lines, recorded, 'apply');
  if (change === null) return null;
  const { uid, words, recordedWords, at } = change;
  const content = at.parts?.content;
  const learned = listLearned(lines).find((one) => one.instanceNumber === content?.instanceNumber);
  const preamble = content?.words.value === undefined ? '' : (content.words.before ?? '');
  const [now, before] = [words, recordedWords].map((text) => text.replace(preamble, ''));
  const result = `with the result ${now}, but the story records ${before} for this instance`;
  const command = learned?.value ?? 'a command';
  const servers = [{ uid, note: `${command} got ${now} instead of ${before}` }];
  return { sentence: `${uid} applies ${command} ${result}.`, at, servers };
}

/** Without a violation, the answer may be right, and the recording old or just another run. */
function findWrongAnswer(
  lines: readonly Line[],
  recorded: readonly string[],
  { violations, harm, events }: StoryResult,
): Consequence | null {
  const change = findChange(lines, recorded, 'reply');
  if (change === null) return null;
  const { uid, words, recordedWords, at } = change;
  const kind = violations.length > 0 ? 'wrong' : 'different';
  const servers = [{ uid, note: `${kind} answer: ${words}` }];
  const isProven = harm?.invariant === INVARIANT.correctReplies && harm.event === eventOf(at);
  const preamble = at.parts?.content.words.before ?? '';
  const values = [words, recordedWords].map((text) => text.replace(preamble, ''));
  let detail = isProven ? formatReason(harm) : `“${words}” instead of “${recordedWords}”`;
  if (values.every((text) => text.startsWith('"'))) {
    detail = `${describeQuestion(at, events)} gets ${values.join(' instead of ')}`;
  }
  const sentence = `${uid} gives a client a ${kind} answer: ${detail}.`;
  return { sentence, at, servers, ...(isProven && { invariant: harm.invariant }) };
}

/** Returns the command or query that the line of a reply answers. */
function describeQuestion(answer: Line, events: StoryResult['events']): string {
  const reply = eventOf(answer);
  const requestId = reply?.event === 'reply' ? reply.message.requestId : null;
  for (const event of events) {
    const message = event.event === 'receive' && event.from === null ? event.message : null;
    if (message?.type === 'request' && message.requestId === requestId) {
      return formatForVerdict(message.value);
    }
    if (message && 'query' in message && message.requestId === requestId) {
      return formatForVerdict(message.query);
    }
  }
  return 'a read';
}

function parseState(text: string): ShownState {
  const { uid = '', instance, value = null } = STATE_COLUMNS.exec(text)?.groups ?? {};
  return { uid, instanceNumber: Number(instance), value };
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

/** Compares the servers' states at the story's last `show` with the recorded ones. */
export function findWrongState({
  steps,
  outputs = [],
  events,
  rerun,
}: StoryResult): Consequence | null {
  const index = outputs.findLastIndex((lines) => lines.some(({ state }) => state !== undefined));
  const step = steps[index];
  if (step === undefined) return null;
  const recorded = upgradeRecording(step).map(parseState);
  const wrong = (outputs[index] ?? []).flatMap((at) => {
    const { state } = at;
    const expected = recorded.find(({ uid }) => uid === state?.uid);
    if (!state || !expected || state.value === expected.value) return [];
    const isBehind = state.instanceNumber < expected.instanceNumber;
    const note = isBehind
      ? `has not learned ${expected.value}`
      : `ends with ${state.value ?? 'no value'}`;
    return [{ state, expected, at, isBehind, note }];
  });
  if (wrong[0] === undefined) return null;
  const { state, expected, at, isBehind } = wrong[0];
  const servers = wrong.map(({ state, note }) => ({ uid: state.uid, note }));
  // The first sentence names the servers of which it is true. Each other server gets its own.
  const uids = wrong
    .filter((other) => other.expected.value === expected.value)
    .filter((other) => (isBehind ? other.isBehind : other.state.value === state.value))
    .map((other) => other.state.uid);
  const others = wrong
    .filter((other) => !uids.includes(other.state.uid))
    .map(({ state, expected, isBehind, note }) => {
      const instead = isBehind ? '' : ` instead of ${expected.value ?? 'none'}`;
      return ` ${state.uid} ${note}${instead}.`;
    })
    .join('');
  const isOne = uids.length === 1;
  if (!isBehind) {
    const value = state.value === null ? 'no value' : `the value ${state.value}`;
    const values = `${value} instead of ${expected.value ?? 'none'}`;
    const ending = `${formatList(uids)} ${isOne ? 'ends' : 'end'} with ${values}.${others}`;
    return { sentence: describeStarving(expected.value, events) ?? ending, at, servers };
  }
  const seen = `${formatList(uids)} ${isOne ? 'has' : 'have'} not learned ${expected.value}`;
  if (rerun === undefined)
    return { sentence: `${seen} when the story ends.${others}`, at, servers };
  const { afterMs, down } = runOn(rerun(), uids, expected.instanceNumber);
  const meanwhile = down.length === 0 ? '' : `, with ${formatList(down)} still down`;
  const delay = afterMs ? `another ${(afterMs / 1_000).toFixed(1)} s` : 'the messages in flight';
  const future =
    afterMs === null
      ? `nor after ${RUN_ON_MINUTES} more minutes on a perfect network${meanwhile}`
      : `and ${isOne ? 'needs' : 'need'} ${delay} for that`;
  return {
    sentence: `${seen} when the story ends, ${future}.${others}`,
    at,
    servers,
    isStuck: afterMs === null,
  };
}
