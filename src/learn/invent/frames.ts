/** Divides a playback into button presses, each of which delivers at most one message. */
import type { Scene } from '../playground/scene.ts';
import type { ClusterModel } from './checker.ts';
import { type DetailLevel, describeEvent, FULL_DETAIL, labelEvent } from './narration.ts';
import { type Playback, type PlaybackEvent, play, scheduleOf } from './playback.ts';
import { buildPlaybackScene, isDelivery } from './scenes.ts';
import type { Counterexample } from './trials.ts';

/** What the page shows between two button presses. */
export interface Frame {
  readonly scene: Scene;
  /** The events of the last press. Empty at the beginning. */
  readonly events: readonly PlaybackEvent[];
  /** A description of those events. */
  readonly told: string;
  /** The label of the next press, or null at the end of the schedule. */
  readonly next: string | null;
  /** The number of completed steps of the schedule. */
  readonly steps: number;
}

/** Returns the moments of a counterexample that the checker has found. */
export function counterexampleFrames(fault: Counterexample): readonly Frame[] {
  return playbackFrames(play(fault.world.protocol, scheduleOf(fault)), FULL_DETAIL);
}

/** Returns the moment before the first press, and the moment after each press. */
export function playbackFrames(playback: Playback, detail: DetailLevel): readonly Frame[] {
  const { model: world, events } = playback;
  const shown = events.filter(({ kind }) => detail.showsPrepare || kind !== 'prepare');
  const presses = groupIntoPresses(world, shown);
  return [[], ...presses].map((press, index): Frame => {
    const last = press.at(-1);
    const past = last === undefined ? [] : events.slice(0, events.indexOf(last) + 1);
    const next = presses[index]?.[0] ?? null;
    const sentences = press.map((event) => describeEvent(world, event, detail));
    return {
      scene: buildPlaybackScene(playback, detail, past, next),
      events: press,
      told: sentences.filter((sentence) => sentence !== '').join(' '),
      next: next === null ? null : labelEvent(playback, next),
      steps: next?.stepIndex ?? (last?.stepIndex ?? -1) + 1,
    };
  });
}

/** Groups the events, so that what a proposer does on its own needs no extra press. */
function groupIntoPresses(
  world: ClusterModel,
  events: readonly PlaybackEvent[],
): PlaybackEvent[][] {
  const presses: PlaybackEvent[][] = [];
  for (const [index, event] of events.entries()) {
    const previous = events[index - 1];
    const isSameRound = previous?.round === event.round;
    const isStarting = previous?.kind === 'prepare' || previous?.kind === 'propose';
    if (isSameRound && isStarting && !isDelivery(world, event)) presses.at(-1)?.push(event);
    else presses.push([event]);
  }
  return presses;
}
