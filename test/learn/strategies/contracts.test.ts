/** Tests the contracts between layers, at compile time with `tsc` and at run time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClientLink, Link } from '../../../src/chain.ts';
import type { AbstractQueue, AbstractResolution, Drop, Refusal } from '../../../src/contracts.ts';
import { ClientAnswers } from '../../../src/layers/clients/answers.ts';
import { LeaderTracking } from '../../../src/layers/clients/tracking.ts';
import { Rejoin } from '../../../src/layers/lost-disk/rejoin-strategy.ts';
import { Gossip } from '../../../src/learn/strategies/gossip.ts';
import { TakingTurns } from '../../../src/learn/strategies/taking-turns.ts';
import { MasterLeases } from '../../../src/master-strategy.ts';
import { type Constructor, ReplicatedValue } from '../../../src/replicated-value.ts';
import { BackoffResolution } from '../../../src/resolution-strategy.ts';
import { UpdateQueue } from '../../../src/update-queue.ts';
import { NoShouting } from '../../examples/no-shouting.ts';
import { Tally } from '../../examples/tally.ts';
import { ReplicaHarness } from '../../support/replica-harness.ts';

/** A queue that shares no code with `UpdateQueue`: it holds one link, and refuses a second. */
function SingleLinkQueue<TBase extends Constructor<ReplicatedValue>>(Base: TBase) {
  return class SingleLinkQueue extends (Base as TBase & Constructor<AbstractQueue>) {
    #link: ClientLink | null = null;
    #whenEmpty: (() => void) | null = null;

    protected reasonToRefuse(): Refusal | null {
      return this.#link === null ? null : { why: 'one at a time', master: null };
    }

    protected turnAway(_value: string, why: string): void {
      this.ignore(why);
    }

    protected enqueue(link: ClientLink): void {
      this.#link = link;
      this.pursue();
    }

    protected reasonToDrop(_link: ClientLink): Drop | null {
      return null;
    }

    protected onQueuedLinkChosen(_link: ClientLink): void {}

    protected dropped(_link: ClientLink, _why: string): void {}

    protected dropQueuedLinks(why: string): void {
      this.#remove((link) => this.dropped(link, why));
    }

    protected whenEmpty(callback: () => void): void {
      if (this.#link === null) callback();
      else this.#whenEmpty = callback;
    }

    protected override nextLink(): Link | null {
      return this.#link;
    }

    protected override advanced(link: Link | null): void {
      super.advanced(link);
      const isChosen = this.chain.latestUpdateIds[this.uid] === this.#link?.id;
      if (isChosen) this.#remove((chosen) => this.onQueuedLinkChosen(chosen));
    }

    #remove(notify: (link: ClientLink) => void): void {
      const link = this.#link;
      if (link === null) return;
      this.#link = null;
      notify(link);
      this.#whenEmpty?.();
      this.#whenEmpty = null;
    }
  };
}

/** A layer above the queue that overrides the protected hooks of the resolution strategy. */
function Pausable<TBase extends Constructor<UpdateQueue>>(Base: TBase) {
  return class Pausable extends Base {
    protected override get isBusy(): boolean {
      return this.chain.currentValue === 'pause' || super.isBusy;
    }

    protected override get mayBeUnfinished(): boolean {
      return super.mayBeUnfinished;
    }

    protected override get roundTripMs(): number {
      return 2 * super.roundTripMs;
    }
  };
}

/** Starts a cluster of one server, and lets it become master if it has leases. */
function startAlone(Replica: Constructor<ReplicatedValue>): ReplicaHarness {
  const server = new ReplicaHarness(Replica, ['A']);
  server.replica.start();
  server.wait(1_000);
  return server;
}

function request(server: ReplicaHarness, value: string): void {
  const requestId = '0123456789abcdef-1-1';
  server.replica.receiveFromClient('client', { type: 'request', requestId, value });
}

test('a server still answers clients if a custom queue replaces UpdateQueue', () => {
  const Queued = SingleLinkQueue(TakingTurns(Gossip(ReplicatedValue)));
  const replicas = [
    ClientAnswers(Rejoin(Queued)),
    LeaderTracking(ClientAnswers(Rejoin(MasterLeases(Queued)))),
  ];
  for (const Replica of replicas) {
    const server = startAlone(Replica);
    request(server, 'apple');
    assert.equal(server.replies[0]?.type, 'chosen');
    assert.equal(server.replica.chain.currentValue, 'apple');
  }
});

test('a mixin above UpdateQueue can override BackoffResolution and TakingTurns hooks', () => {
  const replicas = [
    Pausable(UpdateQueue(BackoffResolution(ReplicatedValue))),
    Pausable(UpdateQueue(TakingTurns(ReplicatedValue))),
  ];
  for (const Replica of replicas) {
    const { replica } = startAlone(Replica);
    replica.submit('pause');
    replica.submit('apple');
    assert.deepEqual([replica.chain.currentValue, replica.waitingCount], ['pause', 1]);
  }
});

test('the example mixins Tally and NoShouting work on top of TakingTurns and Gossip', () => {
  const Queued = UpdateQueue(TakingTurns(Gossip(ReplicatedValue)));
  const server = startAlone(Tally(ClientAnswers(Rejoin(NoShouting(Queued)))));
  request(server, 'APPLE');
  assert.match(JSON.stringify(server.replies), /no need to shout/);
});

test('a mixin stack does not compile if a required interface or member is missing', () => {
  // `tsc` fails if one of the lines below an expectation has no error.
  function Incomplete<TBase extends Constructor<ReplicatedValue>>(Base: TBase) {
    // @ts-expect-error the members of the contract are missing
    return class Incomplete extends (Base as TBase & Constructor<AbstractResolution>) {};
  }
  const Queued = UpdateQueue(TakingTurns(ReplicatedValue));
  const offenders = [
    Incomplete(ReplicatedValue),
    // @ts-expect-error gossip starts no rounds
    UpdateQueue(Gossip(ReplicatedValue)),
    // @ts-expect-error the resolution strategy must be below the queue
    TakingTurns(UpdateQueue(ReplicatedValue)),
    // @ts-expect-error a resolution strategy is not a queue
    ClientAnswers(TakingTurns(ReplicatedValue)),
    // @ts-expect-error a master skips the first phase of a resolution strategy below it
    MasterLeases(SingleLinkQueue(ReplicatedValue)),
    // @ts-expect-error there are no leases to track
    LeaderTracking(ClientAnswers(Queued)),
    // @ts-expect-error there are no replies to add to
    LeaderTracking(MasterLeases(Queued)),
  ];
  for (const layers of offenders) assert.equal(typeof layers, 'function');
});
