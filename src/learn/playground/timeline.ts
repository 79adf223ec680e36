/**
 * The data of the timeline: all moments of a session, and each server's state in them.
 *
 * A session is a playback of a simulated run. A moment is a snapshot of it, and a `Position` is the
 * position of a moment. A `ServerSnapshot` is one server's state in a snapshot.
 */
import type { Uid } from '../../composable-paxos.ts';
import type { ServerSnapshot } from './cluster-snapshot.ts';
import type { Position, StorySession } from './story-session.ts';

/** A range of moments during which a server stays in the same state. */
export interface StateInterval {
  readonly uid: Uid;
  /** The index of the server's row in the timeline. */
  readonly lane: number;
  /** The indices of the first and the last moment. */
  readonly from: number;
  readonly to: number;
  /** `calm`: running without a round. `candidate`: running a round of its own. */
  readonly kind: 'down' | 'calm' | 'candidate' | 'master';
}

export interface Timeline {
  /** All known moments, including those after the current one. */
  readonly places: readonly Position[];
  /** The index of the current moment in `places`. */
  readonly now: number;
  readonly strips: readonly StateInterval[];
}

/**
 * Builds the timeline. `known` has all steps executed so far, and `place` is the current position.
 */
export function buildTimeline({ known, place }: Pick<StorySession, 'known' | 'place'>): Timeline {
  const places: Position[] = [{ item: 0, moment: 0 }];
  const strips: { -readonly [Key in keyof StateInterval]: StateInterval[Key] }[] = [];
  const latestStrips = new Map<Uid, (typeof strips)[number]>();
  for (const [index, { moments }] of known.entries()) {
    for (const [moment, { stage }] of moments.entries()) {
      const position = places.push({ item: index + 1, moment }) - 1;
      for (const [lane, card] of (stage?.cards ?? []).entries()) {
        const kind = stripKind(card);
        const previous = latestStrips.get(card.uid);
        if (previous?.kind === kind) previous.to = position;
        else {
          const strip = {
            uid: card.uid,
            lane,
            from: Math.max(0, position - 1),
            to: position,
            kind,
          };
          latestStrips.set(card.uid, strip);
          strips.push(strip);
        }
      }
    }
  }
  return { places, now: timelineIndex(places, place), strips };
}

/** Returns the index in `places` of the last moment at or before `place`. */
export function timelineIndex(places: readonly Position[], place: Position): number {
  const index = places.findLastIndex(
    ({ item, moment }) => item < place.item || (item === place.item && moment <= place.moment),
  );
  return Math.max(0, index);
}

function stripKind({ condition, isMaster, round }: ServerSnapshot): StateInterval['kind'] {
  if (condition !== 'running') return 'down';
  if (isMaster) return 'master';
  return round === null ? 'calm' : 'candidate';
}
