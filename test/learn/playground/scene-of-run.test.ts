/** Tests the servers' cards in clusters without a leader, or with changing members. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildScene } from '../../../src/learn/playground/scene-of-run.ts';
import type { SceneServer } from '../../../src/learn/playground/stage/scene.ts';
import { sessionAfterCommands } from '../../support/replayed-story.ts';

const PROPOSED = ['cluster A B C without a leader', 'start A B C', 'request A c1 set a 1'];

function cardsAfter(...commands: readonly string[]): readonly SceneServer[] {
  return buildScene(sessionAfterCommands(...commands), null)?.servers ?? [];
}

test('a crashed EPaxos server keeps its commands, with a star only if it had learned them', () => {
  const command = { number: 1, value: 'set a 1', id: '' };
  const [early] = cardsAfter(...PROPOSED, 'crash A');
  assert.deepEqual(early?.chain, [{ ...command, isChosen: false }]);
  for (const { chain } of cardsAfter(...PROPOSED, 'deliver all', 'crash A', 'crash B', 'crash C')) {
    assert.deepEqual(chain, [{ ...command, isChosen: true }]);
  }
});

test('an EPaxos server shows a chosen command that it cannot execute yet', () => {
  const [, , card] = cardsAfter(
    ...PROPOSED,
    'drop A->C pre_accept',
    'deliver A->B pre_accept',
    'request B c2 set a 2',
    'deliver B->A pre_accept',
    'deliver A->B pre_accepted',
    'deliver B->C commit',
  );
  assert.deepEqual(card?.chain, [{ number: 2, isChosen: true, value: 'set a 2', id: '' }]);
});

test('an EPaxos server names the instance that it recovers', () => {
  const [, card] = cardsAfter(...PROPOSED, 'deliver A->B pre_accept', 'crash A', 'wait 60000');
  assert.match(card?.headline ?? '', /#1/);
});

test('a proposer’s card counts only the voters towards a quorum', () => {
  const [card] = cardsAfter('cluster A B C D with members A B C', 'start A B C D', 'submit A x');
  assert.deepEqual([card?.votes?.servers, card?.votes?.missing], [3, 1]);
});

test('the card of an idle non-voter says that it has no vote', () => {
  const setup = ['cluster A B C D with members A B C', 'start A B C D', 'change A c1 follow D'];
  const cards = cardsAfter(...setup, 'deliver all', 'submit A x', 'deliver all');
  assert.match(cards.at(-1)?.headline ?? '', /no vote/);
});
