/// <reference lib="dom" />
/** The state of the "Invent it" page: the tour or the panel, and the reader's saved position. */
import { readStorage, writeStorage } from '../../playground/page/storage.ts';
import { type DesignDecision, formatDesign, NAIVE_DESIGN } from '../designs.ts';
import { paxosReplayScreens, type ScheduleComparison } from '../finale.ts';
import { Panel } from '../panel.ts';
import type { Screen, Walkthrough } from '../screens.ts';
import { Tour } from '../tour.ts';
import { startTrials } from './trial-runner.ts';

/** The `localStorage` key for the position in the tour. A shared protocol does not replace it. */
const TOUR_STORAGE_KEY = 'paxos-invent-tour';

export class InventState {
  readonly tour = new Tour();
  readonly panel: Panel;
  notice = '';
  #walkthrough: Walkthrough = this.tour;
  /** The schedule that the reader has picked in the finale, or null. */
  #rematch: { readonly screens: readonly Screen[]; index: number } | null = null;
  readonly #onChange: () => void;

  /** Calls `onChange` after each action, and `onProgress` when a background check advances. */
  constructor(onChange: () => void, onProgress: () => void) {
    this.#onChange = onChange;
    this.panel = new Panel(startTrials, onProgress);
  }

  get isPanelOpen(): boolean {
    return this.#walkthrough === this.panel;
  }

  /** The current sequence of screens, and the position in it. */
  get position(): Pick<Walkthrough, 'screens' | 'index'> {
    return this.#rematch ?? this.#walkthrough;
  }

  get screen(): Screen {
    return this.position.screens[this.position.index] as Screen;
  }

  get canGoBack(): boolean {
    return this.#rematch !== null || this.#walkthrough.canGoBack;
  }

  /** The URL fragment of the current position, including the `#`. */
  get urlFragment(): string {
    return `#invent=${this.#walkthrough.urlPosition}`;
  }

  /**
   * Opens the position named in a URL. Without one, returns to where the reader left off. For an
   * unknown one, opens the plain vote with a notice.
   */
  open(address: string): void {
    this.#rematch = null;
    this.notice = '';
    if (address === '') {
      if (!this.isPanelOpen) this.tour.open(readStorage(TOUR_STORAGE_KEY));
    } else if (this.tour.open(address)) {
      this.#walkthrough = this.tour;
    } else {
      this.#walkthrough = this.panel;
      if (!this.panel.open(address)) {
        this.panel.open(formatDesign(NAIVE_DESIGN));
        this.notice = 'This URL does not name a protocol. Here is a plain vote.';
      }
    }
    this.#saveAndRender();
  }

  /** Switches from the panel to the saved position in the tour, or from the tour to its start. */
  openTour(): void {
    this.#act(() => {
      if (this.isPanelOpen) this.tour.open(readStorage(TOUR_STORAGE_KEY));
      else this.tour.restart();
      this.#walkthrough = this.tour;
      this.#rematch = null;
    });
  }

  advance(): void {
    this.#act(() => {
      if (this.#rematch === null) this.#walkthrough.advance();
      else this.#stepRematch(1);
    });
  }

  back(): void {
    this.#act(() => {
      if (this.#rematch === null) this.#walkthrough.back();
      else this.#stepRematch(-1);
    });
  }

  /** Takes an answer to the question on the current screen. */
  answer(key: string): void {
    this.#act(() => this.#walkthrough.answer(key));
  }

  /** Changes one of the four answers in the panel. */
  choose(decision: DesignDecision, key: string): void {
    this.#act(() => {
      this.#rematch = null;
      this.panel.changeAnswer(decision, key);
    });
  }

  replayUnderPaxos(rematch: ScheduleComparison): void {
    this.#act(() => {
      this.#rematch = { screens: paxosReplayScreens(rematch), index: 0 };
    });
  }

  /** Shows a notice until the next action. */
  showNotice(notice: string): void {
    this.notice = notice;
    this.#onChange();
  }

  /** Moves through the picked schedule. Leaving it at either end returns to the finale. */
  #stepRematch(offset: number): void {
    if (this.#rematch === null) return;
    this.#rematch.index += offset;
    if (this.#rematch.screens[this.#rematch.index] === undefined) this.#rematch = null;
  }

  #act(change: () => void): void {
    this.notice = '';
    change();
    this.#saveAndRender();
  }

  #saveAndRender(): void {
    if (!this.isPanelOpen) writeStorage(TOUR_STORAGE_KEY, this.tour.urlPosition);
    this.#onChange();
  }
}
