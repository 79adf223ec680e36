/** The content of a `#run=…` URL: the user's own moves, and what accompanies them. */

export interface SavedRun {
  /** `expert` if the page shows the controls of the expert view. */
  readonly view: 'exercise' | 'expert';
  /** The script, as the text of a story. */
  readonly story: string;
  /** The name of the goal, or null. */
  readonly goal: string | null;
  readonly hintsShown: number;
  /** These two are as in `Run`. Up to release 2.0, the expert view did not save them. */
  readonly moveStarts?: readonly number[];
  readonly solutionMoveCount?: number | null;
  /** The position that is shown. If it is missing, that is the end. */
  readonly itemCount?: number;
  readonly momentIndex?: number;
  /** The name of the story that the run began with. */
  readonly storyName?: string | null;
  /** The `hashText` of that story. A user's file can change and keep its name. */
  readonly storyHash?: number;
}

const isCount = (value: unknown) => Number.isSafeInteger(value) && Number(value) >= 0;
const isNameOrNull = (value: unknown) => value === null || typeof value === 'string';

/** Parses the JSON of a run. Throws an `Error` for the user if it is invalid. */
export function parseSavedRun(json: string): SavedRun {
  const run = parseObject(json);
  const { view, story, goal, hintsShown, moveStarts = [], solutionMoveCount } = run;
  const { itemCount = 0, momentIndex = 0, storyName = null } = run;
  const isValid =
    (view === 'exercise' || view === 'expert') &&
    typeof story === 'string' &&
    [goal, storyName].every(isNameOrNull) &&
    [hintsShown, solutionMoveCount ?? 0, itemCount, momentIndex].every(isCount) &&
    Array.isArray(moveStarts) &&
    moveStarts.every((start, index) => isCount(start) && start > (moveStarts[index - 1] ?? -1));
  if (isValid) return run as unknown as SavedRun;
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
