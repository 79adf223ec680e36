/**
 * A run of the live log as data, and as the text that follows `#live=` in a URL:
 *
 *     v1/servers:3/without:step-down/0:elect:A/900:kill:A/at:4210ms
 *
 * URLs are stored data. Version 1 is therefore more than this grammar: it includes the timers and
 * messages of `LogReplica`, and the constants of `live-run.ts`, `traffic.ts` and `client.ts`.
 */
import { abridge } from '../../../validation/mismatch.ts';
import { type Action, formatAction, parseAction } from './action.ts';
import { isRuleName, type RuleName } from './rules.ts';

export interface Move {
  /** Simulated time, in whole milliseconds. The move follows all events of that time. */
  readonly atMs: number;
  readonly action: Action;
}

export interface Setup {
  readonly serverCount: 3 | 5;
  /** The rule that the servers lack, or null. */
  readonly without: RuleName | null;
}

export interface SavedRun extends Setup {
  /** In order of time. Some may lie after `nowMs`. */
  readonly moves: readonly Move[];
  readonly nowMs: number;
}

/** These limits bound the memory of a run, and the time that it takes to replay it. */
export const MAX_RUN_MS = 120_000;
export const MAX_MOVES = 500;

const VERSION = 1;
const RUN = /^v1\/servers:([35])(?:\/without:([\w-]+))?((?:\/\d+:[\w:]+)*)\/at:(\d+)ms$/;

export function formatSavedRun({ serverCount, without, moves, nowMs }: SavedRun): string {
  return [
    `v${VERSION}`,
    `servers:${serverCount}`,
    ...(without === null ? [] : [`without:${without}`]),
    ...moves.map(({ atMs, action }) => `${atMs}:${formatAction(action).replaceAll(' ', ':')}`),
    `at:${nowMs}ms`,
  ].join('/');
}

/** Whether a text is meant as a run, of any version, and not as the name of a script. */
export function isSavedRun(text: string): boolean {
  return /^v\d/.test(text);
}

/** Parses a run. Throws an `Error` for the user if it is damaged, or of a newer version. */
export function parseSavedRun(text: string): SavedRun {
  const version = Number.parseInt(text.slice(1), 10);
  if (version > VERSION) {
    throw new Error(`The URL has a run of version ${version}: open it in a newer release.`);
  }
  const damaged = (problem: string) =>
    new Error(`The run in the URL ${problem}: check that you copied the whole URL.`);
  const [, count, without = null, list = '', now] = RUN.exec(text) ?? [];
  if (now === undefined) throw damaged('is cut off or damaged');
  if (without !== null && !isRuleName(without)) {
    throw damaged(`removes the unknown rule "${abridge(without)}"`);
  }
  const serverCount = count === '3' ? 3 : 5;
  const moves: Move[] = [];
  for (const move of list.split('/').slice(1)) {
    const [time, ...words] = move.split(':');
    const [atMs, action] = [Number(time), parseAction(words.join(' '), serverCount)];
    if (action === null || atMs < (moves.at(-1)?.atMs ?? 0)) {
      throw damaged(`has the invalid move "${abridge(words.join(' '))}"`);
    }
    moves.push({ atMs, action });
  }
  if (moves.length > MAX_MOVES || Math.max(Number(now), moves.at(-1)?.atMs ?? 0) > MAX_RUN_MS) {
    throw damaged(`exceeds ${MAX_MOVES} moves or ${MAX_RUN_MS} ms`);
  }
  return { serverCount, without, moves, nowMs: Number(now) };
}
