/** Tests that a stack does not compile if a layer lacks one that it needs below it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClientAnswers } from '../../src/layers/clients/answers.ts';
import { Rejoin } from '../../src/layers/lost-disk/rejoin-strategy.ts';
import { MasterLeases } from '../../src/master-strategy.ts';
import { ReplicatedValue } from '../../src/replicated-value.ts';
import { BackoffResolution } from '../../src/resolution-strategy.ts';
import { Batches } from '../../src/store/batches.ts';
import { Log } from '../../src/store/log/log.ts';
import { LogSender } from '../../src/store/log/log-sender.ts';
import { Store } from '../../src/store/store.ts';
import { Watch } from '../../src/store/watch.ts';
import { CatchUp } from '../../src/sync-strategy.ts';
import { UpdateQueue } from '../../src/update-queue.ts';

test('a mixin fails to type-check if a layer that it needs is not below it', () => {
  // `tsc` fails if one of the lines below an expectation has no error.
  const Driven = BackoffResolution(CatchUp(ReplicatedValue));
  const offenders = [
    // @ts-expect-error a queue needs a layer that drives
    UpdateQueue(ReplicatedValue),
    // @ts-expect-error catching up is not driving
    UpdateQueue(CatchUp(ReplicatedValue)),
    // @ts-expect-error a master holds back the head of a queue
    MasterLeases(Driven),
    // @ts-expect-error answers need a queue
    ClientAnswers(Driven),
    // @ts-expect-error a server without a vote refuses values, and only a queue does that
    Rejoin(Driven),
    // @ts-expect-error nothing is below the base
    CatchUp(class {}),
    // @ts-expect-error links need a layer that knows which servers are behind
    LogSender(Log(ReplicatedValue)),
    // @ts-expect-error a store needs every link
    Store(ClientAnswers(UpdateQueue(Driven))),
    // @ts-expect-error a store needs answers
    Store(UpdateQueue(BackoffResolution(Log(CatchUp(ReplicatedValue))))),
    // @ts-expect-error only a store has changes to watch
    Watch(ClientAnswers(UpdateQueue(BackoffResolution(Log(CatchUp(ReplicatedValue)))))),
    // @ts-expect-error a batch is taken from a queue
    Batches(Driven),
    // @ts-expect-error … and the queue must be below it
    UpdateQueue(Batches(ReplicatedValue)),
  ];
  const Queued = UpdateQueue(Driven);
  const valid = [
    Rejoin(Queued),
    ClientAnswers(MasterLeases(Queued)),
    ClientAnswers(Queued),
    MasterLeases(Batches(Queued)),
    Batches(MasterLeases(Queued)),
    Queued,
  ];
  for (const layers of [...offenders, ...valid]) assert.equal(typeof layers, 'function');
});
