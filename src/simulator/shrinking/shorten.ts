/**
 * Shortens the story of a violation. Even the story of a minimal schedule has every poll, every
 * retry and every fraction of a millisecond. Each simpler story is played, and kept if it still
 * ends in the violation.
 */
import { Attempt, type Budget, setupLength } from './attempt.ts';

/** Commands, or the steps of an `Attempt`. */
type Steps = readonly string[];

/** Returns a simpler form of a part of a story. */
type Simplification = (part: Steps) => Steps;

/** Tests whether a story has reached what it is to show. */
export type Goal = (attempt: Attempt) => boolean;

/** Called many times a second, with a few words on what a search is doing. */
export type ShowProgress = (text: string) => void;

/** Up to this length, a story names every delivery. */
const SHORT_STORY = 25;
/** Up to this length, the end of a story is tried alone, on a new cluster. */
const MAX_ENDING = 300;
const CLIENT_COMMAND = /^(?:submit|request|read|query|transfer) /;

/** Plays commands or steps until the goal is reached. Returns null if it never is. */
export function playUntil(goal: Goal, steps: Steps, budget: Budget): Attempt | null {
  const attempt = new Attempt(budget);
  try {
    for (const step of steps) {
      attempt.execute(step);
      if (goal(attempt)) return attempt;
    }
  } catch {
    // A command may be invalid without one that was removed.
  }
  return null;
}

/** Returns the commands of a story that reaches the goal, as `original` has, and is no longer. */
export function shorten(
  goal: Goal,
  original: Attempt,
  budget: Budget,
  show: ShowProgress,
): readonly string[] {
  let best = original;
  const tried = new Set([best.steps.join('\n')]);
  // All servers keep their first start: a search that goes on from the story needs them.
  const setup = () => best.steps.slice(0, setupLength(best.steps));
  const plot = () => best.steps.slice(setupLength(best.steps));
  const tryStory = (first: Steps, rest: Steps): void => {
    const text = [...first, ...rest].join('\n');
    if (budget.left <= 0 || tried.has(text)) return;
    tried.add(text);
    show(`shortening the story: attempt ${tried.size}, ${best.steps.length} commands`);
    const played = playUntil(goal, [...first, ...rest], budget);
    if (played === null || played.steps.length > best.steps.length) return;
    best = played;
    tried.add(best.steps.join('\n'));
  };
  /** Tries to simplify each part of this length, from the last to the first. */
  const tryParts = (simplify: Simplification, length: number) => {
    for (let end = plot().length; end > 0 && budget.left > 0; end -= length) {
      const [steps, start] = [plot(), Math.max(0, end - length)];
      tryStory(setup(), steps.toSpliced(start, end - start, ...simplify(steps.slice(start, end))));
    }
  };
  // Large parts come first, because a long story can be played only a few times.
  const tryAll = (simplifications: readonly Simplification[]) => {
    for (let length = plot().length; length >= 1; length = Math.floor(length * 0.6)) {
      for (const simplify of simplifications) tryParts(simplify, length);
    }
  };
  for (let length = Number.POSITIVE_INFINITY; best.steps.length < length; ) {
    length = best.steps.length;
    for (const simplify of SETUP_SIMPLIFICATIONS) tryStory(simplify(setup()), plot());
    for (let kept = 8; kept < Math.min(plot().length, MAX_ENDING); kept += Math.ceil(kept / 16)) {
      tryStory(setup(), plot().slice(-kept));
    }
    for (const kind of new Set(plot().map(kindOf))) {
      tryStory(
        setup(),
        plot().filter((step) => kindOf(step) !== kind),
      );
    }
    tryAll(SIMPLIFICATIONS);
  }
  // Last, because `deliver all` would keep the steps around it from being removed.
  if (best.steps.length > SHORT_STORY)
    tryAll([(part) => joinNeighbours(part, /^deliver /, () => 'deliver all')]);
  return best.commands;
}

const SIMPLIFICATIONS: readonly Simplification[] = [
  () => [],
  (part) => part.filter((step) => !CLIENT_COMMAND.test(step)),
  (part) => withFewerWaits(part, 100),
  (part) => withFewerWaits(part, Number.POSITIVE_INFINITY),
];

const SETUP_SIMPLIFICATIONS: readonly Simplification[] = [
  (setup) => setup.map((step) => step.replace(/ clocks .*(?= seed)/, '')),
  (setup) => setup.filter((step) => kindOf(step) !== 'save'),
  (setup) => joinNeighbours(setup, /^start /, (a, b) => a + b.slice('start'.length)),
];

/** Returns the type of the messages that a command delivers, or else its first word. */
function kindOf(command: string): string {
  return /(?<=^deliver \S+ )\w+|^\w+/.exec(command)?.[0] ?? command;
}

/** Postpones waits until they add up to `minMs`, and rounds them up to whole milliseconds. */
function withFewerWaits(commands: Steps, minMs: number): Steps {
  const result: string[] = [];
  let dueMs = 0;
  const wait = () => {
    if (dueMs > 0) result.push(`wait ${Math.ceil(dueMs)}`);
    dueMs -= Math.ceil(dueMs);
  };
  for (const command of commands) {
    if (kindOf(command) === 'wait') dueMs += Number(command.split(' ')[1]);
    else {
      if (dueMs >= minMs) wait();
      result.push(command);
    }
  }
  wait();
  return result;
}

/** Joins each series of commands that match `pattern` into one. */
function joinNeighbours(
  commands: Steps,
  pattern: RegExp,
  join: (first: string, second: string) => string,
): Steps {
  const result: string[] = [];
  for (const command of commands) {
    const last = result.at(-1) ?? '';
    if (pattern.test(last) && pattern.test(command)) result.splice(-1, 1, join(last, command));
    else result.push(command);
  }
  return result;
}
