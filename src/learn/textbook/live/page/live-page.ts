/// <reference lib="dom" />
/** The page of the live log: a running cluster of the textbook log, which the reader can disturb. */
import type { Uid } from '../../../../composable-paxos.ts';
import type { Place } from '../../../playground/share.ts';
import { colouredTextView } from '../../../playground/stage/coloured.ts';
import { prefersReducedMotion } from '../../../playground/stage/message-animator.ts';
import { EMPTY_SCENE } from '../../../playground/stage/scene.ts';
import { FrameLoop } from '../../../playground/time/frame-loop.ts';
import { navigationDirection } from '../../../playground/ui/controls.ts';
import { openShareDialog } from '../../../playground/ui/dialogs.ts';
import {
  elementById,
  h,
  replaceContent,
  replaceContentIfChanged,
} from '../../../playground/ui/dom.ts';
import { renderFrame, scrollTextTo } from '../../../playground/ui/frame.ts';
import type { Action } from '../action.ts';
import type { LiveRun } from '../live-run.ts';
import { type BrokenServers, RULES } from '../rules.ts';
import {
  formatSavedRun,
  isSavedRun,
  parseSavedRun,
  type SavedRun,
  type Setup,
} from '../saved-run.ts';
import { OPENING_NAME, runOfScript, type ScriptedRun } from '../scripts.ts';
import { LiveSession } from '../session.ts';
import { ClusterView } from './cluster-view.ts';
import { type Controlled, headerView, StepsBar } from './controls.ts';

/** The page's `data-mode`. */
export const LIVE_MODE = 'live';

const EMPTY_RUN: SavedRun = { serverCount: 3, without: null, moves: [], nowMs: 0 };
const NEW_LOG = 'This teaching log has no snapshots, so the page has begun a new one.';

/** What the page needs from the router. */
export interface LivePageCallbacks {
  /** Called when `place` has changed. */
  readonly shown: () => void;
  /** Returns the URL in the address bar. */
  readonly readUrl: () => Promise<string>;
}

export class LivePage implements Controlled {
  session: LiveSession;
  script: string | null = null;
  /** What the URL holds. It changes only once the reader has done something. */
  place: Place = { topic: LIVE_MODE, content: LIVE_MODE };
  readonly #broken: BrokenServers;
  readonly #callbacks: LivePageCallbacks;
  readonly #loop = new FrameLoop(elementById('page'), (realMs) => this.#playFrame(realMs));
  readonly #cluster = new ClusterView(this);
  readonly #steps = new StepsBar(this);
  #pauseAtMs: number | null = null;
  /** Whether the reader has used any control since the page was opened. */
  #isTouched = false;
  #isPointerDown = false;
  /** An error, or the reason for a new log. It takes the place of the next note's detail. */
  #notice = '';

  constructor(broken: BrokenServers, callbacks: LivePageCallbacks) {
    this.#broken = broken;
    this.#callbacks = callbacks;
    this.session = new LiveSession(EMPTY_RUN, broken);
    // Time stands still under a finger, so that a press hits the message that it began on.
    elementById('stage').addEventListener('pointerdown', ({ button, ctrlKey }) => {
      this.#isPointerDown = button === 0 && !ctrlKey;
    });
    for (const type of ['pointerup', 'pointercancel', 'blur'] as const) {
      addEventListener(type, () => setTimeout(() => (this.#isPointerDown = false)));
    }
  }

  get run(): LiveRun {
    return this.session.run;
  }

  get isPlaying(): boolean {
    return this.#loop.isPlaying;
  }

  set speed(speed: number) {
    this.#loop.speed = speed;
  }

  /** Opens the text after `#live=`. A script plays, and a saved run waits where it was. */
  open(text: string): void {
    this.#isTouched = false;
    this.place = { topic: LIVE_MODE, content: text === '' ? LIVE_MODE : `${LIVE_MODE}=${text}` };
    try {
      if (isSavedRun(text)) this.#begin({ ...parseSavedRun(text), pauseAtMs: null }, null, false);
      else this.#beginScript(text, 3);
    } catch (error) {
      this.#begin(
        runOfScript(OPENING_NAME, 3, this.#broken),
        null,
        false,
        (error as Error).message,
      );
    }
  }

  leave(): void {
    this.#loop.isPlaying = false;
  }

  render(): void {
    renderFrame(LIVE_MODE, () => {
      elementById('page').className = `live servers-${this.session.setup.serverCount}`;
      const steps = elementById('steps');
      if (!steps.hasChildNodes()) replaceContent(steps, ...this.#steps.elements);
      this.#updateBars();
      this.#cluster.render(this.#tempo);
    });
  }

  /** Handles a key press. Returns false if the key has no function here. */
  handleKey(event: KeyboardEvent): boolean {
    const direction = navigationDirection(event);
    if (direction === null) return false;
    if (event.key === ' ' || event.key === 'Enter') this.togglePlay();
    else
      this.travel((session) => (direction === 'on' ? session.stepForward() : session.stepBack()));
    return true;
  }

  togglePlay(): void {
    this.#loop.isPlaying = !this.isPlaying;
    this.#afterInput();
  }

  travel(move: (session: LiveSession) => void): void {
    this.#loop.isPlaying = false;
    move(this.session);
    this.#afterInput();
  }

  act(action: Action): void {
    this.script = this.#pauseAtMs = null;
    this.session.act(action);
    this.#afterInput();
  }

  submit(uid: Uid): void {
    const count = this.session.saved.moves.filter(({ action }) => action.verb === 'submit').length;
    const action: Action = { verb: 'submit', uid, value: `you${count + 1}` };
    if (this.script !== OPENING_NAME) return this.act(action);
    // A first visitor who tries this button should still get to see the takeover.
    this.session.insert(action);
    this.#afterInput();
  }

  showScript(name: string): void {
    this.#beginScript(
      name,
      this.session.setup.without === null ? this.session.setup.serverCount : 3,
    );
    this.#afterInput();
  }

  beginWith(serverCount: Setup['serverCount']): void {
    this.#beginScript(OPENING_NAME, serverCount);
    this.#afterInput();
  }

  restoreRule(): void {
    const { saved } = this.session;
    const pauseAtMs = saved.nowMs;
    this.#play({ ...saved, without: null, nowMs: 0, pauseAtMs }, null);
    this.#afterInput();
  }

  share(): void {
    this.travel(() => {});
    void this.#callbacks.readUrl().then(openShareDialog);
  }

  openInNewTab(): void {
    this.travel(() => {});
    open(`${location.pathname}#${this.place.content}`);
  }

  #beginScript(name: string, serverCount: Setup['serverCount']): void {
    this.#play(runOfScript(name, serverCount, this.#broken), name);
  }

  /** Plays a run up to its pause. A reader who prefers reduced motion gets there at once. */
  #play(run: ScriptedRun, script: string | null): void {
    if (!prefersReducedMotion()) return this.#begin(run, script, true);
    this.#begin({ ...run, nowMs: run.pauseAtMs ?? run.nowMs }, script, false);
  }

  #begin(run: ScriptedRun, script: string | null, isPlaying: boolean, notice = ''): void {
    this.session = new LiveSession(run, this.#broken);
    this.script = script;
    this.#pauseAtMs = run.pauseAtMs;
    this.#notice = notice;
    this.#loop.isPlaying = isPlaying;
    this.render();
  }

  #playFrame(realMs: number): void {
    if (this.#isPointerDown || document.querySelector('dialog[open]') !== null) return;
    const { session, run } = this;
    if (session.isFull) {
      const sequel = this.#isTouched ? session.sequel : runOfScript(OPENING_NAME, 3, this.#broken);
      this.#begin({ ...sequel, pauseAtMs: null }, null, true, NEW_LOG);
      return this.#record();
    }
    const { latest } = run.commentary;
    const pauseAtMs =
      this.#pauseAtMs !== null && run.nowMs < this.#pauseAtMs ? this.#pauseAtMs : undefined;
    session.play(realMs, pauseAtMs);
    if (run.nowMs === pauseAtMs) this.#loop.isPlaying = false;
    const hasNews = run.commentary.latest !== latest;
    if (hasNews && run.commentary.latest.topic !== 'takeover') this.#notice = '';
    if (hasNews || !this.isPlaying) this.#record();
    this.#update();
  }

  #afterInput(): void {
    this.#isTouched = true;
    this.#notice = '';
    this.session.settle();
    this.#record();
    this.#update();
  }

  /** A browser keeps every URL in its history, so a frame without news writes none. */
  #record(): void {
    if (!this.#isTouched) return;
    this.place = {
      topic: LIVE_MODE,
      content: `${LIVE_MODE}=${formatSavedRun(this.session.saved)}`,
    };
    this.#callbacks.shown();
  }

  #update(): void {
    this.#updateBars();
    this.#cluster.update(this.#tempo);
  }

  get #tempo(): LiveSession['tempo'] | 'paused' {
    return this.isPlaying ? this.session.tempo : 'paused';
  }

  #updateBars(): void {
    const { setup } = this.session;
    replaceContentIfChanged(elementById('top'), [setup, this.script], () => headerView(this));
    this.#steps.update();
    const text = elementById('text');
    // A screen reader could not keep up with automatic play.
    const politeness = this.isPlaying ? 'off' : 'polite';
    if (text.ariaLive !== politeness) text.ariaLive = politeness;
    const note = this.run.commentary.latest;
    const rule = setup.without === null ? null : RULES[setup.without];
    const isEffect = rule !== null && (note.topic === 'harm' || note.topic === 'violation');
    const detail = isEffect ? rule.effect : note.detail;
    const render = () => [
      rule !== null && h('p.removed-rule', h('b', 'Rule removed: '), rule.title),
      h('p.sentence', { 'data-topic': note.topic }, colouredTextView(EMPTY_SCENE, note.sentence)),
      this.#notice === '' ? h('p.detail', detail) : h('p.notice', this.#notice),
    ];
    replaceContentIfChanged(text, [note, this.#notice], render, () => scrollTextTo(null));
  }
}
