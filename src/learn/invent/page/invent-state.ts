/// <reference lib="dom" />
/**
 * The page state of the tutorial "Invent it", in which the reader designs a consensus protocol by
 * answering four design questions.
 *
 * The reader is either in the guided *tour*, or in the *panel*, where any answers can be combined
 * and a model checker searches for a schedule that breaks them. Both are a `Walkthrough`: a
 * sequence of screens with a current position.
 */

import type { Place } from '../../playground/share.ts';
import { readStorage, writeStorage } from '../../playground/ui/storage.ts';
import { type DesignDecision, formatDesign, NAIVE_DESIGN } from '../designs.ts';
import { paxosReplayScreens, type ScheduleComparison } from '../finale.ts';
import { Panel } from '../panel.ts';
import type { Screen, Walkthrough } from '../screens.ts';
import { Tour } from '../tour.ts';
import { startTrials } from './trial-runner.ts';

/** The `localStorage` key for the position in the tour. Opening the panel does not replace it. */
const TOUR_STORAGE_KEY = 'paxos-invent-tour';

export class InventState {
  readonly tour = new Tour();
  readonly panel: Panel;
  /** A message that is shown until the next action; empty if there is none. */
  notice = '';
  #walkthrough: Walkthrough = this.tour;
  /**
   * The replay that is being shown, or null. At the tutorial's end, the reader can pick a schedule
   * that broke an earlier design, and watch how Paxos handles it.
   */
  #paxosReplay: { readonly screens: readonly Screen[]; index: number } | null = null;
  readonly #onChange: () => void;

  /** Calls `onChange` after each action, and `onProgress` when the model checker advances. */
  constructor(onChange: () => void, onProgress: () => void) {
    this.#onChange = onChange;
    this.panel = new Panel(startTrials, onProgress);
  }

  get isPanelOpen(): boolean {
    return this.#walkthrough === this.panel;
  }

  /** The current sequence of screens, and the position in it. */
  get position(): Pick<Walkthrough, 'screens' | 'index'> {
    return this.#paxosReplay ?? this.#walkthrough;
  }

  get screen(): Screen {
    return this.position.screens[this.position.index] as Screen;
  }

  get canGoBack(): boolean {
    return this.#paxosReplay !== null || this.#walkthrough.canGoBack;
  }

  /** The state for the URL. Each answer is a topic of its own. */
  get place(): Place {
    const content = `invent=${this.#walkthrough.urlPosition}`;
    return { topic: content.replace(/:.*/, ''), content };
  }

  /**
   * Opens the position named in a URL. If `urlPosition` is empty, returns to where the reader left
   * off. If it is unknown, opens the naive starting protocol with a notice.
   */
  open(urlPosition: string): void {
    this.#paxosReplay = null;
    this.notice = '';
    if (urlPosition === '') {
      if (!this.isPanelOpen) this.tour.open(readStorage(TOUR_STORAGE_KEY));
    } else if (this.tour.open(urlPosition)) {
      this.#walkthrough = this.tour;
    } else {
      this.#walkthrough = this.panel;
      if (!this.panel.open(urlPosition)) {
        this.panel.open(formatDesign(NAIVE_DESIGN));
        this.notice = 'This URL does not name a protocol. Here is the simplest one.';
      }
    }
    // Only actions are saved: reloading an idle tab must not erase the progress made in another.
    this.#onChange();
  }

  /** Switches from the panel to the saved position in the tour, or from the tour to its start. */
  openTour(): void {
    this.#update(() => {
      if (this.isPanelOpen) this.tour.open(readStorage(TOUR_STORAGE_KEY));
      else this.tour.restart();
      this.#walkthrough = this.tour;
      this.#paxosReplay = null;
    });
  }

  advance(): void {
    this.#update(() => {
      if (this.#paxosReplay === null) this.#walkthrough.advance();
      else this.#stepPaxosReplay(1);
    });
  }

  back(): void {
    this.#update(() => {
      if (this.#paxosReplay === null) this.#walkthrough.back();
      else this.#stepPaxosReplay(-1);
    });
  }

  /** Answers the question on the current screen. `key` identifies the selected option. */
  answer(key: string): void {
    this.#update(() => this.#walkthrough.answer(key));
  }

  /** Changes the answer to one of the four design questions in the panel. */
  choose(decision: DesignDecision, key: string): void {
    this.#update(() => {
      this.#paxosReplay = null;
      this.panel.changeAnswer(decision, key);
    });
  }

  replayUnderPaxos(comparison: ScheduleComparison): void {
    this.#update(() => {
      this.#paxosReplay = { screens: paxosReplayScreens(comparison), index: 0 };
    });
  }

  /**
   * Moves through the replay under Paxos. Leaving it at either end returns to the list of
   * schedules.
   */
  #stepPaxosReplay(offset: number): void {
    if (this.#paxosReplay === null) return;
    this.#paxosReplay.index += offset;
    if (this.#paxosReplay.screens[this.#paxosReplay.index] === undefined) this.#paxosReplay = null;
  }

  #update(change: () => void): void {
    this.notice = '';
    change();
    if (!this.isPanelOpen) writeStorage(TOUR_STORAGE_KEY, this.tour.urlPosition);
    this.#onChange();
  }
}
