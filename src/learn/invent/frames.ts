/**
 * Splits the playback of a Paxos run into *frames*. The page of "Invent it" shows one frame per
 * click on its main button, and each click delivers at most one message.
 */
import type { Scene } from '../playground/stage/scene.ts';
import type { ClusterModel } from './checker.ts';
import { type DetailLevel, describeEvent, FULL_DETAIL, labelEvent } from './narration.ts';
import { type Playback, type PlaybackEvent, play, scheduleOf } from './playback.ts';
import { buildPlaybackScene, isDelivery } from './scenes.ts';
import type { Counterexample } from './trials.ts';

/** What the page shows between two clicks. */
export interface Frame {
  /** The picture of the servers and their messages. */
  readonly scene: Scene;
  /** The events of the last click. Empty at the beginning. */
  readonly events: readonly PlaybackEvent[];
  /** The narration of those events. */
  readonly told: string;
  /** The button's label for the next click, or null at the end of the schedule. */
  readonly next: string | null;
  /** The number of completed steps of the schedule. */
  readonly steps: number;
}

/** Returns the frames of a counterexample that the model checker has found. */
export function counterexampleFrames(counterexample: Counterexample): readonly Frame[] {
  return playbackFrames(
    play(counterexample.world.protocol, scheduleOf(counterexample)),
    FULL_DETAIL,
  );
}

/** Returns the frame before the first click, and the frame after each click. */
export function playbackFrames(playback: Playback, detail: DetailLevel): readonly Frame[] {
  const { model, events } = playback;
  const shown = events.filter(({ kind }) => detail.showsPrepare || kind !== 'prepare');
  const eventGroups = groupByClick(model, shown);
  return [[], ...eventGroups].map((group, index): Frame => {
    const last = group.at(-1);
    const past = last === undefined ? [] : events.slice(0, events.indexOf(last) + 1);
    const nextEvent = eventGroups[index]?.[0] ?? null;
    const stepsUpToLastEvent = last === undefined ? 0 : last.stepIndex + 1;
    const sentences = group.map((event) => describeEvent(model, event, detail));
    return {
      scene: buildPlaybackScene(playback, detail, past, nextEvent),
      events: group,
      told: sentences.filter((sentence) => sentence !== '').join(' '),
      next: nextEvent === null ? null : labelEvent(playback, nextEvent),
      steps: nextEvent?.stepIndex ?? stepsUpToLastEvent,
    };
  });
}

/**
 * Groups the events by click. An event that needs no message shares the click of the `prepare` or
 * `propose` event before it, if both belong to the same round.
 */
function groupByClick(model: ClusterModel, events: readonly PlaybackEvent[]): PlaybackEvent[][] {
  const eventGroups: PlaybackEvent[][] = [];
  for (const [index, event] of events.entries()) {
    const previous = events[index - 1];
    const isSameRound = previous?.round === event.round;
    const followsPhaseStart = previous?.kind === 'prepare' || previous?.kind === 'propose';
    if (isSameRound && followsPhaseStart && !isDelivery(model, event))
      eventGroups.at(-1)?.push(event);
    else eventGroups.push([event]);
  }
  return eventGroups;
}
