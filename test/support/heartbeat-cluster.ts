/** A simulated cluster with heartbeats, which throws as soon as it violates an invariant. */
import assert from 'node:assert/strict';
import type { Uid } from '../../src/composable-paxos.ts';
import { createInvariants } from '../../src/simulator/checks/clock-assumptions.ts';
import { createClientSession } from '../../src/simulator/clients/clients.ts';
import type { ReplicaClass } from '../../src/simulator/world/machine.ts';
import { Random } from '../../src/simulator/world/random.ts';
import { HeartbeatReplica } from '../../src/simulator/world/replicas.ts';
import { World } from '../../src/simulator/world/world.ts';
import type { TraceEvent } from '../../src/trace/events.ts';

export class HeartbeatCluster {
  readonly world: World;
  readonly random: Random;
  readonly events: TraceEvent[] = [];
  /** The servers that were master, in order. */
  readonly masters: Uid[] = [];
  #writeCount = 0;

  constructor(size: number, seed: number, replicaClass: ReplicaClass = HeartbeatReplica) {
    const uids = [...'ABCDE'].slice(0, size);
    const invariants = createInvariants(uids, {}, new Set());
    const wrong = (_: number, why: string) => assert.fail(`seed ${seed}: ${why}`);
    const trace = (event: TraceEvent) => {
      this.events.push(event);
      const violation = invariants.observe(event);
      if (violation !== null) wrong(violation.invariant, violation.why);
      const isElected = event.event === 'lease' && event.what === 'ours';
      if (isElected && event.server !== this.masters.at(-1)) this.masters.push(event.server);
    };
    this.random = new Random(seed, 'heartbeats');
    this.world = new World({ uids, seed, replicaClass, trace, wrong });
    for (const uid of uids) {
      this.world.later(this.random.between(0, 100), () => this.world.machine(uid).start());
    }
  }

  runFor(ms: number): void {
    this.world.runUntil(this.world.nowMs + ms);
  }

  /** Cuts every connection for which `isKept` returns false. */
  keepOnly(isKept: (from: Uid, to: Uid) => boolean): void {
    const { uids, network } = this.world;
    const connections = uids.flatMap((from) => uids.map((to) => [from, to] as const));
    network.setCuts(connections.filter(([from, to]) => !isKept(from, to)));
  }

  /** Writes a new value with a client that retries, starting at `server`. */
  write(server: Uid, onConfirmed: () => void = () => {}): void {
    this.#writeCount += 1;
    const name = `c${this.#writeCount}`;
    const options = { server, timeoutMs: 600_000, mayMove: true };
    const session = createClientSession(this.world, name);
    session.inquire({ type: 'request', value: name }, options, ({ outcome }) => {
      assert.equal(outcome, 'answered');
      onConfirmed();
    });
  }
}
