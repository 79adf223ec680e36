/// <reference lib="dom" />
/**
 * Compatibility entry point: the state of "Invent it" when the page had no guided tour.
 *
 * On that page, the user answers design questions, and the resulting protocol runs through trials.
 * A `Counterexample` is a run in which it fails, and its moments are the steps of the replay.
 */
import { explainWrongAnswer } from '../../learn/invent/blame.ts';
import {
  answerOf,
  type DesignDecision,
  formatDesign,
  PAXOS_DESIGN,
} from '../../learn/invent/designs.ts';
import { counterexampleFrames, type Frame } from '../../learn/invent/frames.ts';
import { rulesView } from '../../learn/invent/page/finale-views.ts';
import { InventState } from '../../learn/invent/page/invent-state.ts';
import { checkerProgressView } from '../../learn/invent/page/invent-views.ts';
import { type Counterexample, TRIALS } from '../../learn/invent/trials.ts';

/** @deprecated Use `InventState`, and its `panel` and `screen`. */
export class Inventing extends InventState {
  constructor(onChange: () => void) {
    super(onChange, onChange);
  }

  get fault(): Counterexample | null {
    return this.panel.outcomes.at(-1)?.fault ?? null;
  }

  /** Whether the protocol has passed all trials. */
  get holds(): boolean {
    return this.panel.outcomes.length === TRIALS.length && this.fault === null;
  }

  get moments(): readonly Frame[] {
    return this.fault === null ? [] : counterexampleFrames(this.fault);
  }

  get moment(): Frame | null {
    return this.moments[Math.min(this.panel.index, this.moments.length - 1)] ?? null;
  }

  /** Whether the replay shows its last step. */
  get isOver(): boolean {
    return this.panel.index >= this.moments.length - 1;
  }

  /** The design questions whose answers caused the failure. */
  get blamed(): readonly DesignDecision[] {
    return this.panel.blamedDecisions;
  }

  /** The explanation of why those answers are wrong. */
  get objection(): string {
    return this.blamed.map((decision) => explainWrongAnswer(this.panel.design, decision)).join(' ');
  }

  /** A suggestion of the right answer; empty while a hint is still available. */
  get advice(): string {
    const [decision] = this.blamed;
    if (decision === undefined || this.hasHint) return '';
    return `Try “${answerOf(PAXOS_DESIGN, decision).label}”.`;
  }

  get hasHint(): boolean {
    return this.fault !== null && this.screen.answers.length === 0;
  }

  override open(protocolName: string): void {
    super.open(protocolName === '' ? formatDesign(this.panel.design) : protocolName);
  }

  /** Skips the replay of the previous failure, so that presses count from the first moment. */
  override choose(decision: DesignDecision, key: string): void {
    this.open(formatDesign({ ...this.panel.design, [decision]: key }));
  }

  /** Shows the step of the replay with this index. */
  goTo(pressed: number): void {
    this.#showScreen(Math.max(0, Math.min(pressed, this.moments.length - 1)));
  }

  /** Goes to the question that is at fault. */
  hint(): void {
    this.#showScreen(this.moments.length);
  }

  #showScreen(index: number): void {
    this.open(`${formatDesign(this.panel.design)}:${index}`);
  }
}

/** @deprecated Use `rulesView` or `checkerProgressView`. */
export function endView(app: Inventing): Node[] {
  return [app.holds ? rulesView() : checkerProgressView(app)];
}
