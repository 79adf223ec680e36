/// <reference lib="dom" />
/** Makes the problems of "Test yourself" playable, and adds the form for the reader's own. */

import { readStorage, writeStorage } from '../../../learn/playground/ui/storage.ts';
import type { Practice } from '../../../learn/practice/practice.ts';
import type { Evidence } from '../../../learn/practice/screen.ts';
import { drawGrid } from '../../../learn/textbook/grid-view.ts';
import { h, selectAll } from './dom.ts';
import { drawGame } from './game.ts';
import { loadPractice } from './load-data.ts';

/** The `localStorage` key for the text of the reader's own problem. */
const OWN_PROBLEM_KEY = 'paxos-book-own-problem';

/** If the script cannot be loaded, the problems stay questions with folded answers. */
export async function startPractice(): Promise<void> {
  const problems = selectAll('.problem');
  const practice = problems.length > 0 ? await loadPractice() : null;
  if (practice === null) return;
  for (const [index, block] of problems.entries()) {
    const name = `Exercise ${index + 1}`;
    block.querySelector('strong')?.replaceChildren(`${name}:`);
    block.append(drawProblem(block, name, practice));
  }
  for (const block of selectAll('.own-problem')) block.append(drawForm(listingOf(block), practice));
}

function drawProblem(block: HTMLElement, name: string, { poseProblem }: Practice): HTMLElement {
  const solution = selectAll('details p', block).map((paragraph) => paragraph.cloneNode(true));
  const below = h('div.evidence');
  const first = poseProblem(block.id, listingOf(block));
  const game = drawGame(first, block.id, name, ({ showsSolution, evidence }) => {
    below.replaceChildren(...(showsSolution ? solution : []), ...drawEvidence(evidence));
  });
  game.append(below);
  return game;
}

function drawForm(example: string, { answerOwnProblem }: Practice): HTMLElement {
  const verbatim = { spellcheck: 'false', autocapitalize: 'off', autocorrect: 'off' };
  const saved = readStorage(OWN_PROBLEM_KEY);
  const input = h('textarea', { rows: 5, ...verbatim }, saved || example) as HTMLTextAreaElement;
  const words = h('div', { role: 'status' });
  const below = h('div.evidence');
  const onclick = () => {
    const { reading, heading, text, evidence } = answerOwnProblem(input.value);
    input.setAttribute('aria-invalid', String(reading === null));
    words.replaceChildren(h('p.heading', heading), h('p', text));
    below.replaceChildren(...drawEvidence(reading === null ? [] : [reading, ...evidence]));
  };
  input.addEventListener('input', () => {
    writeStorage(OWN_PROBLEM_KEY, input.value);
    input.removeAttribute('aria-invalid');
    for (const outdated of [words, below]) outdated.replaceChildren();
  });
  if (saved !== '' && answerOwnProblem(saved).reading !== null) onclick();
  const question = h(
    'div.question',
    h('label', 'The disks, one acceptor on each line', input),
    h('div.answers', h('button.answer', { type: 'button', onclick }, 'Judge')),
    words,
  );
  return h('div.game', { role: 'group', 'aria-label': 'Your own problem' }, question, below);
}

function drawEvidence(evidence: Evidence): HTMLElement[] {
  return evidence.map((part) => (typeof part === 'string' ? h('p', part) : drawGrid(part)));
}

function listingOf(block: HTMLElement): string {
  return block.querySelector('pre')?.textContent?.trim() ?? '';
}
