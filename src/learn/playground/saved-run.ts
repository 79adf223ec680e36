/** The content of a `#run=…` URL: the user's own moves, and the view that shows them. */
import type { Position } from './story-session.ts';

interface SavedMoves {
  /** The script, as the text of a story. */
  readonly story: string;
  /** The name of the goal, or null. */
  readonly goal: string | null;
  readonly hintsShown: number;
}

/** An exercise, or free play. The fields are those of `Exercise`. */
export interface SavedExercise extends SavedMoves {
  readonly view: 'exercise';
  readonly moveStarts: readonly number[];
  readonly solutionMoveCount: number | null;
}

/** A run in the expert view, and the position that is shown. */
export interface SavedExpertRun extends SavedMoves, Position {
  readonly view: 'expert';
  /** The name of the story that the run began with, or null. */
  readonly storyName: string | null;
  /** The `hashText` of that story. A user's file can change and keep its name. */
  readonly storyHash?: number;
}

export type SavedRun = SavedExercise | SavedExpertRun;

const isCount = (value: unknown) => Number.isSafeInteger(value) && Number(value) >= 0;
const isNameOrNull = (value: unknown) => value === null || typeof value === 'string';

/** Parses the JSON of a run. Throws an `Error` for the user if it is invalid. */
export function parseSavedRun(json: string): SavedRun {
  const run = parseObject(json);
  const { view, story, goal, hintsShown, moveStarts, solutionMoveCount } = run;
  const isExercise =
    view === 'exercise' &&
    Array.isArray(moveStarts) &&
    moveStarts.every((start, index) => isCount(start) && start > (moveStarts[index - 1] ?? 0)) &&
    (solutionMoveCount === null || isCount(solutionMoveCount));
  const isExpertRun =
    view === 'expert' &&
    isNameOrNull(run['storyName']) &&
    isCount(run['itemCount']) &&
    isCount(run['momentIndex']);
  const hasMoves = typeof story === 'string' && isNameOrNull(goal) && isCount(hintsShown);
  if (hasMoves && (isExercise || isExpertRun)) return run as unknown as SavedRun;
  throw new Error('the URL in the address bar has a run that is damaged, or of a later release');
}

/** Returns an empty object if the text is no JSON object. */
function parseObject(json: string): Readonly<Record<string, unknown>> {
  try {
    return { ...JSON.parse(json) };
  } catch {
    return {};
  }
}
