/** The view model of "Invent it": what the page shows between two presses, as plain data. */
import type { Uid } from '../../composable-paxos.ts';
import type { Scene } from '../playground/scene.ts';
import type { Round } from './checker.ts';
import { findDivergence } from './divergence.ts';
import { type Frame, playbackFrames } from './frames.ts';
import type { DetailLevel } from './narration.ts';
import {
  chosenValues,
  completesQuorum,
  type Ending,
  type Playback,
  type PlaybackEvent,
} from './playback.ts';
import { withoutNextMessage, withReplyInFlight } from './scenes.ts';
import { formatNameList } from './transcript.ts';

export type Tone = 'neutral' | 'good' | 'bad';

export interface ClusterPicture {
  readonly kind: 'stage';
  readonly scene: Scene;
  /** How the schedule has ended, or null while it is still playing. */
  readonly ending: Ending | null;
  /** The server at which a changed rule has just taken effect, or null. */
  readonly divergingServer: Uid | null;
}

/** The pictures other than the stage. */
export interface Illustration {
  readonly kind: 'problem' | 'checking' | 'survived' | 'solved';
}

export interface AnswerOnScreen {
  readonly key: string;
  readonly label: string;
  /** Whether the reader has already seen this answer fail. */
  readonly hasFailed: boolean;
}

export interface Screen {
  readonly title: string;
  readonly tone: Tone;
  /** What has just happened, or what is about to. */
  readonly narration: string;
  /** The conclusion to draw. May be empty. */
  readonly takeaway: string;
  /** Explains a term, or a part of the picture. May be empty. */
  readonly note: string;
  readonly picture: ClusterPicture | Illustration;
  /** The answers to choose from, if the title is a question. */
  readonly answers: readonly AnswerOnScreen[];
  /** The label of the main button, or null if the reader has to wait. */
  readonly next: string | null;
}

/** A sequence of screens that the reader steps through: the tour, or the panel of questions. */
export interface Walkthrough {
  readonly screens: readonly Screen[];
  /** The index of the current screen. */
  readonly index: number;
  /** The position as written in URLs, after `#invent=`. A final `:3` is the index. */
  readonly urlPosition: string;
  readonly canGoBack: boolean;
  advance(): void;
  back(): void;
  /** Takes the answer with this key to the question on the current screen. */
  answer(key: string): void;
}

/** The texts around a playback. */
export interface Captions {
  readonly title: string;
  /** The narration before the first press. */
  readonly opening: string;
  /** The takeaway and the label of the main button at the end. */
  readonly takeaway: string;
  readonly next: string;
}

const NO_EXTRAS = { tone: 'neutral', takeaway: '', note: '', answers: [] } as const;
const NACK_NOTE = 'A refusal is called a *nack*, short for negative acknowledgement.';

/** Returns one screen per press. The title reveals the ending only when the picture shows it. */
export function playbackScreens(
  playback: Playback,
  detail: DetailLevel,
  captions: Captions,
): Screen[] {
  const { title, opening, takeaway, next } = captions;
  return playbackFrames(playback, detail).map((moment) => {
    if (moment.next === null) return { ...endingScreen(playback, moment), takeaway, next };
    const narration = moment.told === '' ? opening : moment.told;
    return { ...NO_EXTRAS, title, narration, picture: stagePicture(moment), next: moment.next };
  });
}

/** The texts around a replay. */
export interface ReplayCaptions {
  /** Introduces the changed rule. May be empty. */
  readonly opening: string;
  readonly takeaway: string;
  readonly next: string;
}

/**
 * Returns the screens that replay a failure under a changed protocol: just before the turning
 * point, just after it, and the ending. If the schedule still fails, returns only the ending.
 */
export function replayScreens(
  original: Playback,
  replay: Playback,
  detail: DetailLevel,
  { opening, takeaway, next }: ReplayCaptions,
): Screen[] {
  const moments = playbackFrames(replay, detail);
  const last = moments.at(-1) as Frame;
  const ending = { ...endingScreen(replay, last), takeaway, next };
  const turningPoint = findDivergence(original, replay);
  if (turningPoint === null) {
    return [{ ...ending, narration: `The same schedule still fails. ${last.told}` }];
  }
  const index = moments.findIndex(({ events }) => events.includes(turningPoint.event));
  const [before, after] = moments.slice(index - 1) as [Frame, Frame];
  const where = index === 1 ? 'from its start' : 'paused just before your rule takes effect';
  const paused: Screen = {
    ...NO_EXTRAS,
    title: 'The same schedule, with your new rule',
    narration: `${opening} Here is the schedule that just failed, ${where}.`.trim(),
    picture: stagePicture(before),
    next: before.next,
  };
  const scene = withReplyInFlight(replay, detail, after.scene, turningPoint.event);
  const turned: Screen = {
    title: 'Your rule makes the difference',
    tone: 'good',
    narration: after.told,
    takeaway: turningPoint.oldBehaviourText,
    note: scene.messages.some(({ type }) => type === 'nack') ? NACK_NOTE : '',
    picture: { ...stagePicture(after), scene, divergingServer: turningPoint.event.server },
    answers: [],
    next: after === last ? 'See the result' : 'Play the rest',
  };
  return [paused, turned, { ...ending, narration: describeAgreement(replay) }];
}

/** Returns a screen that asks a question, and keeps the picture of the failure that raised it. */
export function questionScreen(
  failure: Screen,
  title: string,
  answers: readonly AnswerOnScreen[],
): Screen {
  const { picture, takeaway: narration } = failure;
  return { ...NO_EXTRAS, title, narration, picture, answers, next: 'Show me the answer' };
}

/** Returns a copy of a question's screen that shows the picture of an earlier screen. */
export function withEarlierPicture(question: Screen, { picture }: Screen): Screen {
  if (picture.kind !== 'stage') return { ...question, picture };
  return { ...question, picture: { ...picture, scene: withoutNextMessage(picture.scene) } };
}

export function illustratedScreen(
  kind: Illustration['kind'],
  texts: Pick<Screen, 'title' | 'narration' | 'next'> & Partial<Pick<Screen, 'tone' | 'takeaway'>>,
): Screen {
  return { ...NO_EXTRAS, ...texts, picture: { kind } };
}

function stagePicture({ scene }: Frame): ClusterPicture {
  return { kind: 'stage', scene, ending: null, divergingServer: null };
}

function endingScreen(playback: Playback, last: Frame): Omit<Screen, 'next'> {
  const { ending, model: world, events } = playback;
  const titles: Record<Ending, string> = {
    agreed: `Only “${chosenValues(world, events)[0]}” gets the seat`,
    conflict: 'The seat is sold twice',
    stuck: 'Nobody can get the seat',
  };
  return {
    ...NO_EXTRAS,
    title: titles[ending],
    tone: ending === 'agreed' ? 'good' : 'bad',
    narration: last.told,
    picture: { ...stagePicture(last), ending },
  };
}

function describeAgreement({ model: world, events }: Playback): string {
  const { stateAfter: after, round } = events.find((event) =>
    completesQuorum(world, event),
  ) as PlaybackEvent;
  const { value, acceptedBy } = after.rounds[round] as Round;
  const voters = formatNameList(acceptedBy);
  return `In the end “${value}” is chosen, by ${voters}, and no other value is.`;
}
