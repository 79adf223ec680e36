/**
 * Replays a run that a user has shared. Its URL has only the moves, and not the release that played
 * them. A move *fits* if the messages that it names exist. Servers bid only since version 1.9, so
 * the moves of an earlier run may fit only without bids. If they fit both kinds of server, as
 * `deliver all` always does, they are played with bids.
 */
import { abridge } from '../../validation/mismatch.ts';
import type { ScriptItem } from './script.ts';
import { endOfItems, StorySession } from './story-session.ts';

const WITHOUT_BIDS_NOTICE =
  'This run is played without bids, as in version 1.8 and earlier: ' +
  'its moves do not fit servers that raise the proposal number of a value that keeps losing.';

/** Plays a session to its end. Throws if a move fails. */
export type Play = (session: StorySession) => void | Promise<void>;

interface Replay {
  readonly session: StorySession;
  /** A sentence about each move that does not fit, by its index in the script. */
  readonly misfits: ReadonlyMap<number, string>;
}

/**
 * Returns a session at the end of the run, and what to tell the user: `''` if all moves fit today's
 * servers. Throws an `Error` for the user if the run cannot be played to its end.
 */
export async function replaySharedRun(
  script: readonly ScriptItem[],
  play: Play = (session) => session.goTo(endOfItems(script.length)),
): Promise<{ readonly session: StorySession; readonly notice: string }> {
  const today = await replay(script, play);
  if (today.misfits.size === 0) return { session: today.session, notice: '' };

  const withoutBids = script.with(0, { ...(script[0] as ScriptItem), isWithoutBids: true });
  const earlier = await replay(withoutBids, play);
  // The author may have typed a move that found no message. Then it fits neither replay.
  const isEarlier =
    earlier.misfits.size < today.misfits.size &&
    [...earlier.misfits.keys()].every((index) => today.misfits.has(index));
  const { session, misfits } = isEarlier ? earlier : today;
  const firstMisfit = misfits.get(Math.min(...misfits.keys())) ?? '';
  if (session.hasNext) {
    const failure = misfits.get(session.place.itemCount);
    throw new Error(misfits.size > 1 ? `${firstMisfit} ${failure}` : failure);
  }
  return { session, notice: `${isEarlier ? WITHOUT_BIDS_NOTICE : ''} ${firstMisfit}`.trim() };
}

async function replay(script: readonly ScriptItem[], play: Play): Promise<Replay> {
  const session = new StorySession(script);
  const misfits = new Map<number, string>();
  try {
    await play(session);
  } catch (error) {
    const index = session.place.itemCount;
    const why = error instanceof Error ? error.message : error;
    misfits.set(index, `Step ${index + 1} fails: ${why}`);
  }
  for (const [index, { item, lines }] of session.steps.entries()) {
    if (!lines.some(({ hasNoTarget, isServerDown }) => hasNoTarget && !isServerDown)) continue;
    const why =
      `Step ${index + 1}, "${abridge(item.text)}", matches no message. ` +
      'If the code has changed, this may not be the run that its author saw.';
    misfits.set(index, why);
  }
  return { session, misfits };
}
