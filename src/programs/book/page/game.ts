/// <reference lib="dom" />
/** Shows a game, such as "You are the new leader": a grid, and one question at a time. */
import { replaceContent } from '../../../learn/playground/ui/dom.ts';
import { readStorage, writeStorage } from '../../../learn/playground/ui/storage.ts';
import type { Screen } from '../../../learn/textbook/game.ts';
import { drawGrid } from '../../../learn/textbook/grid-view.ts';
import { h, revealOnFocus } from './dom.ts';
import { loadGame } from './load-data.ts';

/** Puts the game in front of its version in text, which stays if the game cannot be loaded. */
export async function startGame(container: HTMLElement): Promise<void> {
  const name = container.dataset['game'] ?? '';
  const first = await loadGame(name);
  if (first === null) {
    container.prepend(h('p.outdated', 'The game cannot be loaded, or no longer fits the code.'));
    return;
  }
  container.prepend(drawGame(first, name, 'Game: you are the new leader'));
}

/** The labels of the answers that the reader has given. */
type Moves = readonly string[];

/** A screen whose answers lead to screens of the type `S`. */
type Leading<S> = { readonly answers: readonly { label: string; next: S }[] } & Screen;

/** Returns the screen after these moves. Stops at a move that the game does not offer. */
function replay<S extends Leading<S>>(first: S, moves: Moves): { screen: S; path: Moves } {
  let screen = first;
  for (const [index, move] of moves.entries()) {
    const answer = screen.answers.find(({ label }) => label === move);
    if (answer === undefined) return { screen, path: moves.slice(0, index) };
    screen = answer.next;
  }
  return { screen, path: moves };
}

/**
 * Returns a game's element. The browser stores the reader's moves under `id`, and the game
 * continues from them. Calls `onShow` with each screen that it shows.
 */
export function drawGame<S extends Leading<S>>(
  first: S,
  id: string,
  name: string,
  onShow?: (screen: S) => void,
): HTMLElement {
  const key = `paxos-book-game-${id}`;
  const picture = h('div');
  const words = h('div', { role: 'status' });
  const buttons = h('div.answers');
  const label = { role: 'group', 'aria-label': name };
  const game = h('div.game', label, picture, h('div.question', words, buttons));

  const show = (moves: Moves) => {
    const { screen, path } = replay(first, moves);
    const { state, grid, remark, heading, text, answers } = screen;
    // All buttons have one key, so that the focus moves on to the next screen's first button.
    // Their meaning is the question, since the next one may have the same answers.
    const props = { type: 'button', 'data-key': 'move', 'data-meaning': path.join() };
    const button = (kind: string, text: string, next: Moves) =>
      h(`button.${kind}`, { ...props, onclick: () => show(next) }, text);
    const isFailed = state === 'failed';
    game.dataset['state'] = state;
    replaceContent(picture, grid.rows.length > 0 && drawGrid(grid));
    writeStorage(key, path.join('\n'));
    onShow?.(screen);
    replaceContent(
      words,
      remark !== '' && h('p.remark', remark),
      h('p.heading', heading),
      h('p', text),
    );
    replaceContent(
      buttons,
      ...answers.map(({ label }) => button('answer', label, [...path, label])),
      state === 'passed' && button('answer', 'Play again', []),
      path.length > 0 &&
        button(isFailed ? 'answer' : 'action', isFailed ? 'Try again' : 'Back', path.slice(0, -1)),
    );
  };
  revealOnFocus(buttons, () => [picture]);
  show(readStorage(key).split('\n'));
  return game;
}
