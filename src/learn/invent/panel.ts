/**
 * The state of the panel of the tutorial "Invent it". A protocol is defined by the answers to four
 * design questions. The panel lets the reader change each answer, model-checks the result, and
 * plays any counterexample. In the tutorial's example, the value to agree on is which of two
 * customers, “plum” and “pear”, gets the last seat.
 */
import { type Blame, explainWrongAnswer, findBlame } from './blame.ts';
import {
  buildProtocol,
  DESIGN_QUESTIONS,
  type Design,
  type DesignDecision,
  type DesignQuestion,
  formatDesign,
  NAIVE_DESIGN,
  PAXOS_DESIGN,
  parseDesign,
} from './designs.ts';
import { FINALE_SCREENS } from './finale.ts';
import { FULL_DETAIL } from './narration.ts';
import { type Playback, play, scheduleOf } from './playback.ts';
import {
  illustratedScreen,
  playbackScreens,
  questionScreen,
  replayScreens,
  type Screen,
  type Walkthrough,
} from './screens.ts';
import { type Counterexample, TRIALS, type TrialOutcome } from './trials.ts';

/**
 * Starts the model checker's trials, and reports the outcome of each. Returns a function that
 * cancels them.
 */
export type StartTrials = (
  design: Design,
  onOutcome: (outcome: TrialOutcome) => void,
) => () => void;

/** The keys of the four answers, and optionally a colon and the index of a screen. */
const URL_POSITION = /^([^:]*)(?::(\d+))?$/;

const CHECKING_SCREEN = illustratedScreen('checking', {
  title: 'Checking your rules …',
  narration: 'A model checker is trying every order of events.',
  nextLabel: null,
});

export class Panel implements Walkthrough {
  design: Design = NAIVE_DESIGN;
  /** The outcome of each finished trial, in order. */
  outcomes: readonly TrialOutcome[] = [];
  /** The screens that replay the previous protocol's failure under this protocol. */
  #replayScreens: readonly Screen[] = [];
  /** The screens that follow the replay: this protocol's own failure, or the tutorial's end. */
  #resultScreens: readonly Screen[] = [CHECKING_SCREEN];
  /** The index of the requested screen. That screen may not exist until the check has finished. */
  #index = 0;
  #failure: { readonly playback: Playback; readonly blame: Blame } | null = null;
  #cancelTrials = () => {};
  readonly #startTrials: StartTrials;
  readonly #onProgress: () => void;

  /** `onProgress` is called when a trial finishes in the background. */
  constructor(startTrials: StartTrials, onProgress: () => void) {
    this.#startTrials = startTrials;
    this.#onProgress = onProgress;
  }

  /**
   * Goes to a position such as `yes,always,one,own:2`: the keys of the four answers, and the index
   * of a screen. Returns false if the keys name no protocol.
   */
  open(urlPosition: string): boolean {
    const [, name = '', index = '0'] = URL_POSITION.exec(urlPosition) ?? [];
    const design = parseDesign(name);
    if (design === null) return false;
    this.#replayScreens = [];
    this.#check(design, Number(index));
    return true;
  }

  get screens(): readonly Screen[] {
    return [...this.#replayScreens, ...this.#resultScreens];
  }

  get index(): number {
    return Math.min(this.#index, this.screens.length - 1);
  }

  get urlPosition(): string {
    // A URL does not name the previous protocol, so it cannot point into the replay.
    const isChecking = this.#resultScreens[0] === CHECKING_SCREEN;
    const index = (isChecking ? this.#index : this.index) - this.#replayScreens.length;
    return `${formatDesign(this.design)}${index > 0 ? `:${index}` : ''}`;
  }

  get canGoBack(): boolean {
    return this.index > 0;
  }

  /** The decisions that caused the failure. Empty until the failure is on the screen. */
  get blamedDecisions(): readonly DesignDecision[] {
    // The last two screens show the failure and the question about it.
    const isRevealed = this.index >= this.screens.length - 2;
    return isRevealed ? (this.#failure?.blame.decisions ?? []) : [];
  }

  /**
   * Goes to the next screen. On the last screen, corrects the first answer that caused the failure:
   * it replaces that answer with the one that Paxos gives.
   */
  advance(): void {
    const [decision] = this.blamedDecisions;
    if (this.index < this.screens.length - 1) this.#index = this.index + 1;
    else if (decision !== undefined) this.changeAnswer(decision, PAXOS_DESIGN[decision]);
  }

  back(): void {
    this.#index = Math.max(0, this.index - 1);
  }

  /** Answers the question that is blamed for the failure. */
  answer(key: string): void {
    const [decision] = this.blamedDecisions;
    if (decision !== undefined) this.changeAnswer(decision, key);
  }

  /** Changes one answer, and replays the failure of the previous protocol under the new one. */
  changeAnswer(decision: DesignDecision, key: string): void {
    if (this.design[decision] === key) return;
    const design = { ...this.design, [decision]: key };
    const original = this.#failure?.playback;
    this.#replayScreens = [];
    if (original !== undefined) {
      const replay = play(buildProtocol(design), original.schedule);
      const nextLabel = replay.ending === 'agreed' ? 'Try to break it' : 'See why';
      const captions = { opening: '', takeaway: '', nextLabel };
      this.#replayScreens = replayScreens(original, replay, FULL_DETAIL, captions);
    }
    this.#check(design, 0);
  }

  /** Starts to model-check a design, and goes to the screen at `index`. */
  #check(design: Design, index: number): void {
    this.#cancelTrials();
    this.design = design;
    this.outcomes = [];
    this.#index = index;
    this.#resultScreens = [CHECKING_SCREEN];
    this.#failure = null;
    // An outcome may be reported before `#startTrials` returns. That needs no `onProgress` call.
    let isInBackground = false;
    this.#cancelTrials = this.#startTrials(design, (outcome) => {
      this.outcomes = [...this.outcomes, outcome];
      if (outcome.fault !== null) this.#showCounterexample(outcome.fault);
      else if (this.outcomes.length === TRIALS.length) this.#resultScreens = FINALE_SCREENS;
      if (isInBackground) this.#onProgress();
    });
    isInBackground = true;
  }

  #showCounterexample(counterexample: Counterexample): void {
    const { design } = this;
    const playback = play(counterexample.world.protocol, scheduleOf(counterexample));
    const blame = findBlame(design, counterexample);
    this.#failure = { playback, blame };
    const result =
      counterexample.down === null
        ? 'both customers get the seat'
        : 'one crash blocks the sale for ever';
    const preview = `Here is a shortest schedule in which ${result}.`;
    const screens = playbackScreens(playback, FULL_DETAIL, {
      title: 'These rules can fail',
      opening: `“plum” and “pear” want the last seat. ${preview}`,
      takeaway: blame.decisions.map((decision) => explainWrongAnswer(design, decision)).join(' '),
      nextLabel: 'Change an answer',
    });
    const { decision, text, answers } = DESIGN_QUESTIONS.find((question) => {
      return question.decision === blame.decisions[0];
    }) as DesignQuestion;
    const options = answers.map(({ key, label }) => {
      return { key, label, hasFailed: key === design[decision] };
    });
    this.#resultScreens = [...screens, questionScreen(screens.at(-1) as Screen, text, options)];
  }
}
