/**
 * Finds the event at which a user's change to a consensus protocol prevents a failure. It compares
 * two playbacks of the same schedule: the original, which failed under the old protocol, and the
 * replay under the changed protocol.
 *
 * The sentences returned here are shown to the user, and "Before" in them means "under the old
 * protocol".
 */
import { completesQuorum, type Playback, type PlaybackEvent } from './playback.ts';

/** The first event that goes differently under the changed protocol. */
export interface Divergence {
  readonly event: PlaybackEvent;
  /** What happened instead under the old protocol, as a sentence that begins with "Before,". */
  readonly oldBehaviourText: string;
}

/** Returns where `replay` first differs from `original`, or null if `replay` also fails. */
export function findDivergence(original: Playback, replay: Playback): Divergence | null {
  if (replay.ending !== 'agreed') return null;
  for (const event of replay.events) {
    const oldBehaviourText = describeDifference(original, replay, event);
    if (oldBehaviourText !== null) return { event, oldBehaviourText };
  }
  return null;
}

/** Describes how `original` differed at this event of `replay`. Returns null if it did not. */
function describeDifference(
  original: Playback,
  replay: Playback,
  event: PlaybackEvent,
): string | null {
  const { kind, round, server, isRefused } = event;
  const old = original.events.find((other) => {
    return other.kind === kind && other.round === round && other.server === server;
  });
  if (old === undefined) {
    if (isRefused) return `Before, ${server} was not asked.`;
    if (kind === 'propose') return `Before, ${server} did not get this far.`;
    return completesQuorum(replay.model, event) ? 'Before, this vote never took place.' : null;
  }
  // The value that was proposed in this round under the old protocol.
  const oldValue = old.stateAfter.rounds[round]?.value;
  if (old.isRefused !== isRefused) {
    if (old.isRefused) return `Before, ${server} refused here.`;
    if (kind === 'accept') return `Before, ${server} accepted “${oldValue}” here.`;
    const proposer = replay.model.idOfRound(round).uid;
    return server === proposer
      ? `Before, ${server} counted its own answer here.`
      : `Before, ${server} told ${proposer} what it had accepted.`;
  }
  if (kind === 'propose' && oldValue !== event.stateAfter.rounds[round]?.value) {
    return `Before, ${server} proposed “${oldValue}” here.`;
  }
  const didCompleteQuorum = completesQuorum(original.model, old);
  if (didCompleteQuorum === completesQuorum(replay.model, event)) return null;
  return didCompleteQuorum
    ? `Before, “${oldValue}” already had enough votes at this point.`
    : 'Before, there were not enough votes at this point.';
}
