/**
 * Encodes and parses the URL fragments of the playground.
 *
 * - `#story=…`: a whole story, as the expert view has shared it up to release 2.0.
 * - `#break=…`, `#goal=…`: a cluster with a deliberate bug, or an exercise, in the expert view.
 * - `#at=02-duel`: one of the project's stories. `#at=02-duel:12` plays its first 12 paragraphs and
 *   commands.
 * - `#free`: an idle cluster in the expert view.
 * - `#lesson=first-round:3`: a lesson, advanced by three steps.
 * - `#lessons`: the lesson that was open last.
 * - `#exercise=…`: an exercise.
 * - `#lie=…`: a user's run that violates an invariant, presented as a lesson.
 *   `#lie=…:3` advances it by three steps.
 * - `#play`: an idle cluster.
 * - `#run=…`: the user's moves in an exercise, in a story or in free play. They are compressed,
 *   so that 200 commands fit into a URL that any browser or chat program accepts.
 * - `#invent=…`: the page "Invent it", where the user designs a consensus protocol. The value is a
 *   tutorial step, or the user's four design choices, such as `yes,always,one,own`.
 * - `#live`: the live log. `#live=…` names one of its scripts, or holds a run of it.
 *
 * The `kind` of a parsed route is the keyword of its fragment.
 */
import { compressText, decompressText } from './compression.ts';
import { parseSavedRun, type SavedRun } from './saved-run.ts';
import { MAX_STORY_COMMANDS } from './script.ts';

/** A parsed URL fragment that names a run. */
export type RunRoute =
  | { readonly kind: 'story'; readonly text: string }
  | { readonly kind: 'break' | 'goal' | 'exercise'; readonly name: string }
  /** `item` is the number of paragraphs and commands to play first. Null opens the beginning. */
  | { readonly kind: 'at'; readonly name: string; readonly item: number | null }
  /** A run that violates an invariant. `text` is the lesson that replays it. */
  | { readonly kind: 'lie'; readonly text: string; readonly pressed: number }
  | { readonly kind: 'run'; readonly run: SavedRun }
  /** `pressed` is the number of steps to play first: how often the main button was pressed. */
  | { readonly kind: 'lesson'; readonly name: string; readonly pressed: number }
  | { readonly kind: 'play' | 'free' };

/** A parsed URL fragment. */
export type PlaygroundRoute =
  | RunRoute
  | { readonly kind: 'invent'; readonly name: string }
  | { readonly kind: 'live'; readonly text: string }
  | { readonly kind: 'lessons' };

/** What the page shows, in a form that a URL can hold. */
export interface Place {
  /** The lesson, exercise or story. Places with the same topic share one entry of the history. */
  readonly topic: string;
  /** The URL fragment without the `#`, or a run that is still to be encoded. */
  readonly content: string | SavedRun;
}

/** The maximum length of a decompressed story. It guards against decompression bombs. */
const MAX_CHARACTERS = 100 * MAX_STORY_COMMANDS;
/** Matches a percent-encoded ASCII character, also if its `%` was encoded again as `%25`. */
const PERCENT_ENCODED = /%(?:25)*([0-7][0-9a-f])/gi;
/** Longer names are cut off or rejected, because the page may quote a name in a message. */
const MAX_NAME_LENGTH = 80;
const NAME_PATTERN = `[\\w-]{1,${MAX_NAME_LENGTH}}`;
const NAME = new RegExp(`^${NAME_PATTERN}$`);
/** Matches a name, optionally followed by a colon and a count, such as `first-round:3`. */
const NAME_AND_COUNT = new RegExp(`^(${NAME_PATTERN})(?::([0-9]{1,5}))?$`);

/**
 * Encodes a lesson that replays a run with an invariant violation, as a URL fragment without the
 * `#`. To keep the URL short, the text should not include what the servers printed.
 */
export async function encodeViolationFragment(lesson: string): Promise<string> {
  return `lie=${await compressText(lesson)}`;
}

/** Encodes the content of a place as a URL fragment without the `#`. */
export async function encodeContent(content: Place['content']): Promise<string> {
  if (typeof content === 'string') return content;
  return `run=${await compressText(JSON.stringify(content))}`;
}

/** Whether a fragment such as `#at=NAME` can hold this name. A file's name may not fit. */
export function isUrlName(name: string): boolean {
  return NAME.test(name);
}

/**
 * Parses a URL fragment, given without the `#`. Returns null if it is empty. Throws an `Error` with
 * a message for the user if it is truncated or has an unknown form.
 */
export async function parseFragment(rawFragment: string): Promise<PlaygroundRoute | null> {
  // Some chat and mail programs encode `=` as `%3D`, or even twice. Decoding is safe, because the
  // playground's own fragments contain no percent sign.
  const fragment = rawFragment.replaceAll(PERCENT_ENCODED, (_, code) => {
    return String.fromCharCode(Number.parseInt(code, 16));
  });
  if (fragment === '') return null;
  if (fragment === 'free' || fragment === 'play' || fragment === 'lessons') {
    return { kind: fragment };
  }
  // The texts after `live=` and `invent=` are not validated here. Their pages report errors.
  if (/^live(?:=|$)/.test(fragment)) return { kind: 'live', text: fragment.slice('live='.length) };
  const [, stepOrDesign] = /^invent=(.*)$/s.exec(fragment) ?? [];
  if (fragment.startsWith('invent'))
    return { kind: 'invent', name: stepOrDesign?.slice(0, MAX_NAME_LENGTH) ?? '' };
  const [, kind, value = ''] =
    /^(story|lie|run|break|goal|exercise|at|lesson)=(.*)$/s.exec(fragment) ?? [];
  if (kind === 'story') return { kind, text: await decompressStory(value) };
  if (kind === 'run') return { kind, run: parseSavedRun(await decompressStory(value)) };
  if (kind === 'lie') {
    const [, lesson = '', count = 0] = /^(.*?)(?::([0-9]{1,5}))?$/s.exec(value) ?? [];
    return { kind, text: await decompressStory(lesson), pressed: Number(count) };
  }
  if (kind === 'at' || kind === 'lesson') {
    const [, name, count] = NAME_AND_COUNT.exec(value) ?? [];
    const stepCount = count === undefined ? null : Number(count);
    if (name !== undefined && kind === 'at') return { kind, name, item: stepCount };
    // An unknown lesson is passed on, so that the page can report it.
    if (kind === 'lesson')
      return { kind, name: name ?? value.slice(0, MAX_NAME_LENGTH), pressed: stepCount ?? 0 };
  } else if (kind !== undefined && isUrlName(value)) {
    return { kind: kind as 'break' | 'goal' | 'exercise', name: value };
  }
  throw new Error('the URL in the address bar does not name a story, lesson or exercise');
}

/** Decompresses the story in a URL. Throws an `Error` for the user if it is corrupt or too long. */
export async function decompressStory(base64: string): Promise<string> {
  const corruptError = new Error(
    'the story in the address bar is cut off or damaged: check that you copied the whole URL',
  );
  if (!/^[\w-]+$/.test(base64)) throw corruptError;
  try {
    return await decompressText(base64, MAX_CHARACTERS);
  } catch (error) {
    const isTooLong = error instanceof RangeError;
    throw isTooLong
      ? new Error(`the story in the address bar exceeds the limit of ${MAX_CHARACTERS} characters`)
      : corruptError;
  }
}
