/**
 * The view model of the tutorial "Invent it": a *screen* is what the page shows between two clicks
 * on its main button, as plain data. In the tutorial's example, the value to agree on is the
 * customer who gets the last seat.
 */
import type { Uid } from '../../composable-paxos.ts';
import type { Scene } from '../playground/stage/scene.ts';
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

/** The picture of the servers and their messages, which the page calls the *stage*. */
export interface ClusterPicture {
  readonly kind: 'stage';
  readonly scene: Scene;
  /** How the schedule has ended, or null while it is still playing. */
  readonly ending: Ending | null;
  /** The server at which a changed rule has just taken effect, or null. */
  readonly divergingServer: Uid | null;
}

/**
 * A picture other than that of the cluster. Its kind is one of:
 *
 * - `problem`: the example problem, on the first screen.
 * - `checking`: the model checker's progress.
 * - `survived`: the list of schedules that Paxos survives.
 * - `solved`: the rules of Paxos, on the last screen.
 */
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
  readonly nextLabel: string | null;
}

/**
 * A sequence of screens that the reader steps through: the guided tour, or the panel in which the
 * reader can combine any rules.
 */
export interface Walkthrough {
  readonly screens: readonly Screen[];
  /** The index of the current screen. */
  readonly index: number;
  /** The position as written in URLs, after `#invent=`. A suffix such as `:3` is `index`. */
  readonly urlPosition: string;
  readonly canGoBack: boolean;
  advance(): void;
  back(): void;
  /** Answers the question on the current screen. `key` identifies the selected answer. */
  answer(key: string): void;
}

/** The texts that the page shows with a playback. */
export interface Captions {
  readonly title: string;
  /** The narration before the first click. */
  readonly opening: string;
  /** The conclusion on the last screen. */
  readonly takeaway: string;
  /** The label of the main button on the last screen. */
  readonly nextLabel: string;
}

const SCREEN_DEFAULTS = { tone: 'neutral', takeaway: '', note: '', answers: [] } as const;
const NACK_NOTE = 'A refusal is called a *nack*, short for negative acknowledgement.';

/**
 * Returns one screen per click. The title reveals the ending only when the picture shows it.
 * `detail` says which parts of the protocol are shown, such as proposal ids.
 */
export function playbackScreens(
  playback: Playback,
  detail: DetailLevel,
  captions: Captions,
): Screen[] {
  const { title, opening, takeaway } = captions;
  return playbackFrames(playback, detail).map((frame) => {
    if (frame.next === null)
      return { ...endingScreen(playback, frame), takeaway, nextLabel: captions.nextLabel };
    const narration = frame.told || opening;
    return {
      ...SCREEN_DEFAULTS,
      title,
      narration,
      picture: clusterPicture(frame),
      nextLabel: frame.next,
    };
  });
}

/** The texts shown when a failing schedule is replayed under a changed protocol. */
export interface ReplayCaptions {
  /** Introduces the changed rule. May be empty. */
  readonly opening: string;
  readonly takeaway: string;
  readonly nextLabel: string;
}

/**
 * Returns three screens that replay a failure under a changed protocol: just before the first event
 * that differs from the original, just after that event, and the ending. If the schedule still
 * fails, returns only the ending.
 */
export function replayScreens(
  original: Playback,
  replay: Playback,
  detail: DetailLevel,
  { opening, takeaway, nextLabel }: ReplayCaptions,
): Screen[] {
  const frames = playbackFrames(replay, detail);
  const last = frames.at(-1) as Frame;
  const ending = { ...endingScreen(replay, last), takeaway, nextLabel };
  const divergence = findDivergence(original, replay);
  if (divergence === null) {
    return [{ ...ending, narration: `The same schedule still fails. ${last.told}` }];
  }
  const index = frames.findIndex(({ events }) => events.includes(divergence.event));
  const [before, after] = frames.slice(index - 1) as [Frame, Frame];
  const pausePosition =
    index === 1 ? 'from its start' : 'paused just before your rule takes effect';
  const paused: Screen = {
    ...SCREEN_DEFAULTS,
    title: 'The same schedule, with your new rule',
    narration: `${opening} Here is the schedule that just failed, ${pausePosition}.`.trim(),
    picture: clusterPicture(before),
    nextLabel: before.next,
  };
  const scene = withReplyInFlight(replay, detail, after.scene, divergence.event);
  const divergenceScreen: Screen = {
    title: 'Your rule makes the difference',
    tone: 'good',
    narration: after.told,
    takeaway: divergence.oldBehaviourText,
    note: scene.messages.some(({ type }) => type === 'nack') ? NACK_NOTE : '',
    picture: { ...clusterPicture(after), scene, divergingServer: divergence.event.server },
    answers: [],
    nextLabel: after === last ? 'See the result' : 'Play the rest',
  };
  return [paused, divergenceScreen, { ...ending, narration: describeAgreement(replay) }];
}

/** Returns a screen that asks a question about a failure. It reuses the picture of `failure`. */
export function questionScreen(
  failure: Screen,
  title: string,
  answers: readonly AnswerOnScreen[],
): Screen {
  const { picture, takeaway } = failure;
  return {
    ...SCREEN_DEFAULTS,
    title,
    narration: takeaway,
    picture,
    answers,
    nextLabel: 'Show me the answer',
  };
}

/** Returns a copy of a question's screen that shows the picture of an earlier screen. */
export function withEarlierPicture(question: Screen, { picture }: Screen): Screen {
  if (picture.kind !== 'stage') return { ...question, picture };
  return { ...question, picture: { ...picture, scene: withoutNextMessage(picture.scene) } };
}

export function illustratedScreen(
  kind: Illustration['kind'],
  texts: Pick<Screen, 'title' | 'narration' | 'nextLabel'> &
    Partial<Pick<Screen, 'tone' | 'takeaway'>>,
): Screen {
  return { ...SCREEN_DEFAULTS, ...texts, picture: { kind } };
}

function clusterPicture({ scene }: Frame): ClusterPicture {
  return { kind: 'stage', scene, ending: null, divergingServer: null };
}

function endingScreen(playback: Playback, last: Frame): Omit<Screen, 'nextLabel'> {
  const { ending, model, events } = playback;
  const titles: Record<Ending, string> = {
    agreed: `Only “${chosenValues(model, events)[0]}” gets the seat`,
    conflict: 'The seat is sold twice',
    stuck: 'Nobody can get the seat',
  };
  return {
    ...SCREEN_DEFAULTS,
    title: titles[ending],
    tone: ending === 'agreed' ? 'good' : 'bad',
    narration: last.told,
    picture: { ...clusterPicture(last), ending },
  };
}

/** Describes the first proposal that a quorum accepts: its value, and who has accepted it. */
function describeAgreement({ model, events }: Playback): string {
  const { stateAfter, round } = events.find((event) =>
    completesQuorum(model, event),
  ) as PlaybackEvent;
  const { value, acceptedBy } = stateAfter.rounds[round] as Round;
  const voters = formatNameList(acceptedBy);
  return `In the end “${value}” is chosen, by ${voters}, and no other value is.`;
}
