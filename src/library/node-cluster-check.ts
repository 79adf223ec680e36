/**
 * Finds out whether a node waits for its peers in vain, because its option `cluster` differs from
 * theirs. Peers send nothing to a node that they do not know, or know at another address. But they
 * answer any client, so the node asks them for their status as a client.
 */
import type { Uid } from '../composable-paxos.ts';
import { Alarm } from '../io/alarm.ts';
import { newClientId } from '../io/client/session-pool.ts';
import { addressOf, formatAddress } from '../io/cluster.ts';
import type { Reply } from '../messages.ts';
import { explainOtherAddress, explainOtherCluster } from './node-errors.ts';
import type { NodeHost } from './node-host.ts';
import type { NodeNetwork } from './node-network.ts';

/** Peers that run and agree have vouched long before this time is up. */
const ASK_INTERVAL_MS = 2_000;

/** What the check needs to know of its node. */
interface WaitingNode {
  readonly host: NodeHost;
  readonly network: NodeNetwork;
  readonly clusterName: string;
  /** The peers that have not vouched for the node; or all peers, if it has heard from none. */
  missedPeers(): readonly Uid[];
}

export class ClusterCheck {
  readonly #node: WaitingNode;
  readonly #requestId = `${newClientId()}-1-1`; // CLIENT-INSTANCE-COUNTER
  #alarm: Alarm | null = null;

  /** Asks the peers again and again, until the node misses none, or until `stop`. */
  constructor(node: WaitingNode) {
    this.#node = node;
    this.#askLater();
  }

  stop(): void {
    this.#alarm?.cancel();
  }

  /** Warns if a reply shows a difference. Returns false if it answers another request. */
  receive(peer: Uid, reply: Reply): boolean {
    if (reply.requestId !== this.#requestId || reply.type !== 'status_report') return false;
    const { host, clusterName } = this.#node;
    if (reply.node === undefined || !this.#node.missedPeers().includes(peer)) return true;
    const { uid, cluster } = host.options;
    const address = formatAddress(addressOf(cluster, uid));
    const expected = reply.node.addresses[uid] ?? address;
    if (reply.node.clusterName !== clusterName) {
      host.warn(explainOtherCluster(uid, peer, clusterName, reply.node.clusterName));
    } else if (expected !== address) {
      host.warn(explainOtherAddress(uid, peer, address, expected));
    }
    return true;
  }

  #askLater(): void {
    if (this.#node.missedPeers().length === 0) return;
    this.#alarm = new Alarm(ASK_INTERVAL_MS, () => {
      void this.#ask();
      this.#askLater();
    });
  }

  async #ask(): Promise<void> {
    const { host, network } = this.#node;
    if (this.#node.missedPeers().length === 0) return;
    // A lookup that fails has a warning of its own.
    const opened = await network.open(host.options.cluster).catch(() => null);
    for (const peer of this.#node.missedPeers()) {
      opened?.send(peer, { type: 'status', requestId: this.#requestId });
    }
  }
}
