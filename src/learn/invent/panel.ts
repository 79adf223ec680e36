/** The state of the panel with all four questions, in which the reader can try any protocol. */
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

/** Checks a protocol, and reports each trial. Returns a function that cancels the check. */
export type StartTrials = (
  choice: Design,
  onOutcome: (outcome: TrialOutcome) => void,
) => () => void;

const CHECKING_SCREEN = illustratedScreen('checking', {
  title: 'Checking your rules …',
  narration: 'A model checker is trying every order of events.',
  next: null,
});

export class Panel implements Walkthrough {
  design: Design = NAIVE_DESIGN;
  /** The outcome of each finished trial, in order. */
  outcomes: readonly TrialOutcome[] = [];
  /** The screens that replay the previous protocol's failure under this protocol. */
  #replay: readonly Screen[] = [];
  /** The screens that follow the replay: this protocol's own failure, or the finale. */
  #verdict: readonly Screen[] = [CHECKING_SCREEN];
  /** The requested screen. It may lie beyond the last one until the check has finished. */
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

  /** Goes to a position such as `yes,always,one,own:2`. Returns false if it names no protocol. */
  open(address: string): boolean {
    const [, name = '', index = '0'] = /^([^:]*)(?::(\d+))?$/.exec(address) ?? [];
    const choice = parseDesign(name);
    if (choice === null) return false;
    this.#replay = [];
    this.#check(choice, Number(index));
    return true;
  }

  get screens(): readonly Screen[] {
    return [...this.#replay, ...this.#verdict];
  }

  get index(): number {
    return Math.min(this.#index, this.screens.length - 1);
  }

  get urlPosition(): string {
    // A URL does not name the previous protocol, so it cannot point into the replay.
    const isChecking = this.#verdict[0] === CHECKING_SCREEN;
    const index = (isChecking ? this.#index : this.index) - this.#replay.length;
    return `${formatDesign(this.design)}${index > 0 ? `:${index}` : ''}`;
  }

  get canGoBack(): boolean {
    return this.index > 0;
  }

  /** The decisions that caused the failure. Empty until the failure is on the screen. */
  get blamedDecisions(): readonly DesignDecision[] {
    const isRevealed = this.index >= this.screens.length - 2;
    return isRevealed ? (this.#failure?.blame.decisions ?? []) : [];
  }

  advance(): void {
    const [decision] = this.blamedDecisions;
    if (this.index < this.screens.length - 1) this.#index = this.index + 1;
    else if (decision !== undefined) this.changeAnswer(decision, PAXOS_DESIGN[decision]);
  }

  back(): void {
    this.#index = Math.max(0, this.index - 1);
  }

  answer(key: string): void {
    const [decision] = this.blamedDecisions;
    if (decision !== undefined) this.changeAnswer(decision, key);
  }

  /** Changes one answer, and replays the failure of the previous protocol under the new one. */
  changeAnswer(decision: DesignDecision, key: string): void {
    if (this.design[decision] === key) return;
    const choice = { ...this.design, [decision]: key };
    const original = this.#failure?.playback;
    this.#replay = [];
    if (original !== undefined) {
      const replay = play(buildProtocol(choice), original.schedule);
      const next = replay.ending === 'agreed' ? 'Try to break it' : 'See why';
      const captions = { opening: '', takeaway: '', next };
      this.#replay = replayScreens(original, replay, FULL_DETAIL, captions);
    }
    this.#check(choice, 0);
  }

  #check(choice: Design, index: number): void {
    this.#cancelTrials();
    this.design = choice;
    this.outcomes = [];
    this.#index = index;
    this.#verdict = [CHECKING_SCREEN];
    this.#failure = null;
    let isInBackground = false;
    this.#cancelTrials = this.#startTrials(choice, (outcome) => {
      this.outcomes = [...this.outcomes, outcome];
      if (outcome.fault !== null) this.#showFault(outcome.fault);
      else if (this.outcomes.length === TRIALS.length) this.#verdict = FINALE_SCREENS;
      if (isInBackground) this.#onProgress();
    });
    isInBackground = true;
  }

  #showFault(fault: Counterexample): void {
    const { design: choice } = this;
    const playback = play(fault.world.protocol, scheduleOf(fault));
    const blame = findBlame(choice, fault);
    this.#failure = { playback, blame };
    const result = fault.down === null ? 'both get it' : 'one crash blocks the sale for ever';
    const preview = `Here is a shortest schedule in which ${result}.`;
    const screens = playbackScreens(playback, FULL_DETAIL, {
      title: 'These rules can fail',
      opening: `“plum” and “pear” want the last seat. ${preview}`,
      takeaway: blame.decisions.map((decision) => explainWrongAnswer(choice, decision)).join(' '),
      next: 'Change an answer',
    });
    const { decision, text, answers } = DESIGN_QUESTIONS.find((question) => {
      return question.decision === blame.decisions[0];
    }) as DesignQuestion;
    const options = answers.map(({ key, label }) => {
      return { key, label, hasFailed: key === choice[decision] };
    });
    this.#verdict = [...screens, questionScreen(screens.at(-1) as Screen, text, options)];
  }
}
