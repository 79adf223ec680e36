/// <reference lib="dom" />
/**
 * Compatibility entry point: the state of the web page "Invent it", with the API that it had before
 * the page got a guided tour.
 *
 * On that page, the user designs a consensus protocol by answering questions. The design then runs
 * through test scenarios (`TRIALS`). If it fails one, the page replays the counterexample frame by
 * frame. The base class keeps the design, the test results and the replay position in `panel`.
 * Its `screen` is what the page currently shows.
 */
import { explainWrongAnswer } from '../../../learn/invent/blame.ts';
import {
  answerOf,
  type DesignDecision,
  formatDesign,
  PAXOS_DESIGN,
} from '../../../learn/invent/designs.ts';
import { counterexampleFrames, type Frame } from '../../../learn/invent/frames.ts';
import { rulesView } from '../../../learn/invent/page/finale-views.ts';
import { InventState } from '../../../learn/invent/page/invent-state.ts';
import { checkerProgressView } from '../../../learn/invent/page/invent-views.ts';
import { type Counterexample, TRIALS } from '../../../learn/invent/trials.ts';

/**
 * The page's state under its old member names, for backward compatibility.
 * @deprecated Use `InventState`, and its `panel` and `screen`.
 */
export class Inventing extends InventState {
  constructor(onChange: () => void) {
    super(onChange, onChange);
  }

  /** The run in which the design fails, or null if it has not failed. */
  get fault(): Counterexample | null {
    return this.panel.outcomes.at(-1)?.fault ?? null;
  }

  /** Whether the protocol has passed all test scenarios. */
  get holds(): boolean {
    return this.panel.outcomes.length === TRIALS.length && this.fault === null;
  }

  /** The frames of the counterexample's replay. The old API calls a frame a *moment*. */
  get moments(): readonly Frame[] {
    return this.fault === null ? [] : counterexampleFrames(this.fault);
  }

  /** The frame that is shown. */
  get moment(): Frame | null {
    return this.moments[Math.min(this.panel.index, this.moments.length - 1)] ?? null;
  }

  /** Whether the replay shows its last frame. */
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

  /**
   * Whether `hint` can still help: the design has failed, and the page does not yet show the
   * question that was answered wrongly.
   */
  get hasHint(): boolean {
    // Only a screen that asks a question offers answers.
    return this.fault !== null && this.screen.answers.length === 0;
  }

  /** Opens a design, named as in the page's URL. An empty name reopens the current design. */
  override open(designName: string): void {
    super.open(designName === '' ? formatDesign(this.panel.design) : designName);
  }

  /** Changes an answer, and opens the new design. `goTo(0)` then shows its replay's first frame. */
  override choose(decision: DesignDecision, answerKey: string): void {
    this.open(formatDesign({ ...this.panel.design, [decision]: answerKey }));
  }

  /** Shows the frame of the replay with this index. */
  goTo(frameIndex: number): void {
    this.#showScreen(Math.max(0, Math.min(frameIndex, this.moments.length - 1)));
  }

  /** Shows the question whose answer caused the failure. That screen follows the last frame. */
  hint(): void {
    this.#showScreen(this.moments.length);
  }

  #showScreen(index: number): void {
    this.open(`${formatDesign(this.panel.design)}:${index}`);
  }
}

/**
 * Renders the rules of Paxos if the design has passed, or else the progress of the tests.
 * @deprecated Use `rulesView` or `checkerProgressView`.
 */
export function endView(app: Inventing): Node[] {
  return [app.holds ? rulesView() : checkerProgressView(app)];
}
