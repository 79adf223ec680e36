/** Compares two runs of one schedule, to find where a changed protocol stops a failure. */
import { completesQuorum, type Playback, type PlaybackEvent } from './playback.ts';

/** The first event that goes differently under the changed protocol. */
export interface Divergence {
  readonly event: PlaybackEvent;
  /** A sentence on what happened instead under the old protocol. */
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
    : 'Before, this was too few votes.';
}
