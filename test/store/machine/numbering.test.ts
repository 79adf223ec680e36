/** Tests the command `floor`, with which an import raises all versions and fencing tokens. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KeyValue } from '../../../src/store/machine/key-value.ts';

test('floor raises later versions and tokens, and never lowers them', () => {
  const machine = new KeyValue();
  const steps = [
    ['lock old alice 1000', 'token 1'],
    ['floor 1000', 'ok'],
    ['set a 1', 'ok, as 1001'],
    ['lock job bob 1000', 'token 1002'],
    ['set a 2 if-token job 4', 'held by bob, token 1002'],
    ['set a 2 if 3', 'it was changed in 1001'],
    ['floor 5', 'ok'],
    ['set a 2 if-token job 1002', 'ok, as 1006'],
    ['unlock old 1', 'ok'],
  ] as const;
  for (const [index, [command, answer]] of steps.entries())
    assert.equal(machine.apply(command, index + 1), answer, command);
});

test('after a floor, a token is still invalid in the instance that granted it', () => {
  const machine = new KeyValue();
  const answers = ['floor 1000', 'lock job bob 1000', 'unlock job 1000'].map((command) =>
    machine.apply(command, 1),
  );
  assert.deepEqual(answers, ['ok', 'token 1000', 'held by bob, token 1000']);
});

test('a floor is part of the snapshot and the digest, unless it has changed nothing', () => {
  const [machine, copy] = [new KeyValue(), new KeyValue()];
  machine.apply('floor 1', 1);
  assert.deepEqual([[...machine.snapshot()], machine.digest], [[], copy.digest]);
  for (const floor of [500, 1_000]) machine.apply(`floor ${floor}`, 2);
  assert.notEqual(machine.digest, copy.digest);
  for (const piece of machine.snapshot()) copy.restore(piece);
  assert.deepEqual([copy.digest, copy.apply('set a 1', 3)], [machine.digest, 'ok, as 1001']);
  assert.throws(() => copy.restore({ offset: -1 }), /invalid store entry/);
});

test('an invalid floor is refused', () => {
  for (const line of ['floor 0', 'floor x', `floor ${2 ** 48 + 1}`, 'floor 1 2', '"floor" 5'])
    assert.notEqual(new KeyValue().validateCommand(line), null, line);
});
