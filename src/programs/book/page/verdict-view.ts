/// <reference lib="dom" />
/** Says how a run ends, and how far that is from the selected step. One press goes there. */
import type { StoryData } from '../site-data.ts';
import { h } from './dom.ts';

export interface Verdict {
  readonly state: 'passed' | 'failed' | 'outdated';
  /** Which code has run, such as "Correct code". */
  readonly label: string;
  readonly sentence: string;
}

const SIGNS = { passed: '✓', failed: '✗', outdated: '!' };

/** Returns the verdict on a run that has gone wrong or has changed, or else null. */
export function findFault(story: StoryData, label: string, why?: string): Verdict | null {
  if ('error' in story) {
    return { state: 'outdated', label: 'The story cannot run', sentence: story.error };
  }
  const { consequence, verdict } = story;
  if (consequence === null) return verdict === null ? null : outdated(verdict);
  const explanation = why === undefined ? '' : `\nWhy: ${why}`;
  return { state: 'failed', label, sentence: consequence.sentence + explanation };
}

export function outdated(sentence: string): Verdict {
  return { state: 'outdated', label: 'This figure no longer fits the code', sentence };
}

export class VerdictView {
  readonly #when = h('b');
  readonly #sentence = h('p');
  readonly #jump = h('button.action', { type: 'button', hidden: true });
  readonly element = h('div.verdict', this.#when, this.#jump, this.#sentence);

  constructor(onJump: () => void) {
    this.#jump.addEventListener('click', onJump);
  }

  get text(): string {
    return this.element.hidden ? '' : `${this.#when.textContent} ${this.#sentence.textContent}`;
  }

  /** `distance` counts the steps until the verdict holds. */
  show(verdict: Verdict | null, distance: number, isAtStart: boolean): void {
    this.element.hidden = verdict === null;
    if (verdict === null) return;
    const { state, label, sentence } = verdict;
    const when = { passed: ', at the end', failed: `, ${formatDistance(distance)}`, outdated: '' };
    this.element.dataset['state'] = state;
    this.#when.textContent = `${SIGNS[state]} ${label}${when[state]}:`;
    this.#sentence.textContent = sentence;
    this.#jump.textContent = distance === 0 ? 'Rewind' : 'Go there';
    this.#jump.hidden = state === 'outdated' || (distance === 0 && isAtStart);
  }
}

function formatDistance(distance: number): string {
  if (distance === 0) return 'at this step';
  const steps = Math.abs(distance) === 1 ? 'one step' : `${Math.abs(distance)} steps`;
  return `${steps} ${distance > 0 ? 'later' : 'earlier'}`;
}
