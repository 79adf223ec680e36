/** Plays every game of "You are the new leader", and compares each verdict with the rules. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildGames, type Screen } from '../../../src/learn/textbook/game.ts';

const GAMES = buildGames();

/** For each open slot, the value that binds the leader, or null if the slot is free. */
const BINDING = [
  ['three-servers', 'A answers', ['pear', null, 'lime', null]],
  ['three-servers', 'B answers', ['pear', 'kiwi', 'lime', null]],
  ['five-servers', 'C and D answer', ['pear', null, 'lime', null]],
] as const;

function follow(screen: Screen | undefined, ...labels: readonly string[]): Screen {
  for (const start of labels) {
    screen = screen?.answers.find(({ label }) => label.startsWith(start))?.next;
  }
  assert.ok(screen !== undefined, `the game has no answers ${labels.join(', ')}`);
  return screen;
}

function assertVerdicts(screen: Screen, [binding, ...later]: readonly (string | null)[]): void {
  if (binding === undefined) return assert.equal(screen.state, 'passed');
  assert.equal(screen.state, 'open');
  assert.ok(screen.answers.length > 0);
  for (const { label, next } of screen.answers) {
    if (label.startsWith('Leave')) assert.match(next.heading, /^The log is stuck/, label);
    else if (label.endsWith('a new prepare')) assert.equal(next.state, 'failed');
    else if (binding === null || label === `“${binding}”`) assertVerdicts(next, later);
    else assert.match(next.heading, /^Two values are chosen/, label);
  }
}

for (const [name, label, bindings] of BINDING) {
  test(`in the game ${name}, if ${label}, every wrong choice fails, and no right one`, () => {
    assertVerdicts(follow(GAMES[name], label), bindings);
  });
}

function screensFrom(screen: Screen): Screen[] {
  return [screen, ...screen.answers.flatMap(({ next }) => screensFrom(next))];
}

for (const [name, label, bindings] of BINDING) {
  const start = follow(GAMES[name], label);
  const cellsOf = ({ grid }: Screen) =>
    grid.rows.filter(({ isServer }) => isServer).flatMap(({ cells }) => cells);

  test(`in the game ${name}, if ${label}, no fixed button and no fixed id wins`, () => {
    for (const position of [0, 1, -1]) {
      let screen: Screen | undefined = start;
      while (screen?.state === 'open') screen = screen.answers.at(position)?.next;
      assert.equal(screen?.state, 'failed', `button ${position}`);
    }
    const adopted = cellsOf(start).filter(({ values }) =>
      bindings.some((one) => one === values[0]),
    );
    assert.ok(new Set(adopted.map(({ note }) => note)).size > 1);
  });

  test(`in the game ${name}, if ${label}, a failure gives away no later slot`, () => {
    for (const { grid } of screensFrom(start).filter(({ state }) => state === 'failed')) {
      const results = grid.rows.filter(({ isServer }) => !isServer);
      const later = results.flatMap(({ cells }) => cells.slice(grid.currentColumn + 1));
      assert.deepEqual(
        later.flatMap(({ values }) => values),
        [],
      );
      const earlier = results.flatMap(({ cells }) => cells.flatMap(({ values }) => values));
      for (const value of ['kiwi', 'lime'].filter((one) => !earlier.includes(one))) {
        assert.doesNotMatch(grid.notes.join(), new RegExp(value));
      }
    }
  });

  test(`in the game ${name}, if ${label}, one path wins, and all show the same past`, () => {
    const [end, ...others] = screensFrom(start).filter(({ state }) => state === 'passed');
    assert.ok(end !== undefined && others.length === 0);
    for (const screen of screensFrom(start)) {
      for (const [index, cell] of cellsOf(screen).entries()) {
        if (cell.kind !== 'unseen') assert.deepEqual(cell, cellsOf(end)[index]);
      }
    }
  });
}

test('with five servers, the older value is more frequent, and a silent server has another', () => {
  const start = follow(GAMES['five-servers'], 'C and D');
  const column = ({ grid }: Screen, index: number) =>
    grid.rows.slice(0, 5).map(({ cells }) => cells[index]?.values[0] ?? cells[index]?.note);
  assert.deepEqual(column(start, 0), ['?', '?', 'plum', 'pear', 'plum']);
  const end = follow(start, '“pear”', 'A no-op', '“lime”', '“peach”, at once');
  assert.deepEqual(column(end, 1), ['nothing', 'kiwi', 'nothing', 'nothing', 'nothing']);
});
