/** Helpers for the tests of the live log. */
import { drawLiveGrid } from '../../../../src/learn/textbook/live/live-grid.ts';
import type { LiveRun } from '../../../../src/learn/textbook/live/live-run.ts';
import {
  type BrokenServers,
  RULE_NAMES,
  RULES,
} from '../../../../src/learn/textbook/live/rules.ts';
import { parseSavedRun } from '../../../../src/learn/textbook/live/saved-run.ts';
import { LiveSession } from '../../../../src/learn/textbook/live/session.ts';
import { loadBroken } from '../load-broken.ts';

let brokenServers: Promise<BrokenServers> | undefined;

/** Compiles the log once for each rule, as the playground's build does. */
export function loadBrokenServers(): Promise<BrokenServers> {
  const entries = () => RULE_NAMES.map(async (name) => [name, await loadBroken(RULES[name].edit)]);
  brokenServers ??= Promise.all(entries()).then(Object.fromEntries);
  return brokenServers;
}

/** Opens three servers, of which A campaigns at once. `moves` ends in the time, as in a URL. */
export async function openRun(moves: string): Promise<LiveSession> {
  return new LiveSession(
    parseSavedRun(`v1/servers:3/0:elect:A/${moves}`),
    await loadBrokenServers(),
  );
}

/** Returns all that the page can show of a run. */
export function stateOf(run: LiveRun) {
  const { nowMs, flights, cuts, commentary, roleChanges } = run;
  const timers = [...run.electionTimers.values()].map(({ endMs }) => endMs);
  const grid = drawLiveGrid(run, run.lastSlot, false);
  return {
    nowMs,
    flights,
    cuts,
    notes: commentary.notes,
    fates: commentary.submissions.fates,
    roleChanges,
    timers,
    grid,
  };
}
