/** The socket with which a node is a client of its peers. It is opened when it is first needed. */
import type { KeyObject } from 'node:crypto';
import { ClientNetwork, type Listener } from '../io/client/client-network.ts';
import type { Cluster } from '../io/cluster.ts';
import { createEnvelope } from '../io/udp/encrypted-envelope.ts';

export class NodeNetwork {
  /** Null until `open` has resolved. */
  opened: ClientNetwork | null = null;
  readonly #key: KeyObject | null;
  readonly #listener: Listener;
  #opening: Promise<ClientNetwork> | null = null;
  #isClosed = false;

  constructor(key: KeyObject | null, listener: Listener) {
    this.#key = key;
    this.#listener = listener;
  }

  /** Resolves with a network that knows these addresses. Rejects if no host can be resolved. */
  async open(cluster: Cluster): Promise<ClientNetwork> {
    this.#opening ??= this.#create(cluster);
    const network = await this.#opening;
    if (this.#isClosed) network.close();
    else network.setAddresses(cluster);
    return network;
  }

  close(): void {
    this.#isClosed = true;
    this.opened?.close();
  }

  async #create(cluster: Cluster): Promise<ClientNetwork> {
    try {
      this.opened = await ClientNetwork.open(cluster, createEnvelope(this.#key), () => {});
    } catch (error) {
      this.#opening = null;
      throw error;
    }
    this.opened.listen(this.#listener);
    return this.opened;
  }
}
