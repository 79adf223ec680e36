/**
 * Says in one sentence what went wrong in a run of a story, such as that C misses a value.
 *
 * It reads the run's events. But a run can go wrong without violating an invariant, so it also
 * compares the run with the recorded output. That exists only as text, and is read by its columns.
 */
import type { Uid } from '../../../composable-paxos.ts';
import { formatList } from '../../../trace/printable.ts';
import type { Violation } from '../../checker/invariants/checker.ts';
import { INVARIANT } from '../../checker/invariants/numbers.ts';
import { formatReason, REQUEST_ID, toSentence } from '../../checker/violation.ts';
import { eventOf, formatWholeValue, type Line, type ShownState } from './output-line.ts';
import { upgradeRecording } from './recorded-output.ts';
import { RUN_ON_MINUTES, runOn } from './run-on.ts';
import type { StoryResult } from './story.ts';

/** A server at which a consequence shows, and a few words on what it has done or lacks. */
export interface HarmedServer {
  readonly uid: Uid;
  readonly note: string;
}

export interface Consequence {
  readonly sentence: string;
  /** The output that shows it. */
  readonly at: Line;
  /** The invariant whose violation the sentence describes, if there is one. */
  readonly invariant?: number;
  /** Empty if the harm is in the chosen values, and no server shows it yet. */
  readonly servers: readonly HarmedServer[];
  /** True if a server has only broken a rule, and the story does not go on to show the harm. */
  readonly isRuleOnly?: boolean;
  /** True if the servers stay behind, even when the story goes on without faults. */
  readonly isStuck?: boolean;
}

/** A server has learned that a value is chosen. */
interface Learned {
  readonly uid: Uid;
  readonly instanceNumber: number;
  readonly value: string;
  readonly at: Line;
}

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

/** What a violation means, for the invariants whose own reason gives only the evidence. */
const MEANINGS: Readonly<Partial<Record<number, string>>> = {
  [INVARIANT.agreement]: 'two values are chosen',
  [INVARIANT.sameExecutionOrder]: 'the servers execute commands in different orders',
};

/**
 * Returns the gravest consequence, or null if the run is correct or differs in another way. Without
 * `rerun`, the sentence says nothing about the time after the story.
 */
export function findConsequence(result: StoryResult): Consequence | null {
  const { steps, outputs = [] } = result;
  const lines = outputs.flat();
  const recorded = steps.flatMap(upgradeRecording);
  const violations = steps.flatMap((step) => step.violations);
  // A wrong reply is easier to understand than the proof that the replies are not linearizable.
  const isAboutReply = ({ invariant, why }: Violation) =>
    invariant === INVARIANT.correctReplies && !REQUEST_ID.test(why);
  // It also says more than two digests that differ.
  const hasDiverged = violations.some(({ invariant }) => invariant === INVARIANT.sameState);
  const mayBeWrongReply =
    !movesCommands(result.harm ?? null) &&
    (violations.length === 0 || hasDiverged || violations.some(isAboutReply));
  const findWrongReply = () => {
    const answer = findWrongAnswer(lines, recorded, result);
    return answer?.invariant ? answer : (findWrongResult(lines, recorded) ?? answer);
  };
  return (
    (violations.every(isAboutReply) ? null : findDisagreement(lines, result)) ??
    (mayBeWrongReply ? findWrongReply() : null) ??
    findViolation(lines, result) ??
    findWrongState(result)
  );
}

/** A command that is repeated or out of order makes the recorded lines belong to other commands. */
function movesCommands(harm: Violation | null): boolean {
  const isRepeat = harm?.invariant === INVARIANT.correctReplies && harm.event?.event === 'apply';
  return isRepeat || harm?.invariant === INVARIANT.sameExecutionOrder;
}

function listLearned(lines: readonly Line[]): Learned[] {
  return lines.flatMap((at) => {
    const event = eventOf(at);
    if (event?.event !== 'chosen') return [];
    const { server, instanceNumber, value } = event;
    return [{ uid: server, instanceNumber, value: formatWholeValue(value), at }];
  });
}

function findDisagreement(lines: readonly Line[], result: StoryResult): Consequence | null {
  const firstByInstance = new Map<number, Learned>();
  for (const learned of listLearned(lines)) {
    const { uid, instanceNumber, value, at } = learned;
    const first = firstByInstance.get(instanceNumber) ?? learned;
    firstByInstance.set(instanceNumber, first);
    if (first.value === value) continue;
    const decision = `${first.value} is chosen in instance ${instanceNumber}`;
    const view = `${first.uid} has learned that ${decision}`;
    const subject = first.uid === uid ? 'A server contradicts itself' : 'The servers disagree';
    const sentence = `${subject}: ${view}, and ${uid} learns ${value}.`;
    const servers = isRightlyLearned(first, result)
      ? [{ uid, note: `learned ${value} instead of ${first.value}` }]
      : [first, learned].map(({ uid, value }) => ({ uid, note: `learned ${value}` }));
    return { sentence, at, servers };
  }
  return null;
}

/** Whether the checker has found a second or an unchosen value only after this one was learned. */
function isRightlyLearned({ at }: Learned, { events, violations }: StoryResult): boolean {
  const fault = violations.find(
    ({ invariant }) => invariant === INVARIANT.agreement || invariant === INVARIANT.stability,
  );
  const faultIndex = fault?.event ? events.indexOf(fault.event) : -1;
  return events.some((event, index) => index < faultIndex && event === eventOf(at));
}

/** Describes the harm, or else the violation of agreement, or else the first violation. */
function findViolation(lines: readonly Line[], result: StoryResult): Consequence | null {
  const all = lines.flatMap((at) => (at.violation === undefined ? [] : [{ ...at.violation, at }]));
  const violation =
    locateHarm(result) ?? all.find(({ invariant }) => invariant === INVARIANT.agreement) ?? all[0];
  if (violation === undefined || violation.invariant === INVARIANT.noServerFails) return null;
  const { invariant, at } = violation;
  const swap = invariant === INVARIANT.sameExecutionOrder ? findSwap(lines, at) : null;
  if (swap !== null) return { ...swap, invariant };
  const reason = formatReason(violation);
  const meaning = MEANINGS[invariant];
  const sentence = toSentence(meaning === undefined ? reason : `${meaning}: ${reason}`);
  const servers = findViolators(violation);
  return { sentence, at, invariant, servers, isRuleOnly: !violation.isHarm };
}

/** Returns the harm with the line that reports it, or else with the last line up to its event. */
function locateHarm(result: StoryResult): (Violation & { at: Line }) | null {
  const { harm, events, outputs = [] } = result;
  if (!harm) return null;
  const lines = outputs[harm.stepIndex] ?? [];
  const upToHarm = new Set<unknown>(harm.event && events.slice(0, events.indexOf(harm.event) + 1));
  const at =
    lines.findLast(({ violatedAt }) => violatedAt === harm.event) ??
    lines.findLast((line) => upToHarm.has(eventOf(line))) ??
    lines.at(-1);
  return at ? { ...harm, at } : null;
}

function findViolators({ invariant, event, isHarm }: Violation): HarmedServer[] {
  // The vote that completes a quorum is not to blame for the value that is chosen.
  if (event === null || (event.event === 'accept' && invariant === INVARIANT.agreement)) return [];
  const uid = event.server;
  if (invariant !== INVARIANT.correctReplies || event.event !== 'apply') {
    return [{ uid, note: isHarm ? 'has a wrong result' : 'broke a rule' }];
  }
  const results = formatList(event.answers.map(formatWholeValue));
  return [{ uid, note: `applied a request twice, and got ${results}` }];
}

/** Describes a wrong order of execution, if two servers differ in just one pair of commands. */
function findSwap(lines: readonly Line[], at: Line): Consequence | null {
  const executions = lines.map(eventOf).filter((event) => event?.event === 'done');
  const second = executions.find((event) => event === at.violatedAt);
  const first = executions.find((event) => event.instanceNumber === second?.instanceNumber);
  if (first === undefined || second === undefined || first.server === second.server) return null;
  const earlier = [first, second].flatMap((last) =>
    executions.slice(0, executions.indexOf(last)).filter(({ server }) => server === last.server),
  );
  const [swapped, ...others] = earlier.filter((one) =>
    earlier.every((other) => other === one || other.instanceNumber !== one.instanceNumber),
  );
  if (swapped === undefined || others.length > 0) return null;
  const other = swapped.server === first.server ? second : first;
  const order = [swapped, first]
    .map(({ value, instanceNumber }) => `${formatWholeValue(value)} (#${instanceNumber})`)
    .join(' before ');
  const difference = `${swapped.server} executes ${order}, but ${other.server} does not`;
  const sentence = `The servers diverge: ${difference}.`;
  const servers = [swapped, other].map(({ server, value }) => {
    return { uid: server, note: `executed ${formatWholeValue(value)} first` };
  });
  return { sentence, at, servers };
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
      return formatWholeValue(message.value);
    }
    if (message && 'query' in message && message.requestId === requestId) {
      return formatWholeValue(message.query);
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
function findWrongState({ steps, outputs = [], events, rerun }: StoryResult): Consequence | null {
  const index = outputs.findLastIndex((lines) => lines.some(({ state }) => state !== undefined));
  const step = steps[index];
  if (step === undefined) return null;
  const recorded = upgradeRecording(step).map(parseState);
  const wrong = (outputs[index] ?? []).flatMap((at) => {
    const { state } = at;
    const expected = recorded.find(({ uid }) => uid === state?.uid);
    return state && expected && state.value !== expected.value ? [{ state, expected, at }] : [];
  });
  if (wrong[0] === undefined) return null;
  const { state, expected, at } = wrong[0];
  const uids = wrong.map(({ state }) => state.uid);
  const isOne = uids.length === 1;
  const servers = wrong.map(({ state, expected }) => {
    const isBehind = state.instanceNumber < expected.instanceNumber;
    const note = isBehind
      ? `has not learned ${expected.value}`
      : `ends with ${state.value ?? 'no value'}`;
    return { uid: state.uid, note };
  });
  if (state.instanceNumber >= expected.instanceNumber) {
    const value = state.value === null ? 'no value' : `the value ${state.value}`;
    const values = `${value} instead of ${expected.value ?? 'none'}`;
    const ending = `${formatList(uids)} ${isOne ? 'ends' : 'end'} with ${values}.`;
    return { sentence: describeStarving(expected.value, events) ?? ending, at, servers };
  }
  const seen = `${formatList(uids)} ${isOne ? 'has' : 'have'} not learned ${expected.value}`;
  if (rerun === undefined) return { sentence: `${seen} when the story ends.`, at, servers };
  const { afterMs, down } = runOn(rerun(), uids, expected.instanceNumber);
  const meanwhile = down.length === 0 ? '' : `, with ${formatList(down)} still down`;
  const delay = afterMs ? `another ${(afterMs / 1_000).toFixed(1)} s` : 'the messages in flight';
  const future =
    afterMs === null
      ? `nor after ${RUN_ON_MINUTES} more minutes on a perfect network${meanwhile}`
      : `and ${isOne ? 'needs' : 'need'} ${delay} for that`;
  return {
    sentence: `${seen} when the story ends, ${future}.`,
    at,
    servers,
    isStuck: afterMs === null,
  };
}
