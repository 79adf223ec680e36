/** A simulated cluster whose clients never stop writing. No datagram is lost. */
import assert from 'node:assert/strict';
import type { Uid } from '../../src/composable-paxos.ts';
import type { Outcome, SessionRequest } from '../../src/layers/clients/session.ts';
import { createClientSession } from '../../src/simulator/clients/clients.ts';
import type { ReplicaClass } from '../../src/simulator/world/machine.ts';
import { RELIABLE_NETWORK } from '../../src/simulator/world/network.ts';
import { World } from '../../src/simulator/world/world.ts';
import type { TraceEvent } from '../../src/trace/events.ts';

/** Longer than any test waits, so that no client gives up. */
const TIMEOUT_MS = 600_000;

interface Options {
  readonly replicaClass: ReplicaClass;
  readonly uids: readonly Uid[];
  readonly founders?: readonly Uid[];
  readonly seed: number;
  /** What the distance of A adds to a round trip to its peers. Clients are near every server. */
  readonly extraRoundTripMs?: number;
}

export class BusyCluster {
  readonly world: World;
  /** The number of writes that each server has confirmed to the clients of `keepBusy`. */
  readonly confirmed = new Map<Uid, number>();
  readonly extraRoundTripMs: number;
  readonly #watchers = new Set<(event: TraceEvent) => boolean>();
  #clientCount = 0;

  constructor({ extraRoundTripMs = 0, ...options }: Options) {
    const world = new World({
      ...options,
      trace: (event) => {
        for (const matches of this.#watchers) if (matches(event)) this.#watchers.delete(matches);
      },
      wrong: (_, why) => assert.fail(why),
    });
    this.world = world;
    this.extraRoundTripMs = extraRoundTripMs;
    world.network.conditions = { ...RELIABLE_NETWORK, minDelayMs: 0.5, maxDelayMs: 1 };
    for (const machine of world.machines.values()) machine.saveMs = 2;
    world.intercept = (datagram) => {
      const { from, to } = datagram;
      if (from === null || (from !== 'A' && to !== 'A')) return false;
      for (const delayMs of world.network.deliveryDelaysMs(datagram))
        world.later(delayMs + extraRoundTripMs / 2, () => world.deliver(datagram));
      return true;
    };
  }

  replica(uid: Uid) {
    return this.world.machine(uid).replica ?? assert.fail(`${uid} is down`);
  }

  start(...uids: readonly Uid[]) {
    for (const uid of uids) this.world.machine(uid).start();
  }

  /** Runs until `isDone`, but at most for `maxMs`. Returns whether it is done. */
  run(maxMs: number, isDone = () => false) {
    const untilMs = this.world.nowMs + maxMs;
    while (!isDone() && this.world.step(untilMs));
    return isDone();
  }

  /** Returns a function that tells whether an event has matched since this call. */
  watch(matches: (event: TraceEvent) => boolean) {
    this.#watchers.add(matches);
    return () => !this.#watchers.has(matches);
  }

  /** Sends a request from a new client. Returns a function that tells whether it is answered. */
  ask(server: Uid, request: SessionRequest) {
    let isAnswered = false;
    this.#newClient(server)(request, () => {
      isAnswered = true;
    });
    return () => isAnswered;
  }

  /** Starts a client that writes `value` again as soon as its last write is confirmed. */
  keepBusy(server: Uid, value: string) {
    const send = this.#newClient(server);
    const write = () =>
      send({ type: 'request', value }, (confirmer) => {
        this.confirmed.set(confirmer, (this.confirmed.get(confirmer) ?? 0) + 1);
        write();
      });
    write();
  }

  /** A client may go to a master. Without one it stays, so that starvation shows. */
  #newClient(server: Uid) {
    this.#clientCount += 1;
    const session = createClientSession(this.world, `c${this.#clientCount}`);
    return (request: SessionRequest, onAnswered: (server: Uid) => void) => {
      const replica = this.replica(server);
      const isNode = 'localState' in replica; // a node's program cannot move
      const mayMove = replica.hasLeases && !isNode;
      const options = { server, timeoutMs: TIMEOUT_MS, mayMove, reached: replica.instanceNumber };
      session.inquire(request, options, (outcome: Outcome) => {
        if (outcome.outcome !== 'answered') assert.fail(outcome.lastWord);
        onAnswered(outcome.server);
      });
    };
  }
}
