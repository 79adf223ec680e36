/** Tests that every stack keeps what `hooks.ts` and `contracts.ts` promise to an outer layer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClientLink, Link } from '../../src/chain.ts';
import type { Uid } from '../../src/composable-paxos.ts';
import type { Queue } from '../../src/contracts.ts';
import type { PeerMessage, PrepareOrAccept } from '../../src/messages.ts';
import type { Constructor } from '../../src/replicated-value.ts';
import type { ReplicaClass } from '../../src/simulator/world/machine.ts';
import { quickOrLong } from '../support/extent.ts';
import { runSeeds } from '../support/run-seeds.ts';

/** A layer that changes nothing, and reports to `check` whether each rule holds. */
function Contracts(Base: ReplicaClass, check: (holds: boolean, rule: string) => void) {
  return class Contracts extends (Base as Constructor<Queue>) {
    /** The calls that have not returned yet, such as `drive`, or `nack B` for a message. */
    readonly #calls: string[] = [];
    readonly #queuedIds = new Set<string>();
    #hasRound = false;
    #isPursueDue = false;
    #isStopped = false;
    #previousInstance = 0;

    #during(name: string, call: () => void) {
      this.#calls.push(name);
      call();
      this.#calls.pop();
    }

    override start() {
      super.start();
      this.#previousInstance = this.instanceNumber;
    }

    override receive(from: Uid, message: PeerMessage) {
      this.#during(`${message.type} ${from}`, () => super.receive(from, message));
      if (this.#calls.length === 0) check(!this.#isPursueDue, 'pursue follows advanced');
    }

    protected override pursue() {
      if (!this.#calls.includes('advanced')) this.#isPursueDue = false;
      super.pursue();
    }

    protected override drive() {
      this.#during('drive', () => super.drive());
    }

    protected override ask(request: PrepareOrAccept) {
      const isNewRound = request.type === 'prepare' || !this.#hasRound;
      if (isNewRound) check(this.#calls.includes('drive'), 'every round starts through drive');
      check(request.instanceNumber === this.instanceNumber, 'ask is for the open instance');
      check(!this.#isStopped, 'nothing is asked after stop');
      this.#hasRound = true;
      super.ask(request);
    }

    protected override heard(from: Uid) {
      const causes = ['prepare', 'accept', 'accepted', 'accepted_id'].map(
        (type) => `${type} ${from}`,
      );
      check(causes.includes(this.#calls.at(-1) ?? ''), 'heard names the sender of a message');
      super.heard(from);
    }

    protected override preempted(from: Uid) {
      check(this.#hasRound, 'preempted ends a round that ask began');
      check(this.#calls.at(-1) === `nack ${from}`, 'preempted names the sender of a nack');
      this.#hasRound = false;
      super.preempted(from);
    }

    protected override rested() {
      check(this.nextLink() === null, 'a round rests only without a link');
      super.rested();
    }

    protected override advanced(link: Link | null) {
      const steps = this.instanceNumber - this.#previousInstance;
      check(link === null ? steps > 0 : steps === 1, 'advanced reports each advance once');
      this.#previousInstance = this.instanceNumber;
      this.#hasRound = false;
      this.#isPursueDue = true;
      this.#during('advanced', () => super.advanced(link));
    }

    protected override onMasterChanged() {
      check(this.master !== null, 'onMasterChanged has a master to name');
      super.onMasterChanged();
    }

    protected override resign(done: () => void) {
      super.resign(() => {
        check(!this.isMaster, 'a server that has resigned is not master');
        done();
      });
    }

    protected override enqueue(link: ClientLink) {
      this.#queuedIds.add(link.id);
      super.enqueue(link);
    }

    protected override onQueuedLinkChosen(link: ClientLink) {
      check(this.#queuedIds.delete(link.id), 'a link leaves the queue once');
      super.onQueuedLinkChosen(link);
    }

    protected override dropped(link: ClientLink, why: string, isFinal?: boolean) {
      check(this.#queuedIds.delete(link.id), 'a link leaves the queue once');
      super.dropped(link, why, isFinal);
    }

    override stop() {
      super.stop();
      this.#isStopped = true;
      check(this.#queuedIds.size === 0, 'every link has left the queue after stop');
    }
  };
}

const MODES = {
  plain: { leases: false },
  master: { leases: true },
  heartbeats: { leases: true, heartbeats: true },
  store: { leases: false, store: true },
  'store with a master': { leases: true, store: true },
  'store with heartbeats': { leases: true, heartbeats: true, store: true },
  members: { leases: false, members: true },
  'members with a master': { leases: true, store: true, members: true },
  leaderless: { leases: false, store: true, leaderless: true },
};

/** EPaxos has no single open instance, and its queue does not implement `Queue`. */
const NOT_IN_EPAXOS = [
  'every round starts through drive',
  'ask is for the open instance',
  'advanced reports each advance once',
  'pursue follows advanced',
  'every link has left the queue after stop',
];

for (const [mode, variant] of Object.entries(MODES)) {
  test(`the hooks keep their contracts under simulated faults (${mode})`, () => {
    const keptRules = new Set<string>();
    const brokenRules = new Set<string>();
    const broken = (Base: ReplicaClass) =>
      Contracts(Base, (holds, rule) => (holds ? keptRules : brokenRules).add(rule));
    runSeeds({ ...variant, broken }, 3, { seeds: quickOrLong(1, 15) });
    if (mode === 'leaderless') for (const rule of NOT_IN_EPAXOS) brokenRules.delete(rule);
    assert.deepEqual([...brokenRules], []);
    assert.ok(keptRules.has('nothing is asked after stop'), 'the layer has seen no round');
  });
}
