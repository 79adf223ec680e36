/**
 * Finds the one sentence that says what went wrong in a run of a story, such as that two servers
 * disagree. A harm or a broken rule is described from the run's events. A lack of progress violates
 * no invariant in a story, so `final-state.ts` finds that by a comparison with the recording.
 */
import type { Uid } from '../../composable-paxos.ts';
import type { Violation } from '../../trace/checker/invariants/checker.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { formatReason, toSentence } from '../../trace/checker/violation.ts';
import { formatList } from '../../trace/printable.ts';
import { findWrongFinalState } from './final-state.ts';
import { eventOf, formatForVerdict, formatWholeWords, type Line } from './output-line.ts';
import type { StoryResult } from './story.ts';

/** A server at which a consequence shows, and a few words on what it has done or lacks. */
export interface HarmedServer {
  readonly uid: Uid;
  readonly note: string;
}

/** The description of what went wrong in a run. */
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

/** What a violation means, for the invariants whose own reason gives only the evidence. */
const MEANINGS: Readonly<Partial<Record<number, string>>> = {
  [INVARIANT.agreement]: 'two values are chosen',
  [INVARIANT.sameExecutionOrder]: 'the servers execute commands in different orders',
};

/** Returns the gravest consequence, or null if the run is correct or differs in another way. */
export function findConsequence(result: StoryResult): Consequence | null {
  if (result.violations.length === 0) return findWrongFinalState(result);
  const lines = result.outputs?.flat() ?? [];
  return (
    findDisagreement(lines, result) ??
    findWrongAnswer(lines, result) ??
    findViolation(lines, result) ??
    findWrongFinalState(result)
  );
}

/** Describes the first instance for which two different values are announced as chosen. */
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

/** Returns each announcement of a chosen value in these lines. */
function listLearned(lines: readonly Line[]): Learned[] {
  return lines.flatMap((at) => {
    const event = eventOf(at);
    if (event?.event !== 'chosen') return [];
    const { server, instanceNumber, value } = event;
    return [{ uid: server, instanceNumber, value: formatForVerdict(value), at }];
  });
}

/** Whether the checker has found a second or an unchosen value only after this one was learned. */
function isRightlyLearned({ at }: Learned, { events, violations }: StoryResult): boolean {
  const fault = violations.find(
    ({ invariant }) => invariant === INVARIANT.agreement || invariant === INVARIANT.stability,
  );
  const faultIndex = fault?.event ? events.indexOf(fault.event) : -1;
  return events.some((event, index) => index < faultIndex && event === eventOf(at));
}

/**
 * Describes the harm if it is an answer to a client. If the harm is a wrong state, describes a
 * wrong answer that follows, because that says more than two digests.
 */
function findWrongAnswer(
  lines: readonly Line[],
  { harm, violations }: StoryResult,
): Consequence | null {
  const candidates = harm?.invariant === INVARIANT.sameState ? violations : [harm];
  const answer = candidates.find(
    (one) => one?.invariant === INVARIANT.correctReplies && one.event?.event === 'reply',
  );
  if (!answer?.event) return null;
  const at = lines.find((line) => eventOf(line) === answer.event);
  if (at?.parts === undefined) return null;
  const uid = answer.event.server;
  // A harm is found in what the clients saw, so its reason need not name the server.
  const preamble = answer.isHarm ? `${uid} gives a client a wrong answer: ` : '';
  const sentence = toSentence(preamble + formatReason(answer));
  const servers = [{ uid, note: `wrong answer: ${formatWholeWords(at.parts.content)}` }];
  return { sentence, at, invariant: answer.invariant, servers };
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
    lines.findLast(({ violation }) => violation?.event === harm.event) ??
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
  const results = formatList(event.answers.map(formatForVerdict));
  return [{ uid, note: `applied a request twice, and got ${results}` }];
}

/** Describes a wrong order of execution, if two servers differ in just one pair of commands. */
function findSwap(lines: readonly Line[], at: Line): Consequence | null {
  const executions = lines.map(eventOf).filter((event) => event?.event === 'done');
  const second = executions.find((event) => event === at.violation?.event);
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
    .map(({ value, instanceNumber }) => `${formatForVerdict(value)} (#${instanceNumber})`)
    .join(' before ');
  const difference = `${swapped.server} executes ${order}, but ${other.server} does not`;
  const sentence = `The servers diverge: ${difference}.`;
  const servers = [swapped, other].map(({ server, value }) => {
    return { uid: server, note: `executed ${formatForVerdict(value)} first` };
  });
  return { sentence, at, servers };
}
