/**
 * Says in one sentence what went wrong in a run of a story, such as that C misses a value.
 * A run can go wrong without violating an invariant, so this also compares it with the recorded
 * output.
 */
import { formatList } from '../../../trace/printable.ts';
import type { Violation } from '../../checker/invariants/checker.ts';
import { INVARIANT } from '../../checker/invariants/numbers.ts';
import { formatViolationLine } from '../../checker/violation.ts';
import { NO_VALUE } from './actions.ts';
import { upgradeRecording } from './recorded-output.ts';
import { RUN_ON_MINUTES, runOn } from './run-on.ts';
import type { StoryResult, StoryStepResult } from './story.ts';

export interface Consequence {
  readonly sentence: string;
  /** The output that shows it. */
  readonly at: OutputLine;
  /** True if a server has only broken a rule, and the story does not go on to show the harm. */
  readonly isRuleOnly?: boolean;
}

interface OutputLine {
  /** The index of the command that printed the line. */
  readonly stepIndex: number;
  readonly text: string;
}

interface Outputs {
  readonly printed: readonly OutputLine[];
  readonly recorded: readonly OutputLine[];
}

/** A line of output, and the named groups of the pattern that it matches. */
type Match = Readonly<Partial<Record<'uid' | 'instance' | 'value', string>>> & {
  readonly at: OutputLine;
};

// A story's recorded output exists only as text. `story-verdict.test.ts` checks that each of these
// patterns matches the lines that are printed today.
const LEARNS = /^\S+ (?<uid>\w+) .*? #(?<instance>\d+) .*★ (?<value>.*) is CHOSEN/;
const APPLIES = /^\S+ (?<uid>\w+) · +apply +#(?<instance>\d+) +the answer is (?<value>.*)/;
const ANSWERS = /^\S+ (?<uid>\w+) →cl +answer +(?:#\d+ +)?(?<value>.*)/;
/** Matches a running server's line in the output of `show`. */
const STATE = new RegExp(`^(?<uid>\\w+) #(?<instance>\\d+) (?<value>${NO_VALUE}|".*")`);
const LINK_ID = / \(\w+-[0-9a-f]+-\d+\)/g;
const REQUEST_ID = /[0-9a-f]{16}-\d+-\d+/;
const REQUEST = new RegExp(`request ${REQUEST_ID.source}`);

/** What a violation means, for the invariants whose own reason gives only the evidence. */
const MEANINGS: Readonly<Partial<Record<number, string>>> = {
  [INVARIANT.agreement]: 'two values are chosen',
  [INVARIANT.sameExecutionOrder]: 'the servers execute commands in different orders',
};

/** The invariants whose violation is a harm in itself. The others are the rules that prevent it. */
const HARMS: readonly number[] = [
  INVARIANT.agreement,
  INVARIANT.correctReplies,
  INVARIANT.sameExecutionOrder,
];

/**
 * Returns the gravest consequence, or null if the run is correct or differs in another way. Without
 * `rerun`, the sentence says nothing about the time after the story.
 */
export function findConsequence(
  steps: readonly StoryStepResult[],
  rerun?: StoryResult['rerun'],
): Consequence | null {
  const linesOf = (outputOf: (step: StoryStepResult) => readonly string[]) =>
    steps.flatMap((step, stepIndex) => outputOf(step).map((text) => ({ stepIndex, text })));
  const outputs = {
    printed: linesOf(({ printed }) => printed),
    recorded: linesOf(upgradeRecording),
  };
  const violations = steps.flatMap((step) => step.violations);
  // A wrong reply is easier to understand than the proof that the replies are not linearizable.
  const isAboutReply = ({ invariant, why }: Violation) =>
    invariant === INVARIANT.correctReplies && !REQUEST_ID.test(why);
  const mayBeWrongReply = violations.length === 0 || violations.some(isAboutReply);
  return (
    (violations.every(isAboutReply) ? null : findDisagreement(outputs)) ??
    (mayBeWrongReply ? (findWrongResult(outputs) ?? findWrongAnswer(outputs)) : null) ??
    findViolation(steps) ??
    findWrongState(outputs, rerun)
  );
}

function matchAll(lines: readonly OutputLine[], pattern: RegExp): Match[] {
  return lines.flatMap((at) => {
    const groups = pattern.exec(at.text)?.groups;
    return groups === undefined ? [] : [{ ...groups, at }];
  });
}

function findDisagreement({ printed }: Outputs): Consequence | null {
  const firstByInstance = new Map<string | undefined, Match>();
  for (const learned of matchAll(printed, LEARNS)) {
    const { uid, instance, value, at } = learned;
    const first = firstByInstance.get(instance) ?? learned;
    firstByInstance.set(instance, first);
    if (first.value === value) continue;
    const firstView = `${first.uid} learns that ${first.value} is chosen in instance ${instance}`;
    return { sentence: `The servers disagree: ${firstView}, and ${uid} that ${value} is.`, at };
  }
  return null;
}

/** Describes the violation of agreement, or else the first harm, or else the first violation. */
function findViolation(steps: readonly StoryStepResult[]): Consequence | null {
  const all = steps.flatMap(({ violations }, stepIndex) =>
    violations.map((violation) => {
      return { ...violation, at: { stepIndex, text: formatViolationLine(violation) } };
    }),
  );
  const harm = all.find(({ invariant }) => HARMS.includes(invariant));
  const violation =
    all.find(({ invariant }) => invariant === INVARIANT.agreement) ?? harm ?? all[0];
  if (violation === undefined || violation.invariant === INVARIANT.noServerFails) return null;
  const { invariant, why, event, at } = violation;
  const reason = why
    .replaceAll(LINK_ID, '')
    .replace(REQUEST, 'a client’s request')
    .replace(/^the server\b/, event?.server ?? '$&');
  const meaning = MEANINGS[invariant];
  const text = meaning === undefined ? reason : `${meaning}: ${reason}`;
  const sentence = `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
  return { sentence, at, isRuleOnly: harm === undefined };
}

/** Pairs each server's matching lines with its recorded ones, and returns the first that differ. */
function findChange(outputs: Outputs, pattern: RegExp): [now: Match, recorded: Match] | null {
  const recorded = matchAll(outputs.recorded, pattern);
  for (const now of matchAll(outputs.printed, pattern)) {
    const index = recorded.findIndex(({ uid, instance }) => {
      return uid === now.uid && instance === now.instance;
    });
    const [before] = index === -1 ? [] : recorded.splice(index, 1);
    if (before !== undefined && before.value !== now.value) return [now, before];
  }
  return null;
}

function findWrongResult(outputs: Outputs): Consequence | null {
  const change = findChange(outputs, APPLIES);
  if (change === null) return null;
  const [{ uid, instance, value, at }, recorded] = change;
  const learned = matchAll(outputs.printed, LEARNS).find((line) => line.instance === instance);
  const result = `with the result ${value}, but the correct result is ${recorded.value}`;
  return { sentence: `${uid} applies ${learned?.value ?? 'a command'} ${result}.`, at };
}

function findWrongAnswer(outputs: Outputs): Consequence | null {
  const change = findChange(outputs, ANSWERS);
  if (change === null) return null;
  const [{ uid, value, at }, recorded] = change;
  const answers = `“${value}” instead of “${recorded.value}”`;
  return { sentence: `${uid} gives a client a wrong answer: ${answers}.`, at };
}

/** Compares the servers' states at the story's last `show` with the recorded ones. */
function findWrongState(outputs: Outputs, rerun: StoryResult['rerun']): Consequence | null {
  const recorded = matchAll(outputs.recorded, STATE);
  const states = matchAll(outputs.printed, STATE).filter(({ at }) => {
    return at.stepIndex === recorded.at(-1)?.at.stepIndex;
  });
  const expectedOf = ({ uid }: Match) => recorded.findLast((state) => state.uid === uid);
  const wrong = states.filter((state) => state.value !== expectedOf(state)?.value);
  const [first] = wrong;
  const expected = first === undefined ? undefined : expectedOf(first);
  if (first === undefined || expected === undefined) return null;
  const uids = wrong.map(({ uid }) => uid ?? '');
  const isOne = uids.length === 1;
  if (Number(first.instance) >= Number(expected.instance)) {
    const value = first.value === NO_VALUE ? 'no value' : `the value ${first.value}`;
    const values = `${value} instead of ${expected.value === NO_VALUE ? 'none' : expected.value}`;
    const sentence = `${formatList(uids)} ${isOne ? 'ends' : 'end'} with ${values}.`;
    return { sentence, at: first.at };
  }
  const seen = `${formatList(uids)} ${isOne ? 'has' : 'have'} not learned ${expected.value}`;
  if (rerun === undefined) return { sentence: `${seen} when the story ends.`, at: first.at };
  const { afterMs, down } = runOn(rerun(), uids, Number(expected.instance));
  const meanwhile = down.length === 0 ? '' : `, with ${formatList(down)} still down`;
  const future =
    afterMs === null
      ? `nor after ${RUN_ON_MINUTES} more minutes on a perfect network${meanwhile}`
      : `and ${isOne ? 'needs' : 'need'} another ${(afterMs / 1_000).toFixed(1)} s for that`;
  return { sentence: `${seen} when the story ends, ${future}.`, at: first.at };
}
