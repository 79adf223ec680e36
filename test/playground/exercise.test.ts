/**
 * Plays the exercises that follow the playground's lessons, using only the actions of their
 * buttons.
 */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { Exercise } from '../../src/learn/playground/exercise.ts';
import { GOALS, THREE_SERVERS } from '../../src/learn/playground/goals.ts';
import { checkLesson, Lesson } from '../../src/learn/playground/lesson.ts';
import {
  LESSON_FOLLOW_UPS,
  NEXT_BROKEN_RULE_GOALS,
} from '../../src/learn/playground/lesson-follow-ups.ts';
import { runToLesson } from '../../src/learn/playground/run-to-lesson.ts';
import { readScript } from '../../src/learn/playground/script.ts';

function startExercise(name: string): Exercise {
  const goal = GOALS.find((candidate) => candidate.name === name);
  assert.ok(goal !== undefined, name);
  return Exercise.of(goal);
}

/**
 * Plays comma-separated moves as a learner would click them: `ask A`, `crash A`, `cut AC`, `wait`
 * or `go` (the main button). `A->B accept` selects and delivers that message, and `lose A->B
 * accept` drops it.
 */
function play(exercise: Exercise, moves: string): void {
  for (const move of moves.split(',').map((text) => text.trim())) {
    const [, lose, route = '', type = ''] = /^(lose )?(\w+->\w+) (\w+)$/.exec(move) ?? [];
    const [verb, argument = ''] = move.split(' ');
    if (route !== '') {
      const { flights = [] } = exercise.session.stage ?? {};
      const flight = flights.find(({ name }) => name.startsWith(`${route} ${type} `));
      assert.ok(flight !== undefined, `${move}: ${flights.map(({ name }) => name).join(', ')}`);
      exercise.choose(flight.name);
      if (lose === undefined) exercise.press();
      else exercise.lose();
    } else if (verb === 'ask') exercise.ask(argument);
    else if (verb === 'crash' || verb === 'start') exercise.toggleServer(argument);
    else if (verb === 'cut') exercise.toggleLink(argument.charAt(0), argument.charAt(1));
    else if (verb === 'wait') exercise.wait();
    else exercise.press();
    assert.doesNotMatch(exercise.said, /^(?:cannot|there is no)/, move);
  }
}

const ROUND = 'A->B prepare, B->A promise, A->B accept, B->A accepted, A->B accepted';
const SOLUTIONS: Readonly<Record<string, string>> = {
  'first-value': `ask A, ${Array(20).fill('go').join(', ')}`,
  'without-one':
    'ask A, A->B prepare, A->C prepare, B->A promise, C->A promise, A->B accept, A->C accept, ' +
    'B->A accepted, C->A accepted',
  refused: 'ask A, ask B, B->C prepare, A->C prepare, C->A nack',
  orphan:
    'ask A, A->B prepare, B->A promise, A->B accept, crash A, lose B->C accepted, ask C, ' +
    'C->B prepare, B->C promise, C->B accept, B->C accepted',
  unnoticed: 'ask A, A->B prepare, B->A promise, A->B accept',
  'broken-word':
    'ask A, A->C prepare, C->A promise, ask B, B->C prepare, crash C, start C, A->C accept, ' +
    'C->B promise, B->C accept',
  'next-value': `ask A, ${ROUND}, ask B, B->A prepare, A->B promise, B->A accept, A->B accepted`,
  'two-values': 'ask A, ask B, A->C accept, B->C accept',
};

suite('An exercise', () => {
  for (const [name, moves] of Object.entries(SOLUTIONS)) {
    test(`${name} can be solved with the available buttons`, () => {
      const exercise = startExercise(name);
      assert.equal(exercise.progress, 'open');
      play(exercise, moves);
      assert.equal(exercise.progress, 'reached', exercise.session.story());
    });
  }

  test('exists for each goal that a lesson or a broken rule names', () => {
    const goalNames = [
      ...Object.values(LESSON_FOLLOW_UPS).map(({ goal }) => goal),
      ...Object.values(NEXT_BROKEN_RULE_GOALS),
    ];
    for (const name of goalNames) startExercise(name);
  });

  test('describes the effect of the last move', () => {
    const exercise = startExercise('refused');
    play(exercise, 'ask A, ask B');
    assert.equal(exercise.said, 'B promises itself 2.B, and asks the others.');
    play(exercise, 'B->C prepare, A->C prepare');
    assert.equal(exercise.said, 'C refuses A: it has promised 2.B.');
  });

  test('reports when its goal has become unreachable, and recovers after an undo', () => {
    const exercise = startExercise('without-one');
    play(exercise, 'ask A, A->D prepare');
    assert.deepEqual(
      [exercise.progress, exercise.whyLost],
      ['lost', 'D has heard something of it.'],
    );
    exercise.back();
    assert.equal(exercise.progress, 'open');
  });

  test('cannot be undone beyond its starting position', () => {
    const exercise = new Exercise(null, readScript(THREE_SERVERS));
    play(exercise, 'ask A, go');
    for (let step = 0; step < 5; step += 1) exercise.back();
    assert.deepEqual([exercise.moves, exercise.said], [0, '']);
    assert.equal(exercise.session.stage?.cards.length, 3);
  });

  test('gives each client a different value', () => {
    const exercise = new Exercise(null, readScript(THREE_SERVERS));
    play(exercise, 'ask A, ask B');
    const commands = exercise.session.script.slice(-2).map(({ text }) => text);
    assert.deepEqual(commands, ['submit A apple', 'submit B pear']);
  });
});

test('an exercise that ends in a violation replays as a lesson, one move per press', () => {
  const exercise = startExercise('broken-word');
  play(exercise, SOLUTIONS['broken-word'] ?? '');
  const story = runToLesson(exercise.session, exercise.given);
  checkLesson(story);
  const lesson = new Lesson(story);
  assert.equal(lesson.page.heading, `I made Paxos lie in ${exercise.moves} moves`);
  assert.equal(lesson.presses, exercise.moves);
  assert.equal(lesson.session.violations.length, 0);
  lesson.goTo(lesson.presses);
  assert.deepEqual(
    lesson.session.violations.map(({ invariant }) => invariant),
    exercise.session.violations.map(({ invariant }) => invariant),
  );
});
