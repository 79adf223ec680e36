/**
 * The reader's position in the guided tour "Invent it", in which the reader derives Paxos by fixing
 * one broken protocol after another.
 *
 * Each *chapter* plays a *failure*, a schedule of messages that breaks the current protocol, and
 * asks how to fix it. Each *answer* changes some rules, and the failure is replayed under them. The
 * right answer is the chapter's *solution*. A *screen* is one picture with its text. The screens
 * hide prepare messages, proposal ids and promises until the rules need them: a *detail level* says
 * which of the three are shown.
 */
import { ALL_DESIGNS } from './designs.ts';
import { FINALE_SCREENS } from './finale.ts';
import { play } from './playback.ts';
import {
  illustratedScreen,
  playbackScreens,
  questionScreen,
  replayScreens,
  type Screen,
  type Walkthrough,
  withEarlierPicture,
} from './screens.ts';
import {
  CHAPTERS,
  type Chapter,
  rulesAfterChapters,
  type ScreenTexts,
  type TourAnswer,
} from './tour-chapters.ts';

const PROBLEM_SCREEN = illustratedScreen('problem', {
  title: 'Two customers, one seat',
  narration:
    '“plum” and “pear” book the last seat at the same moment, through different servers. The ' +
    'three servers must agree on who gets it, even if messages are late or one server crashes.',
  takeaway: `There are ${ALL_DESIGNS.length} ways for them to vote. One works. Can you find it?`,
  nextLabel: 'Try the simplest way',
});

/** The values of `#chapterIndex` before the first chapter and after the last. */
const START = -1;
const END = CHAPTERS.length;
/** The names by which URLs refer to the start, the chapters and the end. */
const SECTION_KEYS = ['start', ...CHAPTERS.map(({ key }) => key), 'end'];
/** `tour/SECTION`, then optionally `/ANSWER`, and optionally `:SCREEN_INDEX`. */
const URL_POSITION = /^tour\/(\w+)(?:\/(\w+))?(?::(\d+))?$/;
/** A screen index that selects the last screen. */
const LAST_SCREEN = Number.POSITIVE_INFINITY;

export class Tour implements Walkthrough {
  /** The screens of the current failure or answer. */
  screens: readonly Screen[] = [PROBLEM_SCREEN];
  /** The index of the screen that is shown. */
  index = 0;
  #chapterIndex = START;
  /** The answer whose consequences are being shown, or null. */
  #answer: TourAnswer | null = null;
  readonly #failedAnswers = new Set<TourAnswer>();

  /** Goes to a position such as `tour/promise/first:2`. Returns false if it does not exist. */
  open(urlPosition: string): boolean {
    const [, section = '', answerKey, index = '0'] = URL_POSITION.exec(urlPosition) ?? [];
    if (!SECTION_KEYS.includes(section)) return false;
    const chapterIndex = START + SECTION_KEYS.indexOf(section);
    const answer = CHAPTERS[chapterIndex]?.answers.find(({ key }) => key === answerKey) ?? null;
    if (answerKey !== undefined && answer === null) return false;
    this.#goTo(chapterIndex, answer, Number(index));
    return true;
  }

  restart(): void {
    this.#failedAnswers.clear();
    this.#goTo(START, null, 0);
  }

  get urlPosition(): string {
    const answer = this.#answer === null ? '' : `/${this.#answer.key}`;
    const index = this.index === 0 ? '' : `:${this.index}`;
    return `tour/${SECTION_KEYS[this.#chapterIndex - START]}${answer}${index}`;
  }

  /** The number of chapters solved. A chapter counts once the replay of its solution has ended. */
  get solvedChapterCount(): number {
    const isJustSolved = this.#isSolution && this.index === this.screens.length - 1;
    return Math.max(0, this.#chapterIndex) + Number(isJustSolved);
  }

  get canGoBack(): boolean {
    return this.#chapterIndex !== START;
  }

  /**
   * Shows the next screen. The last screen of a wrong answer leads back to the question. At the
   * question, this method chooses the right answer.
   */
  advance(): void {
    const chapter = CHAPTERS[this.#chapterIndex];
    if (this.index < this.screens.length - 1) this.index += 1;
    else if (this.#chapterIndex === START || this.#isSolution) {
      this.#goTo(this.#chapterIndex + 1, null, 0);
    } else if (this.#answer !== null) {
      this.#failedAnswers.add(this.#answer);
      this.#goTo(this.#chapterIndex, null, LAST_SCREEN);
    } else if (chapter !== undefined) this.answer(chapter.solution);
  }

  back(): void {
    if (this.index > 0) this.index -= 1;
    else if (this.#answer !== null) this.#goTo(this.#chapterIndex, null, LAST_SCREEN);
    else if (this.canGoBack) {
      const previous = CHAPTERS[this.#chapterIndex - 1];
      const solution = previous?.answers.find(({ key }) => key === previous.solution) ?? null;
      this.#goTo(this.#chapterIndex - 1, solution, LAST_SCREEN);
    }
  }

  /** Answers the current chapter's question. `key` identifies the chosen answer. */
  answer(key: string): void {
    const answer = CHAPTERS[this.#chapterIndex]?.answers.find((other) => other.key === key);
    if (answer !== undefined) this.#goTo(this.#chapterIndex, answer, 0);
  }

  get #isSolution(): boolean {
    return this.#answer !== null && this.#answer.key === CHAPTERS[this.#chapterIndex]?.solution;
  }

  /** Moves to a screen. An index beyond the last screen selects the last one. */
  #goTo(chapterIndex: number, answer: TourAnswer | null, index: number): void {
    this.#chapterIndex = chapterIndex;
    this.#answer = answer;
    if (chapterIndex === START) this.screens = [PROBLEM_SCREEN];
    else if (chapterIndex === END) this.screens = FINALE_SCREENS;
    else if (answer === null) this.screens = failureScreens(chapterIndex, this.#failedAnswers);
    else this.screens = answerScreens(chapterIndex, answer);
    this.index = Math.min(index, this.screens.length - 1);
  }
}

/** Returns the screens that play a chapter's failure, followed by its question. */
function failureScreens(chapterIndex: number, failedAnswers: ReadonlySet<TourAnswer>): Screen[] {
  const { failure, question, questionPictureIndex, answers, texts } = CHAPTERS[
    chapterIndex
  ] as Chapter;
  const { protocol, detail } = rulesAfterChapters(chapterIndex);
  const captions = { ...failure, title: failure.name, nextLabel: 'Fix it' };
  const screens = playbackScreens(play(protocol, failure), detail, captions);
  const options = answers.map((answer) => {
    return { key: answer.key, label: answer.label, hasFailed: failedAnswers.has(answer) };
  });
  const lastScreen = questionScreen(screens.at(-1) as Screen, question, options);
  // A question appears with the failure's last picture, unless it is about an earlier one.
  const earlierScreen =
    questionPictureIndex === undefined ? undefined : screens[questionPictureIndex];
  return withTexts(
    [...screens, earlierScreen ? withEarlierPicture(lastScreen, earlierScreen) : lastScreen],
    texts,
  );
}

/**
 * Returns the screens that replay the chapter's failure under an answer's rules. If those rules
 * have a failure of their own, its screens follow.
 */
function answerScreens(chapterIndex: number, answer: TourAnswer): Screen[] {
  const chapter = CHAPTERS[chapterIndex] as Chapter;
  const { protocol } = rulesAfterChapters(chapterIndex);
  const { rules, detail, opening = '', takeaway, failure, texts } = answer;
  const changedProtocol = { ...protocol, ...rules };
  const retryLabel = 'Try another answer';
  // Some wrong answers prevent the chapter's failure too, but then cause a failure of their own.
  const stopsChapterFailure = answer.key === chapter.solution || failure !== undefined;
  const replay = replayScreens(
    play(protocol, chapter.failure),
    play(changedProtocol, chapter.failure),
    detail,
    { opening, takeaway, nextLabel: stopsChapterFailure ? 'Try to break it' : retryLabel },
  );
  if (failure === undefined) return withTexts(replay, texts);
  const captions = { ...failure, title: failure.name, nextLabel: retryLabel };
  const nextFailure = playbackScreens(play(changedProtocol, failure), detail, captions);
  return withTexts([...replay, ...nextFailure], texts);
}

/** Replaces the computed texts of some screens with fixed ones, given by screen index. */
function withTexts(screens: readonly Screen[], texts: ScreenTexts = {}): Screen[] {
  return screens.map((screen, index) => ({ ...screen, ...texts[index] }));
}
