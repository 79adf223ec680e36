/**
 * Says in one sentence what went wrong in a run of a story, such as that C never learns a value.
 * A run can go wrong without violating an invariant, so this also compares it with the recorded
 * output.
 */
import type { Violation } from '../../checker/invariants/checker.ts';
import { INVARIANT } from '../../checker/invariants/numbers.ts';
import type { StoryStepResult } from './story.ts';

export interface Consequence {
  readonly sentence: string;
  /** The output that shows it. */
  readonly at: OutputLine;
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

const LEARNS = /^\S+ (?<uid>\w+) .*? #(?<instance>\d+) .*★ (?<value>.*) is CHOSEN/;
const PREPARES = /^\S+ (?<uid>\w+) →\S+ +prepare .*? #(?<instance>\d+) /;
const APPLIES = /^\S+ (?<uid>\w+) · +apply +#(?<instance>\d+) +the answer is (?<value>.*)/;
const ANSWERS = /^\S+ (?<uid>\w+) →cl +answer +(?:#\d+ +)?(?<value>.*)/;
/** Matches a running server's line in the output of `show`. */
const STATE = /^(?<uid>\w+) #(?<instance>\d+) (?<value>null|".*")/;
const LINK_ID = / \(\w+-[0-9a-f]+-\d+\)/g;
const REQUEST = /request [0-9a-f]+-\d+-\d+/;

/** What a violation means, for the invariants whose own reason gives only the evidence. */
const MEANINGS: Readonly<Partial<Record<number, string>>> = {
  [INVARIANT.agreement]: 'two values are chosen',
  [INVARIANT.sameExecutionOrder]: 'the servers execute commands in different orders',
};

/** Returns the gravest consequence, or null if the run is correct or differs in another way. */
export function findConsequence(steps: readonly StoryStepResult[]): Consequence | null {
  const linesOf = (side: keyof Outputs) =>
    steps.flatMap((step, stepIndex) => {
      return (step[side] ?? step.printed).map((text) => ({ stepIndex, text }));
    });
  const outputs = { printed: linesOf('printed'), recorded: linesOf('recorded') };
  const violations = steps.flatMap((step) => step.violations);
  // A wrong reply is easier to understand than the proof that the replies are not linearizable.
  const isAboutReply = ({ invariant, why }: Violation) =>
    invariant === INVARIANT.correctReplies && !REQUEST.test(why);
  const found = violations.every(isAboutReply)
    ? (findWrongResult(outputs) ?? findWrongAnswer(outputs) ?? findViolation(steps))
    : (findDisagreement(outputs) ?? findViolation(steps));
  return found ?? findWrongState(outputs) ?? findNeedlessRound(outputs);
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

/** Describes the violation of agreement, or else the first violation. */
function findViolation(steps: readonly StoryStepResult[]): Consequence | null {
  const all = steps.flatMap(({ violations, printed }, stepIndex) =>
    violations.map((violation) => {
      const text = printed.find((line) => line.startsWith(`✗ violates ${violation.invariant}.`));
      return { ...violation, at: { stepIndex, text: text ?? '' } };
    }),
  );
  const violation = all.find(({ invariant }) => invariant === INVARIANT.agreement) ?? all[0];
  if (violation === undefined || violation.invariant === INVARIANT.noServerFails) return null;
  const { invariant, why, event, at } = violation;
  const reason = why
    .replaceAll(LINK_ID, '')
    .replace(REQUEST, 'a client’s request')
    .replace(/^the server\b/, event?.server ?? '$&')
    .replace(/^the disk\b/, event === null ? '$&' : `$& of ${event.server}`);
  const meaning = MEANINGS[invariant];
  const text = meaning === undefined ? reason : `${meaning}: ${reason}`;
  return { sentence: `${text.charAt(0).toUpperCase()}${text.slice(1)}.`, at };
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
function findWrongState(outputs: Outputs): Consequence | null {
  const recorded = matchAll(outputs.recorded, STATE);
  const states = matchAll(outputs.printed, STATE).filter(({ at }) => {
    return at.stepIndex === recorded.at(-1)?.at.stepIndex;
  });
  const expectedOf = ({ uid }: Match) => recorded.findLast((state) => state.uid === uid);
  const wrong = states.filter((state) => state.value !== expectedOf(state)?.value);
  const [first] = wrong;
  const expected = first === undefined ? undefined : expectedOf(first);
  if (first === undefined || expected === undefined) return null;
  const names = new Intl.ListFormat('en-GB').format(wrong.map(({ uid }) => uid ?? ''));
  const ending = wrong.length === 1 ? 's' : '';
  const sentence =
    Number(first.instance) < Number(expected.instance)
      ? `${names} never learn${ending} the value ${expected.value}.`
      : `${names} end${ending} with the value ${first.value} instead of ${expected.value}.`;
  return { sentence, at: first.at };
}

/** Finds a round in an instance that the recorded run never needs. */
function findNeedlessRound({ printed, recorded }: Outputs): Consequence | null {
  const needed = new Set(matchAll(recorded, PREPARES).map(({ instance }) => instance));
  const round = matchAll(printed, PREPARES).find(({ instance }) => !needed.has(instance));
  if (round === undefined) return null;
  const { uid, instance, at } = round;
  const earlier = matchAll(printed.slice(0, printed.indexOf(at)), LEARNS);
  const learned = earlier.findLast((line) => line.uid === uid);
  if (learned === undefined) return null;
  const needless = `starts a needless round in instance ${instance}`;
  return { sentence: `${uid} ${needless}, although ${learned.value} is already chosen.`, at };
}
