/// <reference lib="dom" />
/** The state of the "Invent it" page, and all actions that the user can take on it. */
import { type Blame, explainWrongAnswer, findBlame } from '../blame.ts';
import {
  type Choice,
  type Decision,
  formatChoice,
  PAXOS,
  PLAIN_VOTE,
  parseChoice,
  QUESTIONS,
} from '../choices.ts';
import { buildMoments, type Moment } from '../moments.ts';
import { type Fault, type Outcome, TRIALS } from '../trials.ts';
import { startTrials } from './trial-runner.ts';

/** The first hint highlights the question to change, and the second names the right answer. */
const MAX_HINTS = 2;

export class InventState {
  choice: Choice = PLAIN_VOTE;
  /** The outcome of each finished trial, in order. */
  outcomes: readonly Outcome[] = [];
  /** The number of presses so far in the counterexample. */
  pressed = 0;
  /** The number of hints that the user has asked for. */
  hints = 0;
  notice = '';
  moments: readonly Moment[] = [];
  #blame: Blame | null = null;
  #cancelTrials = () => {};
  readonly #onChange: () => void;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  /** The failure of the latest trial, or null if it has passed. */
  get fault(): Fault | null {
    return this.outcomes.at(-1)?.fault ?? null;
  }

  /** Whether the protocol has passed all trials. */
  get holds(): boolean {
    return this.outcomes.length === TRIALS.length && this.fault === null;
  }

  get moment(): Moment | null {
    return this.moments[this.pressed] ?? null;
  }

  /** Whether the counterexample has been played to its end. */
  get isOver(): boolean {
    return this.pressed >= this.moments.length - 1;
  }

  /**
   * The decisions that caused the failure. Empty until playback passes the faulty step, or the user
   * asks for a hint.
   */
  get blamed(): readonly Decision[] {
    if (this.#blame === null || this.moment === null) return [];
    const isRevealed = this.moment.steps > this.#blame.step || this.hints > 0;
    return isRevealed ? this.#blame.decisions : [];
  }

  /** The explanation of why the blamed answers fail. */
  get objection(): string {
    return this.blamed.map((decision) => explainWrongAnswer(this.choice, decision)).join(' ');
  }

  /** The answer that would have helped. Empty until the user has asked for the last hint. */
  get advice(): string {
    const [decision] = this.blamed;
    if (decision === undefined || this.hints < MAX_HINTS) return '';
    const question = QUESTIONS.find((candidate) => candidate.decision === decision);
    const paxosAnswer = question?.answers.find(({ key }) => key === PAXOS[decision]);
    return `Try “${paxosAnswer?.label}”.`;
  }

  get hasHint(): boolean {
    return this.fault !== null && this.hints < MAX_HINTS;
  }

  /** Opens the protocol named in a URL. For an unknown one, opens the plain vote with a notice. */
  open(protocolName: string): void {
    const choice = protocolName === '' ? this.choice : parseChoice(protocolName);
    this.#runTrials(choice ?? PLAIN_VOTE);
    if (choice === null) this.notice = 'This URL does not name a protocol. Here is a plain vote.';
    this.#onChange();
  }

  choose(decision: Decision, key: string): void {
    if (this.choice[decision] === key) return;
    this.#runTrials({ ...this.choice, [decision]: key });
    this.#onChange();
  }

  goTo(pressed: number): void {
    this.pressed = Math.max(0, Math.min(pressed, this.moments.length - 1));
    this.#onChange();
  }

  hint(): void {
    // Skip the first hint if playback has already highlighted the question.
    this.hints = this.blamed.length > 0 ? MAX_HINTS : 1;
    this.#onChange();
  }

  /** Shows a notice. */
  say(notice: string): void {
    this.notice = notice;
    this.#onChange();
  }

  /** The URL fragment of the current protocol, including the `#`. */
  get address(): string {
    return `#invent=${formatChoice(this.choice)}`;
  }

  #runTrials(choice: Choice): void {
    this.#cancelTrials();
    this.choice = choice;
    this.outcomes = [];
    this.moments = [];
    this.#blame = null;
    this.pressed = 0;
    this.hints = 0;
    this.notice = '';
    let isSynchronous = true;
    this.#cancelTrials = startTrials(choice, (outcome) => {
      this.outcomes = [...this.outcomes, outcome];
      const { fault } = outcome;
      if (fault !== null) {
        this.moments = buildMoments(fault);
        this.#blame = findBlame(choice, fault);
      }
      if (!isSynchronous) this.#onChange();
    });
    isSynchronous = false;
  }
}
