/** Three replicas on a network without delay, whose clocks the test advances together. */
import type { Uid } from '../../src/composable-paxos.ts';
import type { PeerMessage } from '../../src/messages.ts';
import type { ReplicaClass } from '../../src/simulator/world/machine.ts';
import { ReplicaHarness } from './replica-harness.ts';

export class HarnessCluster {
  /** Every message, once for each recipient. */
  readonly sent: { from: Uid; to: Uid; message: PeerMessage }[] = [];
  /** The servers that receive nothing. */
  readonly deaf = new Set<Uid>();
  readonly servers = new Map<Uid, ReplicaHarness>();
  #deliveredCount = 0;
  #clientCount = 0;

  /** Starts the servers, and waits until A is the master. */
  constructor(Replica: ReplicaClass) {
    for (const from of 'ABC') {
      const server = new ReplicaHarness(Replica, [from, ...'ABC'.replace(from, '')]);
      server.randomValue = from === 'A' ? 0 : 0.9;
      server.environment.messenger.send = (uids, message) => {
        for (const to of uids) this.sent.push({ from, to, message });
      };
      this.servers.set(from, server);
      server.replica.start();
    }
    while (!this.master.replica.isMaster) this.wait(10);
    this.wait(200);
  }

  get master() {
    return this.servers.get('A') as ReplicaHarness;
  }

  /** Sends the master a request of a new client, which has this address. */
  request(value: string, address = 'client') {
    this.#clientCount += 1;
    const requestId = `${`${this.#clientCount}`.padEnd(16, 'a')}-1-1`;
    this.master.replica.receiveFromClient(address, { type: 'request', requestId, value });
  }

  /** Delivers all messages, and advances the clocks by `ms`, one at a time. */
  wait(ms: number) {
    for (let left = ms; left >= 0; left -= 1) {
      do {
        for (const { from, to, message } of this.sent.slice(this.#deliveredCount)) {
          this.#deliveredCount += 1;
          if (!this.deaf.has(to)) this.servers.get(to)?.replica.receive(from, message);
        }
        for (const server of this.servers.values()) server.wait(0);
      } while (this.#deliveredCount < this.sent.length);
      if (left > 0) for (const server of this.servers.values()) server.wait(1);
    }
  }
}
