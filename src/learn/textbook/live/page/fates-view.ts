/// <reference lib="dom" />
/** The line that says what has become of each submitted command, the latest first. */
import { button } from '../../../playground/ui/controls.ts';
import { openDialog } from '../../../playground/ui/dialogs.ts';
import { h, replaceContentIfChanged } from '../../../playground/ui/dom.ts';
import type { Fate } from '../fates.ts';
import type { LiveRun } from '../live-run.ts';
import { sentenceView } from './sentence-view.ts';

const MARKS = { waiting: '…', undecided: '?', chosen: '✓', lost: '✗', refused: '–' };
const INVITATION = 'Submit a command, and see here what becomes of it.';

export class FatesView {
  readonly element: HTMLElement;
  readonly #list = h('ul', { 'aria-label': 'submitted commands' });
  readonly #explain = button('', 'live-fates', () => this.#openExplanations());
  #fates: readonly Fate[] = [];
  #drawn = { run: null as LiveRun | null, version: -1 };

  constructor() {
    this.element = h('div.fates', { 'aria-live': 'polite' }, this.#list, this.#explain);
  }

  update(run: LiveRun): void {
    if (run === this.#drawn.run && run.version === this.#drawn.version) return;
    this.#drawn = { run, version: run.version };
    const fates = run.commentary.submissions.fates.toReversed();
    this.#fates = fates;
    const summaries = fates.map(({ value, state, summary }) => `${value} ${state} ${summary}`);
    replaceContentIfChanged(
      this.#list,
      summaries,
      () => (fates.length === 0 ? [h('li.quiet', INVITATION)] : fates.map(summaryView)),
      () => {
        this.#explain.hidden = fates.length === 0;
        this.#explain.textContent = fates.length > 2 ? `Why? (all ${fates.length})` : 'Why?';
      },
    );
  }

  #openExplanations(): void {
    const items = this.#fates.map(({ sentence, detail }) => {
      return h('p', h('b', sentenceView(sentence)), ' ', detail);
    });
    const props = { tabindex: 0, role: 'group', 'aria-label': 'commands, the latest first' };
    openDialog('What became of each command', h('div.explanations', props, ...items));
  }
}

function summaryView({ value, state, summary }: Fate): HTMLElement {
  return h(
    'li',
    { 'data-state': state },
    h('i', { 'aria-hidden': 'true' }, MARKS[state]),
    h('b', { translate: 'no' }, value),
    ` ${state} `,
    sentenceView(summary),
  );
}
