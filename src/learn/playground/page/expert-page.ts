/// <reference lib="dom" />
/**
 * The page of the expert view: composes its views and handles its keyboard shortcuts.
 *
 * The expert view is the playground's page with all controls. Its stage is the picture of the
 * cluster, with one card per server and one chip per message. `app` is the page's state. `app.act`
 * executes a simulator command, and `app.changed` requests a render.
 */

import { formatServerStatus } from '../labels.ts';
import { buildScene } from '../scene-of-run.ts';
import { button } from './controls.ts';
import { closeDialog, closeMenu, dialogView, menuView } from './dialogs.ts';
import { elementById, h, replaceContent, replaceContentIfChanged } from './dom.ts';
import { makeDraggable } from './drag.ts';
import { ExpertState, type NamedStory } from './expert-state.ts';
import { sizeOf } from './lengths.ts';
import { stageMenuHandlers } from './menus.ts';
import {
  diagramView,
  handleListKey,
  highlightTurn,
  linesView,
  optionsView,
  scrollToCurrentRow,
  tabsView,
} from './run-view.ts';
import { scenarioPickerView, sideView } from './side-view.ts';
import { drawStage } from './stage-view.ts';
import { TimelineView } from './timeline-view.ts';
import {
  clusterSettingsView,
  pageButtonsView,
  playbackButtonsView,
  speedControlsView,
  stopConditionsView,
} from './toolbar-view.ts';

/** Creates the expert view, renders it, and attaches its event listeners. */
export function createExpertPage(stories: readonly NamedStory[]): ExpertPage {
  let needsRender = false;
  let isPointerDown = false;
  const render = () => {
    // Do not render while the pointer is down: a button that is replaced then gets no click.
    if (!needsRender || isPointerDown) return;
    needsRender = false;
    page.render();
  };
  const app: ExpertState = new ExpertState(stories, () => {
    needsRender = true;
    queueMicrotask(render);
  });
  document.addEventListener('pointerdown', () => {
    isPointerDown = true;
  });
  for (const type of ['pointerup', 'pointercancel'] as const) {
    addEventListener(type, () => {
      isPointerDown = false;
      setTimeout(render); // after the click event
    });
  }
  const page = new ExpertPage(app);
  page.render();
  page.listen();
  return page;
}

/** Matches text inputs, which need every key. Drop-down lists and sliders need only arrow keys. */
const TEXT_INPUTS = 'textarea, input:not([type=checkbox], [type=range])';

/** Returns true if the focused element handles this key itself. */
function isKeyHandledBy(target: EventTarget | null, key: string): boolean {
  if (!(target instanceof Element)) return false;
  const isArrow = key === 'ArrowLeft' || key === 'ArrowRight';
  return target.matches(TEXT_INPUTS) || (isArrow && target.matches('select, [type=range]'));
}

export class ExpertPage {
  readonly app: ExpertState;
  readonly #stage = elementById('stage');
  readonly #diagram = elementById('diagram');
  readonly #log = elementById('log');
  readonly #value = elementById('value') as HTMLInputElement;
  readonly #timeline: TimelineView;
  #menuOwner: string | null = null;
  #dialog: string | null = null;

  constructor(app: ExpertState) {
    this.app = app;
    this.#timeline = new TimelineView(app, elementById('tape'));
  }

  render(): void {
    const app = this.app;
    const {
      choice: settings,
      stopConditions: stops,
      story,
      goal,
      isPlaying,
      speed,
      terminalServerFilter: linesFilter,
    } = app;
    // Rebuild controls only when their content changes, so that an open drop-down list stays open.
    replaceContentIfChanged(elementById('time'), [isPlaying], () => playbackButtonsView(app));
    const step = elementById('time').querySelector<HTMLElement>('[data-key=step]');
    if (step !== null) step.title = `${app.nextStep.words} (right arrow)`;
    replaceContentIfChanged(elementById('pace'), [speed], () => speedControlsView(app));
    replaceContentIfChanged(elementById('whole'), [], () => pageButtonsView(app));
    replaceContentIfChanged(elementById('choices'), [settings], () => clusterSettingsView(app));
    replaceContentIfChanged(elementById('stops'), [...stops], () => stopConditionsView(app));
    replaceContentIfChanged(elementById('pick'), [story?.name, goal?.name], () =>
      scenarioPickerView(app),
    );
    this.#timeline.render();
    replaceContent(elementById('told'), ...sideView(app));
    this.#renderSubmitBar(); // first, because its height decides the size of the stage
    this.#renderStage();
    const uids = app.stage?.uids ?? [];
    replaceContentIfChanged(elementById('options'), [uids.join(), app.diagramFilter], () =>
      optionsView(app),
    );
    this.#renderRun();
    replaceContentIfChanged(elementById('tabs'), [uids.join(), linesFilter], () => tabsView(app));
    this.#renderDialog();
  }

  listen(): void {
    const app = this.app;
    this.#value.addEventListener('input', () => {
      app.inputText = this.#value.value;
    });
    document.addEventListener('click', ({ target }) => this.#closeMenuOnOutsideClick(target));
    for (const type of ['mouseover', 'focusin'] as const) {
      document.addEventListener(type, ({ target }) => highlightTurn(document, target));
    }
    this.#log.addEventListener('keydown', (event) => handleListKey(app, this.#log, event));
    makeDraggable(
      this.#stage,
      (flight) => app.runCommand(`deliver ${flight}`),
      () => app.changed(),
    );
    addEventListener('resize', () => app.changed());
  }

  #renderStage(): void {
    const app = this.app;
    const stage = this.#stage;
    const hadFocus = stage.contains(document.activeElement);
    this.#drawStage(stage);
    const { menu } = app;
    if (menu !== null) {
      const view = menuView(app, menu, stage);
      stage.append(view);
      if (this.#menuOwner !== menu.owner) view.querySelector('button')?.focus();
    }
    this.#menuOwner = menu?.owner ?? null;
    // The focused element may be gone, such as a delivered message. Focus the next message then.
    if (!hadFocus || stage.contains(document.activeElement)) return;
    (stage.querySelector<HTMLElement>('.chip') ?? stage).focus({ preventScroll: true });
  }

  #drawStage(container: HTMLElement): void {
    const app = this.app;
    const { stage, session } = app;
    const scene = buildScene(session, app.nextStep.flight);
    if (stage === null || scene === null) {
      const suggestion = session.hasNext ? 'go on with the story' : 'choose one above, or a story';
      return replaceContent(container, h('p.empty', `No cluster yet: ${suggestion}.`));
    }
    const voters = stage.cards.filter(({ membership }) => membership === 'voting').length;
    const servers = scene.servers.map((server, index) => {
      const card = stage.cards[index];
      return card === undefined
        ? server
        : { ...server, headline: formatServerStatus(card, voters) };
    });
    drawStage(container, { ...scene, servers, alarm: null }, 'full', stageMenuHandlers(app, stage));
  }

  #renderSubmitBar(): void {
    const app = this.app;
    if (this.#value.value !== app.inputText) this.#value.value = app.inputText;
    const running = (app.stage?.cards ?? []).filter(({ condition }) => condition === 'running');
    const heldBack = app.stage?.kept ?? [];
    // `app.wanted` is the value to submit. `runInputAsCommand` executes the input as a command instead.
    replaceContent(
      elementById('askers'),
      ...(running.length === 0 ? [] : [h('span', { 'aria-hidden': 'true' }, 'give the value to')]),
      ...running.map(({ uid }) =>
        button(uid, `ask ${uid}`, () => app.runCommand(`submit ${uid} ${app.valueToSubmit}`), {
          class: 'asker',
          'aria-label': `Give the value to ${uid}`,
        }),
      ),
      button('as a command', 'command', () => app.runInputAsCommand()),
      ...heldBack.map(({ name }) =>
        button(`Bring back ${name}`, `kept ${name}`, () => app.runCommand(`bring back ${name}`), {
          class: 'kept',
        }),
      ),
    );
    for (const notice of document.querySelectorAll('.notice')) {
      if (notice.textContent !== app.notice) notice.textContent = app.notice;
    }
  }

  #renderRun(): void {
    const app = this.app;
    const { events } = app.session;
    const widthPx = Math.floor(sizeOf(this.#diagram).width) - 2;
    const latest = events.at(-1) ?? null;
    // The diagram also depends on its filter (`hidden`), on the events of the latest violation
    // (`violationEvents`), and on whether the user has asked for more rows (`showsMoreDiagramRows`).
    replaceContentIfChanged(
      this.#diagram,
      [
        events.length,
        latest,
        widthPx,
        app.diagramFilter,
        app.violationEvents,
        app.showsMoreDiagramRows,
      ],
      () => diagramView(app, widthPx),
      () => scrollToCurrentRow(this.#diagram),
    );
    const { item, moment } = app.session.place;
    const lines = [item, moment, app.terminalServerFilter, latest, app.violationEvents];
    replaceContentIfChanged(
      this.#log,
      lines,
      () => linesView(app),
      () => {
        this.#log.scrollTop = this.#log.scrollHeight;
      },
    );
  }

  #renderDialog(): void {
    const { dialog } = this.app;
    if (dialog === this.#dialog) return;
    this.#dialog = dialog;
    const view = dialogView(this.app);
    replaceContent(elementById('dialogs'), view);
    if (!(view instanceof HTMLDialogElement)) return;
    view.addEventListener('cancel', (event) => {
      event.preventDefault();
      closeDialog(this.app);
    });
    view.showModal();
    view.querySelector<HTMLElement>('textarea, button')?.focus();
  }

  readonly #shortcuts: Readonly<Record<string, () => void>> = {
    ArrowRight: () => this.app.step(),
    ArrowLeft: () => this.app.back(),
    p: () => this.app.togglePlay(),
    a: () => this.app.runCommand('deliver all'),
    t: () => this.app.waitForTimer(),
    u: () => this.app.undo(),
    y: () => this.app.redo(),
    n: () => this.app.nextParagraph(),
    c: () => this.app.jump('chosen'),
    i: () => this.app.jump('instance'),
    v: () => this.app.jump('violation'),
    '?': () => this.app.update({ dialog: 'keys' }),
  };

  /** Handles a keyboard shortcut. */
  handleKey(event: KeyboardEvent): void {
    const app = this.app;
    if (event.ctrlKey || event.altKey || event.metaKey || app.dialog !== null) return;
    if (event.key === 'Escape' && app.menu !== null) return closeMenu(app);
    if (event.defaultPrevented || isKeyHandledBy(event.target, event.key)) return;
    const action = this.#shortcuts[event.key];
    if (action === undefined) return;
    event.preventDefault();
    action();
  }

  #closeMenuOnOutsideClick(target: EventTarget | null): void {
    const app = this.app;
    if (app.menu === null || !(target instanceof Element) || !target.isConnected) return;
    if (target.closest('.menu, [aria-haspopup]') !== null) return;
    app.update({ menu: null });
  }
}
